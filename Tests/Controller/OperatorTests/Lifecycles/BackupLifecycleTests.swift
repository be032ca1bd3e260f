import Backups
import Codecs
import Domain
import FakeBackupStore
import Platform
import Resources
import TestSupport
import Testing

@testable import BackupPlanning
@testable import ClusterState
@testable internal import ExecutorFixtures
@testable import Planning

@Suite("Backups through the lifecycles of a cluster")
struct BackupLifecycleTests {
    @Test("A restorable snapshot stays so until retention in its own lineage or a user removes it")
    func drawnLifecycles() async throws {
        let fixtures = try await LifecycleFixtures.make(maxWrites: LifecycleRun.maxWrites)
        var steps: Set<LifecycleRun.Step> = []
        var effects: Set<LifecycleLedger.Effect> = []
        for seed in sampled(UInt64(1)...150, usual: 8) {
            var run = LifecycleRun(seed: seed, fixtures)
            do { try await run.play() } catch { run.world.ledger.violations.append("\(error)") }
            let ledger = run.world.ledger
            let hasFailedRequest = run.world.fault.hasFired
            try #require(ledger.violations == [], "seed \(seed):\n\(run.trace.joined(separator: "\n"))")
            #expect(hasFailedRequest, "seed \(seed)")
            steps.formUnion(run.steps)
            effects.formUnion(ledger.effects)
        }
        #expect(Set(LifecycleRun.Step.allCases).subtracting(steps) == [])
        #expect(Set(LifecycleLedger.Effect.allCases).subtracting(effects) == [])
    }
}

/// Six successive clusters of one name. Each is applied, used, and deleted or lost. Any step may meet a transient error of a
/// bucket, and a restart of the controller.
private struct LifecycleRun {
    enum Step: CaseIterable {
        case applyPlain, applyAuto, applyRestore, applyRestoreAndAuto, applySuperseding
        case write, snapshot, changeStore, changeRecipients, removePredecessors
        /// Deletes the cluster with the policy Retain, and applies the same spec.
        case applyAgain
        /// Creates a new `EtcdRestore`, or one that has already run.
        case restore, restoreAgain
        case deleteRetaining, deleteAfterSnapshot, deleteWithData
        /// The controller sees the deletion, and the data goes with the namespace.
        case loseNamespace
        /// The controller sees nothing.
        case loseEverything
    }

    // Steps are dealt from shuffled lists, so that a few seeds are enough to take each kind.
    private static let beginnings: [Step] = [
        .applyPlain, .applyAuto, .applyAuto, .applyRestore, .applyRestoreAndAuto, .applySuperseding,
    ]
    private static let uses: [Step] = [
        .write, .write, .snapshot, .snapshot, .snapshot, .changeStore, .changeRecipients, .removePredecessors, .applyAgain,
        .restore, .restoreAgain,
    ]
    private static let endings: [Step] = [
        .deleteRetaining, .deleteAfterSnapshot, .deleteWithData, .deleteWithData, .loseNamespace, .loseEverything,
    ]

    static var maxWrites: Int { Self.beginnings.count * Self.uses.filter { $0 == .write }.count }

    var world: LifecycleWorld
    /// The kinds of steps that were taken.
    private(set) var steps: Set<Step> = []
    /// A line for each step, for the message of a failure.
    private(set) var trace: [String] = []

    private let recipients: [String]
    private var random: SeededRandom
    /// `spec.backup` as the user's manifest has it.
    private var backup = BackupSpec()
    /// The source of `spec.bootstrap.restore`, which stays in the manifest once it was chosen.
    private var restoreSource: String?

