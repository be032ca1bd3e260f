internal import EtcdWire
internal import Network
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    /// Three machines have an old member each. New ones go to the two of them that stay, and to one that was free.
    @Suite(
        "The network fails while an etcd on several machines is adopted",
        .enabled(if: AdoptRuns.areAll && Machines.arePossible && EtcdVersion.v35.isEnabled))
    struct AdoptCutTests {
        enum Cut: String, Sendable, CaseIterable, CustomTestStringConvertible {
            case forGood = "for good"
            case forSeconds = "for some seconds"

            var testDescription: String { self.rawValue }
        }

        @Test(
            "An old member is cut off: writes go on, none is lost, no event is missed, and the adoption ends",
            .timeLimit(.minutes(5)), arguments: Cut.allCases)
        func cutOff(_ cut: Cut) async throws {
            try await Site.play(machines: ["a", "b", "d", "e"]) { site in
                let old = try await MachineEtcd.start(on: site, ["a", "b", "d"])
                defer { old.end() }
                let writer = Writer(site.connector, old.endpoints, rate: AdoptRuns.writeRate)
                let watcher = LoadWatcher(site.connector, old.endpoints, as: nil)
                let follower = ListFollower(site.connector, old.endpoints, as: nil) { endpoints in
                    writer.use(endpoints)
                    watcher.use(endpoints)
                }
                // The leader is replaced last, so that it is still there when its network fails.
                let lost = try await old.leader()
                var figures = AdoptFigures(HandmadeShape(), "on machines, one cut off \(cut.rawValue)")
                let began = ContinuousClock.now
                try await whilst([watcher.run, follower.run]) {
                    let cluster = try await whilst([writer.run]) {
                        try await Self.adopt(old, site, without: lost, replaceAfter: cut == .forGood ? "3s" : "5m")
                        try await follower.awaits("the first old member leaves") { members in
                            members.count { $0.name.hasPrefix("etcd-") } == 2
                        }
                        try site.machines.cut(lost)
                        writer.beginSpell()
                        if cut == .forSeconds {
                            // Longer than an election takes.
                            try await Task.sleep(for: .seconds(5))
                            try site.machines.mend(lost)
                        }
                        let cluster = try await site.awaits("the cluster is adopted", within: .seconds(180)) { cluster in
                            cluster.isSettled(3) && cluster.status.adoption?.completedAt != nil
                        }
                        (figures.pause, figures.duration) = (writer.longestSpell, .now - began)
                        return cluster
                    }
                    #expect(!cluster.status.members.contains { $0.host == lost })
                    let voters = try #require(follower.voters, "nobody saw the member list")
                    #expect(voters.lowerBound >= 2 && voters.upperBound <= 4, "the list went \(follower.history)")
                    let now = follower.members.flatMap(\.clientURLs).filter { $0.hasPrefix("http://") }
                    #expect(now.count == 3 && Set(now).isDisjoint(with: old.endpoints), "clients are sent to \(now)")
                    let (missing, faults) = (try await writer.missing(at: now), try await watcher.faults(at: now))
                    (figures.writes, figures.lost, figures.missed) = (writer.acknowledged, missing.count, faults.count)
                    print(figures)
                    #expect(missing == [])
                    #expect(faults == [])
                }
            }
        }

        /// Has the controller adopt it, with new members on the other machines.
        private static func adopt(
            _ old: MachineEtcd, _ site: Site, without lost: String, replaceAfter: String
        ) async throws {
            let machines = site.machines.names.filter { $0 != "c" && $0 != lost }.joined(separator: ",")
            let words = ["adopt", "orders", "--endpoints=\(old.endpoints.joined(separator: ","))", "--machines=\(machines)"]
            let (printed, file) = ("\(site.path)/printed.yaml", "\(site.path)/orders.yaml")
            // Warnings are no part of the spec.
            let output = try await Command.run(
                "/usr/sbin/ip",
                site.machines.command(on: "c") + [
                    "/usr/bin/env", "NO_COLOR=1", "XDG_RUNTIME_DIR=\(site.path)/run-c",
                    "QUORATE_SERVER=unix:\(site.path)/q.sock", "sh", "-c", #""$@" > "$0""#, printed, QuorateBinary.path,
                ] + words + ["-o", "yaml"])
            let text = Files.read(printed)
            guard output.status == 0, text.contains("\nspec:\n") else {
                throw TestSupportError("quorate adopt -o yaml ended with \(output.status): \(output.text); it printed: \(text)")
            }
            let recovery = "\nspec:\n  recovery: {memberLoss: {replaceAfter: \(replaceAfter)}}\n"
            try Files.write(text.replacing("\nspec:\n", with: recovery), to: file)
            let answer = try await site.run(on: "c", ["apply", "-f", file])
            guard answer.exitCode == 0 else { throw TestSupportError("quorate apply: \(answer.text); the spec: \(text)") }
        }
    }
}

/// An etcd without TLS that somebody started by hand, with one member on each of several machines, at etcd's usual ports.
private struct MachineEtcd: Sendable {
    private let site: Site
    private let names: [String]
    private let processes: [ChildProcess]

    var endpoints: [String] { self.names.map { "http://\(self.site.machines.address(of: $0)):2379" } }

    /// Starts it, and waits until each member serves.
    static func start(on site: Site, _ names: [String]) async throws -> MachineEtcd {
        let binary = try EtcdBinary.find(.v35)
        let cluster = names.map { "etcd-\($0)=http://\(site.machines.address(of: $0)):2380" }
        let processes = try names.map { name in
            let address = "http://\(site.machines.address(of: name))"
            let flags = [
                "--name=etcd-\(name)", "--data-dir=\(site.path)/etcd-\(name)",
                "--listen-client-urls=\(address):2379", "--advertise-client-urls=\(address):2379",
                "--listen-peer-urls=\(address):2380", "--initial-advertise-peer-urls=\(address):2380",
                "--initial-cluster=\(cluster.joined(separator: ","))",
            ]
            return try ChildProcess(
                "/usr/sbin/ip", site.machines.command(on: name) + [binary.etcd] + flags,
                output: "\(site.path)/etcd-\(name).log")
        }
        let etcd = MachineEtcd(site: site, names: names, processes: processes)
        for (name, endpoint) in zip(names, etcd.endpoints) {
            let log = "\(site.path)/etcd-\(name).log"
            _ = try await poll("\(endpoint) serves; its log:\n\(Files.read(log).suffix(3000))") {
                () -> RangeResponse? in
                try? await site.connector.connect(to: [endpoint], timeout: .seconds(1)).range(RangeRequest(key: [1]))
            }
        }
        return etcd
    }

    /// The machine whose member leads.
    func leader() async throws -> String {
        try await poll("a member leads") {
            for (name, endpoint) in zip(self.names, self.endpoints) {
                let status = try await self.site.connector.connect(to: [endpoint], timeout: .seconds(2)).status()
                if status.leader == status.header.memberID { return name }
            }
            return nil
        }
    }

    func end() {
        for process in self.processes { process.killAndWait() }
    }
}
