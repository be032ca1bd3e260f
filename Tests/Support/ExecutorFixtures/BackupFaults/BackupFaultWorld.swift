import Backups
import FakeBackupStore
import Platform
import Resources
import Runtimes
import TestSupport

@testable import ClusterState
@testable import Codecs
@testable import Planning

/// A cluster under a writer, its backup store, and a controller that backs it up, all in memory and on one test clock.
final class BackupFaultWorld {
    struct Configuration: CustomStringConvertible {
        var isExternal: Bool
        var isBucket: Bool
        var isCompressed: Bool
        var isEncrypted: Bool

        /// Any 12 consecutive seeds have every combination of cluster, store and encoding.
        init(seed: UInt64) {
            self.isExternal = seed % 2 == 1
            self.isBucket = seed / 2 % 2 == 1
            self.isCompressed = seed % 3 == 1
            self.isEncrypted = seed % 3 == 2
        }

        var description: String {
            let encoding = self.isEncrypted ? "encrypted" : self.isCompressed ? "compressed" : "plain"
            return "\(self.isExternal ? "external" : "managed"), \(self.isBucket ? "bucket" : "directory"), \(encoding)"
        }
    }

    static let maxLag: Duration = .seconds(30)
    static let identityPath = "/keys/identity"
    /// The time between two writes, and between two turns of the archiver.
    private static let tick: Duration = .seconds(5)
    private static let identityKey = [UInt8](repeating: 1, count: 32)

    let configuration: Configuration
    let clock = TestClock()
    let source: SourceCluster
    let bucket = MemoryFiles(uri: DamageableStore.bucketURI)
    /// Used once ``addCopy()`` has put it in the spec.
    let copy = MemoryFiles(uri: "s3://offsite/default/orders")
    /// Whether faults and restores concern the copy instead of the first store.
    var isCopySelected = false
    var copyError: BackupError.Code?
    /// Called with the name of each file that the controller reads in the first store's bucket.
    var onBucketRead: (@Sendable (String) -> Void)?
    var random: SeededRandom
    var host = ControllerHost(volume: SimulatedDisk(seed: 2))
    var stored: SteppedController.StoredState
    /// The error with which the bucket refuses the controller's requests: `.full` for writes, any other for all.
    var bucketError: BackupError.Code?
    /// Applies from the next start of the controller on.
    var quota: DiskQuota?

    /// The time between two turns of the reconciler, each of which reports the commit index to the archiver.
    var reconcileInterval = BackupFaultWorld.tick * 3
    /// Makes the next write instead of the default writer, without the ledger. The archiver then also reads the watch stream.
    var customWriter: ((SourceCluster) throws -> Void)?
    private(set) var ledger: WriteLedger
    /// Nil while none runs.
    private(set) var controller: SteppedController?
    /// What has happened, for the message of a failure.
    private(set) var trace: [String] = []
    private(set) var snapshotCount = 0
    /// How often the clock has entered another hour while a controller ran. Snapshots are scheduled hourly.
    private(set) var scheduledCount = 0
    private var lastHour: Int64
    private var nextReconcile = Duration.zero

    init(seed: UInt64, isLarge: Bool = false) throws {
        let (configuration, source) = (Configuration(seed: seed), try SourceCluster(isLarge: isLarge))
        self.configuration = configuration
        self.source = source
        self.random = SeededRandom(seed: seed)
        self.ledger = WriteLedger(start: self.clock.now())
        self.lastHour = self.clock.now().seconds / 3600
        self.stored = SteppedController.StoredState(cluster: source.object)
        self.host.member = (source.process.place.dataDirectory, source.disk)
        try self.host.local.makeDirectory(ControllerHost.mountPoint)
        try self.host.volume.makeDirectory(DamageableStore.directoryPath)
        try self.installIdentity(on: self.host.local)
        if configuration.isExternal {
            self.stored.cluster = EtcdCluster(metadata: source.object.metadata, spec: EtcdClusterSpec())
            self.stored.cluster.spec.external = ExternalSpec()
            self.stored.cluster.spec.external?.endpoints = [source.process.place.clientURL]
        }
        self.stored.cluster.metadata.annotations[baseDirectoryAnnotation] = "/srv"
        self.stored.cluster.spec.backup = try self.makeBackupSpec()
    }

    private func makeBackupSpec() throws -> BackupSpec {
        var backup = BackupSpec.onRequest
        backup.store = self.store.spec
        backup.schedule = "0 * * * *"
        backup.retention = Retention(keepLast: .random(in: 1...4, using: &self.random))
        backup.archive = ArchiveSpec()
        backup.archive?.maxLag = Self.maxLag
        backup.compression = self.configuration.isCompressed ? .zstd : nil
        guard self.configuration.isEncrypted else { return backup }
        backup.encryption = BackupEncryptionSpec(recipients: [try AgeIdentity(key: Self.identityKey).recipient.description])
        // Otherwise the identity is kept offline, and only a restore has it.
        if self.random.chance(0.5) { backup.encryption?.identityFile = Self.identityPath }
        return backup
    }

