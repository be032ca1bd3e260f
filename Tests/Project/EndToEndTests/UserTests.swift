internal import Glibc
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("etcd's users")
    struct UserTests {
        @Test(
            "A controller that is refused says so and keeps members running; by certificate it is root",
            .timeLimit(.minutes(5)),
            arguments: StageEngine.among(.etcd35, .native))
        func users(_ engine: StageEngine) async throws {
            try await Stage.play(engine) { stage in
                var spec = stage.spec(replicas: 1)
                try stage.write(spec)
                let first = try await stage.awaitsSettled(1)
                _ = try await stage.etcdctl(first.endpoints, "user", "add", "root:secret")
                _ = try await stage.etcdctl(first.endpoints, "auth", "enable")
                let refused = try await stage.awaits("the refusal is told") {
                    $0.condition("AuthenticationRequired")?.status == .true
                }
                #expect(refused.pids == first.pids && refused.condition("Available")?.status != .false)

                spec.replicas = 3
                try stage.write(spec)
                let withheld = try await stage.awaits("it is said that members are not changed") { cluster in
                    cluster.status.observedGeneration == 2
                        && cluster.status.blocked.contains { $0.unblockedWhen.contains("spec.auth") }
                }
                #expect(withheld.status.operation == nil && withheld.status.members.count == 1)
                let pid = try #require(withheld.pids["orders-1"])
                kill(pid, SIGKILL)
                try await stage.awaits("the member is started again") { cluster in
                    cluster.status.members.first.map { $0.state == .ready && $0.pid != nil && $0.pid != pid } ?? false
                }

                _ = try await stage.etcdctl(first.endpoints, "--user=root:secret", "auth", "disable")
                try await stage.awaitsSettled(3)
                spec.tls = "{}"
                try stage.write(spec)
                let secure = try await stage.awaits("all members speak TLS") { cluster in
                    cluster.isSettled(3) && cluster.condition("AllMembersUpdated")?.status == .true
                        && cluster.status.members.allSatisfy { $0.endpoint.hasPrefix("https") }
                }
                let issued = try await stage.quorate("certificates", "client", "orders")
                #expect(issued.exitCode == 0, "\(issued.text)")
                let files = "\(stage.path)/orders-client"
                _ = try await stage.etcdctl(
                    secure.endpoints, "--cacert=\(files)/ca.crt", "--cert=\(files)/client.crt", "--key=\(files)/client.key",
                    "auth", "enable")
                spec.replicas = 1
                try stage.write(spec)
                let small = try await stage.awaitsSettled(1)
                #expect(small.condition("AuthenticationRequired")?.status == .false)

                // Only a certificate lets a rehearsal in, so this also shows that its member is not open to other users.
                let snapshot = try await stage.quorate("snapshot", "orders")
                #expect(snapshot.exitCode == 0, "\(snapshot.text)")
                let rehearsed = try await stage.quorate("rehearse", "\(stage.path)/backups/orders")
                #expect(rehearsed.exitCode == 0 && rehearsed.text.contains("it accepts a write"), "\(rehearsed.text)")
            }
        }
    }
}
