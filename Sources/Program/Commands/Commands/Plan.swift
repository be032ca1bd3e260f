internal import ArgumentParser
internal import Client
internal import Platform
internal import Resources

struct PlanCommand: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "plan",
        abstract: "Show the steps that the controller would take for a cluster or a spec, without taking them.",
        discussion: """
            With -f, it is a dry run of apply: it lists what can lose data or protection, every object and changed field, and \
            then each cluster's steps. It fails if apply would.

            With a name, the controller first reads any spec files that have just changed. If the cluster's file was rejected, \
            or differs from the cluster's spec, the plan says so.

            Examples:
              quorate plan orders
              quorate plan -f orders.yaml
              quorate plan -R -f clusters/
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
            let plan = try await context.client.plan(name)
            return context.print(
                PlanView.lines(plan, of: name, now: context.now, style: context.terminal.style), or: plan.document,
                as: self.output)
        }
        let read = ManifestFiles.read([self.file ?? ""], isRecursive: self.directories.isRecursive).checkingNativeFlags()
        for warning in read.warnings { context.note("warning: \(warning)\n") }
        guard read.errors.isEmpty else { throw CommandError(.usage, read.errors.joined(separator: "\n")) }
        let objects = read.objects(in: context.client.namespace)
        guard !objects.isEmpty else { throw CommandError(.usage, "\(self.file ?? "") contains no object") }
        var diffs: [ObjectDiff] = []
        let status = try await ManifestApplier(isDryRun: true, assumesDeletions: true).apply(objects, in: context) {
            diffs.append($0)
        }
        var sections: [[String]] = self.output == nil ? [PlanView.lines(diffs, style: context.terminal.style)] : []
        for group in Self.byCluster(diffs) {
            let plan = try await self.plan(for: group, among: objects, in: context)
            if let output {
                var document = plan.document.mapping ?? Mapping()
                document["changes"] = .sequence(group.map(\.document))
                if output == .yaml, group[0] != diffs[0] { context.print("---") }
                context.write(output.text(of: .mapping(document)))
            } else if let name = group[0].cluster {
                sections.append(PlanView.lines(plan, of: name, now: context.now, style: context.terminal.style))
            }
        }
        if !diffs.isEmpty, self.output == nil { context.print(Array(sections.joined(separator: [""]))) }
        if status != .done { throw CommandError.quietly(status) }
    }

    /// Groups each cluster with its requests, in the order of their first object.
    private static func byCluster(_ diffs: [ObjectDiff]) -> [[ObjectDiff]] {
        var groups: [[ObjectDiff]] = []
        var places: [[String?]: Int] = [:]
        for diff in diffs {
            let place = places[[diff.namespace, diff.cluster]] ?? groups.count
            places[[diff.namespace, diff.cluster]] = place
            if place == groups.count { groups.append([]) }
            groups[place].append(diff)
        }
        return groups
    }

    /// The steps for a group's cluster, with the spec of the files if they have an acceptable one.
    private func plan(for group: [ObjectDiff], among objects: [any NamedObject], in context: Context) async throws -> Plan {
        var client = context.client
        client.namespace = group[0].namespace
        var plan = Plan(steps: [], blocked: [], summary: Plan.nothingToDo)
        let proposed = objects.lazy.compactMap { $0 as? EtcdCluster }.first {
            $0.metadata.namespace == group[0].namespace && $0.metadata.name == group[0].cluster
        }
        if let proposed, group[0].kind == EtcdCluster.kind {
            plan = try await client.plan(proposed)
        } else if let name = group[0].cluster, try await client.find(EtcdCluster.self, name) != nil {
            plan = try await client.plan(name)
        }
        plan.account(for: group)
        return plan
    }
}
