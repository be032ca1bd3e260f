internal import ArgumentParser
internal import ControllerService
internal import Domain
internal import Glibc
internal import HTTPServer
internal import Member
internal import MemberCore
internal import Platform
internal import Rendering
internal import UnixSignals
#if QUORATE_PLANTED_BUGS
    internal import EtcdWire
#endif

/// Runs one member of a cluster. Its flags are etcd's, which is why they are not the parser's.
struct MemberCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "member",
        abstract: "Run one native member, with etcd's API, disk format and flags.",
        discussion: """
            Accepts etcd's flags, ETCD_ environment variables and configuration file (--config-file). Unsupported settings are \
            refused, and those without effect are logged. --listen-client-urls requires --advertise-client-urls. SIGTERM shuts \
            the member down gracefully.

            --version prints the etcd version whose API and disk format are used: 3.5, or 3.6 or 3.7 with --etcd-version. If \
            quorate is called through a link named etcd, it runs this command.

            Examples:
              quorate member --name a --data-dir ./a.etcd
              quorate member --data-dir ./a.etcd \\
                --listen-client-urls http://127.0.0.1:12379 \\
                --advertise-client-urls http://127.0.0.1:12379
            """)

    @Argument(
        parsing: .captureForPassthrough,
        help: ArgumentHelp("etcd's flags, such as --name a --data-dir ./a.etcd.", discussion: MemberSettings.help),
        completion: .file())
    var flags: [String] = []

    func run() async throws {
        if !["--help", "-help", "-h"].allSatisfy({ !self.flags.contains($0) }) { throw CleanExit.helpRequest(self) }
        if self.flags.contains("--version") || self.flags.contains("-version") {
            let others = self.flags.filter { !["--version", "-version"].contains($0) }
            // By itself it answers, whatever the environment says.
            let settings = others.isEmpty ? try? self.settings(of: []) : try self.settings(of: others)
            let level = settings?.configuration.level ?? .v35
            let text = "etcd Version: \(level.server)\nQuorate: \(Version.number)\n"
            return Terminal.write(text, to: STDOUT_FILENO)
        }
        #if QUORATE_PLANTED_BUGS
            ProcessEnvironment.variable("PLANTED_BUG").flatMap { PlantedBug(rawValue: $0) }?.plant()
        #endif
        OpenFiles.raiseLimit()
        Terminal.writeFromBackground()
        let settings = try self.settings(of: self.flags)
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
        let failure = await Self.wait(for: ended, or: signals)
        reportServing.finish()
        await announcement.value
        if let failure { throw CommandError(.failed, failure.message) }
        log.write(.info, "ending")
        ServiceManager.own.tell(.stopping) { log.write(.warning, $0) }
        try await member.stop()
    }

    private func settings(of flags: [String]) throws -> MemberSettings {
        var environment: [String: String] = [:]
        for name in MemberSettings.variables { environment[name] = ProcessEnvironment.variable(name) }
        do throws(MemberConfigurationError) {
            return try MemberSettings(arguments: flags, environment: environment) { (path) throws(DiskError) in
                let file = try RealDisk().open(path, .read)
                let bytes = try file.read(at: 0, count: Int(clamping: try file.size()))
                try file.close()
                return bytes
            }
        } catch {
            throw CommandError(.usage, error.description)
        }
    }

    /// Until a signal says to end, or the member cannot go on: why.
    private static func wait(for ended: AsyncStream<MemberError>, or signals: UnixSignalsSequence) async -> MemberError? {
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
}
