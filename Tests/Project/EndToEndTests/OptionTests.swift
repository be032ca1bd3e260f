internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("Options of members", .enabled(if: EtcdVersion.v35.isEnabled))
    struct OptionTests {
        @Test(
            "Ports, limits and flags reach the member, and the controller keeps its access when spec.auth is removed",
            .timeLimit(.minutes(5)), arguments: StageEngine.among(.etcd35, .native))
        func options(_ engine: StageEngine) async throws {
            try await Stage.play(engine) { stage in
                // A spec's two ports must not be a multiple of 100 apart.
                let free = try Loopback.freePorts(8)
                let ports = [free[0], try #require(free.first { !($0 - free[0]).isMultiple(of: 100) })]
                let runtime = "runtime: {ports: {client: \(ports[0]), peer: \(ports[1])}}"
                var spec = stage.spec(replicas: 1)
                spec.fields = [runtime]
                spec.rootPasswordFile = "./password"
                try stage.write(spec)
                let held = try await stage.awaits("the missing password is reported") { cluster in
                    cluster.status.blocked.contains { $0.action == "Bootstrap" }
                }
                #expect(held.status.members.isEmpty)
                try #require(
                    try await Command.run("/bin/sh", ["-c", "umask 077; printf 'secret\\n\\n' >\(stage.path)/password"]).status
                        == 0)
                let first = try await stage.awaitsSettled(1)
                #expect(first.endpoints == ["http://127.0.0.1:\(ports[0])"])
                await #expect(throws: (any Error).self) { try await stage.etcdctl(first.endpoints, "put", "a", "b") }

                spec.rootPasswordFile = nil
                spec.fields = [
                    runtime,
                    "options: {maxRequestBytes: 2Ki, watchProgressNotifyInterval: 5s, extraArgs: [--host-whitelist=127.0.0.1]}",
                ]
                try stage.write(spec)
                let updated = try await stage.awaits("the member is restarted") { cluster in
                    cluster.isSettled(1) && cluster.pids != first.pids
                        && cluster.condition("AllMembersUpdated")?.status == .true
                }
                #expect(updated.condition("AuthenticationRequired")?.status == .false)
                let large = String(repeating: "x", count: 4096)
                let error = await #expect(throws: (any Error).self) {
                    try await stage.etcdctl(first.endpoints, "--user=root:secret", "put", "a", large)
                }
                #expect(error.map { "\($0)" }?.contains("request is too large") == true)
                let foreign = try await onOwnThread {
                    try Loopback.exchange("GET", "/version", headers: [("Host", "other.test")], port: ports[0])
                }
                #expect(foreign.status == 421)
                // A password that was refused once is tried again. An outdated etcd lets anyone observe it.
                let changes = [("secret", "other", Condition.Status.true), ("other", "secret", .false)]
                for (old, new, status) in changes where engine == .native || !engine.version.isOutdated {
                    let change = "echo \(new) | \(stage.tools.etcdctl) --endpoints=\(first.endpoints[0]) --user=root:\(old)"
                    try #require(
                        try await Command.run("/bin/sh", ["-c", "\(change) user passwd root --interactive=false"]).status == 0)
                    try await stage.awaits("the controller notices the password \(new)") { cluster in
                        cluster.condition("AuthenticationRequired")?.status == status
                            && cluster.condition("Ready")?.status == (status == .true ? .unknown : .true)
                    }
                }
                #expect(try await stage.quorate("snapshot", "orders", "--wait").exitCode == 0)
            }
        }
    }
}
