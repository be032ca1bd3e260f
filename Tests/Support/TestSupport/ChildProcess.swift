internal import Glibc
internal import Platform
internal import Synchronization

/// A process that this one started, and ends.
package final class ChildProcess: Sendable {
    package let pid: Int32
    private let exitStatus = Mutex<Int32?>(nil)
    /// Held while a child is made. Until it has become its program it has this process's sockets: a port that was given up
    /// meanwhile is free for the next child only when this one is done.
    private static let making = Mutex(())

    /// - Parameter output: The file that what it writes is appended to.
    package init(_ path: String, _ arguments: [String], output: String) throws {
        var actions = unsafe posix_spawn_file_actions_t()
        unsafe posix_spawn_file_actions_init(&actions)
        defer { unsafe posix_spawn_file_actions_destroy(&actions) }
        unsafe posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0)
        unsafe posix_spawn_file_actions_addopen(&actions, 1, output, O_WRONLY | O_CREAT | O_APPEND, 0o644)
        unsafe posix_spawn_file_actions_adddup2(&actions, 1, 2)
        // A server of this process would go on listening in a child that had its sockets.
        for descriptor in Int32(3)..<1024 { unsafe posix_spawn_file_actions_addclose(&actions, descriptor) }

        var argv: [UnsafeMutablePointer<CChar>?] = unsafe ([path] + arguments).map { unsafe strdup($0) } + [nil]
        defer { unsafe argv.forEach { unsafe free($0) } }
        var pid: pid_t = 0
        let error = Self.making.withLock { _ in unsafe posix_spawn(&pid, path, &actions, nil, &argv, environ) }
        guard error == 0 else { throw TestSupportError("\(path): \(unsafe String(cString: strerror(error)))") }
        self.pid = pid
    }

    deinit {
        self.killAndWait()
    }

    /// Whether it has ended; and how, as `waitpid` tells.
    package var status: Int32? {
        self.exitStatus.withLock { status in
            if status == nil {
                var raw: Int32 = 0
                if unsafe waitpid(self.pid, &raw, WNOHANG) == self.pid { status = raw }
            }
            return status
        }
    }

    /// Sends a signal, unless it has ended: the pid is this process's until it is waited for.
    package func signal(_ signal: Int32) {
        self.exitStatus.withLock { status in
            if status == nil { kill(self.pid, signal) }
        }
    }

    /// Stops it with SIGSTOP: it keeps its sockets and answers nothing. Returns when all of its threads have stopped, which on
    /// a busy machine is well after the signal was sent.
    package func pause() {
        self.signal(SIGSTOP)
        while self.status == nil, self.hasRunningThread { usleep(200) }
    }

    private var hasRunningThread: Bool {
        let threads = (try? RealDisk().list("/proc/\(self.pid)/task")) ?? []
        return threads.contains { thread in
            // proc(5): the state follows the command name in parentheses.
            let fields = TemporaryDirectory.readText("/proc/\(self.pid)/task/\(thread)/stat").split(separator: ") ").last
            return fields?.first.map { "RSD".contains($0) } ?? false
        }
    }

    package func resume() { self.signal(SIGCONT) }

    package func killAndWait() {
        self.exitStatus.withLock { status in
            guard status == nil else { return }
            kill(self.pid, SIGKILL)
            var raw: Int32 = 0
            while unsafe waitpid(self.pid, &raw, 0) == -1, errno == EINTR {}
            status = raw
        }
    }
}

/// Short-lived programs.
package enum Command {
    /// What a program came to.
    package struct Output: Sendable {
        /// 0 when it went well; as `waitpid` tells.
        package var status: Int32
        /// Standard output and error together.
        package var text: String
    }

    /// Runs a program to its end without holding up a thread.
    package static func run(_ path: String, _ arguments: [String], timeout: Duration = hangTimeout) async throws -> Output {
        let directory = try TemporaryDirectory()
        let child = try ChildProcess(path, arguments, output: directory.path + "/output")
        let status = try await poll(within: timeout, "\(path) \(arguments) ends") { child.status }
        return Output(status: status, text: directory.read("output"))
    }

    /// The same, in the place where it is called.
    package static func runAndWait(_ path: String, _ arguments: [String]) throws -> Output {
        let directory = try TemporaryDirectory()
        let child = try ChildProcess(path, arguments, output: directory.path + "/output")
        while child.status == nil { usleep(1000) }
        return Output(status: child.status ?? -1, text: directory.read("output"))
    }
}
