internal import ArgumentParser
internal import Backups
internal import Client
internal import Glibc
internal import MemberCore
internal import Platform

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
        Terminal.writeFromBackground()
        try await runMember(self.settings(of: self.flags))
    }

    private func settings(of flags: [String]) throws -> MemberSettings {
        var environment: [String: String] = [:]
        for name in MemberSettings.variables { environment[name] = ProcessEnvironment.variable(name) }
        do throws(MemberConfigurationError) {
            return try MemberSettings(arguments: flags, environment: environment) { (path) throws(DiskError) in
                try RealDisk().bytes(of: path)
            }
        } catch {
            throw CommandError(.usage, error.description)
        }
    }
}
