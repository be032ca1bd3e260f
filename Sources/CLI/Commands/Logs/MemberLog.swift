internal import Glibc
internal import Logging
internal import MemberCore
internal import Platform
internal import Rendering

/// A member's log: one line an event, on standard error, in the form of etcd's own.
struct MemberLog: Sendable {
    private let clock = SystemClock()
    /// What matters less is left out.
    private let threshold: MemberLogLine.Level

    /// - Parameter level: As `--log-level` names it. Nothing is worse than an error here.
    init(_ level: String) {
        self.threshold =
            switch level {
            case "debug": .debug
            case "info": .info
            case "warn": .warning
            default: .error
            }
    }

    func write(_ line: MemberLogLine) {
        guard line.level >= self.threshold else { return }
        let level: Logger.Level =
            switch line.level {
            case .debug: .debug
            case .info: .info
            case .warning: .warning
            case .error: .error
            }
        let text = LogFormat.json.line(
            time: self.clock.now(), level: level, label: "member", message: line.message,
            metadata: line.fields.mapValues { .string($0) }, levelName: level == .warning ? "warn" : nil)
        Terminal.write(text, to: STDERR_FILENO)
    }

    func write(_ level: MemberLogLine.Level, _ message: String) { self.write(MemberLogLine(level, message)) }
}
