import Backups
import EtcdWire
import FakeBackupStore
import Platform
import Runtimes
import StateStore
import Synchronization

@testable import Codecs

/// The database and the keys of a test cluster.
struct LifecycleFixtures: Sendable {
    /// What a member streams as its snapshot.
    let image: [UInt8]
    /// Empty in a build without cryptography.
    let identities: [AgeIdentity]
    /// All identities, as `age-keygen` writes them.
    let identityFile: String

    static func make() async throws -> LifecycleFixtures {
        let disk = SimulatedDisk(seed: 1)
        let store = try await EmbeddedStore.open(directory: "/store", disk: disk)
        _ = try await store.put(PutRequest(key: [1, 0], value: [1]))
        try await store.close()
        let database: [UInt8] = try disk.contents(of: "/store/member/snap/db")
        let image: [UInt8] = database + SHA256.hash(database)
        let bytes: [UInt8] = [1]
        let keys = bytes.map { [UInt8](repeating: $0, count: 32) }
        var identities: [AgeIdentity] = []
        for key in keys { identities.append(try AgeIdentity(key: key)) }
        let lines = keys.map { Bech32.encode($0, prefix: "age-secret-key-").uppercased() }
        return LifecycleFixtures(image: image, identities: identities, identityFile: lines.joined(separator: "\n"))
    }
}

/// Fails a few consecutive requests to the backup stores.
final class TransientFault: Sendable {
    private struct State {
        var fault = MemoryFiles.Fault.lostAnswer
        var failing: Range<Int> = 0..<0
        var requestCount = 0
        var isSuspended = false
        var hasFired = false
    }

    private let state = Mutex(State())

    var hasFired: Bool { self.state.withLock { $0.hasFired } }

    /// - Parameter requests: Counted from now on, starting at 0.
    func inject(_ fault: MemoryFiles.Fault, at requests: Range<Int>) {
        self.state.withLock { state in
            state.fault = fault
            state.failing = requests
            state.requestCount = 0
        }
    }

    /// The test's own requests are neither counted nor failed.
    func setSuspended(_ isSuspended: Bool) { self.state.withLock { $0.isSuspended = isSuspended } }

    func next() -> MemoryFiles.Fault? {
        self.state.withLock { state -> MemoryFiles.Fault? in
            guard !state.isSuspended else { return nil }
            state.requestCount += 1
            guard state.failing.contains(state.requestCount - 1) else { return nil }
            state.hasFired = true
            return state.fault
        }
    }
}

/// A bucket in memory, and the Secret with the identities.
struct LifecycleBucket: BackupStores {
    static let name = "lifecycle"

    let store: MemoryFiles
    private let identityFile: String

    init(identityFile: String, fault: TransientFault) {
        self.identityFile = identityFile
        self.store = MemoryFiles(uri: "s3://\(Self.name)/default/orders")
        self.store.fail { _, _ in fault.next() }
    }

    func files(of place: BackupLocation) throws(BackupError) -> any BackupFiles { try self.files(at: place.path).files }

    func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String) {
        guard uri == self.store.uri || uri.hasPrefix("\(self.store.uri)/") else {
            throw BackupError(.refused, "\(uri): is in no store of this test")
        }
        return (self.store, String(uri.dropFirst(self.store.uri.count + 1)))
    }

    func secret(_ name: SecretName) throws(BackupError) -> [String: String] { ["identity": self.identityFile] }
}

/// What `LiveSupervisors` needs of members to take snapshots and to release a store. `ModelCluster` does everything else.
final class LifecycleMembers: Runtime, EtcdConnector {
    private static let refusal = RuntimeError(.refused, "members are changed in the model")

    private let connector = Mutex(FakeConnector())
    private let processes: Mutex<[MemberProcess]>
    /// How often marks and records were written beside the members.
    let writeCount = Atomic(0)

    init(processes: [MemberProcess] = []) { self.processes = Mutex(processes) }

    /// Sets what the next snapshot streams.
    func serve(_ image: [UInt8], clusterID: UInt64) {
        let status: FakeConnector.Answer<StatusRequest, StatusResponse> = { _ throws(EtcdError) in
            var status = StatusResponse()
            status.header.clusterID = clusterID
            return status
        }
        let connector = FakeConnector(status: status, image: image)
        self.connector.withLock { $0 = connector }
    }

    func connect(to endpoints: [String], timeout: Duration, as credentials: ClientCredentials?) -> any EtcdConnection {
        FakeConnection(answers: self.connector.withLock { $0 })
    }
    func close() async {}

    func release(_ cluster: RuntimeConfiguration) async throws(RuntimeError) {}

    func checkEngine(of cluster: RuntimeConfiguration) async throws(RuntimeError) {}
    func members(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess] {
        self.processes.withLock { $0 }
    }
    func tend(_ cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess] {
        self.writeCount.add(1, ordering: .relaxed)
        return try await self.members(of: cluster)
    }
    func keep(_ record: ClusterRecord, of cluster: RuntimeConfiguration) async throws(RuntimeError) {
        self.writeCount.add(1, ordering: .relaxed)
    }
    func strangers(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [String] { [] }
    func provision(
        _ member: String, of cluster: RuntimeConfiguration, on host: String?, security: MemberSecurity?
    ) async throws(RuntimeError) -> MemberLocation { throw Self.refusal }
    func secure(
        _ member: String, of cluster: RuntimeConfiguration, with certificates: MemberCertificates
    ) async throws(RuntimeError) { throw Self.refusal }
    func start(
        _ member: String, of cluster: RuntimeConfiguration, with options: StartOptions
    ) async throws(RuntimeError) -> MemberProcess { throw Self.refusal }
    func stop(_ member: String, of cluster: RuntimeConfiguration, grace: Duration) async throws(RuntimeError) {
        self.processes.withLock { all in for index in all.indices where all[index].place.name == member { all[index].pid = nil }
        }
    }
    func retire(
        _ member: String, of cluster: RuntimeConfiguration, label: String
    ) async throws(RuntimeError) -> String? { throw Self.refusal }
    func deleteData(of cluster: RuntimeConfiguration) async throws(RuntimeError) {}
    func needsData(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin
    ) async throws(RuntimeError) -> DataRequest? { throw Self.refusal }
    func fill(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin, with directory: String,
        report: RestoredData
    ) async throws(RuntimeError) { throw Self.refusal }
}
