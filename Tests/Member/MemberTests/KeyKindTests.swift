import Member
import MemberCore
import Platform
import TestSupport
import Testing

@Suite("Certificates of other issuers", .enabled(if: EtcdVersion.v35.isEnabled, "etcd 3.5 is not installed"))
struct KeyKindTests {
    private static func openssl(_ arguments: [String]) async throws {
        let output = try await Command.run("/usr/bin/openssl", arguments)
        try #require(output.status == 0, "\(output.text)")
    }

    @Test(
        "Keys of every kind work, and the user is the last common name, unescaped",
        arguments: [["ec", "-pkeyopt", "ec_paramgen_curve:P-521"], ["ed25519"]])
    func certificates(key: [String]) async throws {
        let directory = try TemporaryDirectory()
        let (path, port) = (directory.path, try Loopback.freePorts(1)[0])
        for (name, subject) in [("ca", "/CN=ca"), ("server", "/CN=server"), ("client", "/DC=test/CN=Users/CN=Last, First")] {
            let issuer = ["-CA", "\(path)/ca.crt", "-CAkey", "\(path)/ca.key", "-addext", "basicConstraints=CA:false"]
            try await Self.openssl(
                ["req", "-x509", "-nodes", "-days", "2", "-newkey"] + key + (name == "ca" ? [] : issuer) + [
                    "-subj", subject, "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", "\(path)/\(name).key", "-out",
                    "\(path)/\(name).crt",
                ])
        }
        let flags = ["--cert-file=\(path)/server.crt", "--key-file=\(path)/server.key", "--trusted-ca-file=\(path)/ca.crt"]
        let bench = try await MemberBench.start(flags + ["--client-cert-auth"]) {
            $0.listenClientURLs.append("https://127.0.0.1:\(port)")
        }
        func etcdctl(_ user: String, _ arguments: String...) async throws -> String {
            let access = ["--cacert=\(path)/ca.crt", "--cert=\(path)/\(user).crt", "--key=\(path)/\(user).key"]
            let program = try EtcdBinary.find(.v35).etcdctl
            return try await Command.run(program, ["--endpoints=https://127.0.0.1:\(port)"] + access + arguments).text
        }
        for user in ["root", "Last, First"] {
            _ = try await etcdctl("client", "user", "add", user, "--no-password")
            _ = try await etcdctl("client", "user", "grant-role", user, "root")
        }
        _ = try await etcdctl("client", "auth", "enable")
        #expect(try await etcdctl("client", "put", "a", "b") == "OK\n")
        #expect(try await etcdctl("server", "put", "a", "b").contains("permission denied"))
        try await bench.member.stop()
    }

    @Test("EdDSA tokens of one member are accepted by another, also as Bearer tokens, and by etcd from 3.6 on")
    func tokens() async throws {
        let directory = try TemporaryDirectory()
        let key = "\(directory.path)/jwt.key"
        try await Self.openssl(["genpkey", "-algorithm", "ed25519", "-out", key])
        let flags = ["--auth-token=jwt,sign-method=EdDSA,priv-key=\(key)", "--bcrypt-cost=4"]
        let (other, bench) = (try await MemberBench.start(flags), try await MemberBench.start(flags))
        let etcd = EtcdVersion.v36.isEnabled ? try await EtcdProcess.start(EtcdBinary.find(.v36), extra: flags) : nil
        let otherPort = etcd?.clientPort ?? other.clientPort
        let root = #"{"name":"root","password":"secret"}"#
        var tokens: [String] = []
        for port in [otherPort, bench.clientPort] {
            _ = try await postToGateway("auth/user/add", root, port: port)
            _ = try await postToGateway("auth/user/grant", #"{"user":"root","role":"root"}"#, port: port)
            _ = try await postToGateway("auth/enable", "{}", port: port)
            let login = try await postToGateway("auth/authenticate", root, port: port)
            tokens.append(try #require(login.body.firstMatch(of: /"token": ?"([^"]+)"/).map { String($0.1) }))
        }
        for (token, port) in [
            (tokens[1], otherPort), (tokens[0], bench.clientPort), ("Bearer \(tokens[0])", bench.clientPort),
        ] {
            let put = try await postToGateway("kv/put", #"{"key":"YQ=="}"#, headers: [("Authorization", token)], port: port)
            #expect(put.status == 200, "\(put.body)")
        }
        try await bench.member.stop()
        try await other.member.stop()
        etcd?.kill()
    }
}
