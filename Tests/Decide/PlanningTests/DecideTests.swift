import Backups
import EtcdWire
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("decide")
struct DecideTests {
    @Test("A cluster is made in one go, and its id latched", arguments: [1, 2, 3, 5, 9])
    func bootstrap(replicas: Int) {
        var play = Play(replicas: replicas)
        #expect(play.run { $0.isSettled })
        #expect(play.actionNames == ["Provision", "Start"])
        #expect(play.status.clusterID == play.model.agreements.last.map { String($0.id, radix: 16) })
        #expect(play.voters.count == replicas)
    }

    @Test("Growing goes through learners, one at a time")
    func grow() {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        play.actions = []
        play.cluster.spec.replicas = 5
        #expect(play.run { $0.isSettled })
        let one = ["Provision", "AddLearner", "Start", "Promote"]
        #expect(play.actionNames == one + one)
        #expect(play.voters.count == 5)
    }

    @Test("Shrinking keeps the lowest ordinals, and the leader goes last, after leading elsewhere")
    func shrink() {
        var play = Play(replicas: 5)
        #expect(play.run { $0.isSettled })
        let third = play.model.agreements[0].entries.first { $0.name == "orders-3" }?.id ?? 0
        play.model.agreements[0].leader = third
        play.actions = []
        play.cluster.spec.replicas = 1
        #expect(play.run { $0.isSettled })
        let removed = play.actions.compactMap { action -> String? in
            if case .removeMember(let name, _, _) = action { name } else { nil }
        }
        #expect(removed == ["orders-5", "orders-4", "orders-2", "orders-3"])
        #expect(play.actionNames.contains("MoveLeader"))
        #expect(play.model.nodes.map(\.place.name) == ["orders-1"])
        #expect(play.model.movedAside.count == 4)
    }

    @Test("A change of mind midway ends at the spec, whatever was under way", arguments: 0..<24)
    func changeOfMind(after steps: Int) {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        play.cluster.spec.replicas = 5
        for _ in 0..<steps { play.step() }
        play.cluster.spec.replicas = 1
        for _ in 0..<steps { play.step() }
        play.cluster.spec.replicas = 3
        #expect(play.run { $0.isSettled }, "after \(steps) steps: \(play.status)")
        #expect(play.voters.count == 3)
    }

    @Test("A cluster that a file has says whether it is as the file has it")
    func synced() throws {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        func synced() -> Condition? { play.status.conditions.first { $0.type == "Synced" } }
        #expect(synced() == nil)
        let text = #"{"file": "/specs/o.yaml", "line": 3, "spec": {"replicas": 3}, "lines": {"spec.replicas": 5}}"#
        var note = try #require(SpecFileNote(text))
        func look() {
            play.cluster.metadata.annotations[SpecFileNote.annotation] = note.text
            play.step()
        }
        look()
        #expect(synced()?.status == .true && synced()?.reason == "AsFile")
        play.cluster.spec.paused = true
        play.cluster.spec.replicas = 5
        look()
        #expect(synced()?.status == .false && synced()?.reason == "Differs")
        let message =
            "spec.replicas is 5, and 3 in /specs/o.yaml:5; spec.paused is true, and false in /specs/o.yaml:3, "
            + "which omits it"
        #expect(synced()?.message.hasPrefix(message) == true, "\(synced()?.message ?? "")")
        #expect(synced()?.message.contains("quorate apply -f /specs/o.yaml") == true)
        note.problem = .init(reason: "SpecRejected", message: "line 5 is wrong")
        look()
        #expect(synced()?.reason == "SpecRejected" && synced()?.message == "line 5 is wrong")
    }

    @Test("A member that ended is started again, with its own data")
    func restart() {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        let id = play.model[memberNamed: "orders-2"]?.memberID
        play.model.change("orders-2") { $0.pid = nil }
        play.actions = []
        #expect(play.run { $0.model[memberNamed: "orders-2"]?.pid != nil && $0.isSettled })
        #expect(play.actionNames == ["Start"])
        #expect(play.model[memberNamed: "orders-2"]?.memberID == id)
    }

