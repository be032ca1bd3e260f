import Backups
import EtcdWire
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("What the conditions of a cluster say")
struct ConditionTests {
    private static func condition(_ type: String, _ status: EtcdClusterStatus) -> Condition? {
        status.conditions.first { $0.type == type }
    }

    private static func settled(_ replicas: Int, _ change: (inout EtcdClusterSpec) -> Void = { _ in }) -> Play {
        var play = Play(replicas: replicas, change)
        #expect(play.run { $0.isSettled })
        (play.actions, play.events) = ([], [])
        return play
    }

    @Test("Five members of which few run: Progressing says who is missing, and not that all is as specified")
    func missingMembers() throws {
        var play = Self.settled(5)
        #expect(Self.condition("Progressing", play.status)?.reason == "AsSpecified")
        for name in ["orders-3", "orders-4", "orders-5"] { play.model.change(name) { $0.pid = nil } }
        play.model.converge()
        let status = decide(play.input).status
        let progressing = try #require(Self.condition("Progressing", status))
        #expect(progressing.status == .true && progressing.reason == "AwaitingMembers")
        let lack = "0 of 5 members are ready. orders-1, orders-2: without a leader. orders-3, orders-4, orders-5: not running."
        #expect(Self.condition("AllMembersReady", status)?.message == lack)
        #expect(progressing.message == "\(lack) Start orders-3 waits: it exited.")
        #expect(Self.condition("AllMembersUpdated", status)?.status == .unknown, "nobody lists the members")
        play.step()
        #expect(play.run { $0.isSettled })
        #expect(Self.condition("Progressing", play.status)?.reason == "AsSpecified")

        for name in ["orders-4", "orders-5"] { play.model.change(name) { $0.pid = nil } }
        let quorate = Self.condition("Progressing", decide(play.input).status)
        #expect(quorate?.message.hasPrefix("3 of 5 members are ready. orders-4, orders-5: not running.") == true)
    }

    @Test("What failed and is not wanted any more is no trouble")
    func changeOfMind() throws {
        var play = Self.settled(3)
        let error = ActionError(action: "AddLearner", reason: .engineMissing, message: "no etcd 3.5 on this host")
        play.memory.record(error, of: .moveLeader(to: "orders-9", id: 9, leader: ""), at: play.now)
        play.step()
        #expect(Self.condition("Degraded", play.status)?.reason == "EngineMissing")
        play.now = play.now + .seconds(6)
        play.step()
        #expect(play.status.blocked.isEmpty && Self.condition("Degraded", play.status)?.reason == "Healthy")
    }

    @Test("A member that hangs is waited for; where a person has to act, Progressing is False and says what to do")
    func waiting() throws {
        var play = Self.settled(3)
        play.model.change("orders-3") { $0.isHung = true }
        play.model.converge()
        play.step()
        var progressing = try #require(Self.condition("Progressing", play.status))
        #expect(progressing.status == .true && progressing.message.contains("orders-3: running, but unresponsive"))
        play.cluster.spec.paused = true
        play.step()
        progressing = try #require(Self.condition("Progressing", play.status))
        #expect(progressing.status == .false && progressing.reason == "Paused")
        #expect(progressing.message.hasSuffix("quorate resume orders"))
        play.cluster.spec.paused = false
        for name in ["orders-1", "orders-2"] { play.model.change(name) { ($0.pid, $0.data) = (nil, .lost) } }
        #expect(play.run { $0.status.phase == .quorumLost })
        progressing = try #require(Self.condition("Progressing", play.status))
        #expect(progressing.status == .false && progressing.reason == "QuorumLost")
    }

    @Test("AsSpecified is said only when it is so, whatever happens", arguments: 0..<12)
    func asSpecified(after steps: Int) {
        var play = Self.settled(3)
        func check() {
            let status = play.status
            guard Self.condition("Progressing", status)?.reason == "AsSpecified" else { return }
            #expect(status.operation == nil && status.readyReplicas == play.cluster.spec.replicas, "\(status)")
            #expect(status.members.count == play.cluster.spec.replicas)
            #expect(Self.condition("AllMembersUpdated", status)?.status == .true)
        }
        let changes: [(inout Play) -> Void] = [
            { $0.cluster.spec.replicas = 5 },
            { $0.model.change("orders-1") { $0.pid = nil } },
            { $0.cluster.spec.options.heartbeatInterval = .milliseconds(200) },
            { $0.model.change("orders-2") { ($0.pid, $0.data) = (nil, .lost) } },
            { $0.cluster.spec.replicas = 3 },
        ]
        for change in changes {
            change(&play)
            for _ in 0..<steps {
                play.step()
                check()
            }
        }
        #expect(play.run { $0.isSettled && Self.condition("Progressing", $0.status)?.reason == "AsSpecified" })
        check()
    }

