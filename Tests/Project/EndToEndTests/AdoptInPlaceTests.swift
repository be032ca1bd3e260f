internal import EtcdWire
internal import Glibc
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("A running etcd is adopted where it is", .enabled(if: EtcdVersion.v35.isEnabled))
    struct AdoptInPlaceTests {
        @Test(
            "Its members keep their ids, addresses and data; released, they run on, and can be adopted again",
            .timeLimit(.minutes(5)), arguments: AdoptRuns.areAll ? [false, true] : [false])
        func thereAndBack(hasTLS: Bool) async throws {
            try await AdoptStage.play(HandmadeShape(hasTLS: hasTLS)) { stage, old, load in
                let before = try await Self.members(of: old, at: old.endpoints)
                var figures = AdoptFigures(old.shape, "in place")
                let cluster = try await whilst([load.writer.run]) {
                    try await load.goesOn()
                    try await stage.adopt(old, ["--in-place"])
                    let cluster = try await figures.measure(load) { try await Self.awaitsAllOurs(stage) }
                    try await Self.expectSameMembers(cluster, old, before)
                    try await load.goesOn()

                    try await Self.release(cluster, stage)
                    #expect(try await Self.members(of: old, at: cluster.endpoints) == before)
                    try await load.goesOn()

                    try await stage.adopt(old, ["--in-place"], at: cluster.endpoints)
                    let again = try await Self.awaitsAllOurs(stage)
                    try await Self.expectSameMembers(again, old, before)
                    return again
                }
                try await load.expectAll(at: cluster.endpoints, &figures)
            }
        }

        /// Ids and URLs. Names may change: etcd's are what a member was started with last.
        private static func members(of old: HandmadeCluster, at endpoints: [String]) async throws -> [String: [String]] {
            let list = try await old.list(at: endpoints)
            return Dictionary(list.map { (String($0.id, radix: 16), $0.clientURLs + $0.peerURLs) }) { first, _ in first }
        }

        /// Each member was restarted, the leader last, and runs as the spec says.
        private static func awaitsAllOurs(_ stage: Stage) async throws -> EtcdCluster {
            _ = try await stage.awaitsAdopted(3)
            return try await stage.awaits("each member runs as the spec says") { cluster in
                cluster.isSettled(3) && cluster.condition("AllMembersUpdated")?.status == .true
            }
        }

        private static func expectSameMembers(
            _ cluster: EtcdCluster, _ old: HandmadeCluster, _ before: [String: [String]]
        ) async throws {
            #expect(cluster.status.clusterID == old.id)
            #expect(Set(cluster.memberNames.keys) == Set(before.keys))
            #expect(Set(cluster.endpoints) == Set(old.members.map(\.clientURL)), "clients find them where they were")
            // The controller's own directories have links to them.
            let directories = Set(cluster.status.members.map { Self.resolved($0.dataDirectory) })
            #expect(directories == Set(old.members.map { Self.resolved($0.dataDirectory) }), "data is left in place")
            #expect(try await Self.members(of: old, at: cluster.endpoints) == before)
        }

        /// A path without links; as it is where there is nothing.
        private static func resolved(_ path: String) -> String {
            guard let real = unsafe realpath(path, nil) else { return path }
            defer { unsafe free(real) }
            return unsafe String(cString: real)
        }

        /// The controller forgets the cluster; its processes run on.
        private static func release(_ cluster: EtcdCluster, _ stage: Stage) async throws {
            let shown = try await stage.quorate("release", "orders")
            #expect(shown.exitCode == 3, "\(shown.text)")
            #expect(try await stage.cluster()?.pids == cluster.pids, "nothing was changed after: \(shown.text)")
            let done = try await stage.quorate("release", "orders", "--directory", "units", "--approve")
            #expect(done.exitCode == 0, "\(done.text)")
            #expect(try await stage.cluster() == nil, "after: \(done.text)")
            let units = Files.list("\(stage.path)/units").filter { $0.hasSuffix(".service") }
            #expect(units.count == 3, "in units/: \(Files.list("\(stage.path)/units")); \(done.text)")
            for (name, pid) in cluster.pids { #expect(Processes.isAlive(pid), "\(name) runs on") }
        }
    }
}
