import TestSupport
import Testing

@Suite("Ports that tests find")
struct FreePortTests {
    /// A program that is started meanwhile has the sockets of this process until it begins.
    @Test("One that was asked for is free at once, whatever is started beside")
    func atOnce() async throws {
        let port = try Loopback.freePorts(1)[0]
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                try await onOwnThread {
                    while !Task.isCancelled { _ = try Command.runAndWait("/bin/true", []) }
                }
            }
            for _ in 0..<20_000 { _ = try DeadPort(port, isLent: true) }
            group.cancelAll()
        }
    }
}
