internal import APIClient
internal import ArgumentParser
internal import Domain
internal import Rendering
internal import Resources

struct PlanCommand: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "plan",
        abstract: "Show the steps that the controller would take for a cluster or a spec, without taking them.",
        discussion: """
            With a name, the controller first reads any spec files that have just changed. If the cluster's file was rejected, \
            or differs from the cluster's spec, the plan says so.

            Examples:
              quorate plan orders
              quorate plan -f orders.yaml
            """)

    @Argument(
        help: "A cluster's name, to show what the controller still has to do for it.", completion: .names(.clusters),
        transform: clusterName)
    var name: String?

    @Option(
        name: [.customShort("f"), .customLong("file")],
        help: "A spec file or directory, or - for standard input, to show what applying it would do.", completion: .file())
    var file: String?

    @OptionGroup var directories: SpecDirectoryOptions

    @Option(name: .shortAndLong, help: .format)
    var output: DocumentFormat?

    @OptionGroup var server: ServerOptions

    func validate() throws {
        guard (self.name == nil) != (self.file == nil) else {
            throw ValidationError("Give either a cluster's name or -f FILE.")
        }
    }

    func run(in context: Context) async throws {
        if let name = self.name {
            return self.show(try await context.client.plan(name), of: name, in: context)
        }
        let read = ManifestFiles.read([self.file ?? ""], isRecursive: self.directories.isRecursive).checkingNativeFlags()
        for warning in read.warnings { context.note("warning: \(warning)\n") }
        guard read.errors.isEmpty else { throw CommandError(.usage, read.errors.joined(separator: "\n")) }
        let clusters = read.objects(in: context.client.namespace).compactMap { $0 as? EtcdCluster }
        guard !clusters.isEmpty else { throw CommandError(.usage, "\(self.file ?? "") contains no \(EtcdCluster.kind)") }
        for (index, cluster) in clusters.enumerated() {
            if index > 0, self.output != .json { context.print(self.output == nil ? "" : "---") }
            self.show(try await context.client.plan(cluster), of: cluster.metadata.name, in: context)
        }
    }

    private func show(_ plan: Plan, of name: String, in context: Context) {
        context.print(
            PlanView.lines(plan, of: name, now: context.now, style: context.terminal.style), or: plan.document, as: self.output)
    }
}