    func installIdentity(on disk: SimulatedDisk) throws {
        let line = Bech32.encode(Self.identityKey, prefix: "age-secret-key-").uppercased()
        try disk.makeDirectory("/keys")
        try disk.replace(Self.identityPath, with: Array(line.utf8))
    }

    var store: DamageableStore {
        self.isCopySelected
            ? .bucket(self.copy) : self.configuration.isBucket ? .bucket(self.bucket) : .directory(self.host.volume)
    }
    var status: EtcdClusterStatus { self.stored.cluster.status }
    var backupReady: Condition? { self.status.conditions.first { $0.type == "BackupReady" } }

    func note(_ message: String) {
        self.trace.append("\(self.clock.now()), revision \(self.source.revision): \(message)")
    }

    // MARK: Time

    /// Lets the writer write, and the controller work if one runs.
    func run(for duration: Duration) async throws {
        let end = self.clock.uptime() + duration
        while self.clock.uptime() < end {
            try self.write()
            self.advance(by: .seconds(1))
            try await self.stepController()
            self.advance(by: Self.tick - .seconds(1))
        }
    }

    /// Lets much time pass at the cost of little: nothing is written, so the controller misses nothing.
    func idle(for duration: Duration) async throws {
        // The last writes are uploaded first, and at the end the archiver learns that none followed them.
        for pause in [Self.maxLag, duration, .seconds(1), .seconds(1)] {
            try await self.stepController()
            self.advance(by: pause)
        }
    }

    func stepClock(by offset: Duration) {
        self.clock.shiftWallTime(by: offset)
        self.ledger.recordClockStep(to: self.clock.now(), at: self.clock.uptime())
    }

    /// Notes that the cluster now has the keys of an earlier revision.
    func recordRestore(of revision: Int64) {
        self.ledger.record(self.ledger.keys(at: revision) ?? [:], revision: self.source.revision, at: self.clock.uptime())
    }

    private func advance(by duration: Duration) {
        self.clock.advance(by: duration)
        self.bucket.advance(by: duration)
        self.copy.advance(by: duration)
    }

    private func write() throws {
        if let customWriter { return try customWriter(self.source) }
        var keys = self.ledger.latestKeys
        let key = Array("key-\(Int.random(in: 0..<8, using: &self.random))".utf8)
        keys[key] = keys[key] != nil && self.random.chance(0.2) ? nil : Array("value-\(self.source.revision + 1)".utf8)
        try self.source.write(key, keys[key])
        self.ledger.record(keys, revision: self.source.revision, at: self.clock.uptime())
        if self.random.chance(0.01) { try self.source.recordRaftSnapshot() }
    }

    // MARK: The controller

    func startController() {
        self.controller = SteppedController(
            on: self.host, bucket: self.bucket, copy: self.copy, source: self.source, clock: self.clock, quota: self.quota)
        self.nextReconcile = .zero
    }

    func killController() {
        self.controller?.disk.kill()
        self.controller = nil
    }

    private func stepController() async throws {
        guard let controller else { return }
        // Only the controller's requests fail, not those with which the test damages and reads the bucket.
        for (bucket, error) in [(self.bucket, self.bucketError), (self.copy, self.copyError)] {
            let onRead = bucket === self.bucket ? self.onBucketRead : nil
            bucket.fail { [process = controller.disk] operation, name in
                if operation == .read { onRead?(name) }
                guard process.survives(isChange: ![.list, .stat, .read].contains(operation)) else {
                    return .refusal(.unavailable)
                }
                guard let error, error != .full || [.put, .upload, .write, .commit].contains(operation) else { return nil }
                return .refusal(error)
            }
        }
        defer { for bucket in [self.bucket, self.copy] { bucket.fail(nil) } }
        if self.customWriter != nil { await controller.stepWatch() }
        for message in await controller.stepArchive() { self.note(message) }
        for _ in 0..<8 where self.clock.uptime() >= self.nextReconcile {
            let before = self.backupReady
            guard let (decision, failure) = try await controller.reconcile(&self.stored) else { break }
            self.record(decision, failure, readyBefore: before)
            // As in production, an action or a new request is followed by another turn at once.
            let isBusy = decision.action != nil || decision.requeueAfter < .milliseconds(100)
            self.nextReconcile = self.clock.uptime() + (isBusy ? .zero : self.reconcileInterval)
        }
        if controller.disk.isKilled { self.controller = nil }
    }

    private func record(_ decision: Decision, _ failure: ActionError?, readyBefore: Condition?) {
        let hour = self.clock.now().seconds / 3600
        if hour != self.lastHour { self.scheduledCount += 1 }
        self.lastHour = hour
        if let ready = self.backupReady, ready.reason != readyBefore?.reason {
            self.note("BackupReady is \(ready.status), \(ready.reason): \(ready.message)")
        }
        for event in decision.events where ["Proven", "Damaged", "Removal"].contains(where: { event.reason.contains($0) }) {
            self.note("\(event.reason): \(event.message)")
        }
        guard let action = decision.action else { return }
        if case .takeSnapshot = action, failure == nil { self.snapshotCount += 1 }
        self.note("\(action.description)\(failure.map { " failed: \($0.message)" } ?? "")")
    }
}
