@testable import Backups
@testable import ClusterState
import Domain
import Platform
import Recovery
import Resources
import TestSupport

/// Which retention rules one store has had, and when. It checks every removal without the controller's own record.
struct RetentionLedger {
    private let isCopy: Bool
    /// The last uptime at which each set of rules was in force.
    private var lastInForce: [Retention: Duration] = [:]
    private var snapshots: [SnapshotManifest] = []
    /// The names of the snapshots shortly after which a time could be restored.
    private var replayable: Set<String> = []

    init(isCopy: Bool) {
        self.isCopy = isCopy
    }

    mutating func approve() { self.lastInForce = [:] }

    /// Checks that all that any rules of the last 24 hours keep is still there, and that the oldest point of it restores.
    mutating func check(_ world: BackupFaultWorld) throws {
        let (uptime, backup) = (world.clock.uptime(), world.stored.cluster.spec.backup)
        let rules = self.isCopy ? backup?.copies.first.flatMap { $0.retention ?? backup?.retention } : backup?.retention
        guard let rules else { return }
        self.lastInForce[rules] = uptime
        world.isCopySelected = self.isCopy
        defer { world.isCopySelected = false }

        let present = try world.storedSnapshots()
        let all = Array(Set(self.snapshots + present))
        var required: Set<SnapshotManifest> = []
        for (rules, time) in self.lastInForce where uptime - time < .seconds(24 * 3600) {
            let kept = rules.verdicts(on: all).filter(\.isKept).map(\.snapshot)
            if let lost = kept.first(where: { !present.contains($0) }) {
                throw BrokenPromise("\(lost.uri) was removed, although \(rules.summary) was in force \(uptime - time) ago")
            }
            required.formUnion(rules.verdicts(on: all).filter(\.keepsWAL).map(\.snapshot))
        }
        self.snapshots = present
        for snapshot in present.suffix(2) where !self.replayable.contains(snapshot.name) {
            if (try? world.restore(snapshot.targetInWAL)) != nil { self.replayable.insert(snapshot.name) }
        }
        guard let oldest = present.first(where: { required.contains($0) && self.replayable.contains($0.name) }) else { return }
        _ = try world.restore(oldest.targetInWAL)
    }
}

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
