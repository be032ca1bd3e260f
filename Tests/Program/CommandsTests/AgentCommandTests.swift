internal import ArgumentParser
internal import Glibc
internal import Testing

@testable internal import Commands
@testable import Services

@Suite struct AgentCommandTests {
    @Test(
        "An agent is of a machine that joined, or of a pod",
        arguments: [
            ([], true), (["--join", "10.0.0.10:7301", "--token", "t", "--host", "10.0.0.11"], true),
            (["--data-dir", "/data", "--identity", "/identity", "--address", "orders-1.orders.default.svc"], true),
            (["--identity", "/identity", "--address", "a", "--listen", "127.0.0.1"], true),
            (["--identity", "/identity"], false), (["--address", "a"], false), (["--listen", "127.0.0.1"], false),
            (["--identity", "/identity", "--address", "a b"], false),
            (["--identity", "/identity", "--address", "a", "--host", "10.0.0.11"], false),
        ])
    func pods(arguments: [String], isValid: Bool) {
        #expect(((try? AgentCommand.parse(arguments)) != nil) == isValid)
    }
}
