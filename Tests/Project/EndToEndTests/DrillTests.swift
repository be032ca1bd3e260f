internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("Drills")
    struct DrillTests {
        /// Objectives that a busy machine keeps to as well: what is tested is the drill.
        private static let drill = """
            apiVersion: quorate.dev/v1alpha1
            kind: EtcdDrill
            metadata: {name: bad-day}
            spec:
              clusterRef: orders
              steps: [leader-loss, quorum-loss]
              load: {writes: 20, reads: 20, clients: 2}
              objectives: {unavailable: 60s, recovery: 60s}

            """

        @Test(
            "A copy loses its leader and its quorum, and no write; the cluster itself sees nothing of it",
            .timeLimit(.minutes(5)))
        func onACopy() async throws {
            try await Stage.play(.native) { stage in
                try stage.write(stage.spec())
                let before = try await stage.awaitsSettled(3)
                let taken = try await stage.quorate("snapshot", "orders", "--wait")
                #expect(taken.exitCode == 0, "\(taken.text)")
                try Files.write(Self.drill, to: "\(stage.path)/drill.yaml")
                let held = try await stage.quorate(
                    "drill", "-f", "drill.yaml", "--report", "report.html", timeout: .seconds(180))
                #expect(held.exitCode == 0, "\(held.text)")
                #expect(held.text.contains("Passed in"))
                #expect(held.text.contains("It starts at revision"))
                #expect(Files.read("\(stage.path)/report.html").contains(#""scenario":"quorum-loss""#))
                let runs = try await stage.quorate("get", "ed")
                #expect(runs.text.contains("Passed"), "\(runs.text)")

                let after = try await stage.awaitsSettled(3)
                #expect(after.status.clusterID == before.status.clusterID)
                #expect(after.status.members.map(\.pid) == before.status.members.map(\.pid))
                let refused = try await stage.quorate("drill", "quorum-loss", "orders", "--live", "--yes")
                #expect(refused.exitCode == 3, "\(refused.text)")
            }
        }
    }
}
