internal import EtcdWire
internal import Glibc
internal import Network
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    /// Members on several machines, which are network namespaces: each has an agent, and the controller has one of its own.
    @Suite("Machines", .enabled(if: Machines.arePossible))
    struct MachinesTests {
        @Test(
            "A machine that is cut off, frozen or back after long costs no write and no member twice", .timeLimit(.minutes(5)))
        func life() async throws {
            try await Site.play { site in
                try await site.apply(replicas: 3, replaceAfter: "3s")
                let cluster = try await site.awaitsSettled(3)
                #expect(Set(cluster.status.members.map(\.host)).count == 3)
                let logs = try await site.run(on: "c", ["logs", "orders", "--tail", "1"])
                #expect(Set(logs.text.split(separator: "\n").map { $0.prefix(9) }).count == 3, "\(logs.text)")
                let writer = Writer(site.connector, cluster.endpoints, as: try await site.credentials())
                try await whilst([writer.run]) {
                    try await poll("the load begins") { writer.acknowledged > Writer.rate / 2 ? () : nil }

                    let lost = try #require(cluster.status.members.first { $0.name == cluster.status.leader }?.host)
                    try site.machines.cut(lost)
                    try await writer.waitForProgress("while the leader's host is cut off")
                    let replaced = try await site.awaits("a new member stands on the free machine") { cluster in
                        cluster.isSettled(3) && !cluster.status.members.contains { $0.host == lost }
                    }
                    writer.use(replaced.endpoints)

                    // Its member is none any more: it is stopped, and its data kept.
                    try site.machines.mend(lost)
                    let old = "\(site.path)/\(lost)/clusters/default.orders"
                    try await poll("the old member is moved aside") {
                        Files.list("\(old)/removed").count == 1 && !Files.list(old).contains { $0.hasPrefix("orders-") }
                            ? () : nil
                    }

                    let frozen = try #require(replaced.status.members.first { $0.name == replaced.status.leader }?.host)
                    try site.machines.signal(frozen, SIGSTOP)
                    try await writer.waitForProgress("while the leader's host is frozen")
                    _ = try await site.awaits("the controller sees another leader") {
                        $0.status.leader != replaced.status.leader
                    }
                    try site.machines.signal(frozen, SIGCONT)
                    let after = try await site.awaits("all is well after a machine was frozen") { $0.isSettled(3) }
                    writer.use(after.endpoints)
                    #expect(Set(after.status.members.map(\.id)).count == 3)
                }
                let last = try await site.awaitsSettled(3)
                #expect(try await writer.missing(at: last.endpoints) == [])
            }
        }

        @Test("What was restored stays when the machines of the former cluster come back", .timeLimit(.minutes(5)))
        func restore() async throws {
            try await Site.play { site in
                try await site.apply(replicas: 3)
                let former = try await site.awaitsSettled(3)
                let writer = Writer(site.connector, former.endpoints, as: try await site.credentials())
                await writer.write(0..<300)
                let away = former.status.members.suffix(2).map(\.host)
                for host in away { try site.machines.cut(host) }
                _ = try await site.awaits("quorum is unknown") { $0.condition("Quorate")?.status == .unknown }
                // It waits for the cluster to grow, for which there are too few machines.
                async let asked = site.run(on: "c", ["restore", "orders", "--approve", "--fenced"], timeout: .seconds(180))
                let restored = try await site.awaits("the cluster is restored") { cluster in
                    cluster.status.clusterID != nil && cluster.status.clusterID != former.status.clusterID
                        && cluster.status.readyReplicas > 0
                }
                let credentials = try await site.credentials()
                let after = Writer(site.connector, restored.endpoints, as: credentials)
                await after.write(300..<400)
                for host in away { try site.machines.mend(host) }
                let last = try await site.awaits("the former members are cleared away") { cluster in
                    #expect(cluster.status.clusterID == restored.status.clusterID)
                    return cluster.isSettled(3)
                        && away.allSatisfy { Files.list("\(site.path)/\($0)/clusters/default.orders/removed").count == 1 }
                }
                #expect(try await writer.missing(at: last.endpoints) == [])
                #expect(try await after.missing(at: last.endpoints) == [])
                #expect(try await asked.exitCode == 0)
                let told = try await site.run(on: "c", ["describe", "ec", "orders"]).text
                #expect(told.contains("FormerMembersStopped") && told.contains("HostNotReady"), "\(told)")
            }
        }

        @Test(
            "Without a controller, hosts learn from each other that a restore has replaced their members",
            .timeLimit(.minutes(5)), .enabled(if: isLongRun))
        func replaced() async throws {
            try await Site.play(machines: ["a", "b", "d"]) { site in
                try await site.apply(replicas: 3)
                let former = try await site.awaitsSettled(3)
                let away = former.status.members.suffix(2)
                for member in away { try site.machines.cut(member.host) }
                _ = try await site.awaits("quorum is unknown") { $0.condition("Quorate")?.status == .unknown }
                // It waits for the cluster to grow, and ends with the controller.
                async let asked = try? site.run(
                    on: "c", ["restore", "orders", "--approve", "--fenced"], timeout: .seconds(180))
                let restored = try await site.awaits("the cluster is restored") { cluster in
                    cluster.status.clusterID != nil && cluster.status.clusterID != former.status.clusterID
                        && cluster.status.readyReplicas > 0
                }
                try site.machines.signal("c", SIGKILL)
                _ = await asked
                for member in away { try site.machines.mend(member.host) }
                let old = away.compactMap { former.pids[$0.name] }
                try await poll("the old members are stopped") { old.contains(where: Processes.isAlive) ? nil : () }
                let new = restored.pids.values.filter { !old.contains($0) }
                #expect(old.count == 2 && !new.isEmpty && new.allSatisfy(Processes.isAlive))
            }
        }

        @Test(
            "A restore on machines is given up in time, or taken back with all that was there", .timeLimit(.minutes(5)),
            .enabled(if: isLongRun))
        func takenBack() async throws {
            try await Site.play(machines: ["a", "b", "d"]) { site in
                try await site.apply(replicas: 3)
                let former = try await site.awaitsSettled(3)
                let writer = Writer(site.connector, former.endpoints, as: try await site.credentials())
                await writer.write(0..<200)
                let taken = try await site.run(on: "c", ["snapshot", "orders", "--wait"], timeout: .seconds(60))
                #expect(taken.exitCode == 0, "\(taken.text)")
                await writer.write(200..<300)
                try await Self.cancel(site, former)
                let kept = try await site.awaitsSettled(3)
                #expect(kept.status.clusterID == former.status.clusterID)
                #expect(try await writer.missing(at: kept.endpoints) == [])

                let snapshot = try #require(kept.status.backup.lastSnapshot?.uri)
                let restored = try await site.run(
                    on: "c", ["restore", "orders", "--from", snapshot, "--approve"], timeout: .seconds(120))
                #expect(restored.exitCode == 0, "\(restored.text)")
                let earlier = try await site.awaitsSettled(3)
                #expect(earlier.status.clusterID != former.status.clusterID)
                #expect(try await writer.missing(at: earlier.endpoints).count == 100, "the mistake")

                // It reads what was moved aside on the machines.
                let shown = try await site.run(on: "c", ["restore", "orders", "--undo"], timeout: .seconds(60))
                #expect(shown.exitCode == 3 && shown.text.contains("/removed/orders-"), "\(shown.text)")
                let undone = try await site.run(on: "c", ["restore", "orders", "--undo", "--approve"], timeout: .seconds(120))
                #expect(undone.exitCode == 0, "\(undone.text)")
                let after = try await site.awaitsSettled(3)
                #expect(try await writer.missing(at: after.endpoints) == [])
            }
        }

        /// Begins a restore and gives it up while a member that is frozen has not ended yet.
        private static func cancel(_ site: Site, _ cluster: EtcdCluster) async throws {
            // Then the snapshot was read, and an approval is followed at once.
            let shown = try await site.run(on: "c", ["restore", "orders", "--to-end"], timeout: .seconds(60))
            #expect(shown.exitCode == 3, "\(shown.text)")
            let frozen = try #require(cluster.status.members.first { $0.name != cluster.status.leader }?.pid)
            kill(frozen, SIGSTOP)
            async let asked = site.run(on: "c", ["restore", "orders", "--to-end", "--approve"], timeout: .seconds(60))
            _ = try await site.awaits("the old members are being stopped") { $0.status.operation?.type == .restore }
            let cancelled = try await site.run(on: "c", ["restore", "orders", "--cancel"], timeout: .seconds(60))
            #expect(cancelled.exitCode == 0 && cancelled.text.contains("Cancelled before any data"), "\(cancelled.text)")
            // A cancellation that comes before the first stop leaves the member as it is.
            kill(frozen, SIGCONT)
            #expect(try await asked.exitCode == 1)
            for host in site.machines.names where host != "c" {
                #expect(!Files.exists("\(site.path)/\(host)/clusters/default.orders/removed"), "no data was moved aside")
            }
        }

        @Test("A machine that replaces a lost one has its name from then on", .timeLimit(.minutes(5)))
        func replacement() async throws {
            try await Site.play(machines: ["a", "b"]) { site in
                try site.machines.cut("a")
                #expect(try await site.run(on: "c", ["delete", "host", "a", "--yes"]).exitCode == 0)
                // A second agent, with a directory and a port of its own, is another machine.
                let join = ["--join", "\(site.machines.address(of: "c")):7301", "--token", try await site.token()]
                let own = ["--data-dir", "\(site.path)/new", "--port", "7303", "--name", "a"]
                #expect(try await site.run(on: "b", ["agent", "--join-only"] + join + own).exitCode == 0)
                let agent = try site.start(on: "b", ["agent", "--data-dir", "\(site.path)/new"])
                defer { agent.killAndWait() }
                let line = try await poll(every: Stage.slowPoll, "the new machine is ready") {
                    try await site.run(on: "c", ["get", "hosts"]).text.split(separator: "\n").first {
                        $0.hasPrefix("a ") && $0.contains(":7303") && $0.contains(" Ready")
                    }
                }
                #expect(!line.contains("Deleting"))
            }
        }

        @Test("Only a controller's certificate commands an agent, and only its token joins a host", .timeLimit(.minutes(5)))
        func listenAddresses() async throws {
            try await Site.play(machines: ["a"]) { site in
                let address = "https://\(site.machines.address(of: "a")):7302/"
                let nobody = try await Command.run("/usr/bin/curl", ["-sk", "--max-time", "3", "-d", "x", address])
                #expect(nobody.status != 0)
                // The agent's own certificate is by the right authority, and not a controller's.
                let own = ["--cert", "\(site.path)/a/agent.crt", "--key", "\(site.path)/a/agent.key"]
                for call in ["summaries", "records", "look", "dismiss"] {
                    let body = ["--data-binary", "{\"term\":99,\"call\":{\"\(call)\":{}}}\n"]
                    let agent = try await Command.run("/usr/bin/curl", ["-sk", "--max-time", "3"] + body + own + [address])
                    #expect(agent.text.contains(call == "summaries" ? "[]" : "only a controller"), "\(agent.text)")
                }
                let join = ["--join", "\(site.machines.address(of: "c")):7301", "--join-only", "--data-dir", "\(site.path)/x"]
                let token = try await site.token()
                let forged = String(token.dropLast(66)) + (token.dropLast(65).last == "0" ? "1." : "0.") + token.suffix(64)
                for (text, word) in [("nonsense", "is not a token"), (forged, "not issued by this controller")] {
                    let answer = try await site.run(on: "a", ["agent", "--token", text] + join)
                    #expect(answer.exitCode == 1 && answer.text.contains(word), "\(answer.text)")
                }
                let hosts = try await site.run(on: "c", ["get", "hosts"])
                #expect(hosts.text.contains("Ready") && hosts.text.split(separator: "\n").count == 2, "\(hosts.text)")
            }
        }
    }
}

