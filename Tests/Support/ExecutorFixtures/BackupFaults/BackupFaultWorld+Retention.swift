import Platform
import Recovery
import Resources
import TestSupport

@testable import Backups
@testable import ClusterState

extension SnapshotManifest {
    /// A point that needs the WAL after this snapshot. A revision would not, because later snapshots have it in their history.
    var targetInWAL: RestoreTarget { .time(self.labels.takenAt + .seconds(20)) }
}

extension BackupFaultWorld {
    /// The snapshots that the selected store has now, oldest first.
    func storedSnapshots() throws -> [SnapshotManifest] {
        let store = self.store
        return try store.names().filter { $0.hasSuffix(".manifest.json") && !$0.contains("/") }.map { name in
            try SnapshotManifest(decoding: try store.read(name), of: name, uri: "\(store.files.uri)/\(name)")
        }.oldestFirst
    }

    /// Lets some hours pass, of which the last has a scheduled snapshot.
    func pass(hours: Int) async throws {
        try await self.idle(for: .seconds(hours * 3600))
        try await self.run(for: .seconds(75))
    }

    /// A controller on another host takes over, and knows only what the store has about retention.
    func changeWriter() throws {
        self.killController()
        self.host.local = SimulatedDisk(seed: 1)
        try self.host.local.makeDirectory(ControllerHost.mountPoint)
        try self.installIdentity(on: self.host.local)
        let term = self.stored.cluster.metadata.annotations[termAnnotation].flatMap { Int($0) } ?? 0
        self.stored.cluster.metadata.annotations[termAnnotation] = "\(term + 1)"
        self.stored.cluster.status.backup.pendingRemovals = []
        self.startController()
    }

    func approvePendingRemovals() {
        self.stored.cluster.metadata.annotations[PendingRemoval.approvalAnnotation] =
            self.status.backup.pendingRemovals.compactMap(\.id).joined(separator: " ")
    }
}
