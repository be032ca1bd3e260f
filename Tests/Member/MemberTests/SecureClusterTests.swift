import EtcdWire
import MemberCore
import Network
import Platform
import Synchronization
import TestSupport
import Testing

/// Members that speak TLS with clients and with each other, with the same files.
private final class SecureCluster {
    let files: TestCertificates
    let seats: [Seat]
    private var connectors: [GRPCConnector] = []

    init(_ kinds: [(EtcdBinary, Seat.Kind)]) async throws {
        let files = try TestCertificates()
        let ports = try Loopback.freePorts(2 * kinds.count)
        let cluster = kinds.indices.map { (name: "m\($0)", url: "https://127.0.0.1:\(ports[2 * $0 + 1])") }
        let names = cluster.map { "\($0.name)=\($0.url)" }.joined(separator: ",")
        self.files = files
        self.seats = try kinds.enumerated().map { index, kind in
            let (client, peer) = ("https://127.0.0.1:\(ports[2 * index])", cluster[index].url)
            // Of a flag that comes twice the last counts.
            let etcd = try EtcdProcess(
                kind.0, name: "m\(index)", ports: Array(ports[(2 * index)...(2 * index + 1)]),
                extra: files.flags() + files.flags("peer-") + [
                    "--initial-cluster=\(names)", "--listen-peer-urls=\(peer)", "--initial-advertise-peer-urls=\(peer)",
                    "--listen-client-urls=\(client)", "--advertise-client-urls=\(client)",
                ])
            let seat = Seat(etcd, kind.1, cluster: cluster, isJoining: false, snapshotCount: 10_000)
            (seat.configuration.listenPeerURLs, seat.configuration.initialAdvertisePeerURLs) = ([peer], [peer])
            (seat.configuration.listenClientURLs, seat.configuration.advertiseClientURLs) = ([client], [client])
            var security = MemberConfiguration.Security()
            (security.certificateFile, security.keyFile) = (files.path("server.pem"), files.path("server.pem"))
            security.trustedAuthoritiesFile = files.path("ca.pem")
            (seat.configuration.clientSecurity, seat.configuration.peerSecurity) = (security, security)
            return seat
        }
        for seat in self.seats { try await seat.start() }
        try await self.waitUntilServing()
    }

    func url(_ seat: Seat) -> String { "https://127.0.0.1:\(seat.etcd.clientPort)" }

    /// A client with the certificate and the authorities that the files now hold.
    func connect(_ seat: Seat) -> any EtcdConnection {
        let own = TemporaryDirectory.readText(self.files.path("client.pem"))
        let authorities = TemporaryDirectory.readText(self.files.path("ca.pem"))
        let connector = GRPCConnector()
        self.connectors.append(connector)
        return connector.connect(
            to: [self.url(seat)], timeout: .seconds(10),
            as: ClientCredentials(certificate: own, key: own, authorities: authorities))
    }

    func waitUntilServing() async throws {
        for seat in self.seats {
            let connection = self.connect(seat)
            _ = try await poll("\(seat.etcd.name) serves; its log:\n\(seat.etcd.log)\(seat.log.text)") {
                try? await connection.range(RangeRequest(key: [1]))
            }
        }
    }

    /// Writes through each member, and reads all of it through each.
    func exchange(_ word: String, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let connections = self.seats.map { self.connect($0) }
        for (index, connection) in connections.enumerated() {
            _ = try await connection.put(PutRequest(key: Array("\(word)/\(index)".utf8), value: Array(word.utf8)))
        }
        for (index, connection) in connections.enumerated() {
            let found = try await connection.range(
                RangeRequest(key: Array("\(word)/".utf8), rangeEnd: Array("\(word)0".utf8)))
            #expect(found.kvs.count == self.seats.count, "through m\(index)", sourceLocation: sourceLocation)
        }
    }

    func stop() async throws {
        for connector in self.connectors { await connector.close() }
        for seat in self.seats { try await seat.stop() }
    }
}

