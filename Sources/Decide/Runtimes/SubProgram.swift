internal import FoundationEssentials
internal import Glibc
package import Platform

/// This program once more, beside itself, with other arguments.
package enum SubProgram {
    /// Runs it to its end. When the task is cancelled, it is told to end, and waited for.
    ///
    /// - Parameters:
    ///   - directory: Where it runs; absolute.
    ///   - log: The file that what it writes is added to.
    /// - Returns: The exit code; 128 and the signal where one ended it.
    package static func run(
        _ arguments: [String], in directory: String, log: String, clock: any WallClock
    ) async throws(RuntimeError) -> Int32 {
        guard let program = executable() else { throw RuntimeError(.startFailed, "the path of this binary is unknown") }
        let command = Command(
            program: program, arguments: arguments, environment: ProcessInfo.processInfo.environment, directory: directory,
            output: .file(log))
        let pid = try command.spawn()
        // A child keeps its number until it is reaped, so this is the right process.
        guard let process = try ProcessHandle(pid) else { throw RuntimeError(.other, "\(program) was reaped elsewhere") }
        while !process.hasEnded {
            do {
                try await clock.sleep(for: .milliseconds(100))
            } catch {
                try process.signal(SIGTERM)
                break
            }
        }
        return await Task.detached { Ending.await(pid) }.value.code
    }
}

extension Ending {
    fileprivate var code: Int32 {
        switch self {
        case .exited(let code): code
        case .killed(let signal): 128 + signal
        case .unknown: 1
        }
    }
}
