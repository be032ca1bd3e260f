internal import ArgumentParser
internal import NIOHTTP1
internal import Rendering
internal import Resources
internal import YAML

struct BackupsCommand: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "backups",
        abstract: "List a cluster's backups and its recovery window.",
        discussion: """
            Lists each snapshot with the retention rules that keep it, the points in time that can be restored and any gaps, \
            and the commands to restore them. Changes nothing.

            Examples:
              quorate backups orders
              quorate backups orders -o json
            """)

    enum Output: String, CaseIterable, ExpressibleByArgument {
        case json, yaml
    }

    @Argument(help: "The cluster's name.", completion: .names(.clusters))
    var name: String

    @Option(name: [.short, .long], help: ArgumentHelp("json or yaml.", valueName: "format"))
    var output: Output?

    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        let report = try await context.client.backups(of: self.name)
        switch self.output {
        case .json: context.write(String(decoding: report.document.json(isPretty: true), as: UTF8.self))
        case .yaml: context.write(report.yaml())
        case nil: context.print(BackupsView.lines(report, of: self.name, style: context.terminal.style))
        }
    }
}

extension ControllerClient {
    fileprivate func backups(of cluster: String) async throws -> BackupReport {
        let node = try Codec.node(await self.send(.GET, self.path(EtcdCluster.plural, cluster, "backups")))
        return try Codec.read(node)
    }
}
