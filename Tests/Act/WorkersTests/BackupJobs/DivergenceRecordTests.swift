import Backups
import FakeBackupStore
import Platform
import Resources
import TestSupport
import Testing

@testable import ClusterState
@testable internal import ExecutorFixtures
@testable import Planning

@Suite("The record of a divergence")
struct DivergenceRecordTests {
    @Test("It outlasts the snapshot file of the only manifest that has it")
    func lostFile() async throws {
        let world = try BackupFaultWorld(seed: 6)
        defer { world.killController() }
        world.stored.cluster.spec.backup?.retention = Retention(keepLast: 10)
        world.startController()
        try await world.run(for: .seconds(60))
        func listed() -> [SnapshotManifest] { world.controller?.lastInput?.observed.snapshots?.snapshots ?? [] }
        let labels = try #require(listed().first).labels
        let foundAt = Timestamp(seconds: world.clock.now().seconds - 1)
        world.stored.cluster.status.backup.divergences = [
            DivergenceStatus(member: labels.member, timelineID: labels.clusterID, foundAt: foundAt)
        ]
        try await world.run(for: .seconds(120))
        let recorded = listed().divergences
        try #require(recorded.count == 1 && world.status.backup.divergences.isEmpty)
        for snapshot in listed() where !snapshot.labels.divergences.isEmpty {
            try world.store.remove("\(snapshot.name).snapshot")
        }
        try await world.idle(for: .seconds(3600))
        try await world.run(for: .seconds(90))
        #expect(listed().last?.labels.divergences == recorded)
    }
}
