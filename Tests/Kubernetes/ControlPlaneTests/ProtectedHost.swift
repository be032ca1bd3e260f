internal import Backups
internal import Codecs
internal import ControlPlane
internal import FakeBackupStore
internal import Platform
internal import Resources
internal import Synchronization

/// A kubeadm host with a model of quorate.service. Like the real one, its controller keeps a cluster in its state store when the
/// spec file is removed, and the first one to run claims the backup store.
final class ProtectedHost: HostSystem, ProtectionEnvironment {
    /// The backup store that hosts share.
    final class Store: Sendable {
        let files = MemoryFiles()
        let contents = Mutex(ProtectionStore())
    }

    struct State {
        var isRunning = false
        var isEnabled = false
        var starts = 0
        /// The effects so far, and the number of the one that fails.
        var effects = 0
        var failingEffect: Int?
        var failsTest = false
        /// How many more statuses name this host as the writer, whichever has the lease.
        var staleStatuses = 0
        /// For how many more status requests the controller has not stored the policy.
        var policyDelay = 0
        /// The spec file when the cluster was deleted. It is not applied again.
        var deletedSpec: [UInt8]?
        /// Each run of `protect` is a second later.
        var seconds: Int64 = 1_800_000_000
    }

    static let spec = "/etc/quorate/cp.yaml"
    static let key = "/etc/quorate/cp.agekey"
    static let dropIn = "/etc/systemd/system/quorate.service.d/confinement.conf"
    static let metricsDropIn = "/etc/systemd/system/quorate.service.d/metrics.conf"
    static let object = "/var/lib/quorate/controller/cp"

    let model: ModelHost
    let state = Mutex(State())
    private let name: String
    private let store: Store
    private let fingerprint: ClusterFingerprint

    init(_ name: String, _ store: Store, clusterID: String = "a1", uid: String = "prod") throws {
        var fingerprint = ClusterFingerprint(clusterID: clusterID)
        fingerprint.kubeSystemUID = uid
        self.model = try ModelHost.controlPlane()
        try self.model.put("PRIVATE KEY" + String(repeating: uid, count: 40), at: "/etc/kubernetes/pki/sa.key")
        try self.model.disk.makeDirectory("/mnt/backups")
        self.name = name
        self.store = store
        self.fingerprint = fingerprint
    }

    func protection(identity: String? = nil, recipients: [String] = [], metrics: String? = nil) throws -> Protection {
        var spec = EtcdClusterSpec()
        spec.external = ExternalSpec()
        spec.external?.endpoints = ["http://127.0.0.1:2379"]
        spec.backup = BackupSpec.onRequest
        spec.backup?.store.directory = DirectoryStoreSpec(path: "/mnt/backups")
        var request = ProtectionRequest(cluster: EtcdCluster(metadata: ObjectMeta(name: "cp"), spec: spec))
        request.recipients = recipients
        request.metricsAddress = metrics.flatMap { HostAndPort($0) }
        if let bytes = identity.map({ Array($0.utf8) }) {
            request.identities = [IdentityFile(try AgeIdentity.all(in: bytes, from: "key"), contents: bytes)]
        }
        let seconds = self.state.withLock { state in
            state.seconds += 1
            return state.seconds
        }
        var host = ProtectionHost(name: self.name, time: Timestamp(seconds: seconds), fingerprint: self.fingerprint)
        host.hostFiles = try KubeadmHost.hostFiles(on: self)
        if let text = self.model.text(at: Self.spec), let cluster = self.cluster(at: Self.spec) {
            host.spec = .init(path: Self.spec, text: text, cluster: cluster)
        }
        return try Protection(request, host: host, system: self, environment: self)
    }

    @discardableResult
    func protect(identity: String? = nil) async throws -> Protection.Outcome {
        try await self.protection(identity: identity).run()
    }

    func cluster(at path: String) -> EtcdCluster? {
        guard let bytes = try? self.read(path),
            case .cluster(let cluster)? = Manifest.read(bytes, file: path).documents.first?.resource
        else { return nil }
        return cluster
    }

    /// The contents of all that `protect` may write, by path.
    var installed: [String: [UInt8]] {
        HostFiles.read(["/etc/quorate", "/etc/systemd", "/var/lib/quorate"], host: "", on: self.disk).files.contents
    }

    // MARK: HostSystem

    var disk: any Disk { self.model.disk }
    func processes() -> [HostProcess] { [] }
    func terminate(_ process: HostProcess, force: Bool) {}
    func sleep(for duration: Duration) {}

