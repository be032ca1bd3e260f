internal import EtcdWire
internal import Network
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("etcd behind grpc-proxy or a socket", .enabled(if: EtcdVersion.v35.isEnabled), .timeLimit(.minutes(15)))
    struct StoreConnectionTests {
        @Test("A controller with --store behind grpc-proxy stays the leader")
        func grpcProxy() async throws {
            let store = try await EtcdProcess.start(EtcdBinary.find(.v35))
            defer { store.kill() }
            let port = try Loopback.freePorts(1)[0]
            let proxy = try ChildProcess(
                store.binary.etcd,
                [
                    "grpc-proxy", "start", "--endpoints=\(store.clientURL)", "--listen-addr=127.0.0.1:\(port)",
                    "--advertise-client-url=127.0.0.1:\(port)", "--data-dir=\(store.directory.path)/proxy",
                ], output: "\(store.directory.path)/proxy.log")
            defer { proxy.killAndWait() }
            try await poll("grpc-proxy serves") { Loopback.get("/health", port: port) == 200 ? () : nil }
            try await Stage.play(.etcd35, extra: ["--store", "http://127.0.0.1:\(port)"]) { stage in
                let first = try await poll("the controller leads") { try await Self.term(stage, at: store.clientURL) }
                // The lease lasts 6 s unless it is renewed.
                for _ in 1...(isLongRun ? 600 : 7) {
                    try await Task.sleep(for: .seconds(1))
                    try #require(try await Self.term(stage, at: store.clientURL) == first)
                }
            }
        }

        @Test("--store, --endpoints and a spec file take a Unix domain socket, and the API does not")
        func unixSocket() async throws {
            let (directory, ports) = (try TemporaryDirectory(), try Loopback.freePorts(2))
            let url = "unix://\(directory.path)/etcd.sock"
            let store = try EtcdProcess(
                EtcdBinary.find(.v35), name: "m1", ports: ports,
                extra: ["--listen-client-urls=http://127.0.0.1:\(ports[0]),\(url)"])
            defer { withExtendedLifetime(directory) { store.kill() } }
            try store.start()
            try await store.waitUntilHealthy()
            try await Stage.play(.etcd35, extra: ["--store", url]) { stage in
                _ = try await poll("the controller leads") { try await Self.term(stage, at: url) }
                let spec = try await Quorate.run(["diagnose", "--endpoints", url, "-o", "spec"], in: stage.path)
                try #require(spec.exitCode == 0 && spec.text.contains(url), "\(spec.text)")
                let path = "\(directory.path)/spec.yaml"
                // The note on the new identity goes to standard error, which `text` has too.
                let lines = spec.text.split(separator: "\n").filter { !$0.contains("is the key of the backups") }
                try Files.write(lines.joined(separator: "\n"), to: path)
                let validated = try await Quorate.run(["validate", path], in: stage.path)
                #expect(validated.exitCode == 0, "\(validated.text)")
                let applied = try await Quorate.run(
                    ["apply", "--dry-run=server", "-f", path], in: stage.path, server: stage.controller.url)
                #expect(applied.exitCode != 0 && applied.text.contains("can name a socket only"), "\(applied.text)")
            }
        }

        @Test("diagnose does not repeat an unreachable endpoint")
        func unreachableEndpoint() async throws {
            let directory = try TemporaryDirectory()
            defer { withExtendedLifetime(directory) {} }
            let url = "unix://\(directory.path)/etcd.sock"
            let result = try await Quorate.run(["diagnose", "--endpoints", url, "-o", "json"], in: directory.path)
            #expect(result.text.contains("etcd.sock: ") && !result.text.contains("etcd.sock: unix"), "\(result.text)")
        }

        /// The revision at which the present leader was elected.
        private static func term(_ stage: Stage, at url: String) async throws -> Int64? {
            let request = RangeRequest(key: Array(ObjectKey.election.utf8))
            return try await stage.connector.connect(to: [url], timeout: hangTimeout).range(request).kvs.first?.createRevision
        }
    }
}
