import Backups
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Old or empty data does not take the place of newer data")
struct StaleDataTests {
    /// A cluster of one with a snapshot.
    private static func backedUp() -> Play {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.isSettled })
        play.model.put()
        play.requestSnapshot("last")
        #expect(play.run { $0.requests.snapshots.isEmpty })
        return play
    }

    /// A new cluster on the retained data of `a1`, which ends at entry 100, and one snapshot of a deleted cluster.
    private static func resuming(_ change: (inout SnapshotManifest) -> Void) throws -> DecisionInput {
        let old = Self.backedUp()
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        (play.model, play.now) = (old.model, old.now + .seconds(60))
        play.model.change("orders-1") { $0.pid = nil }
        var snapshot = try #require(old.model.snapshots.last)
        snapshot.labels = SnapshotLabels(cluster: "orders", uid: "u2", clusterID: "a1", member: "orders-1", takenAt: old.now)
        snapshot.labels.mark(as: "default/orders")
        snapshot.contents.raftIndex = 100
        change(&snapshot)
        var (input, earlier) = (play.input, EarlierMembers())
        earlier.logs["orders-1"] = RetainedLog(clusterID: "a1", lastIndex: 100, writtenAt: old.now - .seconds(60))
        input.observed.earlierMembers = earlier
        input.observed.snapshots?.snapshots = [snapshot]
        return input
    }

    private static func reason(_ decision: Decision) -> String? { decision.status.conditions[.available]?.reason.rawValue }

    enum Newer: CaseIterable { case descendant, remoteDescendant, laterSnapshot, laterArchive }

    @Test("Retained data waits for a decision if the backups have gone on", arguments: Newer.allCases)
    func outdated(backups: Newer) throws {
        var input = try Self.resuming { snapshot in
            switch backups {
            case .descendant: (snapshot.labels.clusterID, snapshot.labels.ancestorClusterIDs) = ("b2", ["a1"])
            case .remoteDescendant: (snapshot.labels.clusterID, snapshot.labels.ancestorClusterIDs) = ("c3", ["b2"])
            case .laterSnapshot: snapshot.contents.raftIndex = 101
            case .laterArchive: break
            }
        }
        if backups == .laterArchive {
            input.observed.archives.segments = [
                SegmentSummary(directory: "/wal", name: "a.wal", clusterID: "a1", after: 0, last: 101)
            ]
        }
        let decision = decide(input)
        #expect(decision.action == nil && decision.status.operation == nil && Self.reason(decision) == "ExistingBackups")
        #expect(decision.status.blocked.contains { $0.unblockedWhen.hasSuffix("spec.backup.supersedes: u2") })

        var resumed = input
        resumed.cluster.spec.backup?.supersedes = "u2"
        #expect(decide(resumed).action?.name == "Start")

        var restored = input
        restored.cluster.spec.bootstrap = BootstrapSpec()
        restored.cluster.spec.bootstrap?.restore = RestoreSource(from: ClusterPaths(input.cluster).backups.path)
        #expect(decide(restored).action?.name == "ResolveTarget")

        // A member whose stop is not noted would be started by its agent.
        input.observed.processes[0].ending = MemberEnding(how: nil, ranFor: nil)
        #expect(decide(input).action?.name == "Stop")
    }

    @Test("Retained data resumes if it has all that the backups have, or was restored from them")
    func current() throws {
        #expect(decide(try Self.resuming { _ in }).action?.name == "Start")
        let ancestor = try Self.resuming { snapshot in
            (snapshot.labels.clusterID, snapshot.labels.ancestorClusterIDs) = ("90", ["80"])
            snapshot.labels.takenAt = snapshot.labels.takenAt - .seconds(3600)
        }
        #expect(decide(ancestor).action?.name == "Start")
    }

    @Test("A clock that was ahead does not hide newer backups")
    func clock() throws {
        var input = try Self.resuming { ($0.number, $0.labels.takenAt) = (1, $0.labels.takenAt + .seconds(86_400)) }
        var later = try #require(input.observed.snapshots?.snapshots.first)
        (later.number, later.labels.takenAt) = (2, input.now)
        (later.labels.clusterID, later.labels.ancestorClusterIDs) = ("b2", ["a1"])
        input.observed.snapshots?.snapshots.insert(later, at: 0)
        #expect(Self.reason(decide(input)) == "ExistingBackups")
    }

    @Test("Retained data waits until it can be compared with the backups", arguments: 0..<3)
    func unknown(cause: Int) throws {
        var input = try Self.resuming { _ in }
        if cause == 0 {
            input.observed.snapshots = nil
            input.observed.backupFailure = "403"
        } else {
            input.observed.earlierMembers?.logs = [:]
            input.observed.processes[0].isUnreachable = cause == 1
        }
        let decision = decide(input)
        #expect(decision.action == nil && decision.status.operation == nil)
        #expect(Self.reason(decision) == (cause == 0 ? "BackupStoreUnreadable" : "ExistingBackups"))
    }

    @Test("Nothing is created or restored beside members that the controller does not know", arguments: 0..<3, [true, false])
    func unknownMembers(sign: Int, restores: Bool) {
        var play = Play(replicas: 1)
        if restores {
            play.cluster.spec.bootstrap = BootstrapSpec()
            play.cluster.spec.bootstrap?.restore = RestoreSource(from: "/old.snapshot")
        }
        var input = play.input
        input.observed.earlierMembers = EarlierMembers()
        #expect(decide(input).action != nil)
        switch sign {
        case 0: input.observed.earlierMembers?.running = ["orders-1 in /srv/data/orders"]
        case 1: input.observed.strangers = ["/data/orders-1 belongs to cluster default/orders"]
        default:
            input.observed.hosts = [Host(name: "a"), Host(name: "b")]
            input.observed.hosts[0].isReady = false
            input.observed.hosts[0].hasResponded = false
        }
        var restore = EtcdRestore(metadata: ObjectMeta(name: "back"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.metadata.creationTimestamp = play.now
        (restore.spec.source, restore.spec.approved) = (RestoreSource(from: "/old.snapshot"), true)
        input.requests.restores = [restore]
        let decision = decide(input)
        #expect(decision.action == nil && decision.status.operation == nil && Self.reason(decision) == "UnknownMember")
        #expect(decision.restores.last?.status.phase == .failed)
    }

    @Test(
        "A host that boots does not start a cluster whose store another one has taken",
        arguments: [OwnershipConflict.superseded(by: "u2"), .laterTerm(7)])
    func replacedHost(conflict: OwnershipConflict) {
        var play = Self.backedUp()
        play.model.change("orders-1") { ($0.pid, $0.ending) = (nil, MemberEnding(how: nil, ranFor: nil)) }
        var input = play.input
        #expect(decide(input).action?.name == "Start")
        input.observed.snapshots?.conflict = conflict
        let decision = decide(input)
        #expect(decision.action == nil && Self.reason(decision) == "StoreOwnershipLost")

        // One that was serving a moment ago is restarted.
        input.observed.processes[0].ending = MemberEnding(how: "exited with code 1", ranFor: .seconds(60))
        #expect(decide(input).action?.name == "Start")
    }

    @Test("A host that boots waits 15 s at most for a store that cannot be read")
    func unreadableStore() {
        var play = Self.backedUp()
        play.model.change("orders-1") { ($0.pid, $0.ending) = (nil, MemberEnding(how: nil, ranFor: nil)) }
        let boot = play.now
        while play.now - boot < .seconds(30) {
            play.memory.follow(now: play.now, uptime: play.now - Timestamp(seconds: 0))
            var input = play.input
            input.observed.snapshots = nil
            let decision = decide(input)
            if decision.action?.name == "Start" { break }
            (play.memory, play.cluster.status, play.now) = (decision.memory, decision.status, play.now + .seconds(1))
        }
        #expect((Duration.seconds(14)...Duration.seconds(17)).contains(play.now - boot))
    }
}
