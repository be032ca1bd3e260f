internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("The manual's sessions", .enabled(if: EtcdVersion.v35.isEnabled))
    struct ManualTests {
        private static let separator = "--- next command ---"

        /// The README continues with the controller of the quick start, and the tutorial starts its own.
        @Test(
            "Every command prints what the page shows", .timeLimit(.minutes(10)), arguments: ["README.md", "docs/tutorial.md"])
        func session(page: String) async throws {
            let steps = Transcript(page: page).steps
            try #require(steps.count >= 8)
            let startsController = steps.contains { $0.command.hasSuffix("&") }
            try await Stage.play(.native, specs: [], starts: !startsController) { stage in
                var script = [
                    "mkdir bin && ln -s \(QuorateBinary.path) bin/quorate && ln -s \(stage.tools.etcdctl) bin/etcdctl",
                    "export PATH=\(stage.path)/bin:/usr/bin:/bin", "exec 2>&1",
                    startsController ? "unset QUORATE_SERVER" : "export QUORATE_SERVER=\(stage.controller.url)",
                    "trap 'kill $(jobs -p) 2>/dev/null' EXIT",
                ]
                for step in steps { script += ["echo '\(Self.separator)'", step.command] }
                let result = try await Command.run(
                    "/usr/bin/env", Quorate.environment(stage.path) + ["/bin/bash", "-c", script.joined(separator: "\n")],
                    timeout: .seconds(540))
                let outputs = result.text.split(separator: Self.separator, omittingEmptySubsequences: false).dropFirst()
                try #require(outputs.count == steps.count, "\(result.text)")
                for (step, output) in zip(steps, outputs) {
                    #expect(Transcript.matches(output, step.output, in: stage.path), "\(step.command) printed:\(output)")
                }
            }
        }

        @Test("Other output does not match")
        func mismatch() {
            #expect(Transcript.matches("a 3s\nb\nc", ["a  12s", "…", "c"], in: "/x"))
            #expect(Transcript.matches("a 3s\nb\nc", ["a …", "b…", "c"], in: "/x"))
            for expected in [["a 3s", "c"], ["…", "b"], ["a 3", "…"], ["a…", "c"], ["b…", "…"], []] {
                #expect(!Transcript.matches("a 3s\nb\nc", expected, in: "/x"))
            }
        }

        @Test("A printed command is found with its own ID, also across lines")
        func printedCommand() {
            let output = "Run: restore orders\n  --plan 0123456789abcdef"
            #expect(Transcript.printed("orders --plan ffffffffffff", in: output) == "orders --plan 0123456789abcdef")
            #expect(Transcript.printed("carts --plan ffffffffffff", in: output) == nil)
        }
    }
}
