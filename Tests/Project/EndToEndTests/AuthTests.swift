internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("spec.auth")
    struct AuthTests {
        @Test(
            "A cluster with users grows, is backed up and shrinks as any other, and root's password follows its file",
            .timeLimit(.minutes(5)), arguments: StageEngine.among(.etcd35, .native))
        func users(_ engine: StageEngine) async throws {
            try await Stage.play(engine) { stage in
                let file = "\(stage.path)/root-password"
                func write(_ spec: Spec) throws {
                    try Files.write("\(spec.text)  auth: {rootPasswordFile: \(file)}\n", to: "\(stage.path)/\(spec.path)")
                }
                func awaitsPassword(_ password: String, _ endpoints: [String]) async throws {
                    try await poll(every: Stage.slowPoll, "root has the password \(password)") {
                        // Without authentication any password would do.
                        let isOpen = (try? await stage.etcdctl(endpoints, "get", "a")) != nil
                        let isRight = (try? await stage.etcdctl(endpoints, "--user=root:\(password)", "get", "a")) != nil
                        return !isOpen && isRight ? () : nil
                    }
                }
                try Files.write("one\n", to: file)
                var spec = stage.spec(replicas: 1)
                try write(spec)
                let first = try await stage.awaitsSettled(1)
                try await awaitsPassword("one", first.endpoints)

                spec.replicas = 3
                try write(spec)
                let grown = try await stage.awaitsSettled(3)
                #expect(grown.condition("AuthenticationRequired")?.status == .false)
                let snapshot = try await stage.quorate("snapshot", "orders", "--wait")
                #expect(snapshot.exitCode == 0, "\(snapshot.text)")

                try Files.write("two\n", to: file)
                try await awaitsPassword("two", grown.endpoints)
                spec.replicas = 1
                try write(spec)
                let small = try await stage.awaitsSettled(1)
                #expect(small.condition("AuthenticationRequired")?.status == .false)
            }
        }
    }
}
