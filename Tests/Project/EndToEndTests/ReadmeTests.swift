internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("The README", .enabled(if: isLongRun && EtcdVersion.v35.isEnabled))
    struct ReadmeTests {
        @Test("Every command of the tour runs, and the deleted key is restored", .timeLimit(.minutes(10)))
        func tour() async throws {
            let lines = TemporaryDirectory.readText(Repository.path("README.md")).split(separator: "\n")
            let commands = lines.drop { $0 != "## Tour" }.filter { $0.hasPrefix("$ ") }.map { String($0.dropFirst(2)) }
            try #require(commands.count >= 8)
            try await Stage.play(.native, specs: ["examples/orders.yaml"]) { stage in
                func run(_ script: String) async throws -> (exitCode: Int32, text: String) {
                    let variables = ["QUORATE_SERVER=\(stage.controller.url)", "PATH=\(stage.path)/scripts:/usr/bin:/bin"]
                    let output = try await Command.run(
                        "/usr/bin/env", Quorate.environment(stage.path) + variables + ["/bin/bash", "-c", script],
                        timeout: .seconds(300))
                    return (output.status >> 8, output.text)
                }
                // This is the state that `scripts/quickstart` leaves.
                let links = "ln -s \(QuorateBinary.path) scripts/quorate && ln -s \(stage.tools.etcdctl) scripts/etcdctl"
                let copy = "cp \(Repository.path("examples/orders.yaml")) examples/"
                try #require(try await run("mkdir scripts examples && \(links) && \(copy)").exitCode == 0)
                try await stage.awaitsSettled(3)
                try #require(try await stage.quorate("snapshot", "orders", "--wait").exitCode == 0)

                var exports = ""
                for command in commands {
                    let result = try await run(exports + command)
                    if command.hasPrefix("export ") { exports += "\(command); " }
                    let isPreview = command.contains(" restore ") && !command.contains("--approve")
                    // A drill on a busy host may miss its time objectives, but must lose nothing.
                    let isSlowDrill = command.contains(" drill ") && result.text.contains(#/lostWrites +0 +0 +ok/#)
                    #expect(result.exitCode == (isPreview ? 3 : 0) || isSlowDrill, "\(command): \(result.text)")
                    if command.hasPrefix("sed ") { try await stage.awaitsSettled(5) }
                    if command.hasPrefix("etcdctl get ") { #expect(result.text.contains("7 boxes")) }
                }
            }
        }
    }
}
