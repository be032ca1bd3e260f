internal import Glibc
internal import Testing

@testable import Services

@Suite("The agent as a service")
struct AgentServiceTests {
    @Test(arguments: [(EADDRINUSE, "another agent"), (EADDRNOTAVAIL, "join again"), (EACCES, "Permission denied")])
    func whoCannotListenSaysWhere(code: CInt, reason: String) {
        let message = AgentService.cannotListen(on: "10.0.0.11:7302", code)
        #expect(message.hasPrefix("cannot listen on 10.0.0.11:7302: "))
        #expect(message.contains(reason))
    }
}