/// A controller on the machine `c`, and agents on the others.
struct Site: Sendable {
    let machines: Machines
    let directory: TemporaryDirectory
    let connector = GRPCConnector()
    var path: String { self.directory.path }

    static func play(machines names: [String] = ["a", "b", "d", "e"], _ body: (Site) async throws -> Void) async throws {
        let site = Site(machines: try Machines(["c"] + names), directory: try TemporaryDirectory())
        var processes: [ChildProcess] = []
        defer {
            site.machines.end()
            for process in processes { process.killAndWait() }
        }
        do {
            let join = "\(site.machines.address(of: "c")):7301"
            processes.append(
                try site.start(
                    on: "c", ["run", "--data-dir", "\(site.path)/c", "--listen", site.socket, "--join-listen", join]))
            let token = try await poll(every: Stage.slowPoll, "the controller gives a token") { try? await site.token() }
            for name in names {
                let arguments = [
                    "agent", "--join", join, "--token", token, "--data-dir", "\(site.path)/\(name)", "--name", name,
                ]
                processes.append(try site.start(on: name, arguments))
            }
            try await poll(every: Stage.slowPoll, "all machines are ready") {
                try await site.run(on: "c", ["get", "hosts"]).text.ranges(of: " Ready").count == names.count ? () : nil
            }
            try await body(site)
        } catch {
            let logs = (["c"] + names).map { "\($0):\n\(Files.read("\(site.path)/\($0).log").suffix(3000))" }
            await site.connector.close()
            throw TestSupportError("\(error)\n\(logs.joined(separator: "\n"))")
        }
        await site.connector.close()
    }

