internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("diagnose", .enabled(if: EtcdVersion.v35.isEnabled), .timeLimit(.minutes(5)))
    struct DiagnoseTests {
        @Test("Two clusters with the same IDs are reported, and two URLs of one member are not")
        func splitBrain() async throws {
            // etcd derives both IDs from the advertised peer URL.
            func start(_ name: String) async throws -> EtcdProcess {
                let url = "http://127.0.0.1:2380"
                return try await EtcdProcess.start(
                    EtcdBinary.find(.v35), name: name,
                    extra: ["--initial-advertise-peer-urls=\(url)", "--initial-cluster=\(name)=\(url)"])
            }
            let (first, second) = (try await start("first"), try await start("second"))
            defer { for member in [first, second] { member.kill() } }
            func diagnose(_ other: String, _ flag: String) async throws -> (isFailure: Bool, text: String) {
                let result = try await Quorate.run(
                    ["diagnose", "--endpoints", "\(first.clientURL),\(other)", flag], in: first.directory.path)
                return (result.exitCode == 1, result.text)
            }
            for flag in ["--seconds=0", "--output=spec"] {
                let split = try await diagnose(second.clientURL, flag)
                #expect(split.isFailure && split.text.contains("2 separate clusters"), "\(split.text)")
            }
            let whole = try await diagnose("http://localhost:\(first.clientPort)", "--output=spec")
            #expect(whole.text.contains("kind: EtcdCluster"), "\(whole.text)")
        }
    }
}
