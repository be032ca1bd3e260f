import Backups
import Resources
import Testing

@testable import ClusterState
@testable import Controller
@testable internal import ExecutorFixtures
@testable import Planning
@testable internal import Workers

@Suite("The order of timelines in a copy")
struct CopyOrderTests {
    @Test("No snapshot is copied after a fallback snapshot of a later timeline")
    func afterFallback() async throws {
        let world = try BackupFaultWorld(seed: 6)
        defer { world.killController() }
        world.addCopy()
        world.startController()
        try await world.run(for: .seconds(60))
        let observed = try #require(world.controller?.lastInput?.observed)
        var listing = try #require(observed.copies.first?.snapshots)
        var fallback = try #require(listing.snapshots.last)
        var cluster = world.stored.cluster
        cluster.status.clusterID = "f00"
        fallback.name = "orders-fallback"
        fallback.labels.clusterID = "f00"
        let job = CopyJob(cluster, ClusterPaths(cluster), observed, copy: 0)
        listing.snapshots = []
        #expect(!job.missing(from: listing).isEmpty)
        listing.snapshots = [fallback]
        #expect(job.missing(from: listing).isEmpty)
    }
}