    var socket: String { "unix:\(self.path)/q.sock" }

    private func command(on machine: String, _ arguments: [String]) -> [String] {
        self.machines.command(on: machine)
            + [
                // No cluster below the directory that tests are started in is theirs.
                "/usr/bin/env", "--chdir=\(self.path)", "NO_COLOR=1", "XDG_RUNTIME_DIR=\(self.path)/run-\(machine)",
                "QUORATE_SERVER=\(self.socket)",
            ]
            + [QuorateBinary.path] + arguments
    }

    func start(on machine: String, _ arguments: [String]) throws -> ChildProcess {
        try Files.makeDirectory("\(self.path)/run-\(machine)")
        return try ChildProcess(
            "/usr/sbin/ip", self.command(on: machine, arguments), output: "\(self.path)/\(machine).log")
    }

    func run(
        on machine: String, _ arguments: [String], timeout: Duration = hangTimeout
    ) async throws -> Quorate.Answer {
        let output = try await Command.run("/usr/sbin/ip", self.command(on: machine, arguments), timeout: timeout)
        return Quorate.Answer(exitCode: output.status >> 8 & 0xFF, text: output.text)
    }

    func token() async throws -> String {
        let response = try await self.run(on: "c", ["host", "token"])
        guard response.exitCode == 0, let token = response.text.split(whereSeparator: \.isWhitespace).last else {
            throw TestSupportError(response.text)
        }
        return String(token)
    }

