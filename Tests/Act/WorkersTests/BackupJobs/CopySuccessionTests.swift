import Backups
import FakeBackupStore
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Controller
@testable internal import ExecutorFixtures
@testable import Planning
@testable internal import Workers

@Suite("The copy of a cluster that is created again")
struct CopySuccessionTests {
    @Test("It passes to the new cluster with its snapshots and its grace period", arguments: [false, true])
    func succession(isRestored: Bool) async throws {
        let world = try BackupFaultWorld(seed: 6)
        defer { world.killController() }
        world.stored.cluster.spec.backup?.retention = Retention(keepLast: 5)
        world.addCopy()
        world.startController()
        try await world.run(for: .seconds(60))
        world.addCopy(retention: Retention(keepLast: 1))
        try await world.run(for: .seconds(30))
        world.killController()

        // A deletion releases only the first store.
        let paths = ClusterPaths(world.stored.cluster)
        let store = FileSnapshotStore(
            files: world.bucket, path: paths.backups.path, disk: world.host.local, known: KnownManifests(),
            inspect: { _, _ throws(BackupError) in throw BackupError(.refused, "no snapshot is written") })
        try await store.release(paths.snapshotOwner)
        world.stored.cluster.metadata.uid = "successor"
        world.stored.cluster.status.backup = .init()
        if isRestored { world.stored.cluster.status.lastRestore = LastRestore(name: "", startRevision: 1) }
        world.startController()
        try await world.run(for: .seconds(60))
        for _ in 0..<2 { try await world.pass(hours: 1) }

        let listing = try #require(world.controller?.lastInput?.observed.copies.first?.snapshots)
        #expect(listing.others.isEmpty)
        #expect(listing.snapshots.map(\.name) == (try world.storedSnapshots().map(\.name)))
        #expect(world.status.backup.pendingRemovals.map(\.copy) == ["offsite"])
    }

    @Test("A conflict is provisional only until the cluster can try to take the copy over")
    func deferredTakeover() async throws {
        let world = try BackupFaultWorld(seed: 6)
        defer { world.killController() }
        world.addCopy()
        world.startController()
        try await world.run(for: .seconds(60))
        var observed = try #require(world.controller?.lastInput?.observed)
        let earlier = try #require(observed.snapshots?.snapshots.last?.labels.originUID)
        var cluster = world.stored.cluster
        func defers(from uid: String) -> Bool {
            var listing = SnapshotListing(snapshots: [], damaged: [:])
            listing.conflict = .otherCluster(uid: uid)
            return CopyJob(cluster, ClusterPaths(cluster), observed, copy: 0).defersTakeover(of: listing)
        }
        #expect(!defers(from: earlier) && !defers(from: "stranger"))
        observed.storeTrouble = BackupStoreProblem(BackupError(.unavailable, "it timed out"))
        #expect(defers(from: earlier) && !defers(from: "stranger"))
        observed.storeTrouble = nil
        cluster.status = .init()
        #expect(defers(from: earlier) && defers(from: "stranger"))
    }

    @Test("It passes to an external cluster, whose new timeline does not continue the earlier snapshots")
    func external() async throws {
        let world = try BackupFaultWorld(seed: 7)
        defer { world.killController() }
        world.addCopy()
        world.startController()
        try await world.run(for: .seconds(60))
        world.killController()
        let paths = ClusterPaths(world.stored.cluster)
        let store = FileSnapshotStore(
            files: world.bucket, path: paths.backups.path, disk: world.host.local, known: KnownManifests(),
            inspect: { _, _ throws(BackupError) in throw BackupError(.refused, "no snapshot is written") })
        try await store.release(paths.snapshotOwner)
        world.stored.cluster.metadata.uid = "successor"
        world.stored.cluster.status = .init()
        world.startController()
        try await world.run(for: .seconds(120))

        let listing = try #require(world.controller?.lastInput?.observed.copies.first?.snapshots)
        #expect(listing.conflict == nil && listing.snapshots.last?.labels.uid == "successor")
        #expect(listing.snapshots.contains { $0.labels.originUID == paths.snapshotOwner.uid })
    }
}
