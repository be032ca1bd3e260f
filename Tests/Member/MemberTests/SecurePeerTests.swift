import Member
import MemberCore
import Network
import Platform
import TestSupport
import Testing

@Suite("TLS between members", .serialized, .enabled(if: !EtcdVersion.enabled.isEmpty, "no etcd is installed"))
struct SecurePeerTests {
    /// Members that begin a cluster together, not started yet: with peer certificates, on URLs of a scheme.
    private func seats(
        _ kinds: [(EtcdBinary, Seat.Kind)], _ files: TestCertificates, scheme: String
    ) throws -> [Seat] {
        let ports = try Loopback.freePorts(2 * kinds.count)
        let cluster = kinds.indices.map { (name: "m\($0)", url: "\(scheme)://127.0.0.1:\(ports[2 * $0 + 1])") }
        return try kinds.enumerated().map { index, kind in
            let url = cluster[index].url
            let names = cluster.map { "\($0.name)=\($0.url)" }.joined(separator: ",")
            // Of a flag that comes twice the last counts.
            let etcd = try EtcdProcess(
                kind.0, name: "m\(index)", ports: Array(ports[(2 * index)...(2 * index + 1)]),
                extra: files.flags("peer-") + [
                    "--initial-cluster=\(names)", "--listen-peer-urls=\(url)", "--initial-advertise-peer-urls=\(url)",
                ])
            let seat = Seat(etcd, kind.1, cluster: cluster, isJoining: false, snapshotCount: 50)
            (seat.configuration.listenPeerURLs, seat.configuration.initialAdvertisePeerURLs) = ([url], [url])
            (seat.configuration.peerSecurity.certificateFile, seat.configuration.peerSecurity.keyFile) = (
                files.path("server.pem"), files.path("server.pem")
            )
            seat.configuration.peerSecurity.trustedAuthoritiesFile = files.path("ca.pem")
            return seat
        }
    }

    private func start(_ seats: [Seat]) async throws {
        for seat in seats { try await seat.start() }
        for seat in seats { try await seat.etcd.waitUntilHealthyOnPort() }
    }

    /// Writes through each member, and reads all of it through each.
    private func exchange(_ seats: [Seat], _ word: String) async throws {
        for seat in seats { try await seat.etcd.etcdctl("put", "\(word)/\(seat.etcd.name)", word) }
        for seat in seats {
            let found = try await seat.etcd.etcdctl("get", word, "--prefix", "--print-value-only")
            #expect(found.split(separator: "\n").count == seats.count, "through \(seat.etcd.name)")
        }
    }

    @Test("etcd's members and ours in one cluster: each takes writes, and a database is sent", .timeLimit(.minutes(5)))
    func mixed() async throws {
        let files = try TestCertificates()
        let versions = EtcdVersion.enabled
        let binaries = try versions.map { try EtcdBinary.find($0) }
        let kinds = binaries.map { ($0, Seat.Kind.etcd) } + [(binaries[0], .ours)]
        let seats = try self.seats(kinds, files, scheme: "https")
        try await self.start(seats)
        try await self.exchange(seats, "first")
        // What it misses is more than the others' logs hold.
        let ours = seats[seats.count - 1]
        try await ours.stop()
        if seats.count > 2 {
            for number in 0..<200 { try await seats[0].etcd.etcdctl("put", "missed", "\(number)") }
        }
        try await ours.start()
        try await ours.etcd.waitUntilHealthyOnPort()
        try await self.exchange(seats, "second")
        for seat in seats { try await seat.stop() }
    }

    @Test("A cluster changes over from clear text, member by member, and serves all the while", .timeLimit(.minutes(5)))
    func change() async throws {
        let files = try TestCertificates()
        let binary = try EtcdBinary.find(try #require(EtcdVersion.enabled.last))
        let seats = try self.seats([(binary, .ours), (binary, .ours), (binary, .ours)], files, scheme: "http")
        try await self.start(seats)
        for (index, seat) in seats.enumerated() {
            let list = try await seat.etcd.etcdctl("member", "list")
            let line = try #require(list.split(separator: "\n").first { $0.contains(", \(seat.etcd.name), ") })
            let url = "https://127.0.0.1:\(seat.etcd.peerPort)"
            try await seat.etcd.etcdctl("member", "update", String(line.prefix { $0 != "," }), "--peer-urls=\(url)")
            // It does not listen there yet, and is in touch all the same.
            try await self.exchange(seats, "before\(index)")
            try await seat.stop()
            seat.configuration.listenPeerURLs = [url]
            try await seat.start()
            try await seat.etcd.waitUntilHealthyOnPort()
            try await self.exchange(seats, "after\(index)")
        }
        let list = try await seats[0].etcd.etcdctl("member", "list")
        #expect(list.split(separator: "\n").count { $0.contains("https://127.0.0.1") } == 3, "\(list)")
        for seat in seats { try await seat.stop() }
    }

    @Test("A peer with a certificate of another authority is kept out, and both logs say so", .timeLimit(.minutes(5)))
    func stranger() async throws {
        let (files, others) = (try TestCertificates(), try TestCertificates())
        let binary = try EtcdBinary.find(try #require(EtcdVersion.enabled.last))
        let seats = try self.seats([(binary, .ours), (binary, .ours), (binary, .ours)], files, scheme: "https")
        let odd = seats[2]
        odd.configuration.peerSecurity.certificateFile = others.path("server.pem")
        odd.configuration.peerSecurity.keyFile = others.path("server.pem")
        for seat in seats { try await seat.start() }
        for seat in seats[..<2] { try await seat.etcd.waitUntilHealthyOnPort() }
        try await self.exchange(Array(seats[..<2]), "without it")
        #expect(Loopback.get("/health", port: odd.etcd.clientPort) != 200)
        _ = try await poll("it is said") {
            let here = seats[0].log.text.contains("which is not among the trusted CAs")
            return here && odd.log.text.contains("the member") ? true : nil
        }
        for seat in seats { try await seat.stop() }
    }
}
