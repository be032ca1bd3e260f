internal import ArgumentParser
internal import Client
internal import Platform
internal import Resources

struct Apply: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "apply", abstract: "Create or update objects from spec files.",
        discussion: """
            All files are validated first. A file with an error is skipped entirely, and the others are applied.

            If an object of the same name is still being deleted, the command waits for the deletion, and then creates the new \
            object.

            Examples:
              quorate apply -f orders.yaml --wait
              quorate apply -f specs/ -f extra.yaml
              quorate apply -R -f clusters/
              quorate apply -f orders.yaml --dry-run
            """)

    @Option(
        name: [.customShort("f"), .customLong("file")],
        help: ArgumentHelp("A spec file, a directory of spec files, or - for standard input.", valueName: "file"),
        completion: .file())
    var files: [String]

    @OptionGroup var directories: SpecDirectoryOptions

    @Option(
        name: .long,
        help: ArgumentHelp(
            "How long to wait for each cluster, and for the deletion of an object with the same name.", valueName: "time"))
    var timeout = Timeout(seconds: 600)

    @Flag(exclusivity: .chooseLast, help: "Wait until each cluster is ready.")
    var waiting = WaitFlag.noWait

    enum DryRun: String, CaseIterable, ExpressibleByArgument {
        case none, client, server
    }

    @Option(name: .long, help: "Have the controller check the objects, and store nothing. Without a value it means server.")
    var dryRun = DryRun.none

    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        let read = ManifestFiles.read(self.files, isRecursive: self.directories.isRecursive).checkingNativeFlags()
        context.note((read.errors + read.warnings.map { "warning: \($0)" }).map { "\($0)\n" }.joined())
        let objects = read.objects(in: context.client.namespace)
        let applier = ManifestApplier(isDryRun: self.dryRun != .none, timeout: self.timeout)
        let status = try await applier.apply(objects, in: context) {
            context.print("\($0.reference) \($0.outcome.rawValue)\(applier.isDryRun ? " (dry run)" : "")")
        }
        guard read.errors.isEmpty, status == .done else { throw CommandError.quietly(read.errors.isEmpty ? status : .usage) }
        guard self.waiting == .wait, self.dryRun == .none else { return }
        for cluster in objects where cluster is EtcdCluster {
            var context = context
            context.client.namespace = cluster.metadata.namespace
            try await context.waitUntilReady(cluster.metadata.name, timeout: self.timeout)
        }
    }
}