    func apply(replicas: Int, replaceAfter: String = "5m") async throws {
        let text = """
            apiVersion: quorate.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: orders}
            spec:
              replicas: \(replicas)
              runtime: {hosts: {}}
              tls: {}
              recovery: {memberLoss: {replaceAfter: \(replaceAfter)}}
              backup: {store: {directory: {path: \(self.path)/backups}}, disable: [schedule, verification]}
            """
        try Files.makeDirectory("\(self.path)/backups")
        try Files.write(text, to: "\(self.path)/orders.yaml")
        let response = try await self.run(on: "c", ["apply", "-f", "\(self.path)/orders.yaml"])
        guard response.exitCode == 0 else { throw TestSupportError(response.text) }
    }

    func credentials() async throws -> ClientCredentials {
        let response = try await self.run(on: "c", ["certificates", "client", "orders", "--output", "\(self.path)/client"])
        guard response.exitCode == 0 else { throw TestSupportError(response.text) }
        return ClientCredentials(
            certificate: Files.read("\(self.path)/client/client.crt"), key: Files.read("\(self.path)/client/client.key"),
            authorities: Files.read("\(self.path)/client/ca.crt"))
    }

    func awaits(
        _ what: String, within limit: Duration = hangTimeout, until isSo: (EtcdCluster) -> Bool
    ) async throws -> EtcdCluster {
        var last = ""
        do {
            return try await poll(within: limit, every: .milliseconds(300), what) {
                last = try await self.run(on: "c", ["get", "ec", "orders", "-o", "json"]).text
                guard let cluster = try? EtcdCluster(json: Array(last.utf8)) else { return nil }
                return isSo(cluster) ? cluster : nil
            }
        } catch {
            throw TestSupportError("\(error); the cluster: \(last)")
        }
    }

    func awaitsSettled(_ replicas: Int) async throws -> EtcdCluster {
        try await self.awaits("\(replicas) members are ready") { $0.isSettled(replicas) }
    }
}