    @Test("A member whose peer URL was changed stays what it is, also when it is started again")
    func peerURL() {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        let member = play.model.nodes[1]
        play.actions = []
        for index in play.model.agreements[0].entries.indices
        where play.model.agreements[0].entries[index].id == member.memberID {
            play.model.agreements[0].entries[index].peerURLs = ["http://127.0.0.1:9"]
        }
        for _ in 0..<50 { play.step() }
        #expect(play.actions.isEmpty && play.isSettled)
        play.model.change(member.place.name) { $0.pid = nil }
        for _ in 0..<50 { play.step() }
        #expect(play.actionNames == ["Start"] && play.isSettled)
        #expect(play.model.movedAside.isEmpty && play.voters.count == 3)
    }

    @Test("A member whose data is lost is replaced under a new id, at once")
    func lost() {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        let id = play.model[memberNamed: "orders-2"]?.memberID ?? 0
        play.model.change("orders-2") { ($0.pid, $0.data) = (nil, .lost) }
        play.actions = []
        #expect(play.run { $0.isSettled && !$0.actions.isEmpty })
        #expect(!play.voters.contains { $0.id == id })
        #expect(play.model.agreements[0].removed == [id])
        #expect(play.actionNames.first == "RemoveMember")
    }

    @Test("A member that hangs is replaced once replaceAfter has passed, not before")
    func hung() {
        var play = Play(replicas: 3) { $0.recovery.memberLossReplaceAfter = .seconds(60) }
        #expect(play.run { $0.isSettled })
        play.model.change("orders-3") { $0.isHung = true }
        let since = play.now
        play.actions = []
        #expect(play.run { !$0.actions.isEmpty })
        #expect(play.now - since >= .seconds(60))
        #expect(play.run { $0.isSettled })
        #expect(play.voters.count == 3)
    }

    @Test("With a member unhealthy no member is added, and status says why")
    func blockedGrowth() {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        play.model.change("orders-3") { $0.isHung = true }
        play.cluster.spec.replicas = 5
        play.actions = []
        for _ in 0..<20 { play.step() }
        #expect(play.actions.isEmpty)
        #expect(play.status.blocked.contains { $0.action == "AddMember" && $0.reason.contains("orders-3") })
    }

    @Test("Members whose whole directory is gone have a cause in the status")
    func missingDirectories() {
        var play = Play()
        #expect(play.run { $0.isSettled })
        play.model.nodes.removeFirst(2)
        #expect(play.run { $0.status.phase == .quorumLost })
        #expect(play.status.members.count { $0.errors.contains("its directory was not found") } == 2)
    }

    @Test("Quorum that cannot come back is said, and nothing is done before approval")
    func quorumLost() {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        for name in ["orders-1", "orders-2", "orders-3"] { play.model.change(name) { ($0.pid, $0.data) = (nil, .lost) } }
        play.actions = []
        #expect(play.run { $0.status.phase == .quorumLost })
        for _ in 0..<50 { play.step() }
        #expect(play.actions.isEmpty)
        #expect(play.events.count { $0.reason == "QuorumLost" } == 1)
        #expect(play.status.blocked.contains { $0.unblockedWhen.hasSuffix("shows: quorate restore orders") })
        #expect(play.status.conditions.first { $0.type == "Available" }?.status == .false)
    }

