import Network
import Platform
import TestSupport
import Testing

@Suite("Who is let in", .serialized, .enabled(if: EtcdVersion.v35.isEnabled, "etcd 3.5 is not installed"))
struct VerdictTests {
    /// A way to come.
    enum Visitor: String, CaseIterable {
        case good, none, stranger, expired, early, revoked, server, otherHost

        /// Why this one is refused everywhere, in the member's log.
        var reason: String? {
            switch self {
            case .none: "it presented no certificate"
            case .stranger: "was issued by \"other\", which is not among the trusted CAs"
            case .expired: "expired at"
            case .early: "is not valid before"
            case .revoked: "is revoked"
            case .good, .server, .otherHost: nil
            }
        }

        /// Writes the certificate that is shown.
        fileprivate func prepare(_ files: TestCertificates) throws -> String? {
            let name = self.rawValue
            switch self {
            case .none: return nil
            case .good, .revoked: try files.issue(name, hosts: ["127.0.0.1"])
            case .stranger:
                let other = try Authority(name: "other", now: files.now, ends: files.now + .seconds(86_400))
                try files.issue(name, by: other)
            case .expired: try files.issue(name, days: -5 ... -1)
            case .early: try files.issue(name, days: 2...5)
            case .server: try files.issue(name, isServer: true)
            case .otherHost: try files.issue(name, hosts: ["10.0.0.1"])
            }
            return name
        }
    }

    /// What a member's settings ask of a certificate besides its authority.
    enum Rule: CaseIterable {
        case client, clientHost, peer, peerHost, peerName

        var isForPeers: Bool { self != .client && self != .clientHost }

        var flags: [String] {
            switch self {
            case .client, .peer: []
            case .clientHost: ["--client-cert-allowed-hostname=127.0.0.1"]
            case .peerHost: ["--peer-cert-allowed-hostname=127.0.0.1"]
            case .peerName: ["--peer-cert-allowed-cn=good"]
            }
        }

        /// Who is let in, and why the others with a good certificate are not.
        var expected: (visitors: [Visitor], reason: String) {
            switch self {
            case .client: ([.good, .server, .otherHost], "")
            case .clientHost, .peerHost: ([.good, .server], "allowed here are 127.0.0.1")
            case .peer: ([.good, .server], "is not for 127.0.0.1, where the connection comes from")
            case .peerName: ([.good], "the common names allowed here are good")
            }
        }
    }

    @Test("Who etcd lets in, and nobody else; the log says why", .timeLimit(.minutes(5)), arguments: Rule.allCases)
    func verdicts(rule: Rule) async throws {
        let files = try TestCertificates()
        let names = try Visitor.allCases.map { try $0.prepare(files) }
        let revoked = TemporaryDirectory.readText(files.path("revoked.pem"))
        try files.write("crl", files.authority.revoke([revoked], now: files.now, ends: files.now + .seconds(86_400)))
        let list = rule.isForPeers ? "--peer-crl-file" : "--client-crl-file"
        let flags = files.flags() + files.flags("peer-") + ["\(list)=\(files.path("crl"))"] + rule.flags
        let etcd = try await SecureMember(.etcd, EtcdBinary.find(.v35), peers: "https", flags)
        let ours = try await SecureMember(.ours, EtcdBinary.find(.v35), peers: "https", flags)
        let (expected, reason) = rule.expected
        for (visitor, name) in zip(Visitor.allCases, names) {
            let verdicts = try await [etcd, ours].asyncMap { member in
                let port = rule.isForPeers ? member.peerPort : member.port
                return try await files.isAnswered("https://127.0.0.1:\(port)", showing: name)
            }
            #expect(verdicts == [Bool](repeating: expected.contains(visitor), count: 2), "\(visitor): etcd, ours")
            guard !verdicts[1] else { continue }
            let who = name.map { "\"\($0)\" " } ?? ""
            _ = try await poll("\(visitor) is in the log:\n\(ours.log.text)") { () -> Bool? in
                let lines = ours.log.text.split(separator: "\n")
                return lines.contains { $0.contains(who) && $0.contains(visitor.reason ?? reason) } ? true : nil
            }
        }
        try await etcd.stop()
        try await ours.stop()
    }
}

extension Array {
    fileprivate func asyncMap<Value>(_ body: (Element) async throws -> Value) async rethrows -> [Value] {
        var values: [Value] = []
        for element in self { values.append(try await body(element)) }
        return values
    }
}
