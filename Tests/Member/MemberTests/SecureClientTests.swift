import Member
import Network
import Platform
import TestSupport
import Testing

@Suite("TLS towards clients", .serialized, .enabled(if: EtcdVersion.v35.isEnabled, "etcd 3.5 is not installed"))
struct SecureClientTests {
    private func binary() throws -> EtcdBinary { try EtcdBinary.find(.v35) }

    @Test("etcdctl is served with a certificate, and not without", .timeLimit(.minutes(5)))
    func certificates() async throws {
        let files = try TestCertificates()
        let member = try await SecureMember(.ours, self.binary(), files.flags())
        #expect(try await member.run(files.show("client"), "put", "a", "1") == "OK\n")
        #expect(try await member.run(files.show("client"), "get", "a", "--print-value-only") == "1\n")
        #expect(try await member.run(files.show(nil), "get", "a") == nil)
        #expect(try await member.run([], scheme: "http", "get", "a") == nil)
        let log = member.log.text
        #expect(log.contains("refused a client from 127.0.0.1: it presented no certificate"), "\(log)")
        #expect(log.contains("refused a client from 127.0.0.1: it does not use TLS"), "\(log)")
        try await member.stop()
    }

    @Test("While users are on, a certificate's common name is the user", .timeLimit(.minutes(5)))
    func names() async throws {
        let files = try TestCertificates()
        for name in ["root", "alice"] { try files.issue(name) }
        let member = try await SecureMember(.ours, self.binary(), files.flags() + ["--client-cert-auth"])
        let (root, alice) = (files.show("root"), files.show("alice"))
        #expect(try await member.run(root, "user", "add", "root:secret") != nil)
        // etcdctl first tells that root lacks its role, which it then grants.
        #expect(try await member.run(root, "auth", "enable")?.hasSuffix("Authentication Enabled\n") == true)
        #expect(try await member.run(root, "put", "a", "1") == "OK\n")
        #expect(try await member.run(alice, "get", "a") == nil)
        #expect(try await member.run(root, "user", "add", "alice", "--no-password") != nil)
        #expect(try await member.run(root, "role", "add", "reader") != nil)
        #expect(try await member.run(root, "role", "grant-permission", "reader", "read", "a") != nil)
        #expect(try await member.run(root, "user", "grant-role", "alice", "reader") != nil)
        #expect(try await member.run(alice, "get", "a", "--print-value-only") == "1\n")
        #expect(try await member.run(alice, "put", "a", "2") == nil)
        try await member.stop()
    }

    @Test("One port serves clear text and TLS, where both are named", .timeLimit(.minutes(5)))
    func both() async throws {
        let files = try TestCertificates()
        let urls = "http://127.0.0.1:PORT,https://127.0.0.1:PORT"
        let member = try await SecureMember(.ours, self.binary(), urls: urls, files.flags())
        #expect(try await member.run([], scheme: "http", "put", "a", "1") == "OK\n")
        #expect(try await member.run(files.show("client"), "get", "a", "--print-value-only") == "1\n")
        #expect(try await member.run(files.show(nil), "get", "a") == nil)
        #expect(Loopback.get("/health", port: member.port) == 200)
        try await member.stop()
    }

    @Test("What is not gRPC is answered over HTTP/2 as over HTTP/1", .timeLimit(.minutes(5)))
    func plain() async throws {
        let files = try TestCertificates()
        let member = try await SecureMember(.ours, self.binary(), files.flags())
        let own = files.show("client").flatMap { $0.split(separator: "=", maxSplits: 1).map(String.init) }
        func ask(_ path: String, _ more: String...) async throws -> String {
            let flags = ["-s", "--max-time", "10"] + own + more + ["https://127.0.0.1:\(member.port)\(path)"]
            return try await Command.run("/usr/bin/curl", flags).text
        }
        _ = try await poll("the cluster has a version") {
            try await ask("/version").contains(#""etcdcluster":"3"#) ? () : nil
        }
        // A client that offers both is given what gRPC needs.
        #expect(try await ask("/version", "-w", " %{http_version}").hasSuffix("} 2"))
        let file = "\(member.directory.path)/body"
        for path in ["/health", "/version", "/livez", "/readyz", "/metrics", "/"] {
            for method in [["-o"], ["-I", "-o"], ["-X", "OPTIONS", "-o"]] {
                let told = "%{http_code} %{content_type}"
                let flags = ["-s", "--max-time", "10", "-w", told] + own + method
                let url = "https://127.0.0.1:\(member.port)\(path)"
                let old = try await Command.run("/usr/bin/curl", flags + [file, "--http1.1", url]).text
                let new = try await Command.run("/usr/bin/curl", flags + [file, "--http2", url]).text
                #expect(old == new && !old.hasPrefix("000"), "\(method) \(path)")
                // What HAProxy's plain check asks for.
                if method.contains("OPTIONS") { #expect(old.hasPrefix("200"), "OPTIONS \(path)") }
            }
            if path != "/metrics" { #expect(try await ask(path, "--http1.1") == ask(path, "--http2"), "\(path)") }
        }
        try await member.stop()
    }

    @Test("New files are used for new connections", .timeLimit(.minutes(5)))
    func reload() async throws {
        let files = try TestCertificates()
        let member = try await SecureMember(.ours, self.binary(), files.flags())
        #expect(try await member.run(files.show("client"), "put", "a", "1") == "OK\n")
        // Another authority for all: who knew the old one is a stranger now.
        let other = try Authority(name: "next", now: files.now, ends: files.now + .seconds(86_400))
        let old = files.show("client").map { $0.replacing("client.pem", with: "old.pem") }
        try files.write("old.pem", TemporaryDirectory.readText(files.path("client.pem")))
        try files.issue("server", by: other, isServer: true)
        try files.issue("client", by: other)
        try files.write("ca.pem", other.certificate)
        _ = try await poll("the new authority counts") {
            try await member.run(files.show("client"), "get", "a", "--print-value-only")
        }
        #expect(try await member.run(old, "get", "a") == nil)
        try await member.stop()
    }

    @Test("A certificate made by the member itself encrypts, and checks nobody", .timeLimit(.minutes(5)))
    func automatic() async throws {
        let member = try await SecureMember(.ours, self.binary(), ["--auto-tls"])
        #expect(try await member.run(["--insecure-transport=false", "--insecure-skip-tls-verify"], "put", "a", "1") == "OK\n")
        let own = "\(member.directory.path)/data/fixtures/client/cert.pem"
        #expect(try await member.run(["--cacert=\(own)"], "get", "a", "--print-value-only") == "1\n")
        #expect(try await member.run([], scheme: "http", "get", "a") == nil)
        try await member.stop()
    }
}
