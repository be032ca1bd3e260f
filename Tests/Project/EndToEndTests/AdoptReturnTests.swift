internal import AsyncHTTPClient
internal import EtcdWire
internal import NIOCore
internal import NIOHTTP1
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("An adoption is taken back", .enabled(if: EtcdVersion.v35.isEnabled))
    struct AdoptReturnTests {
        @Test(
            "Taken out of the spec before an old member left, it leaves the cluster as it was; put back, it is carried out",
            .timeLimit(.minutes(5)))
        func withdrawn() async throws {
            try await AdoptStage.play(HandmadeShape()) { stage, old, load in
                let before = try await old.list()
                let file = "\(stage.path)/\(Spec.path)"
                let cluster = try await whilst([load.writer.run]) {
                    try await load.goesOn()
                    try await stage.writeSpec(adopting: old, to: Spec.path)
                    let spec = Files.read(file)
                    try await Self.pauseAtFirstMember(stage, load)
                    try Files.write(Self.withoutBootstrap(spec), to: file)
                    try await stage.awaits("the changed file is read") { $0.spec.bootstrap?.adopt == nil }
                    let resumed = try await stage.quorate("resume", "orders")
                    #expect(resumed.exitCode == 0, "\(resumed.text)")
                    try await stage.awaits("the new members have left") { $0.status.adoption?.withdrawnAt != nil }
                    try await Self.expectUnchanged(old, before)
                    try await load.goesOn()

                    try Files.write(spec, to: file)
                    return try await stage.awaitsAdopted(3)
                }
                #expect(cluster.status.clusterID == old.id, "it is the same cluster")
                var figures = AdoptFigures(old.shape, "taken back once")
                try await load.expectAll(at: cluster.endpoints, &figures)
            }
        }

        @Test(
            "A cluster that is deleted before an old member left leaves them as they were", .timeLimit(.minutes(5)),
            .enabled(if: AdoptRuns.areAll))
        func deleted() async throws {
            try await AdoptStage.play(HandmadeShape()) { stage, old, load in
                let before = try await old.list()
                try await whilst([load.writer.run]) {
                    try await load.goesOn()
                    try await stage.adopt(old)
                    try await Self.pauseAtFirstMember(stage, load)
                    let deleted = try await stage.quorate("delete", "ec", "orders", "--yes")
                    #expect(deleted.exitCode == 0, "\(deleted.text)")
                    #expect(try await stage.cluster() == nil, "after: \(deleted.text)")
                    try await Self.expectUnchanged(old, before)
                    try await load.goesOn()
                }
                var figures = AdoptFigures(old.shape, "deleted")
                try await load.expectAll(at: old.endpoints, &figures)
            }
        }

        /// Pauses the cluster as soon as a new member is in the list: it has yet to start, to catch up and to be promoted
        /// before an old one may go. A command would take longer than the request that it sends.
        private static func pauseAtFirstMember(_ stage: Stage, _ load: AdoptLoad) async throws {
            try await load.follower.awaits("a new member joins") { $0.count == 4 }
            var request = HTTPClientRequest(url: "\(stage.controller.url)\(Stage.clusters)/orders")
            request.method = .PATCH
            request.headers.add(name: "content-type", value: "application/merge-patch+json")
            request.body = .bytes(ByteBuffer(string: #"{"spec":{"paused":true}}"#))
            let response = try await HTTPClient.shared.execute(request, timeout: .seconds(10))
            guard response.status == .ok else {
                let text = String(buffer: try await response.body.collect(upTo: 1 << 20))
                throw TestSupportError("the cluster is not paused: \(response.status) \(text)")
            }
            let paused = try await stage.awaits("it is paused") { $0.status.phase == .paused }
            let gone = paused.status.adoption?.members.filter { $0.removedAt != nil } ?? []
            #expect(gone.isEmpty, "it was paused too late: \(gone.map(\.name)) had left")
        }

        /// The same members, as the same processes.
        private static func expectUnchanged(_ old: HandmadeCluster, _ before: [Member]) async throws {
            let now = try await old.list()
            #expect(now.sorted { $0.id < $1.id } == before.sorted { $0.id < $1.id })
            for member in old.members {
                #expect(member.isRunning, "\(member.name) ended; its log:\n\(member.log.suffix(2000))")
            }
        }

        /// As a person would delete those lines.
        private static func withoutBootstrap(_ spec: String) -> String {
            var isInside = false
            let lines = spec.split(separator: "\n", omittingEmptySubsequences: false).filter { line in
                let indent = line.prefix { $0 == " " }.count
                if indent <= 2, !line.isEmpty { isInside = line == "  bootstrap:" }
                return !isInside
            }
            return lines.joined(separator: "\n")
        }
    }
}
