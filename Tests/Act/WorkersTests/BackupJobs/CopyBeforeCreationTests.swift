import Resources
import Testing

@testable internal import ExecutorFixtures

@Suite("The copy of a cluster that waits to be created")
struct CopyBeforeCreationTests {
    @Test("Its status does not advise spec.backup.supersedes, with which the cluster would start empty")
    func noAdviceToSupersede() async throws {
        let world = try BackupFaultWorld(seed: 6)
        defer { world.killController() }
        world.addCopy()
        world.startController()
        try await world.run(for: .seconds(60))
        world.killController()

        world.stored.cluster.metadata.uid = "successor"
        world.stored.cluster.status = .init()
        world.startController()
        try await world.run(for: .seconds(20))
        try #require(world.status.clusterID == nil)
        let copy = try #require(world.status.backup.copies.first)
        #expect(copy.ready == .unknown && copy.message.contains("earlier cluster") && !copy.message.contains("supersedes"))
    }
}
