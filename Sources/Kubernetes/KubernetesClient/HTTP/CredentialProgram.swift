internal import Glibc

/// Runs the programs that kubeconfig files name for credentials, such as those of clouds. No shell reads their arguments.
package enum CredentialProgram {
    /// No credentials are longer.
    private static let maximumOutput = 1 << 20

    /// What the program prints. On standard error it may tell the person at the terminal where to log in, and it may take its
    /// time for that.
    package static func run(_ program: KubernetesAccess.Program) throws(KubernetesError) -> [UInt8] {
        guard let name = program.command.first, !name.isEmpty else {
            throw KubernetesError(.unauthorized, "the kubeconfig names no program for credentials: exec.command is empty")
        }
        var ends: [Int32] = [-1, -1]
        guard unsafe pipe(&ends) == 0 else { throw Self.failure(name, errno) }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        defer { close(ends[0]) }
        let pid: Int32
        do throws(SystemCode) {
            // Else the end of its output would never be seen.
            defer { close(ends[1]) }
            pid = try Self.spawn(program, output: ends[1])
        } catch {
            throw Self.failure(name, error.number)
        }
        let output = Self.readAll(ends[0])
        var status: Int32 = 0
        while unsafe waitpid(pid, &status, 0) < 0 && errno == EINTR {}
        // wait(2): the low seven bits are the signal, the next byte the exit code.
        let (signal, code) = (status & 0x7f, (status >> 8) & 0xff)
        guard signal == 0, code == 0 else {
            let end = signal == 0 ? "exited with code \(code)" : "was killed by signal \(signal)"
            throw KubernetesError(
                .unauthorized, "\(name), which the kubeconfig names for credentials, \(end); its output is above")
        }
        guard let output else {
            throw KubernetesError(.unauthorized, "\(name) printed more than a megabyte, and no credentials")
        }
        return output
    }

    private struct SystemCode: Error { var number: Int32 }

    private static func failure(_ name: String, _ code: Int32) -> KubernetesError {
        let reason = unsafe strerror(code).map { unsafe String(cString: $0) } ?? "error \(code)"
        let remedy = code == ENOENT ? ": install it, or put it on the PATH" : ""
        return KubernetesError(
            .unauthorized, "\(name), which the kubeconfig names for credentials, could not be started: \(reason)\(remedy)")
    }

    private static func spawn(_ program: KubernetesAccess.Program, output: Int32) throws(SystemCode) -> Int32 {
        var actions = unsafe posix_spawn_file_actions_t()
        unsafe posix_spawn_file_actions_init(&actions)
        defer { unsafe posix_spawn_file_actions_destroy(&actions) }
        // It was told that it cannot ask: the next answer is for this program.
        unsafe posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
        unsafe posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO)
        // What this program ignores, the other must not: it would outlive a pipe that nobody reads.
        var attributes = posix_spawnattr_t()
        unsafe posix_spawnattr_init(&attributes)
        defer { unsafe posix_spawnattr_destroy(&attributes) }
        var signals = sigset_t()
        unsafe sigemptyset(&signals)
        unsafe posix_spawnattr_setsigmask(&attributes, &signals)
        for signal in [SIGPIPE, SIGTTOU, SIGINT, SIGTERM] { unsafe sigaddset(&signals, signal) }
        unsafe posix_spawnattr_setsigdefault(&attributes, &signals)
        unsafe posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK))

        var environment = Self.environment()
        environment.merge(program.environment) { $1 }
        let words = environment.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
        var arguments = unsafe program.command.map { unsafe strdup($0) } + [nil]
        var variables = unsafe words.map { unsafe strdup($0) } + [nil]
        defer { unsafe (arguments + variables).forEach { unsafe free($0) } }
        var pid: Int32 = 0
        let code = unsafe posix_spawnp(&pid, program.command[0], &actions, &attributes, &arguments, &variables)
        guard code == 0 else { throw SystemCode(number: code) }
        return pid
    }

    /// This process's own.
    package static func environment() -> [String: String] {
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

    /// - Returns: Nil where there is too much.
    private static func readAll(_ descriptor: Int32) -> [UInt8]? {
        var (bytes, isWhole) = ([UInt8](), true)
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while true {
            let count = unsafe buffer.withUnsafeMutableBytes { unsafe Glibc.read(descriptor, $0.baseAddress, $0.count) }
            if count < 0 && errno == EINTR { continue }
            guard count > 0 else { return isWhole ? bytes : nil }
            // It is read to its end all the same, so that the program can end too.
            isWhole = isWhole && bytes.count + count <= Self.maximumOutput
            if isWhole { bytes += buffer[..<count] }
        }
    }
}
