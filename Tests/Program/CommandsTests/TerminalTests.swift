internal import Glibc
internal import Testing

@testable import Client
@testable internal import Commands

/// Makes standard output a pipe.
/// - Returns: The end that reads it.
private func pipeOutput() -> Int32 {
    var ends: [Int32] = [-1, -1]
    guard unsafe pipe(&ends) == 0, dup2(ends[1], STDOUT_FILENO) == STDOUT_FILENO else { exit(EXIT_FAILURE) }
    close(ends[1])
    return ends[0]
}

@Suite("Pipes and terminals")
struct TerminalTests {
    @Test("Who writes to a pipe that nobody reads ends by SIGPIPE, also where the signal is ignored")
    func write() async {
        await #expect(processExitsWith: .signal(SIGPIPE)) {
            signal(SIGPIPE, SIG_IGN)
            close(pipeOutput())
            Terminal.write("orders\n", to: STDOUT_FILENO)
        }
    }

    @Test("get --watch ends with its reader, also when there is nothing to write", .timeLimit(.minutes(5)))
    func watch() async {
        await #expect(processExitsWith: .signal(SIGPIPE)) {
            let reader = pipeOutput()
            try await FakeController.run { request in
                guard request.path.contains("watch=true") else {
                    return .ok(#"{"kind":"List","metadata":{"resourceVersion":"7"},"items":[]}"#)
                }
                // The table's head is written by now, and no line follows it.
                close(reader)
                return .ok("")
            } _: { _, address in
                _ = await Entry.run(["get", "ec", "--watch", "--server", "\(address)"])
            }
        }
    }
}
