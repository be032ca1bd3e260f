internal import Glibc

/// An external program that prints credentials, such as a kubeconfig's `exec` plugin or an AWS `credential_process`.
/// No shell reads its arguments, and its standard error is this process's.
package struct HelperProgram: Sendable {
    package enum Failure: Error, Hashable, CustomStringConvertible {
        case notStarted(errno: Int32)
        case exited(code: Int32)
        case killed(signal: Int32)
        case timedOut
        case tooMuchOutput

        /// A predicate for the program's name: `exited with code 1`.
        package var description: String {
            switch self {
            case .notStarted(let code):
                let reason = unsafe strerror(code).map { unsafe String(cString: $0) } ?? "error \(code)"
                return "could not be started: \(reason)\(code == ENOENT ? ": install it, or put it on the PATH" : "")"
            case .exited(let code): return "exited with code \(code); its output is above"
            case .killed(let signal): return "was killed by signal \(signal); its output is above"
            case .timedOut: return "did not finish in time"
            case .tooMuchOutput: return "printed more than a megabyte, and no credentials"
            }
        }
    }

    private static let maximumOutput = 1 << 20

    /// The program and its arguments. A name without a slash is searched on the `PATH`.
    private let command: [String]
    /// Added to the environment of this process.
    private let environment: [String: String]

    package init(_ command: [String], environment: [String: String] = [:]) {
        self.command = command
        self.environment = environment
    }

    /// Runs the program, and returns its standard output. Blocks.
    /// - Parameter timeout: After this time the program is killed. Nil waits for as long as it takes, as for a login in a
    ///   browser.
    package func run(timeout: Duration? = nil) throws(Failure) -> [UInt8] {
        guard self.command.first?.isEmpty == false else { throw .notStarted(errno: ENOENT) }
        var ends: [Int32] = [-1, -1]
        guard unsafe pipe(&ends) == 0 else { throw .notStarted(errno: errno) }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        defer { close(ends[0]) }
        let pid: Int32
        do {
            // While this end is open, the end of the output is never seen.
            defer { close(ends[1]) }
            pid = try self.spawn(output: ends[1])
        }
        let deadline = timeout.map { ContinuousClock.now + $0 }
        var output = Result { () throws(Failure) in try Self.readAll(ends[0], until: deadline) }
        var status: Int32 = 0
        while true {
            if case .success = output, let deadline, ContinuousClock.now >= deadline { output = .failure(.timedOut) }
            if case .failure = output { kill(pid, SIGKILL) }
            let result = unsafe waitpid(pid, &status, WNOHANG)
            if result == pid || result < 0 && errno != EINTR { break }
            usleep(2000)
        }
        let bytes = try output.get()
        // wait(2): the low seven bits are the signal, and the next byte is the exit code.
        if status & 0x7F != 0 { throw .killed(signal: status & 0x7F) }
        if status >> 8 & 0xFF != 0 { throw .exited(code: status >> 8 & 0xFF) }
        return bytes
    }

    private func spawn(output: Int32) throws(Failure) -> Int32 {
        var actions = unsafe posix_spawn_file_actions_t()
        unsafe posix_spawn_file_actions_init(&actions)
        defer { unsafe posix_spawn_file_actions_destroy(&actions) }
        // It must not read input that is meant for this process.
        unsafe posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
        unsafe posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO)
        // Signals that this process ignores are reset, or the program would outlive a pipe that nobody reads.
        var attributes = posix_spawnattr_t()
        unsafe posix_spawnattr_init(&attributes)
        defer { unsafe posix_spawnattr_destroy(&attributes) }
        var signals = sigset_t()
        unsafe sigemptyset(&signals)
        unsafe posix_spawnattr_setsigmask(&attributes, &signals)
        for signal in [SIGPIPE, SIGTTOU, SIGINT, SIGTERM] { unsafe sigaddset(&signals, signal) }
        unsafe posix_spawnattr_setsigdefault(&attributes, &signals)
        unsafe posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK))

        let environment = Self.processEnvironment().merging(self.environment) { $1 }
        let words = environment.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
        var arguments = unsafe self.command.map { unsafe strdup($0) } + [nil]
        var variables = unsafe words.map { unsafe strdup($0) } + [nil]
        defer { unsafe (arguments + variables).forEach { unsafe free($0) } }
        var pid: Int32 = 0
        let code = unsafe posix_spawnp(&pid, self.command[0], &actions, &attributes, &arguments, &variables)
        guard code == 0 else { throw .notStarted(errno: code) }
        return pid
    }

    /// All environment variables of this process.
    package static func processEnvironment() -> [String: String] {
        var variables: [String: String] = [:]
        var next = unsafe environ
        while let entry = unsafe next.pointee {
            let text = unsafe String(cString: entry)
            if let sign = text.firstIndex(of: "=") {
                variables[String(text[..<sign])] = String(text[text.index(after: sign)...])
            }
            unsafe next += 1
        }
        return variables
    }

    private static func readAll(_ descriptor: Int32, until deadline: ContinuousClock.Instant?) throws(Failure) -> [UInt8] {
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while true {
            if let deadline, ContinuousClock.now >= deadline { throw .timedOut }
            var input = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
            guard unsafe poll(&input, 1, 100) > 0 else { continue }
            let count = unsafe buffer.withUnsafeMutableBytes { unsafe Glibc.read(descriptor, $0.baseAddress, $0.count) }
            if count < 0 && errno == EINTR { continue }
            guard count > 0 else { return bytes }
            guard bytes.count + count <= Self.maximumOutput else { throw .tooMuchOutput }
            bytes += buffer[..<count]
        }
    }
}
