internal import ArgumentParser
internal import Client
internal import Resources

struct Describe: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "describe",
        abstract: "Show an object's state: for a cluster, its problems, backups, members and latest events.",
        discussion: """
            For a cluster, what is normal is left out. -o wide adds its settings, paths, IDs and more events.

            Examples:
              quorate describe orders
              quorate describe ec orders -o wide
              quorate describe host b
              quorate describe er/orders-20261122t230256z
            """)

    @Argument(
        help: "A cluster's name, a kind (ec, es, er, ed, eh, or its full name), or KIND/NAME.",
        completion: .names(.kindsAndClusters))
    var kind: String

    @Argument(help: "The names of the objects, after their kind.", completion: .names(.ofKind))
    var names: [String] = []

    /// A string, so that `json` is refused with a remedy.
    @Option(
        name: .shortAndLong, help: ArgumentHelp("With wide, print every detail of a cluster.", valueName: "format"),
        completion: .list(["wide"]))
    var output: String?

    @OptionGroup var server: ServerOptions

    func validate() throws {
        guard self.output == nil || self.output == "wide" else {
            throw ValidationError("describe prints only text, and -o takes only wide. Use: quorate get ec NAME -o json")
        }
        _ = try ObjectName.all(self.kind, self.names, mayBeCluster: true)
    }

    func run(in context: Context) async throws {
        for (index, object) in try ObjectName.all(self.kind, self.names, mayBeCluster: true).enumerated() {
            if index > 0 { context.print("") }
            try await self.describe(object, in: context)
        }
    }

    private func describe(_ object: ObjectName, in context: Context) async throws {
        let name = object.name
        switch object.kind {
        case .cluster:
            let cluster = try await context.client.get(EtcdCluster.self, name)
            let events = try await context.client.events(kind: EtcdCluster.kind, name: name)
                .filter { $0.uid.isEmpty || $0.uid == cluster.metadata.uid }
            let snapshots = try await context.client.list(EtcdSnapshot.self).items.filter { $0.spec.clusterRef == name }
            let view = DescribeView(
                cluster: cluster, events: events, snapshots: snapshots, now: context.now, style: context.terminal.style)
            return context.print(self.output == nil ? view.lines() : view.wideLines())
        case .snapshot:
            context.write(try await context.client.get(EtcdSnapshot.self, name).yaml())
        case .restore:
            let restore = try await context.client.get(EtcdRestore.self, name)
            context.write(restore.yaml())
            context.print([""] + RestoreView.report(restore, now: context.now))
        case .drill:
            context.write(try await context.client.get(EtcdDrill.self, name).yaml())
        case .host:
            let host = try await context.client.get(EtcdHost.self, name)
            let events = try await context.client.events(kind: EtcdHost.kind, name: name)
                .filter { $0.uid.isEmpty || $0.uid == host.metadata.uid }
            var everywhere = context.client
            everywhere.namespace = nil
            let clusters = try await everywhere.list(EtcdCluster.self).items
            let view = HostView(
                host: host, clusters: clusters, events: events, now: context.now, style: context.terminal.style)
            return context.print(view.lines())
        }
        let events = try await context.client.events(kind: object.kind.type.kind, name: name)
        context.print(DescribeView.history(events, now: context.now, style: context.terminal.style))
    }
}
