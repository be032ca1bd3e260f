internal import ArgumentParser
internal import Client
internal import Platform
internal import Resources

struct Pause: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "pause", abstract: "Pause all changes to a cluster. It keeps running, and is still monitored.",
        discussion: """
            While the cluster is paused, snapshots and restores are refused, including pending ones. A step that has already \
            started is completed; the command waits up to 30 seconds for it.

            Examples:
              quorate pause orders
            """)

    @Argument(help: .cluster, completion: .names(.clusters), transform: clusterName)
    var name: String

    @OptionGroup var server: ServerOptions

    private static let timeout: Duration = .seconds(30)

    func run(in context: Context) async throws {
        var cluster = try await context.client.patch(EtcdCluster.self, self.name, #"{"spec":{"paused":true}}"#)
        let deadline = context.clock.uptime() + Self.timeout
        var progress = Progress(context: context, title: cluster.reference)
        // Once the controller has seen this spec it begins nothing more.
        while cluster.status.observedGeneration < cluster.metadata.generation {
            let step = cluster.status.operation.map { "\($0.intent) (\($0.step))" } ?? "the controller has not seen it yet"
            guard context.clock.uptime() < deadline else {
                return context.print("\(cluster.reference) will be paused after the current step: \(step)")
            }
            progress.show("Pausing", step)
            try await context.clock.sleep(for: Progress.interval)
            cluster = try await context.client.get(EtcdCluster.self, self.name)
        }
        context.print("\(cluster.reference) paused; to continue:  quorate resume \(self.name)")
        if let operation = cluster.status.operation {
            context.note("warning: this also pauses the operation in progress: \(operation.intent)\n")
        }
    }
}

struct Resume: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "resume", abstract: "Resume changes to a paused cluster.",
        discussion: """
            Examples:
              quorate resume orders
            """)

    @Argument(help: .cluster, completion: .names(.clusters), transform: clusterName)
    var name: String

    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        let cluster = try await context.client.patch(EtcdCluster.self, self.name, #"{"spec":{"paused":false}}"#)
        context.print("\(cluster.reference) resumed")
    }
}
