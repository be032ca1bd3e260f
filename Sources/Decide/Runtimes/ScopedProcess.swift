internal import CPlatform
internal import Glibc

/// Makes the kernel kill a process when this object is released or this process exits, even by SIGKILL.
///
/// Both ends of a pipe are set to signal that process on I/O, with SIGKILL as the signal. Closing either end is such an event
/// for the other. Unlike `PR_SET_PDEATHSIG`, this needs no code in the child, and does not depend on the thread that started it.
package final class ProcessTether: Sendable {
    /// `F_SETSIG` of fcntl(2), which Glibc declares only with `_GNU_SOURCE`.
    private static let setSignal: Int32 = 10
    private let ends: [Int32]

    package init(_ pid: Int32) throws(RuntimeError) {
        self.ends = try Self.makePipe(signalling: pid)
    }

    deinit {
        for end in self.ends { close(end) }
    }

    private static func makePipe(signalling pid: Int32) throws(RuntimeError) -> [Int32] {
        var ends: [Int32] = [-1, -1]
        guard unsafe pipe(&ends) == 0 else { throw RuntimeError(.startFailed, "pipe: \(systemError(errno))") }
        let settings: [(Int32, Int32)] = [
            (F_SETFD, FD_CLOEXEC), (F_SETOWN, pid), (self.setSignal, SIGKILL), (F_SETFL, O_ASYNC),
        ]
        // A sandbox may not implement these. The owner still stops the process on every exit that it can handle.
        for end in ends { _ = settings.allSatisfy { fcntl(end, $0.0, $0.1) == 0 } }
        return ends
    }
}

/// A child process that does not outlive this object or this process, and secret files for it that exist only in memory.
package final class ScopedProcess {
    private var files: [Int32] = []
    private var child: (pid: Int32, tether: ProcessTether?)?
    private var ending: Ending?

    package init() {}

    deinit {
        self.stop()
    }

    /// - Returns: A path at which processes of this user can read the text until ``stop()``.
    package func file(_ text: String) throws(RuntimeError) -> String {
        let descriptor = quorate_memory_file()
        guard descriptor >= 0 else { throw RuntimeError(.startFailed, "memfd_create: \(systemError(errno))") }
        self.files.append(descriptor)
        guard unsafe write(descriptor, text, text.utf8.count) == text.utf8.count else {
            throw RuntimeError(.startFailed, "cannot write a file in memory: \(systemError(errno))")
        }
        return "/proc/\(getpid())/fd/\(descriptor)"
    }

    /// Starts the program with an empty environment, so that it inherits no credentials or proxy.
    package func start(_ program: String, _ arguments: [String], in directory: String, log: String) throws(RuntimeError) {
        precondition(self.child == nil, "the process was already started")
        let pid = try Command(
            program: program, arguments: arguments, environment: [:], directory: directory, output: .file(log)
        ).spawn()
        self.child = (pid, nil)
        let tether = try ProcessTether(pid)
        self.child = (pid, tether)
    }

    /// Such as `exited with code 1`; nil while it runs.
    package func exitDescription() -> String? {
        if self.ending == nil, let child = self.child { self.ending = Ending.reap(child.pid) }
        return self.ending?.description
    }

    /// Kills the process, waits for its exit, and discards the files.
    package func stop() {
        if self.exitDescription() == nil, let child = self.child {
            kill(child.pid, SIGKILL)
            self.ending = Ending.await(child.pid)
        }
        while let descriptor = self.files.popLast() { close(descriptor) }
    }
}
