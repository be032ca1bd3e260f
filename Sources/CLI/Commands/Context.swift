internal import APIClient
internal import ArgumentParser
internal import Glibc
internal import Platform
internal import Rendering

/// What a command uses: a controller, a clock, and its output.
struct Context: Sendable {
    var client: ControllerClient
    var clock: any WallClock
    var terminal: Terminal
    /// Asks a person for a line; nil where there is none to ask.
    var ask: (@Sendable (String) -> String?)?
    /// Standard output.
    var write: @Sendable (String) -> Void
    /// Standard error: progress and warnings.
    var note: @Sendable (String) -> Void
    /// Called by a command that shows news until it is stopped: it ends when nobody reads them any more.
    var endWithReader: @Sendable () -> Void = {}
    var caller = Caller.plain
    /// Standard output without escaping, for redrawing the screen; nil to use ``write``.
    var draw: (@Sendable (String) -> Void)?

    var now: Timestamp { self.clock.now() }

    func print(_ lines: [String]) {
        self.write(self.caller.adapt(lines.map { "\($0)\n" }.joined()))
    }

    func print(_ line: String) {
        self.print([line])
    }
}

/// A command that talks with a controller.
protocol ControllerCommand: AsyncParsableCommand {
    var server: ServerOptions { get }
    func run(in context: Context) async throws
}

extension ControllerCommand {
    mutating func run() async throws {
        try await self.runWithController()
    }

    func runWithController() async throws {
        let (command, caller) = (self, self.server.caller())
        do {
            try await ControllerClient.with(self.server.address()) { client in
                let ask: @Sendable (String) -> String? = { question in
                    Terminal.write(question, to: STDERR_FILENO)
                    return readLine()
                }
                try await command.run(
                    in: Context(
                        client: client, clock: SystemClock(), terminal: .standardOutput(), ask: Terminal.canAsk() ? ask : nil,
                        write: { Terminal.write($0, to: STDOUT_FILENO) },
                        note: { Terminal.write(caller.adapt($0), to: STDERR_FILENO) }, endWithReader: Terminal.endWithReader,
                        caller: caller, draw: { Terminal.draw($0, to: STDOUT_FILENO) }))
            }
        } catch {
            throw caller.adapt(error)
        }
    }
}
