internal import EtcdWire
internal import Glibc
internal import Resources
internal import Synchronization
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("A running etcd is adopted", .enabled(if: !EtcdVersion.enabled.isEmpty))
    struct AdoptTests {
        /// Those of every run; all that users were thought to have where `QUORATE_ADOPT` is `all`, as `scripts/trials/adopt` sets it.
        private static let shapes: [HandmadeShape] = {
            let usual = [HandmadeShape(hasTLS: true, hasUsers: true)]
            let isAll = unsafe getenv("QUORATE_ADOPT").map { unsafe String(cString: $0) } == "all"
            let all = [EtcdVersion.v34, .v35].flatMap { version in
                [1, 3, 5].map { HandmadeShape(version: version, size: $0) } + [
                    HandmadeShape(version: version, hasTLS: true),
                    HandmadeShape(version: version, hasTLS: true, hasUsers: true),
                    HandmadeShape(version: version, hasLearner: true), HandmadeShape(version: version, hasMemberDown: true),
                ]
            }
            return (isAll ? all : usual).filter(\.version.isEnabled)
        }()

        @Test(
            "Its clients lose no write and miss no event while all of its members are replaced", .timeLimit(.minutes(5)),
            arguments: Self.shapes)
        func life(_ shape: HandmadeShape) async throws {
            try await AdoptStage.play(shape) { stage, old, load in
                let before = try await old.list()
                var figures = AdoptFigures(shape)
                let cluster = try await whilst([load.writer.run]) {
                    try await load.goesOn()
                    if shape.hasMemberDown {
                        // By default it is given five minutes to come back.
                        let soon = "  recovery: {memberLoss: {replaceAfter: 2s}}\n"
                        try await stage.writeSpec(adopting: old, to: Spec.path, adding: soon)
                    } else {
                        try await stage.adopt(old)
                    }
                    let cluster = try await figures.measure(load) { try await stage.awaitsAdopted(shape.size) }
                    try await load.goesOn()
                    return cluster
                }
                #expect(cluster.status.clusterID == old.id, "it is the same cluster")
                #expect(cluster.status.members.allSatisfy { $0.engine == "Etcd" }, "it keeps its engine")
                let now = try await old.list(at: cluster.endpoints)
                #expect(Set(now.map(\.id)).isDisjoint(with: before.map(\.id)), "before: \(before); now: \(now)")
                #expect(now.count == shape.size && !now.contains(where: \.isLearner), "now: \(now)")
                try await load.expectAll(at: cluster.endpoints, &figures)
                try await Self.expectLeftAlone(old)
                let events = try await stage.quorate("get", "events", "orders")
                #expect(events.text.contains("AdoptionCompleted"), "\(events.text)")
                for member in old.members {
                    let command = "etcdctl member add \(member.name) --peer-urls=\(member.peerURL)"
                    #expect(events.text.contains(command), "the way back of \(member.name) is told: \(events.text)")
                }
            }
        }

        /// The old processes end by themselves, as etcd's do that were removed, and their data stays.
        private static func expectLeftAlone(_ old: HandmadeCluster) async throws {
            for member in old.members {
                try await poll("\(member.name) ends; its log:\n\(member.log.suffix(2000))") {
                    member.isRunning ? nil : ()
                }
                #expect(!Files.list("\(member.dataDirectory)/member/wal").isEmpty, "\(member.name) has its WAL")
                #expect(Files.exists("\(member.dataDirectory)/member/snap/db"), "\(member.name) has its database")
            }
        }

        @Test(
            "Each time its member list changes, the controller is killed; the next one goes on", .timeLimit(.minutes(5)),
            .enabled(if: AdoptRuns.areAll && EtcdVersion.v35.isEnabled))
        func killed() async throws {
            let shape = HandmadeShape()
            try await AdoptStage.play(shape) { stage, old, load in
                var figures = AdoptFigures(shape, "the controller killed at each step")
                let killer = Killer(stage.controller, load.follower)
                let cluster = try await whilst([load.writer.run]) {
                    try await load.goesOn()
                    try await stage.adopt(old)
                    return try await figures.measure(load) {
                        try await whilst([killer.run]) { try await stage.awaitsAdopted(shape.size) }
                    }
                }
                #expect(killer.failures == [])
                #expect(killer.count >= 2 * shape.size, "killed \(killer.count) times; the list went \(load.follower.history)")
                #expect(cluster.status.clusterID == old.id, "it is the same cluster")
                try await load.expectAll(at: cluster.endpoints, &figures)
            }
        }

        @Test(
            "Without --approve it only looks, and says what it found", .timeLimit(.minutes(5)),
            .enabled(if: EtcdVersion.v35.isEnabled))
        func look() async throws {
            try await AdoptStage.play(HandmadeShape(hasTLS: true, hasUsers: true)) { stage, old, _ in
                let before = try await old.list()
                let pids = old.members.map(\.pid)
                let looked = try await stage.quorate(adopting: old)
                #expect(looked.exitCode == 3, "\(looked.text)")
                let facts = [old.id, "3.5.", "bootstrap:", old.members[0].clientURL, "--approve"] + old.members.map(\.name)
                for fact in facts { #expect(looked.text.contains(fact), "no \(fact) in: \(looked.text)") }
                #expect(!looked.text.contains(HandmadeCluster.rootPassword), "the password is not shown")
                #expect(try await stage.cluster() == nil, "nothing is stored")
                #expect(try await old.list() == before)
                #expect(old.members.map(\.pid) == pids)

                // One of its members is enough to find the others; a wrong password is told as such.
                let one = try await stage.quorate(adopting: old, at: [old.members[1].clientURL])
                #expect(one.exitCode == 3 && old.members.allSatisfy { one.text.contains($0.name) }, "\(one.text)")
                try Files.write("wrong\n", to: "\(stage.path)/wrong")
                let wrong = try await stage.quorate(adopting: old, passwordFile: "\(stage.path)/wrong", ["--approve"])
                #expect(wrong.exitCode != 0, "\(wrong.text)")
                #expect(try await stage.cluster() == nil, "nothing is stored after: \(wrong.text)")
            }
        }
    }
}

/// Kills the controller after each change of a member list, and starts it again.
private final class Killer: Sendable {
    private let state = Mutex<(count: Int, failures: [String])>((0, []))
    private let controller: ControllerProcess
    private let follower: ListFollower

    init(_ controller: ControllerProcess, _ follower: ListFollower) {
        (self.controller, self.follower) = (controller, follower)
    }

    var count: Int { self.state.withLock { $0.count } }
    var failures: [String] { self.state.withLock { $0.failures } }

    func run() async {
        var seen = 1
        while !Task.isCancelled {
            let count = self.follower.history.count
            if count > seen {
                seen = count
                self.controller.kill()
                do { try await self.controller.startAndWait() } catch {
                    if !Task.isCancelled { self.state.withLock { $0.failures.append("\(error)") } }
                    return
                }
                self.state.withLock { $0.count += 1 }
            }
            try? await Task.sleep(for: .milliseconds(5))
        }
    }
}
