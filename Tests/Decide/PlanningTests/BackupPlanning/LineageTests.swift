import Backups
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Retention by lineage")
struct LineageTests {
    /// A snapshot that another cluster took, and that the cluster of a ``Play`` has inherited.
    private static func snapshot(_ name: String, uid: String, id: String, ancestors: [String] = []) -> SnapshotManifest {
        var labels = SnapshotLabels(cluster: "orders", uid: uid, clusterID: id, member: "m", takenAt: Timestamp(seconds: 1))
        labels.ancestorClusterIDs = ancestors
        labels.mark(as: "default/orders")
        labels.mark(as: "0f3d")
        return SnapshotManifest(
            name: name, uri: "file:///\(name).snapshot", labels: labels, sizeBytes: 1, sha256: name,
            contents: SnapshotContents(
                revision: 1, compactRevision: 0, raftIndex: 1, raftTerm: 1, keys: 1, rows: 1, members: []),
            previous: "")
    }

    @Test("A cluster continues the lineage of the data that it resumed on or was restored from, and no other")
    func connected() {
        var listing = SnapshotListing(
            snapshots: [
                Self.snapshot("a1", uid: "a", id: "1"), Self.snapshot("a2", uid: "a", id: "2"),
                Self.snapshot("b3", uid: "b", id: "3", ancestors: ["2"]), Self.snapshot("c4", uid: "c", id: "4"),
            ], damaged: [:])
        var lost = Self.snapshot("d5", uid: "d", id: "5")
        lost.labels.mark(as: "d")
        listing.others = [lost]
        var cluster = Play { $0.backup = BackupSpec.onRequest }.cluster
        func predecessors() -> [String] { SnapshotLineage(cluster, cluster.status, listing).predecessors.map(\.name) }
        cluster.status.clusterID = "3"
        #expect(predecessors() == ["c4"])
        cluster.status.clusterID = "9"
        #expect(predecessors() == ["a1", "a2", "b3", "c4"])
        cluster.status.lastRestore = LastRestore(name: "", startRevision: 1)
        cluster.status.lastRestore?.sourceClusterID = "1"
        #expect(predecessors() == ["b3", "c4"])
        #expect(SnapshotLineage(cluster, cluster.status, listing).ancestorClusterIDs == ["1", "2"])
        cluster.spec.backup?.supersedes = "d"
        #expect(predecessors() == ["d5", "b3", "c4"])
    }

    @Test("A deleted cluster of another name is a predecessor only if the spec names it, or the cluster was restored from it")
    func formerName() {
        var listing = SnapshotListing(snapshots: [], damaged: [:])
        listing.others = [("a", "default/former"), ("b", "default/former"), ("c", "default/other"), ("d", "d")].map {
            uid, mark in
            var snapshot = Self.snapshot(uid, uid: uid, id: uid)
            snapshot.labels.mark(as: mark)
            return snapshot
        }
        var cluster = Play { $0.backup = BackupSpec.onRequest }.cluster
        func predecessors() -> [String] { SnapshotLineage(cluster, cluster.status, listing).predecessors.map(\.name) }
        cluster.status.clusterID = "9"
        #expect(predecessors() == [])
        cluster.status.lastRestore = LastRestore(name: "", startRevision: 1)
        cluster.status.lastRestore?.sourceClusterID = "c"
        #expect(predecessors() == ["c"])
        // It was never deleted, and may still be running.
        cluster.status.lastRestore?.sourceClusterID = "d"
        #expect(predecessors() == [])
        cluster.spec.backup?.supersedes = "b"
        #expect(predecessors() == ["a", "b"])
    }

    /// A running cluster that was restored from `prod`, whose snapshots are in its store with this mark.
    private static func clone(besideProdMarked mark: String, takenAt times: [Int64]) -> DecisionInput {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        play.step(for: .seconds(60))
        var input = play.input
        input.cluster.metadata.creationTimestamp = Timestamp(seconds: 100)
        input.cluster.status.lastRestore = LastRestore(name: "", startRevision: 1)
        input.cluster.status.lastRestore?.sourceClusterID = "aa"
        input.observed.snapshots?.others = times.map { time in
            var snapshot = Self.snapshot("prod-\(time)", uid: "p", id: "aa")
            snapshot.labels.cluster = "prod"
            snapshot.labels.takenAt = Timestamp(seconds: time)
            snapshot.labels.mark(as: mark)
            return snapshot
        }
        return input
    }

