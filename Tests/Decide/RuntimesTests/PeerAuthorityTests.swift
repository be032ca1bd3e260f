internal import Testing

@testable internal import Runtimes

@Suite("A member whose peer CA changes")
struct PeerAuthorityTests {
    @Test("Between two peer CAs it trusts both, under any name, and gets nothing else from their files")
    func twoPeerCAs() async throws {
        try await Machine.run { machine in
            let directory = MemberDirectory(path: machine.root + "/a")
            let given = machine.root + "/ca.pem"
            func block(_ kind: String, _ text: String) -> String { "-----BEGIN \(kind)-----\n\(text)\n-----END \(kind)-----\n" }
            let issued = MemberSecurity.Files.issued(trust: "t")
            var security = MemberSecurity(clients: .tls, servesPeers: true, clientFiles: issued, peerFiles: issued)
            security.otherPeerFiles = [.given(certificate: "/c", key: "/k", authorities: given)]
            let flags = security.flags(in: directory).map { "\($0.name)=\($0.value)" }
            #expect(flags.contains("peer-trusted-ca-file=\(directory.peerAuthorities)"))
            #expect(flags.contains("trusted-ca-file=\(directory.authorities("t"))"))
            #expect(!flags.contains { $0.hasPrefix("peer-cert-allowed-cn") })
            try machine.write(block("CERTIFICATE", "A"), to: directory.authorities("t"))
            let (runtime, both) = (machine.runtime(), security)
            let error = await fails(.startFailed) {
                try await runtime.combinePeerAuthorities(of: both, in: directory, for: nil)
            }
            #expect(error?.message.hasPrefix(given) == true)
            try machine.write(block("CERTIFICATE", "B") + block("PRIVATE KEY", "K") + block("CERTIFICATE", "C"), to: given)
            try await runtime.combinePeerAuthorities(of: both, in: directory, for: nil)
            #expect(
                try machine.text(of: directory.peerAuthorities) == ["A", "B", "C"].map { block("CERTIFICATE", $0) }.joined())
        }
    }
}
