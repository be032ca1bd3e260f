internal import ArgumentParser
internal import Client
internal import Glibc
internal import Platform
internal import Services

/// The root command. Every subcommand sets `commandName`: deriving the names by reflection would slow down every start.
struct Quorate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "quorate",
        abstract: "Runs etcd clusters from YAML specs: scaling, backups, maintenance and disaster recovery.",
        discussion: """
            Start a controller, and list its clusters:
              quorate run examples/orders.yaml --data-dir ./data/.controller
              quorate get ec

            Connect a client:
              ETCDCTL_ENDPOINTS=$(quorate endpoints orders) etcdctl put greeting hello

            Use a controller on another host:
              quorate get ec --server https://HOST:7300 --cacert ca.crt \\
                --cert client.crt --key client.key

            Exit codes: 0 success, 1 failure, 2 invalid command line or file, 3 refused as unsafe.
            """,
        version: "quorate \(Version.number)",
        groupedSubcommands: [
            CommandGroup(
                name: "Everyday",
                subcommands: [
                    Get.self, Describe.self, Apply.self, Scale.self, Snapshot.self, BackupsCommand.self, Restore.self,
                    Endpoints.self, Logs.self, Dashboard.self,
                ]),
            CommandGroup(
                name: "Setup",
                subcommands: [
                    Run.self, Validate.self, Protect.self, Adopt.self, CertificatesCommand.self, AgentCommand.self,
                    HostCommand.self, Release.self, Delete.self,
                ]),
            CommandGroup(
                name: "Maintenance",
                subcommands: [
                    PlanCommand.self, Wait.self, Compact.self, Defragment.self, Replace.self, Restart.self, Pause.self,
                    Resume.self, Cordon.self, Drain.self, Uncordon.self, Diagnose.self, Report.self,
                ]),
            CommandGroup(
                name: "Recovery",
                subcommands: [
                    Check.self, VerifyCommand.self, Rehearse.self, DrillCommand.self, ObjectsCommand.self, RestoreHost.self,
                    RestoreFiles.self, InspectCommand.self, DiffCommand.self,
                ]),
            CommandGroup(
                name: "Other",
                subcommands: [MemberCommand.self, Simulate.self, InstallAgent.self, VersionCommand.self, Completions.self]),
        ])
}

/// Parses the command line, runs the command, and exits with its status.
package enum Entry {
    package static func main() async {
        // libdispatch would log to syslog that a user other than root cannot raise a thread's priority, which is harmless.
        unsafe setenv("LIBDISPATCH_LOG", "NO", 0)
        if FirstProcess.isThisOne {
            do throws(FirstProcessError) { exit(try FirstProcess.standFirst()) } catch {
                Terminal.write("warning: \(error)\n", to: STDERR_FILENO)
            }
        }
        // Before anything is started, which would inherit it.
        _ = ServiceManager.own
        // Under the name etcd it stands in for etcd, as for envtest.
        let isEtcd = CommandLine.arguments.first?.split(separator: "/").last == "etcd"
        let status = await Self.run((isEtcd ? ["member"] : []) + CommandLine.arguments.dropFirst())
        exit(status.rawValue)
    }

    static func run(_ arguments: [String]) async -> CommandStatus {
        do {
            var command = try Quorate.parseAsRoot(KubectlAliases.parted(KubectlAliases.ordered(arguments)))
            if var command = command as? any AsyncParsableCommand {
                try await command.run()
            } else {
                try command.run()
            }
            return .done
        } catch {
            let ending = Self.ending(of: error, in: arguments)
            // A shell asks so while a person types, and shows all that is said in the middle of the line.
            if arguments.first == "---completion", ending.status != .done { return ending.status }
            Terminal.write(ending.text, to: ending.status == .done ? STDOUT_FILENO : STDERR_FILENO)
            return ending.status
        }
    }

    /// What to say of an error, and with which status to end.
    /// - Parameter arguments: The command line, where it is known.
    static func ending(of error: any Error, in arguments: [String] = []) -> (status: CommandStatus, text: String) {
        switch error {
        case let error as CommandError:
            return (error.status, error.message.isEmpty ? "" : "\(error.isPreview ? "" : "error: ")\(error.message)\n")
        case let error as RefusedRequest:
            return (error.commandError.status, "error: \(error.message)\n")
        case is CancellationError:
            return (.failed, "")
        default:
            // Help and the version are errors to the parser too, and end well; what else it finds is a wrong command line.
            let code = error is CleanExit ? ExitCode.success : Quorate.exitCode(for: error)
            let text = code == .validationFailure ? UsageError.text(of: error, in: arguments) : Quorate.fullMessage(for: error)
            if code.isSuccess, ShortHelp.replaces(text), !ShortHelp.isBypassed(by: arguments) { return (.done, ShortHelp.text) }
            let status: CommandStatus = code.isSuccess ? .done : code == .validationFailure ? .usage : .failed
            return (status, text.isEmpty ? "" : "\(text)\n")
        }
    }
}