    @Test("A plan has one step for the requested removal of another name's backups")
    func plannedRemoval() {
        var input = Self.clone(besideProdMarked: "default/prod", takenAt: [50, 150])
        let own = Self.snapshot("own", uid: input.cluster.metadata.uid, id: input.cluster.status.currentTimeline ?? "")
        input.observed.snapshots?.snapshots = [own]
        let rows = (input.observed.snapshots?.others ?? []).map(BackupRow.init)
        let request = BackupRemovalRequest.text(for: input.cluster.metadata, removing: rows)
        input.cluster.metadata.annotations[BackupRemovalRequest.annotation] = request
        let plan = Planner.plan(input)
        #expect(plan.steps.count { $0.action.hasPrefix("RemoveSnapshot prod-50") } == 1, "\(plan)")
        #expect(!plan.summary.contains("incomplete"), "\(plan.summary)")
    }

    @Test("A request does not cover the snapshots that a re-created cluster leaves later")
    func laterSnapshots() {
        func requested(_ input: DecisionInput, _ request: String) -> [String]? {
            var cluster = input.cluster
            cluster.metadata.annotations[BackupRemovalRequest.annotation] = request
            let own = Self.snapshot("own", uid: cluster.metadata.uid, id: cluster.status.currentTimeline ?? "")
            var observed = input.observed
            observed.snapshots?.snapshots = [own]
            let lineage = SnapshotLineage(cluster, cluster.status, observed.snapshots)
            return StoreRetention(cluster, cluster.status, observed.snapshots)?
                .requested(own: lineage.own, predecessors: lineage.predecessors, in: BackupCatalog(observed, cluster.status))
                .map(\.name)
        }
        let input = Self.clone(besideProdMarked: "default/prod", takenAt: [50, 150, 900])
        let approved = (input.observed.snapshots?.others ?? []).dropLast().map(BackupRow.init)
        let request = BackupRemovalRequest.text(for: input.cluster.metadata, removing: approved)
        #expect(requested(input, request) == ["prod-50", "prod-150"])

        let oldForm = String(request.prefix { $0 != "<" })
        #expect(requested(input, oldForm) == ["prod-50"])
        var lost = Self.clone(besideProdMarked: "p", takenAt: [50, 150])
        lost.cluster.spec.backup?.supersedes = "p"
        #expect(requested(lost, oldForm) == ["prod-50", "prod-150"])
    }

    @Test(
        "No removal is offered for the backups of a cluster that exists", arguments: ["p", "default/prod"], [String?.none, "p"])
    func existingOwner(mark: String, supersedes: String?) {
        var input = Self.clone(besideProdMarked: mark, takenAt: [50])
        input.cluster.spec.backup?.supersedes = supersedes
        func isOffered(among clusters: [EtcdCluster]) -> Bool {
            let report = BackupAccount.report(input, among: clusters + [input.cluster])
            return report.notes.contains { $0.contains("--remove-predecessors") }
                || report.others.contains { $0.keptBy == [BackupRow.predecessor] }
        }
        var prod = EtcdCluster(metadata: ObjectMeta(name: "prod"), spec: input.cluster.spec)
        prod.metadata.uid = mark == "p" ? "p" : "re-created"
        #expect(isOffered(among: []) && !isOffered(among: [prod]))
        input.observed.snapshots?.hibernatedClusters = ["prod"]
        #expect(isOffered(among: []) == (mark != "p"))
    }

    @Test("A cluster that started empty warns of a predecessor's snapshots, and removes them only on request")
    func startedEmpty() {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.schedule = "* * * * *"
            spec.backup?.retention = Retention(keepLast: 1, hourly: 0, daily: 0, weekly: 0)
        }
        play.model.snapshots = [Self.snapshot("precious", uid: "a", id: "aa")]
        play.cluster.metadata.annotations[BackupRemovalRequest.annotation] = "another aa"
        play.step(for: .seconds(300))
        #expect(play.actions.contains { !$0.removedSnapshots.isEmpty } && play.model.snapshots.first?.name == "precious")
        #expect(play.events.filter { $0.reason == "PredecessorBackups" }.count == 1)
        #expect(BackupAccount.report(play.input).snapshots.first?.keptBy == [BackupRow.predecessor])

        let shown = BackupAccount.report(play.input).snapshots.prefix(1)
        let request = BackupRemovalRequest.text(for: play.cluster.metadata, removing: Array(shown))
        play.cluster.metadata.annotations[BackupRemovalRequest.annotation] = request
        play.step(for: .seconds(30))
        #expect(!play.model.snapshots.isEmpty && play.model.snapshots.first?.name != "precious")
        #expect(!play.status.conditions.contains { $0.type == "PredecessorBackups" })
    }
}