@Suite("Clusters with TLS for all", .serialized, .enabled(if: !EtcdVersion.enabled.isEmpty, "no etcd is installed"))
struct SecureClusterTests {
    @Test("One of ours and one of each etcd: what is written through one is seen through all", .timeLimit(.minutes(5)))
    func mixed() async throws {
        let binaries = try EtcdVersion.enabled.map { try EtcdBinary.find($0) }
        let cluster = try await SecureCluster([(binaries[0], .ours)] + binaries.map { ($0, .etcd) })
        try await cluster.exchange("first")
        for (index, seat) in cluster.seats.enumerated() {
            try await seat.stop()
            if cluster.seats.count > 2 {
                let other = cluster.connect(cluster.seats[(index + 1) % cluster.seats.count])
                _ = try await poll("the others go on") {
                    try? await other.put(PutRequest(key: Array("without \(index)".utf8), value: [1]))
                }
            }
            try await seat.start()
            try await cluster.waitUntilServing()
            try await cluster.exchange("after \(index)")
        }
        try await cluster.stop()
    }

    @Test("New certificates by a new authority take over without a restart, and a watch goes on", .timeLimit(.minutes(5)))
    func rotation() async throws {
        let binary = try EtcdBinary.find(try #require(EtcdVersion.enabled.last))
        let cluster = try await SecureCluster([(binary, .ours), (binary, .ours), (binary, .ours)])
        let (files, old) = (cluster.files, cluster.files.authority)
        let seen = WatchedKeys()
        let watching = cluster.connect(cluster.seats[0])
        let watch = Task {
            let request = WatchCreateRequest(key: Array("w/".utf8), rangeEnd: Array("w0".utf8), startRevision: 1)
            do throws(EtcdError) { try await watching.watch(request) { seen.add($0) } } catch { seen.end("\(error)") }
        }
        try await cluster.exchange("w")
        try await seen.wait(for: 3)

        let next = try Authority(name: "next", now: files.now, ends: files.now + .seconds(86_400))
        try files.write("old.pem", TemporaryDirectory.readText(files.path("client.pem")))
        try files.issue("new", by: next)
        let urls = cluster.seats.flatMap { [cluster.url($0), "https://127.0.0.1:\($0.etcd.peerPort)"] }
        // Both are believed, then all show the new one's, then it alone is believed.
        try files.write("ca.pem", old.certificate + next.certificate)
        for url in urls {
            try await poll("\(url) believes both") {
                try await files.isAnswered(url, showing: "new") ? () : nil
            }
        }
        try files.issue("server", by: next, isServer: true)
        try files.issue("client", by: next)
        for url in urls {
            try await poll("\(url) shows the new one") {
                try await files.isAnswered(url, showing: "new", believing: next) ? () : nil
            }
        }
        try files.write("ca.pem", next.certificate)
        for url in urls {
            try await poll("\(url) refuses the old one") {
                try await files.isAnswered(url, showing: "old", believing: next) ? nil : ()
            }
        }
        try await cluster.exchange("w/new")
        // Its connections to the others are all new.
        try await cluster.seats[2].stop()
        try await cluster.seats[2].start()
        try await cluster.waitUntilServing()
        try await cluster.exchange("w/again")
        try await seen.wait(for: 9)
        #expect(seen.failure == nil)
        watch.cancel()
        await watch.value
        try await cluster.stop()
    }
}

/// What one watch has told.
private final class WatchedKeys: Sendable {
    private let state = Mutex((keys: [[UInt8]](), failure: String?.none))

    var failure: String? { self.state.withLock(\.failure) }

    func add(_ response: WatchResponse) {
        self.state.withLock { $0.keys += response.events.map(\.kv.key) }
    }

    func end(_ reason: String) { self.state.withLock { $0.failure = reason } }

    func wait(for count: Int) async throws {
        try await poll("\(count) events; the watch: \(self.failure ?? "goes on")") {
            self.state.withLock { $0.keys.count == count } ? () : nil
        }
    }
}
