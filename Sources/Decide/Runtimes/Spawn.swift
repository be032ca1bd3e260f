internal import CPlatform
internal import Glibc

/// A program to start in its own session, with no input, default signals, and no open file but its output.
struct Command: Sendable {
    /// Where its standard output and error go.
    enum Output: Sendable {
        /// Added to a file, made when absent.
        case file(String)
        case descriptor(Int32)
    }

    var program: String
    /// Without the program's name.
    var arguments: [String]
    var environment: [String: String]
    var directory: String
    var output: Output
    /// Nil for the user of this process.
    var user: UnixUser?

    /// Starts it and returns its process number. It is this process's child until it ends, and must then be reaped.
    func spawn() throws(RuntimeError) -> Int32 {
        let output: Int32
        switch self.output {
        case .descriptor(let descriptor): output = descriptor
        case .file(let path):
            output = unsafe open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
            guard output >= 0 else { throw RuntimeError(.disk, "\(path): open: \(systemError(errno))") }
        }
        defer {
            if case .file = self.output { close(output) }
        }
        // Another user must not learn this process's credentials.
        let visible = self.environment.filter { self.user == nil || UnixUser.inherits(variable: $0.key) }
        let environment = visible.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
        var pid: Int32 = 0
        let code = unsafe withCStrings([self.program] + self.arguments) { arguments in
            unsafe withCStrings(environment) { environment -> Int32 in
                guard let user = self.user else {
                    return unsafe quorate_spawn(self.program, arguments, environment, self.directory, output, &pid)
                }
                return unsafe quorate_spawn_as(
                    self.program, arguments, environment, self.directory, output, user.uid, user.gid, user.groups,
                    Int32(user.groups.count), &pid)
            }
        }
        guard code == 0 else {
            let user = self.user.map { " as uid \($0.uid)" } ?? ""
            throw RuntimeError(.startFailed, "\(self.program) could not be started\(user): \(systemError(code))")
        }
        return pid
    }
}

/// How a child ended.
enum Ending: Sendable, Hashable, CustomStringConvertible {
    case exited(Int32)
    case killed(Int32)
    /// Another part of the program reaped it.
    case unknown

    /// Reaps a child that has ended. Nil while it runs.
    static func reap(_ pid: Int32) -> Ending? {
        Self.wait(pid, WNOHANG)
    }

    /// Waits for the end of a child.
    static func await(_ pid: Int32) -> Ending {
        Self.wait(pid, 0) ?? .unknown
    }

    private static func wait(_ pid: Int32, _ flags: Int32) -> Ending? {
        var status: Int32 = 0
        while true {
            let result = unsafe waitpid(pid, &status, flags)
            if result == pid { return Ending(status) }
            if result == 0 { return nil }
            if errno != EINTR { return .unknown }
        }
    }

    private static let names = [
        SIGHUP: "SIGHUP", SIGINT: "SIGINT", SIGQUIT: "SIGQUIT", SIGILL: "SIGILL", SIGTRAP: "SIGTRAP", SIGABRT: "SIGABRT",
        SIGBUS: "SIGBUS", SIGFPE: "SIGFPE", SIGKILL: "SIGKILL", SIGSEGV: "SIGSEGV", SIGPIPE: "SIGPIPE", SIGTERM: "SIGTERM",
    ]

    private init(_ status: Int32) {
        // wait(2): the low seven bits are the signal, the next byte the exit code.
        let signal = status & 0x7f
        self = signal == 0 ? .exited((status >> 8) & 0xff) : .killed(signal)
    }

    var description: String {
        switch self {
        case .exited(let code): "exited with code \(code)"
        case .killed(let signal): "killed by signal \(signal)" + (Self.names[signal].map { " (\($0))" } ?? "")
        case .unknown: "ended"
        }
    }
}

/// Calls `body` with a null-ended array of C strings.
private func withCStrings<Result>(
    _ strings: [String], _ body: (UnsafePointer<UnsafeMutablePointer<CChar>?>) -> Result
) -> Result {
    var pointers = unsafe strings.map { unsafe strdup($0) }
    unsafe pointers.append(nil)
    defer { unsafe pointers.forEach { unsafe free($0) } }
    return unsafe pointers.withUnsafeBufferPointer { unsafe body($0.baseAddress!) }
}