    init(seed: UInt64, _ fixtures: LifecycleFixtures) {
        self.world = LifecycleWorld(fixtures)
        self.recipients = fixtures.identities.map(\.recipient.description)
        self.random = SeededRandom(seed: seed)
        self.backup.store.s3 = S3StoreSpec(bucket: LifecycleBuckets.names[0])
        self.backup.retention = Retention(keepLast: 1 + Int(seed % 2))
        self.backup.compression = seed % 3 == 0 ? .zstd : nil
        self.backup.encryption = BackupEncryptionSpec(recipients: [])
        self.backup.encryption?.identitySecret = IdentitySecretSpec(name: "identities")
    }

    /// Stops at the first violation.
    mutating func play() async throws {
        let beginnings = Self.beginnings.shuffled(using: &self.random)
        let endings = Self.endings.shuffled(using: &self.random)
        let useCounts: [Int] = [0, 3, 5, 7, 9, 11].shuffled(using: &self.random)
        for life in beginnings.indices {
            let uses = Array(Self.uses.shuffled(using: &self.random).prefix(useCounts[life]))
            try await self.take(beginnings[life])
            for step in uses where self.world.isRunning { try await self.take(step) }
            try await self.take(endings[life])
        }
    }

    private mutating func take(_ step: Step) async throws {
        guard self.world.ledger.violations.isEmpty else { return }
        let fault = self.injectFault()
        self.steps.insert(step)
        self.world.turnsUntilRestart = Int.random(in: 0..<20, using: &self.random)
        self.trace.append("\(step), \(fault), restart after \(self.world.turnsUntilRestart) turns")
        switch step {
        case .applyPlain, .applyAuto, .applyRestore, .applyRestoreAndAuto, .applySuperseding: try await self.apply(step)
        case .write: self.world.write()
        case .snapshot: try await self.takeSnapshot()
        case .changeStore: try await self.changeStore()
        case .changeRecipients: try await self.changeRecipients()
        case .removePredecessors: try await self.removePredecessors()
        case .applyAgain: try await self.applyAgain()
        case .restore: try await self.restore()
        case .restoreAgain: try await self.restoreAgain()
        case .deleteRetaining: try await self.delete(.retain)
        case .deleteAfterSnapshot: try await self.delete(.snapshotThenDelete)
        case .deleteWithData: try await self.delete(.delete)
        case .loseNamespace:
            self.world.members.setLostWithNamespace(true)
            try await self.delete(.retain)
            self.world.members.setLostWithNamespace(false)
            self.world.loseEverything()
        case .loseEverything: self.world.loseEverything()
        }
    }

    /// - Returns: Its description.
    private mutating func injectFault() -> String {
        let faults: [MemoryFiles.Fault] = [.refusal(.unavailable), .refusal(.denied), .lostAnswer]
        let fault = faults.randomElement(using: &self.random) ?? .lostAnswer
        // A step may make a few requests or a hundred. One that makes too few has no error.
        let limit = [10, 40, 120].randomElement(using: &self.random) ?? 10
        let first = Int.random(in: 0..<limit, using: &self.random)
        let count = self.random.chance(0.25) ? 3 : 1
        self.world.fault.inject(fault, at: first..<(first + count))
        return "\(fault) at \(count) requests from \(first)"
    }

    // MARK: Steps

    private mutating func apply(_ step: Step) async throws {
        var bootstrap = BootstrapSpec()
        if step == .applyAuto || step == .applyRestoreAndAuto { bootstrap.mode = .auto }
        if step == .applyRestore || step == .applyRestoreAndAuto {
            let snapshots = self.world.ledger.snapshots
            if self.restoreSource == nil { self.restoreSource = snapshots.randomElement(using: &self.random)?.uri }
            bootstrap.restore = self.restoreSource.map { RestoreSource(from: $0) }
        }
        var spec = EtcdClusterSpec()
        spec.replicas = 1
        spec.backup = self.backup
        spec.bootstrap = bootstrap == BootstrapSpec() ? nil : bootstrap
        self.world.create(spec)
        try await self.world.settle()
        if step == .applySuperseding { try await self.supersedeOwner() }
        // The others may rightly wait for a decision, or for a snapshot that was removed.
        if step == .applyAuto { self.requireRunning() }
    }

