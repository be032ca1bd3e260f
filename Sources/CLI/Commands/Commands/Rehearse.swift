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
            Only reads the store, so read-only credentials are enough. Needs no controller, and touches no cluster. The \
            scratch cluster has one member, listens on 127.0.0.1, and keeps its data in TMPDIR, which needs space for it.

            The report has the recovery point (the last revision and when it was written), what was checked, and the time that \
            the recovery took. Exits with 0 if the restored cluster passed the checks, and with 1 otherwise.

            Examples:
              quorate rehearse s3://backups/default/orders
              quorate rehearse /srv/backups/orders --to-time 2026-11-22T14:03:22Z
              quorate rehearse /srv/backups/orders --etcd-version 3.5 --json
            """)

    @Argument(
        help: "A backup store: a directory, or a file:// or s3:// URI. The default is that of --spec.", completion: .directory,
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

    @Flag(name: .long, help: "Print the report as JSON.")
    var json = false

    @OptionGroup var keyring: IdentityOptions

    func validate() throws {
        if self.store == nil, self.keyring.spec == nil { throw ValidationError("Give a backup store, or --spec.") }
        if let etcdVersion, EtcdLevel(validating: etcdVersion).map({ $0 >= EtcdLevel(3, 4) && $0.major == 3 }) != true {
            throw ValidationError("--etcd-version must be 3.4 or later, such as 3.5, not \"\(etcdVersion)\".")
        }
    }

    func run() async throws {
        let command = self
        try await RequestCancellation.onSignal {
            let engine = EngineChoice(
                type: command.etcdVersion == nil ? .native : .etcd, version: command.etcdVersion ?? "3.5", binaryDirectory: nil)
            let access = try command.keyring.open()
            let rehearsal = Rehearsal(
                store: command.store ?? access.store ?? "", cluster: command.sourceCluster, timeline: command.moment.timeline,
                target: command.moment.target,
                allowsDamagedLog: command.moment.allowDamagedLog,
                engine: engine, backups: access.disk)
            let report = try await rehearsal.run()
            let output = Output.standard()
            if command.json { output.print(report.node) } else { output.print(report.lines(style: output.terminal.style)) }
        }
    }
}
