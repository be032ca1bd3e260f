internal import Client
internal import Glibc
internal import HTTPServer
internal import Logging
internal import Member
internal import MemberCore
internal import Platform
internal import Services
internal import UnixSignals

/// Runs a native member until SIGTERM or SIGINT, or until it cannot go on.
func runMember(_ settings: MemberSettings) async throws {
    OpenFiles.raiseLimit()
    let log = MemberLog(settings.configuration.logLevel)
    for remark in settings.remarks { log.write(.warning, remark) }
    let (ended, signal) = AsyncStream.makeStream(of: MemberError.self)
    let (serving, reportServing) = AsyncStream.makeStream(of: Void.self)
    let member: MemberServer
    do {
        member = try await MemberServer.start(
            settings.configuration, log: { log.write($0) }, onServing: { reportServing.yield() },
            onEnd: { signal.yield($0) })
    } catch let error as MemberError {
        throw CommandError(error.code == .configuration ? .usage : .failed, error.message)
    }
    for remark in member.remarks { log.write(.warning, remark) }
    log.write(.info, "serving clients on \(member.clientAddresses.joined(separator: ", "))")
    // Trapped before readiness is announced: a SIGTERM right after that must still stop the member gracefully.
    let signals = await UnixSignalsSequence(trapping: UnixSignal.sigterm, .sigint)
    let announcement = Task {
        guard await serving.contains(where: { _ in true }) else { return }
        // Scripts and test harnesses wait for this line of etcd's.
        log.write(.info, "ready to serve client requests")
        ServiceManager.own.tell(.ready) { log.write(.warning, $0) }
    }
    let failure = await wait(for: ended, or: signals)
    reportServing.finish()
    await announcement.value
    if let failure { throw CommandError(.failed, failure.message) }
    log.write(.info, "ending")
    ServiceManager.own.tell(.stopping) { log.write(.warning, $0) }
    try await member.stop()
}

/// Until a signal says to end, or the member cannot go on: why.
private func wait(for ended: AsyncStream<MemberError>, or signals: UnixSignalsSequence) async -> MemberError? {
    await withTaskGroup(of: MemberError?.self) { group in
        group.addTask {
            for await _ in signals { break }
            return nil
        }
        group.addTask {
            for await error in ended { return error }
            return nil
        }
        let first = await group.next() ?? nil
        group.cancelAll()
        return first
    }
}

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
