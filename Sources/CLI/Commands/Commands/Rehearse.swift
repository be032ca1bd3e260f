internal import APIClient
internal import ArgumentParser
internal import Domain
internal import Recovery
internal import Rendering
internal import Runtimes

struct Rehearse: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Rehearse a recovery: restore a backup store into a scratch cluster, check it, and remove it.",
        discussion: """
            Only reads the store, so read-only credentials are enough. It changes no cluster, and a store needs no controller. The \
            scratch cluster has one member, listens on 127.0.0.1, and keeps its data in TMPDIR, which needs space for it.

            The report has the recovery point (the last revision and when it was written), what was checked, and the time that \
            the recovery took. Exits with 0 if the restored cluster passed the checks, and with 1 otherwise.

            Examples:
              quorate rehearse orders
              quorate rehearse s3://backups/default/orders
              quorate rehearse /srv/backups/orders --to-time 2026-11-22T14:03:22Z
              quorate rehearse /srv/backups/orders --etcd-version 3.5 -o json
            """)

    @Argument(
        help: "A cluster, or a backup store as a directory or URI. The default is that of --spec.", completion: .directory,
        transform: { try Files.local($0) })
    var store: String?

    @OptionGroup(title: "Restore target") var moment: RestoreTargetOptions

    @Option(
        name: .long,
        help: ArgumentHelp("Run this version of etcd from PATH on the data, instead of a native member.", valueName: "version"))
    var etcdVersion: String?

    @Option(
        name: .customLong("cluster"),
        help: ArgumentHelp("The cluster whose backups to use, if several share the store.", valueName: "name"))
    var sourceCluster: String?

    @Option(name: .shortAndLong, help: .format)
    var output: DocumentFormat?

    @Flag(name: .long, help: .private)
    var json = false

    var format: DocumentFormat? { self.json ? .json : self.output }

    @OptionGroup var keyring: IdentityOptions
    @OptionGroup var server: ServerOptions

    func validate() throws {
        if self.store == nil, self.keyring.spec == nil { throw ValidationError("Give a cluster, a backup store, or --spec.") }
        if let etcdVersion, EtcdLevel(validating: etcdVersion).map({ $0 >= EtcdLevel(3, 4) && $0.major == 3 }) != true {
            throw ValidationError("--etcd-version must be 3.4 or later, such as 3.5, not \"\(etcdVersion)\".")
        }
    }

    func run() async throws {
        let command = self
        try await RequestCancellation.onSignal {
            let engine = EngineChoice(
                type: command.etcdVersion == nil ? .native : .etcd, version: command.etcdVersion ?? "3.5", binaryDirectory: nil)
            let (access, store, cluster) = try await command.keyring.open(command.store, server: command.server)
            let rehearsal = Rehearsal(
                store: store, cluster: command.sourceCluster ?? cluster, timeline: command.moment.timeline,
                target: command.moment.target,
                allowsDamagedLog: command.moment.allowDamagedLog,
                engine: engine, backups: access.disk)
            let report = try await rehearsal.run()
            let output = Output.standard()
            output.print(report.lines(style: output.terminal.style), or: report.node, as: command.format)
        }
    }
}
