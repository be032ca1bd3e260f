internal import ArgumentParser
internal import Client
internal import Glibc
internal import Platform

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
                var context = Context(
                    client: client, clock: SystemClock(), terminal: .standardOutput(), ask: Terminal.canAsk() ? ask : nil,
                    write: { Terminal.write($0, to: STDOUT_FILENO) },
                    note: { Terminal.write(caller.adapt($0), to: STDERR_FILENO) })
                context.endWithReader = Terminal.endWithReader
                context.caller = caller
                context.draw = { Terminal.draw($0, to: STDOUT_FILENO) }
                try await command.run(in: context)
            }
        } catch {
            throw caller.adapt(error)
        }
    }
}
