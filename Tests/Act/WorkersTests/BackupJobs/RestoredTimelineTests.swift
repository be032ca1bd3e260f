import Backups
import Platform
import Resources
import Runtimes
import Synchronization
import TestSupport
import Testing

@testable import ClusterState
@testable internal import ExecutorFixtures
@testable import Recovery
@testable internal import Workers

@Suite("The backups of a restored cluster that has no snapshot yet")
struct RestoredTimelineTests {
    /// The seeds give a directory with plain files, and a bucket with encrypted ones.
    @Test("The store and the copy have its writes, and keep what they are replayed onto", arguments: [0, 2] as [UInt64])
    func withoutSnapshot(seed: UInt64) async throws {
        let world = try BackupFaultWorld(seed: seed)
        world.addCopy()
        world.stored.cluster.spec.backup?.retention = Retention(keepLast: 10)
        world.startController()
        defer { world.killController() }
        try await world.run(for: .seconds(60))
        let revision = world.source.revision - 2
        try await world.pass(hours: 1)
        try await world.run(for: .seconds(45))
        let (base, later) = (try #require(world.storedSnapshots().first), try #require(world.storedSnapshots().last))
        try #require(base.contents.reached < revision && revision < later.contents.reached)

        let origin = try world.restoreCluster(to: revision)
        try await world.run(for: .seconds(60))
        world.stored.cluster.spec.backup?.retention = Retention(keepLast: 1)
        try await world.run(for: .seconds(90))
        #expect(world.status.backup.pendingRemovals.isEmpty)
        #expect(try world.storedSnapshots().map(\.name) == [base.name, later.name], "\(world.trace)")
        #expect(world.status.backup.recoveryWindow != nil && world.backupReady?.status == .false)
        #expect(try world.checkStatus(), "\(world.trace)")
        #expect(try world.inCopy { try world.restore(.latest) } > origin.startRevision + 20)

        world.source.refusesSnapshots.store(false, ordering: .relaxed)
        try await world.pass(hours: 1)
        world.approvePendingRemovals()
        try await world.run(for: .seconds(45))
        #expect(try world.storedSnapshots().allSatisfy { $0.labels.clusterID == origin.timelineID }, "\(world.trace)")
        #expect(try world.checkStatus() && world.backupReady?.status == .true)
    }

    @Test("A clone in a shared store does not pass for the latest point of its source")
    func clone() async throws {
        let world = try BackupFaultWorld(seed: 0)
        world.startController()
        defer { world.killController() }
        try await world.run(for: .seconds(60))
        try world.restoreCluster(to: 4)
        try await world.run(for: .seconds(10))
        let observed = try #require(world.controller?.lastInput?.observed)
        let restored = try #require(RestoredTimeline(world.stored.cluster, observed))
        var listing = try #require(observed.snapshots)
        #expect(restored.origin(for: listing)?.etcdVersion == world.status.members[0].version)
        listing.others = exchange(&listing.snapshots, with: [])
        #expect(restored.origin(for: listing) == nil)
    }

    @Test("An external cluster's writer makes the record from that of restore-host, if the parent is its own")
    func restoredHost() async throws {
        let world = try BackupFaultWorld(seed: 0)
        world.startController()
        defer { world.killController() }
        try await world.run(for: .seconds(60))
        var (cluster, observed) = (world.stored.cluster, try #require(world.controller?.lastInput?.observed))
        let parent = try #require(cluster.status.clusterID)
        (cluster.status.clusterID, cluster.status.timelineID, cluster.status.rollbackID) = ("c1", "b", "b")
        func origin(from timeline: String) -> TimelineOrigin? {
            var restore = RecordedRestore(clusterID: "c1", replacedClusterID: nil, host: "cp-2")
            restore.members = "cp-1=https://a:2380,cp-2=https://b:2380"
            restore.parameters = ["revision": "4", "bump": "10", "token": "t", "parentTimeline": timeline, "digest": "2-f"]
            var lease = ElectionObservation.Lease(BackupWriter(uid: "u", term: 0, host: "cp-1", isPassive: false))
            lease.lineage = RestoreLineage(clusterID: "c1", restores: [restore])
            observed.external = ExternalObservation()
            observed.external?.election = .elected(lease)
            return RestoredTimeline(cluster, observed)?.origin(for: observed.snapshots)
        }
        let own = try #require(origin(from: parent))
        #expect(own.timelineID == "b" && own.baseEntry == 14 && TimelineOrigin(.mapping(own.fields)) == own)
        #expect(try own.fields["external"] == Node.read(json: Array(#"{"clusterID":"c1","toEnd":true}"#.utf8)))
        #expect(origin(from: "f0") == nil)
        cluster.status.rollbackID = "a"
        #expect(origin(from: parent) == nil)
    }
}

extension BackupFaultWorld {
    /// Replaces the member with one that is restored from the store, and that streams no snapshot.
    @discardableResult
    fileprivate func restoreCluster(to revision: Int64) throws -> TimelineOrigin {
        self.killController()
        let (host, paths, disk) = try self.openStore()
        let request = RestoreRequest(from: [paths.backups.path], to: "/restored", target: .revision(revision))
        let (file, report) = try Restore.materialize(request, disk: disk)
        let bytes: [UInt8] = try host.local.contents(of: file.path)
        try self.source.disk.replace("/staged.db", with: bytes)
        let (database, place) = (InPlaceRestore("/staged.db", disk: self.source.disk), self.source.process.place)
        var data = try database.revisions(lastSeen: report.highestRevision, hasMajority: false)
        let replayed = try #require(report.replayed)
        let point = try #require(try database.point(of: replayed, rootPassword: nil))
        let cluster = NewCluster(name: place.name, members: [.init(name: place.name, peerURLs: [place.peerURL])], token: "new")
        try database.become(cluster, startingAt: data.startRevision, release: nil)
        let origin = TimelineOrigin(cluster, from: point, startRevision: data.startRevision, release: nil)
        data.origin = origin
        let identity = ClusterIdentity(cluster)
        try self.source.restart(on: database.directory, data, clusterID: identity.clusterID, memberID: identity.memberID)
        self.source.refusesSnapshots.store(true, ordering: .relaxed)
        self.recordRestore(of: revision)
        self.stored.cluster.status.lastRestore = LastRestore(name: "r", startRevision: data.startRevision)
        self.stored.cluster.status.lastRestore?.sourceClusterID = point.timelineID
        self.stored.cluster.status.clusterID = origin.timelineID
        self.stored.cluster.status.members[0].id = String(identity.memberID, radix: 16)
        self.stored.cluster.status.backup.recoveryWindow = nil
        self.stored.cluster.status.backup.lastScheduledTime = nil
        self.startController()
        return origin
    }
}
