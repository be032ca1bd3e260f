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

        /// An encrypted cluster with TLS and users in the namespace `shop`. All its paths are relative.
        private static func createCluster(_ stage: Stage) async throws {
            _ = try await Command.run("/usr/bin/age-keygen", ["-o", "\(stage.path)/key.txt"])
            let recipient = try await Command.run("/usr/bin/age-keygen", ["-y", "\(stage.path)/key.txt"]).text[...].trimmed
            try Files.write("a password", to: "\(stage.path)/root.txt")
            let manifest = """
                apiVersion: quorate.dev/v1alpha1
                kind: EtcdCluster
                metadata: {name: orders, namespace: shop}
                spec:
                  replicas: 1
                  tls: {}
                  auth: {rootPasswordFile: ./root.txt}
                  backup:
                    encryption: {recipients: [\(recipient)], identityFile: ./key.txt}
                    disable: [schedule, verification]
                """
            try Files.write(manifest, to: "\(stage.path)/cluster.yaml")
            let drill = Self.drill.replacing("name: bad-day", with: "name: bad-day, namespace: shop")
            try Files.write(drill, to: "\(stage.path)/drill.yaml")
            for result in [
                try await stage.quorate("apply", "-f", "cluster.yaml"),
                try await stage.quorate("wait", "ec/orders", "-n", "shop", "--for=condition=Ready", "--timeout", "100s"),
                try await stage.quorate("snapshot", "orders", "-n", "shop", "--wait"),
            ] {
                try #require(result.exitCode == 0, "\(result.text)")
            }
        }

        private static func hasCopy(_ stage: Stage) async throws -> Bool {
            let clusters = try await stage.quorate("get", "ec", "-n", "shop")
            try #require(clusters.exitCode == 0, "\(clusters.text)")
            return clusters.text.contains("orders-drill-")
        }

        @Test(
            "The controller runs a drill on a temporary cluster, and deletes it", .enabled(if: isLongRun),
            .timeLimit(.minutes(5)))
        func onTheRuntime() async throws {
            try await Stage.play(.native, specs: []) { stage in
                try await Self.createCluster(stage)
                let result = try await stage.quorate(
                    "drill", "leader-loss", "restore", "-f", "drill.yaml", "--runtime", "cluster", "--report", "report.html",
                    timeout: .seconds(180))
                #expect(result.exitCode == 0 && result.text.contains("It starts at revision"), "\(result.text)")
                #expect(Files.read("\(stage.path)/report.html").contains("The copy ran as processes on the controller"))
                #expect(try await !Self.hasCopy(stage))
            }
        }

        @Test("A drill fails if its copy cannot start or the controller is killed, and leaves no copy", .timeLimit(.minutes(5)))
        func unfinished() async throws {
            try await Stage.play(.native, specs: []) { stage in
                try await Self.createCluster(stage)
                let request = Self.drill.replacing(
                    "name: bad-day", with: "name: once, namespace: shop, annotations: {requests.quorate.dev/run: Copy}")
                try Files.write(request, to: "\(stage.path)/request.yaml")
                try #require(try await stage.quorate("apply", "-f", "request.yaml").exitCode == 0)
                try await waitUntil("the copy exists") { try await Self.hasCopy(stage) }
                stage.controller.kill()
                try await stage.controller.startAndWait()
                try await poll(every: Stage.slowPoll, "the copy is deleted") { try await Self.hasCopy(stage) ? nil : () }
                try await poll(every: Stage.slowPoll, "the drill has failed") {
                    try await stage.quorate("describe", "ed", "once", "-n", "shop").text.contains("DrillFailed") ? () : nil
                }

                try Files.write("", to: "\(stage.path)/key.txt")
                let result = try await stage.quorate("drill", "-f", "drill.yaml", "--runtime", "cluster")
                #expect(result.exitCode == 1 && result.text.contains("key.txt"), "\(result.text)")
                try await poll(every: Stage.slowPoll, "the second copy is deleted") { try await Self.hasCopy(stage) ? nil : () }
            }
        }
    }
}