    @Test("An approved restore brings the last snapshot back under a new cluster id, and grows")
    func restore() {
        var play = Play(replicas: 3) { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.isSettled })
        play.requests.snapshots = [EtcdSnapshot(metadata: ObjectMeta(name: "s1"), spec: EtcdSnapshotSpec(clusterRef: "orders"))]
        for _ in 0..<10 { play.model.put() }
        #expect(play.run { $0.requests.snapshots.isEmpty })
        let kept = play.model.snapshots.last?.contents.revision ?? 0
        for _ in 0..<5 { play.model.put() }
        play.step()
        let old = play.status.clusterID
        for name in ["orders-1", "orders-2", "orders-3"] { play.model.change(name) { ($0.pid, $0.data) = (nil, .lost) } }
        #expect(play.run { $0.status.phase == .quorumLost })
        var restore = EtcdRestore(metadata: ObjectMeta(name: "r1"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        play.requests.restores = [restore]
        #expect(play.run { $0.requests.restores.first?.status.phase == .awaitingApproval })
        let report = play.requests.restores.first?.status.report
        #expect(report?.possiblyLost == (kept + 1)...(kept + 5))
        restore = play.requests.restores[0]
        restore.spec.approved = true
        play.requests.restores = [restore]
        play.actions = []
        #expect(play.run { $0.status.phase == .recovering })
        #expect(play.holds("Recovering") && play.status.conditions[.quorate]?.reason == "Restoring")
        #expect(play.run { $0.status.operation == nil && $0.status.clusterID != nil && $0.status.clusterID != old })
        // Nothing that is written now could be brought back: this is said, and changed before anything else is done.
        let ready = play.status.conditions.first { $0.type == "BackupReady" }
        #expect(ready?.status == .false && ready?.reason == "NoSnapshot")
        #expect(play.run { $0.isSettled && $0.requests.restores.isEmpty })
        #expect(play.actionNames.drop { $0 != "Restore" }.prefix(3) == ["Restore", "Start", "TakeSnapshot"])
        #expect(play.model.snapshots.last?.labels.clusterID == play.status.clusterID)
        #expect(play.status.conditions.first { $0.type == "BackupReady" }?.status == .true)
        #expect(play.status.clusterID != old)
        #expect(play.model.agreements.last?.revision ?? 0 >= kept)
        #expect(play.model.movedAside.count == 3)
    }

    @Test("Without quorum a restore brings back what the members have, however soon it is approved")
    func earlyRestore() {
        for isServing in [false, true] {
            var play = Play(replicas: 3) { $0.recovery.quorumLossWaitFor = .seconds(600) }
            #expect(play.run { $0.isSettled })
            play.requests.snapshots = [
                EtcdSnapshot(metadata: ObjectMeta(name: "s"), spec: EtcdSnapshotSpec(clusterRef: "orders"))
            ]
            #expect(play.run { $0.requests.snapshots.isEmpty })
            let id = play.status.clusterID
            for name in ["orders-1", "orders-2"] where !isServing { play.model.change(name) { $0.isHung = true } }
            var restore = EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))
            restore.spec.approved = true
            play.requests.restores = [restore]
            #expect(play.run { $0.actions.last?.name == "Restore" })
            guard case .restore(let restoration)? = play.actions.last else { continue }
            #expect(restoration.lostCluster == (isServing ? nil : id))
            #expect(restoration.movedAside.count == 3)
        }
    }

    @Test("A damaged newest snapshot is passed over for the next older one")
    func damagedSnapshot() {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.isSettled })
        for name in ["a", "b"] {
            play.model.put()
            play.requests.snapshots = [
                EtcdSnapshot(metadata: ObjectMeta(name: name), spec: EtcdSnapshotSpec(clusterRef: "orders"))
            ]
            #expect(play.run { $0.requests.snapshots.isEmpty })
        }
        play.model.damagedSnapshots = [play.model.snapshots.last?.name ?? ""]
        play.requests.restores = [EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))]
        #expect(play.run { $0.requests.restores.first?.status.report != nil })
        #expect(play.requests.restores.first?.status.report?.artifact?.uri == play.model.snapshots.first?.uri)
    }

    @Test("Deletion stops the members and keeps the data; Delete deletes it")
    func deletion() {
        for policy in DeletionPolicy.allCases {
            var play = Play(replicas: 3) { $0.deletionPolicy = policy }
            #expect(play.run { $0.isSettled })
            play.actions = []
            play.cluster.metadata.deletionTimestamp = play.now
            #expect(play.run { $0.actions.last == .forget })
            #expect(play.model.nodes.allSatisfy { $0.pid == nil })
            #expect(play.model.nodes.isEmpty == (policy != .retain))
            #expect(play.model.snapshots.isEmpty == (policy != .snapshotThenDelete))
        }
    }

    @Test("A released cluster's members run on, with their data, whatever deletionPolicy says")
    func release() {
        for policy in DeletionPolicy.allCases {
            var play = Play(replicas: 3) { $0.deletionPolicy = policy }
            #expect(play.run { $0.isSettled })
            play.actions = []
            // The order of another cluster, as a copied object has it.
            play.cluster.metadata.annotations[ReleaseRequest.annotation] = "other"
            play.step()
            #expect(!play.actions.contains(.forget))
            // A change that has begun is done first.
            play.cluster.spec.replicas = 4
            #expect(play.run { $0.status.operation != nil })
            play.cluster.metadata.annotations[ReleaseRequest.annotation] = play.cluster.metadata.uid
            play.step()
            #expect(!play.actions.contains(.forget) && play.status.blocked.contains { $0.action == "Release" })
            #expect(play.run { $0.actions.last == .forget })
            #expect(play.model.nodes.count == 4 && play.model.nodes.allSatisfy { $0.pid != nil })
            #expect(!play.actionNames.contains("Stop") && play.status.operation == nil)

            // Its spec alone takes it back, and its processes run on.
            let (id, pids) = (play.status.clusterID, play.model.nodes.map(\.pid))
            play.cluster.metadata.annotations = [:]
            (play.cluster.status, play.memory) = (EtcdClusterStatus(), ClusterMemory())
            #expect(play.run { $0.isSettled })
            #expect(play.status.clusterID == id && play.model.nodes.map(\.pid) == pids)
        }
    }

    @Test("Data that was kept is brought back, never begun anew")
    func adoption() {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        let id = play.status.clusterID
        for name in ["orders-1", "orders-2", "orders-3"] { play.model.change(name) { $0.pid = nil } }
        play.cluster.status = EtcdClusterStatus()
        play.memory = ClusterMemory()
        #expect(play.run { $0.isSettled })
        #expect(play.status.clusterID == id)
    }

    @Test("What cannot be seen is not acted on")
    func blindness() {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        var input = play.input
        input.observed = ObservedCluster()
        input.observed.runtimeFailure = "/proc cannot be read"
        let decision = decide(input)
        #expect(decision.action == nil)
        #expect(decision.status.conditions.first { $0.type == "Available" }?.status == .unknown)
    }

    @Test("NOSPACE: defragment one member, compact since that is not enough, defragment the leader last, disarm")
    func noSpace() {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        play.actions = []
        play.model.fill()
        play.step()
        #expect(play.status.phase == .noSpace && !play.model.put())
        let leader = play.status.leader ?? ""
        #expect(play.run { $0.isSettled })
        #expect(play.model.agreements[0].alarms.isEmpty && play.model.put())
        #expect(
            play.actionNames == [
                "Defragment", "Compact", "Defragment", "Defragment", "MoveLeader", "Defragment", "DisarmNoSpace",
            ])
        #expect(play.actions[5].description == "Defragment \(leader)" && play.status.leader != leader)
        // Each found the compacted rows gone.
        #expect(play.model.nodes.allSatisfy { $0.dbSize < 1 << 20 })
    }

    @Test("Periodic compaction keeps the history of the retention")
    func compaction() {
        var play = Play(replicas: 1) { $0.maintenance.compaction = .periodic(retention: .seconds(60)) }
        #expect(play.run { $0.isSettled })
        play.actions = []
        let began = play.now
        for _ in 0..<100 {
            play.model.put()
            play.step()
        }
        let compactions = play.actions.compactMap { action -> Int64? in
            if case .compact(let revision, _) = action { revision } else { nil }
        }
        #expect(!compactions.isEmpty && compactions.count <= Int((play.now - began).inSeconds / 60) + 1)
        #expect(compactions == compactions.sorted())
    }

    @Test("Changed options reach every member by a rolling restart, the leader last")
    func rollingRestart() {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        let leader = play.status.leader ?? ""
        play.actions = []
        play.cluster.spec.options.heartbeatInterval = .milliseconds(200)
        play.cluster.spec.options.electionTimeout = .seconds(2)
        let isUpdated: (Play) -> Bool = { play in
            play.isSettled && play.model.nodes.allSatisfy { $0.tuning?.heartbeatInterval == .milliseconds(200) }
        }
        let ended = play.run(until: isUpdated)
        #expect(ended)
        #expect(play.actionNames == ["Restart", "Restart", "MoveLeader", "Restart"])
        #expect(play.actions.last?.description == "Restart \(leader) with new options")
    }

    @Test("The archive's lag and window are told, and each of its troubles once")
    func archive() {
        var play = Play(replicas: 3) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.archive = ArchiveSpec()
        }
        #expect(play.run { $0.isSettled && $0.status.backup.lastSnapshot != nil && $0.requests.snapshots.isEmpty })
        let clusterID = play.status.clusterID ?? ""
        let commit = play.model.observe(play.cluster).probes.compactMap { $0.status?.raftIndex }.max() ?? 0
        // A recovery window reaches at least its snapshot, so the archive must be later to decide where it ends.
        play.now = play.now + .seconds(20)
        let opened = play.now - .seconds(100)
        // A restore begins with a snapshot, and the archive goes on from it: one is taken though none is scheduled.
        let snapshots = play.input.observed.snapshots?.snapshots ?? []
        #expect(snapshots.map(\.labels.clusterID) == [clusterID])
        func turn(base: UInt64, position: UInt64, _ change: (inout ArchiveObservation) -> Void = { _ in }) -> Decision {
            var input = play.input
            var archive = ArchiveObservation(
                base: LogPosition(index: base, term: 1), position: LogPosition(index: position, term: 1),
                clusterID: clusterID, openedAt: opened)
            archive.completeUntil = play.now - .seconds(9)
            change(&archive)
            input.observed.archive = archive
            let decision = decide(input)
            play.cluster.status = decision.status
            return decision
        }
        func ready(_ decision: Decision) -> String? {
            decision.status.conditions.first { $0.type == "BackupReady" }?.reason.rawValue
        }

        let whole = turn(base: 0, position: commit).status.backup
        #expect(whole.archiveLag == ArchiveLag(revisions: 0, seconds: 0))
        let latest = play.now - .seconds(9)
        let earliest = min(snapshots.first?.labels.takenAt ?? opened, latest)
        #expect(whole.recoveryWindow == RecoveryWindow(earliest: earliest, latest: latest))
        // A controller that was just started has not looked yet: it does not go on telling what another saw.
        var unlisted = play.input
        unlisted.observed.archives.isCurrent = false
        let unreachable = decide(unlisted).status.backup
        #expect(unreachable.archiveLag == nil && unreachable.recoveryWindow == whole.recoveryWindow)
        // The store turns out to have no archive.
        #expect(decide(play.input).status.backup.recoveryWindow == nil)
        // An unknown lag is not healthy, also while the archive is only on this host.
        for decision in [decide(play.input), turn(base: 0, position: 0) { $0.clusterID = "" }] {
            let condition = decision.status.conditions.first { $0.type == "BackupReady" }
            #expect(condition?.status == .unknown && condition?.reason == "ArchiveLagUnknown")
        }
        // It begins in the midst of the log, and no snapshot is there from which it could go on.
        #expect(turn(base: commit + 1, position: commit + 1).status.backup.recoveryWindow == nil)

        let behind = turn(base: 0, position: commit - 1)
        #expect(behind.status.backup.archiveLag == ArchiveLag(revisions: 1, seconds: 9))
        #expect(ready(behind) == "ArchiveBehind")
        #expect(behind.events.map(\.reason) == ["ArchiveBehind"])
        #expect(turn(base: 0, position: commit - 1).events.isEmpty)
        let disagrees = turn(base: 0, position: commit) { $0.disagreement = "revision 7" }
        #expect(ready(disagrees) == "ArchiveDisagrees" && disagrees.events.map(\.reason) == ["ArchiveDisagrees"])
    }

    @Test("plan tells the steps that the controller then takes")
    func planMatches() {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        play.cluster.spec.replicas = 5
        let plan = Planner.plan(play.input)
        play.actions = []
        #expect(play.run { $0.isSettled })
        #expect(plan.steps.map(\.action) == play.actions.map(\.description))
        #expect(plan.steps.allSatisfy { $0.toleranceAfter >= 1 })
    }
}
