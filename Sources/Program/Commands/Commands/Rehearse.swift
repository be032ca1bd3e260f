internal import ArgumentParser
internal import Backups
internal import Client
internal import Glibc
internal import Platform
internal import Recovery
internal import Runtimes
internal import Services

struct Rehearse: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rehearse",
        abstract: "Rehearse a recovery: restore a backup store into a scratch cluster, check it, and remove it.",
        discussion: """
            Only reads the store, so read-only credentials are enough. It changes no cluster, and a store needs no controller. The \
            scratch cluster has one member, listens on 127.0.0.1, and keeps its data in TMPDIR, which needs space for it.

            --from can be repeated, and takes the same sources as in `quorate restore-files`. They are added to the argument's.

            If the store has a control plane's host files, as after quorate protect, this rehearses the loss of all hosts: it \
            also checks the stored CAs and keys, and decrypts every Secret. It needs the identity, but not root. With \
            --kube-apiserver, it starts an API server on 127.0.0.1, which contacts no webhook, aggregated API or KMS plugin, \
            and counts the objects that it serves.

            The report has the recovery point (the last revision and when it was written), what was checked, and the time that \
            the recovery took. Exits with 0 if the restored cluster passed the checks, and with 1 otherwise.

            Examples:
              quorate rehearse orders
              quorate rehearse s3://backups/default/orders
              quorate rehearse /srv/backups/orders --to-time 2026-11-22T14:03:22Z
              quorate rehearse --from snapshot.db --from ./data/m1
              quorate rehearse /srv/backups/orders --etcd-version 3.5 -o json
              quorate rehearse s3://backups/default/control-plane --identity key.txt
              quorate rehearse /mnt/backups --identity key.txt \\
                  --kube-apiserver ./kube-apiserver
            """)

    @Argument(
        help: "A cluster, or a backup store as a directory or URI. The default is that of --spec.", completion: .directory,
        transform: { try Files.local($0) })
    var store: String?

    @OptionGroup var sources: RestoreSourceOptions
    @OptionGroup(title: "Restore target") var moment: RestoreTargetOptions

    @Option(
        name: .long,
        help: ArgumentHelp("Run this version of etcd from PATH on the data, instead of a native member.", valueName: "version"))
    var etcdVersion: String?

    @Option(
        name: .customLong("cluster"),
        help: ArgumentHelp("The cluster whose backups to use, if several share the store.", valueName: "name"))
    var sourceCluster: String?

    @Option(
        name: .long,
        help: ArgumentHelp("Start this kube-apiserver on the data, and count the objects it serves.", valueName: "file"),
        completion: .file())
    var kubeApiserver: String?

    @Option(
        name: .long,
        help: ArgumentHelp("Decrypt the Secrets with this EncryptionConfiguration, not the stored one.", valueName: "file"),
        completion: .file())
    var encryptionProviderConfig: String?

    @OptionGroup var document: DocumentOptions

    @OptionGroup var keyring: IdentityOptions
    @OptionGroup var server: ServerOptions

    func validate() throws {
        if self.store == nil, self.sources.from.isEmpty, self.keyring.spec == nil {
            throw ValidationError("Give a cluster, a backup store, --from or --spec.")
        }
        if let etcdVersion, EtcdLevel(validating: etcdVersion).map({ $0 >= EtcdLevel(3, 4) && $0.major == 3 }) != true {
            throw ValidationError("--etcd-version must be 3.4 or later, such as 3.5, not \"\(etcdVersion)\".")
        }
    }

    func run() async throws {
        let command = self
        let apiServer = try self.kubeApiserver.map(Self.findProgram)
        let encryption = try self.encryptionProviderConfig.map { path in
            do { return try EncryptionConfiguration(try InputFile.read(path), path: path) } catch {
                throw CommandError(.usage, "--encryption-provider-config: \(error)")
            }
        }
        let directory = try DrillDirectory.make(on: RealDisk())
        let cleanUp: @Sendable () -> Void = { try? directory.remove(on: RealDisk()) }
        try await RequestCancellation.onSignal(cleanUp: cleanUp) {
            defer { cleanUp() }
            let engine = EngineChoice(
                type: command.etcdVersion == nil ? .native : .etcd, version: command.etcdVersion ?? "3.5", binaryDirectory: nil)
            let (access, input) = try await command.openSources()
            let rehearsal = Rehearsal(
                input, target: command.moment.target, engine: engine, access: access, encryption: encryption,
                apiServer: apiServer)
            let report = try await rehearsal.run(in: directory)
            let output = Output.standard()
            output.print(report.lines(style: output.terminal.style), or: report.node, as: command.document.format)
        }
    }

    /// The argument and each `--from`. The store of `--spec` is only the default.
    private func openSources() async throws -> (BackupAccess, HistoryInput) {
        let usesStore = self.store != nil || self.sources.from.isEmpty
        let named = usesStore ? try await self.keyring.open(self.store, server: self.server) : nil
        let access = try named?.access ?? self.keyring.open()
        let paths = try [named?.path].compactMap(\.self) + self.sources.from.map { access.path(of: try Files.local($0)) }
        let known = self.sourceCluster ?? named?.cluster
        var input = HistoryInput(paths)
        input.sourceClusterName = try await blocking { try known ?? access.ownCluster(in: paths) }
        input.options = self.moment.options
        input.requiresDatabase = true
        return (access, input)
    }

    /// A name without a slash is searched on the `PATH`.
    private static func findProgram(_ name: String) throws(CommandError) -> String {
        let directories = (ProcessEnvironment.variable("PATH") ?? "").split(separator: ":")
        for path in name.contains("/") ? [name] : directories.map({ "\($0)/\(name)" }) {
            if unsafe access(path, X_OK) == 0, (try? RealDisk().stat(path))?.isDirectory == false { return absolutePath(path) }
        }
        throw CommandError(
            .usage, "--kube-apiserver: \(name) is not an executable file. Give its path, such as ./kube-apiserver")
    }
}