    private mutating func applyAgain() async throws {
        guard let spec = self.world.cluster?.spec else { return }
        try await self.delete(.retain)
        self.world.create(spec)
        try await self.world.settle()
        self.requireRunning()
    }

    private mutating func restore() async throws {
        try await self.takeSnapshot()
        guard let status = self.world.cluster?.status,
            self.world.lastInput?.observed.snapshots?.snapshots.last?.labels.clusterID == status.clusterID
        else { return }
        let fault = self.injectFault()
        self.trace.append("  restores, \(fault)")
        self.world.requestRestore(named: "restore-\(self.trace.count)")
        try await self.world.settle()
        self.requireRunning()
    }

    private mutating func restoreAgain() async throws {
        guard let name = self.world.ledger.memberData?.restoreNames.min() else { return }
        self.world.requestRestore(named: name)
        try await self.world.settle()
    }

    private mutating func requireRunning() {
        guard !self.world.isRunning else { return }
        let reasons = self.world.cluster?.status.blocked.map(\.reason) ?? []
        self.world.ledger.violations.append("the cluster does not run: \(reasons)")
    }

    /// Sets `spec.backup.supersedes` if the store belongs to another cluster, as the condition's message advises.
    private mutating func supersedeOwner() async throws {
        guard case .otherCluster(let uid)? = self.world.lastInput?.observed.snapshots?.conflict else { return }
        self.trace.append("  supersedes \(uid)")
        self.world.edit { $0.backup?.supersedes = uid }
        try await self.world.settle()
    }

    private mutating func takeSnapshot() async throws {
        try await self.supersedeOwner()
        self.world.requestSnapshot()
        try await self.world.settle()
    }

    private mutating func changeStore() async throws {
        let current = self.backup.store.s3?.bucket
        // Without a bucket, the store is the default directory.
        let choices: [S3StoreSpec?] = LifecycleBuckets.names.map { S3StoreSpec(bucket: $0) } + [nil]
        let store = choices.filter { $0?.bucket != current }.shuffled(using: &self.random)[0]
        self.backup.store.s3 = store
        self.world.edit { $0.backup?.store.s3 = store }
        try await self.world.settle()
    }

    /// Changes to another key, or to none.
    private mutating func changeRecipients() async throws {
        let current = self.backup.encryption?.recipients ?? []
        let choices: [[String]] = self.recipients.map { [$0] } + [[]]
        let recipients = choices.filter { $0 != current }.randomElement(using: &self.random) ?? []
        self.backup.encryption?.recipients = recipients
        self.world.edit { $0.backup?.encryption?.recipients = recipients }
        try await self.world.settle()
    }

    /// Does what `quorate backups --remove-predecessors` does, after the snapshot that the command requires.
    private mutating func removePredecessors() async throws {
        try await self.takeSnapshot()
        guard let input = self.world.lastInput else { return }
        let report = BackupAccount.report(input)
        let rows = (report.others + report.snapshots).filter { $0.keptBy == [BackupRow.predecessor] }
        guard !rows.isEmpty else { return }
        self.world.ledger.confirmRemoval(of: Set(rows.map(\.uri)))
        let request = BackupRemovalRequest.text(for: input.cluster.metadata, removing: rows)
        self.world.cluster?.metadata.annotations[BackupRemovalRequest.annotation] = request
        let fault = self.injectFault()
        self.trace.append("  confirms \(rows.map(\.name)), \(fault)")
        try await self.world.settle()
    }

    private mutating func delete(_ policy: DeletionPolicy) async throws {
        // The final snapshot rightly waits while the store belongs to another cluster.
        if policy == .snapshotThenDelete { try await self.supersedeOwner() }
        self.world.requestDeletion(policy)
        try await self.world.settle()
        if self.world.cluster != nil { self.world.ledger.violations.append("the deletion does not end") }
    }
}