    func run(_ command: [String]) throws(CommandError) -> String {
        let before = self.state.withLock { $0 }
        if command.contains("cat") { return "" }
        if command.contains("--property=MainPID") { return before.isRunning ? "7\n" : "0\n" }
        if command.contains("--property=UnitFileState") { return before.isEnabled ? "enabled\n" : "disabled\n" }
        self.state.withLock { $0.effects += 1 }
        if before.effects == before.failingEffect { throw CommandError(.failed, "\(command) failed") }
        let starts = command.contains("restart") || command.contains("start") && !before.isRunning
        self.state.withLock { state in
            state.isEnabled = command.contains("enable") || state.isEnabled && !command.contains("disable")
            state.isRunning = starts || state.isRunning && !command.contains("stop")
            state.starts += starts ? 1 : 0
        }
        if starts {
            try self.model.put("CapAmb:\t0000000000000004\n", at: "/proc/7/status")
            let units = [Self.dropIn, Self.metricsDropIn].compactMap(self.model.text).joined()
            try self.model.put(units.replacing("\"", with: "\0"), at: "/proc/7/environ")
        }
        if command.first == "systemctl", self.state.withLock({ $0.isRunning }), let spec = try self.read(Self.spec),
            spec != before.deletedSpec
        {
            try self.write(spec, to: Self.object)
        }
        return ""
    }

    // MARK: ProtectionEnvironment

    var files: any BackupFiles { self.store.files }
    func pause(for duration: Duration) async throws { try await Task.sleep(for: duration / 10) }
    func show(_ plan: ProtectionPlan, steps: [String]) {}
    func showWaiting(_ state: String) {}

    func delete(_ cluster: EtcdCluster) async throws {
        let spec = try self.read(Self.spec)
        self.state.withLock { $0.deletedSpec = spec }
        try self.disk.remove(Self.object)
    }

    func readStore(for cluster: EtcdCluster, identities: [AgeIdentity], key: PolicyKey?) throws -> ProtectionStore {
        var found = self.store.contents.withLock { $0 }
        guard case .inherited(let spec) = found.policy else { return found }
        let isAuthentic = identities.contains { spec.backup?.encryption?.recipients.contains("\($0.recipient)") == true }
        let hasKey = key != nil && found.record.current?.kubeSystemUID == self.fingerprint.kubeSystemUID
        found.policy = isAuthentic || hasKey ? .inherited(cluster.spec.setting(spec.policyValues)) : .notAuthenticated
        return found
    }

    func clusters() async throws -> [EtcdCluster] {
        guard self.state.withLock({ $0.isRunning }) else { throw CommandError(.failed, "no controller") }
        return [self.cluster(at: Self.object)].compactMap(\.self)
    }

    func cluster(named name: String) async throws -> EtcdCluster {
        guard var cluster = try await self.clusters().first else { throw CommandError(.failed, "not found") }
        let storesPolicy = self.state.withLock { state in
            state.policyDelay -= 1
            return state.policyDelay < 0
        }
        self.store.contents.withLock { [spec = cluster.spec] contents in
            if storesPolicy, case .absent = contents.policy { contents.policy = .inherited(spec) }
            guard contents.record.lease == nil else { return }
            var lease = WriterLease(owner: StoreWriter(cluster: "default/cp", uid: "u", term: 1), holder: "u", host: self.name)
            lease.recipients = spec.backup?.encryption?.recipients ?? []
            contents.record = StoreRecord(current: self.fingerprint, lease: lease)
            contents.hasHostFiles = true
        }
        let holder = self.store.contents.withLock { $0.record.lease?.host } ?? self.name
        let isStale = self.state.withLock { state in
            state.staleStatuses -= 1
            return state.staleStatuses >= 0
        }
        cluster.status.backup.writer = BackupWriter(uid: "u", term: 1, host: isStale ? self.name : holder, isPassive: false)
        cluster.status.conditions = [
            Condition(
                type: "BackupReady", status: .true, reason: "", message: "", observedGeneration: 1,
                lastTransitionTime: Timestamp(seconds: 0))
        ]
        return cluster
    }

    func testRestore(of cluster: EtcdCluster, _ plan: ProtectionPlan) throws -> [String] {
        if self.state.withLock({ $0.failsTest }) { throw CommandError(.failed, "the test failed") }
        return ["restored"]
    }
}
