internal import ArgumentParser
internal import Backups
internal import Client
internal import ClusterState
internal import ControlPlane
internal import Controller
internal import EtcdWire
internal import Glibc
internal import NIOCore
internal import NIOPosix
internal import Network
internal import Platform
internal import Resources
internal import Services
internal import Synchronization
internal import WALArchive
internal import Workers

/// This host, its etcd and the terminal, for `quorate restore-host`. Every call blocks, so it needs a thread of its own.
struct LocalRestoreIO: HostRestoreIO {
    let system: any HostSystem = LocalHost()

    init() {}

    var hostName: String { ProcessEnvironment.hostName }
    var now: Timestamp { SystemClock().now() }
    var journal: LineageStore {
        LineageStore(path: RestoreJournal.directory, cluster: RestoreJournal.name) { RestoreJournal.files }
    }

    func observe(_ endpoints: String) -> LiveCluster {
        Self.wait { () -> LiveCluster in
            do { return try await Self.observe(endpoints) } catch {
                var live = LiveCluster()
                live.failures = ["\(error)"]
                return live
            }
        } ?? LiveCluster()
    }

    private static func observe(_ endpoints: String) async throws -> LiveCluster {
        let access = try EtcdctlOptions.parse(["--endpoints", endpoints]).access(
            environment: { _ in nil }, disk: RealDisk())
        let connector = GRPCConnector()
        let probe = ExternalProbe(connector: connector, credentials: access.credentials, timeout: .seconds(2))
        let observed = await probe.observe(access.spec, EtcdClusterStatus())
        let voters = (observed.membership?.members ?? []).filter { !$0.isLearner && !$0.name.isEmpty }
        var live = LiveCluster()
        live.fingerprint = observed.fingerprint
        live.hasQuorum = observed.external?.revision != nil
        live.voters = voters.flatMap { member in member.peerURLs.map { "\(member.name)=\($0)" } }.joined(separator: ",")
        live.unstartedPeerURLs = (observed.membership?.members ?? []).filter(\.clientURLs.isEmpty).flatMap(\.peerURLs)
        live.responding = observed.probes.filter { $0.status != nil }.map(\.name)
        live.revision = observed.probes.compactMap { $0.status?.header.revision }.max() ?? 0
        if !live.responding.isEmpty {
            let prefix = LiveCluster.nodePrefix
            let request = RangeRequest(
                key: prefix, rangeEnd: prefix.dropLast() + [UInt8(ascii: "0")], serializable: true, keysOnly: true)
            let connection = connector.connect(to: access.spec.endpoints, timeout: .seconds(5), as: access.credentials)
            live.nodes = (try? await connection.range(request))?.kvs.compactMap { LiveCluster.nodeName(in: $0.key) }
        }
        live.failures = observed.probes.compactMap { probe in probe.failure.map { "\(probe.name): \($0)" } }
        await connector.close()
        return live
    }

    /// The response to a request that may outlast the wait for it.
    private final class SeenRevision: Sendable {
        let value = Mutex<Int64?>(nil)
    }

    func highestSeenRevision(of clusterID: String, named name: String) -> Int64? {
        let seen = SeenRevision()
        _ = Self.wait { () async -> Bool in
            await within(.seconds(2), SystemClock()) {
                guard let cluster = try? await Self.cluster(named: name), cluster.status.clusterID == clusterID else { return }
                let revision = cluster.status.revision
                seen.value.withLock { $0 = revision }
            }
            return true
        }
        return seen.value.withLock { $0 }
    }

    private static func cluster(named name: String) async throws -> EtcdCluster {
        try await ControllerClient.with(try ServerAddress(ProtectionService.socket)) {
            try await $0.get(EtcdCluster.self, name)
        }
    }

    func isAPIServerReady(at url: String) -> Bool {
        Self.wait {
            let authority = try LocalHost().read("/etc/kubernetes/pki/ca.crt").map { String(decoding: $0, as: UTF8.self) }
            let credentials = ClientCredentials(certificate: nil, key: nil, authorities: authority)
            guard case .response(200, _) = await HTTPMetricsReader().get(url, as: credentials) else { return false }
            return true
        } ?? false
    }

    func clusterID(of member: String) -> String? {
        LogIdentity.clusterID(ofLog: "\(member)/wal", RealDisk()).map { String($0, radix: 16) }
    }

    func decryption(of member: String, with configuration: EncryptionConfiguration) throws -> SecretDecryption {
        try SecretDecryption(database: "\(member)/snap/db", disk: RealDisk(), configuration: configuration)
    }

    func withoutInterruption(_ work: () throws -> Void) throws {
        let handlers = [SIGINT, SIGHUP, SIGTERM, SIGPIPE].map { ($0, signal($0, SIG_IGN)) }
        defer { for (number, handler) in handlers { signal(number, handler) } }
        try work()
    }

    func print(_ lines: [String]) { Output.standard().print(lines) }
    func print(field: String, _ values: [String]) { self.print(RestoreView.field(field, values)) }
    func note(_ line: String) { Output.standard().note("\(line)\n") }

    /// The result of a read that may outlast the wait for it.
    /// Reads a store's record, or fails after a few seconds.
    static func probe(_ store: LineageStore) -> Result<StoreRecord, BackupError> {
        Self.wait { await StoreOutage.probe { () throws(BackupError) in try store.read() } }
            ?? .failure(BackupError(.unavailable, "it could not be read"))
    }

    /// Runs the work to its end, and notes a line if it takes more than a few seconds.
    static func noting<Value>(_ line: String, ifSlow work: () throws -> Value) rethrows -> Value {
        let alarm = Task {
            try? await SystemClock().sleep(for: StoreOutage.timeout)
            if !Task.isCancelled { LocalRestoreIO().note(line) }
        }
        defer { alarm.cancel() }
        return try work()
    }

    /// Nil if the work throws.
    private static func wait<Value: Sendable>(_ work: @escaping @Sendable () async throws -> Value) -> Value? {
        try? MultiThreadedEventLoopGroup.singleton.any().makeFutureWithTask(work).wait()
    }
}