    @Test("A cluster that refuses writes is not available, and its alarm says why")
    func alarms() {
        var play = Self.settled(1)
        for (alarm, reason) in [(AlarmType.noSpace, "NoSpace"), (.corrupt, "Corrupt")] {
            play.model.agreements[0].alarms = [AlarmMember(memberID: play.model.nodes[0].memberID, alarm: alarm)]
            let cluster = Self.cluster(play, decide(play.input).status)
            let available = Self.condition("Available", cluster.status)
            #expect(available?.status == .false && available?.reason.rawValue == reason)
            let active = Self.condition("AlarmsActive", cluster.status)
            #expect(active?.status == .true && active?.message == "\(reason.uppercased()) of orders-1")
            #expect(cluster.troubles.first?.what == (alarm == .noSpace ? "Database full" : "Data differs between members"))
        }
    }

    @Test("Members without a leader are not available, before quorum counts as lost")
    func noLeader() {
        var play = Self.settled(3)
        for name in ["orders-2", "orders-3"] { play.model.change(name) { $0.pid = nil } }
        play.failing = [.start]
        #expect(play.run { Self.condition("Available", $0.status)?.status == .false })
        #expect(Self.condition("Available", play.status)?.reason == "NoLeader" && play.status.phase == .degraded)
    }

    @Test("The phase shows scaling and deletion while they are in progress")
    func phases() {
        var play = Self.settled(1)
        play.cluster.spec.replicas = 3
        #expect(play.run { $0.status.phase == .scaling })
        #expect(play.run { $0.isSettled })
        play.cluster.metadata.deletionTimestamp = play.now
        play.step()
        #expect(play.status.phase == .deleting)
    }

    @Test("A new flag needs a restart")
    func newFlag() {
        var input = Self.settled(3) { $0.engine.type = .etcd }.input
        input.cluster.spec.options.extraArgs = ["--log-level=debug"]
        let updated = Self.condition("AllMembersUpdated", decide(input).status)
        #expect(updated?.status == .false && updated?.reason == "NotAllMembersUpdated")
    }

    private static func cluster(_ play: Play, _ status: EtcdClusterStatus) -> EtcdCluster {
        var cluster = play.cluster
        cluster.status = status
        return cluster
    }

    @Test("Backups are not ready where the snapshots are gone, or none was taken when the schedule said so")
    func backups() throws {
        var play = Self.settled(1) { $0.backup = BackupSpec.onRequest }
        play.requests.snapshots = [EtcdSnapshot(metadata: ObjectMeta(name: "s"), spec: EtcdSnapshotSpec(clusterRef: "orders"))]
        #expect(play.run { $0.requests.snapshots.isEmpty })
        play.step()
        #expect(Self.condition("BackupReady", play.status)?.status == .true)

        play.cluster.spec.backup?.schedule = "0 * * * *"
        #expect(play.run { $0.status.backup.nextScheduledTime != nil && $0.requests.snapshots.isEmpty })
        let next = try #require(play.status.backup.nextScheduledTime)
        play.cluster.spec.paused = true
        play.now = next + .seconds(299)
        play.step()
        #expect(Self.condition("BackupReady", play.status)?.status == .true)
        play.now = next + .seconds(301)
        play.step()
        #expect(Self.condition("BackupReady", play.status)?.reason == "SnapshotOverdue")
        #expect(play.cluster.troubles.map(\.what) == ["Backups failing"])

        play.model.snapshots = []
        play.step()
        let gone = Self.condition("BackupReady", play.status)
        #expect(gone?.reason == "NoSnapshot" && gone?.message.hasPrefix("/backups/orders has no snapshot") == true)
    }

    @Test("A member whose data directory is deleted while it runs is told of, and replaced where others have the data")
    func lostWhileRunning() {
        var play = Self.settled(3)
        play.model.change("orders-2") { $0.data = .lost }
        play.step()
        #expect(Self.condition("DataLost", play.status)?.reason == "Replaceable")
        #expect(Self.condition("Degraded", play.status)?.status == .true)
        #expect(play.run { $0.isSettled && !$0.actions.isEmpty })
        #expect(play.actionNames.first == "RemoveMember" && play.voters.count == 3)
        #expect(play.events.count { $0.reason == "DataLost" } == 1)
        #expect(Self.condition("DataLost", play.status) == nil)
    }

    @Test("Data that only processes still have goes to a new member before any of them is stopped", arguments: [1, 3])
    func lastCopy(replicas: Int) throws {
        var play = Self.settled(replicas)
        let clusterID = play.status.clusterID
        for node in play.model.nodes { play.model.change(node.place.name) { $0.data = .lost } }
        // A restart would end it.
        play.cluster.spec.options.heartbeatInterval = .milliseconds(200)
        play.cluster.spec.paused = true
        for _ in 0..<10 { play.step() }
        #expect(play.actions.isEmpty && Self.condition("DataLost", play.status)?.reason == "LastCopy")
        #expect(play.cluster.trouble(at: play.now) == "Data on no disk")

        play.cluster.spec.paused = false
        #expect(play.run { $0.isSettled }, "\(play.status)")
        #expect(play.status.clusterID == clusterID && play.voters.count == replicas)
        #expect(play.model.nodes.allSatisfy { $0.data == .present })
        #expect(Self.condition("DataLost", play.status) == nil)
        let promoted = try #require(play.actionNames.firstIndex(of: "Promote"))
        #expect(play.actionNames[..<promoted].allSatisfy { !["RemoveMember", "Stop", "Restart"].contains($0) })
    }
}
