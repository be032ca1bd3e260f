internal import ArgumentParser
internal import Client
internal import Platform
internal import Resources

struct Snapshot: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "snapshot", abstract: "Take a snapshot of a cluster now.",
        discussion: """
            Waits until the snapshot is stored, and exits with 1 if it fails. Ctrl-C withdraws the request unless the \
            snapshot has started. With --no-wait, it only creates the request.

            Examples:
              quorate snapshot orders
              quorate snapshot orders --pin
              quorate get es
            """)

    @Argument(help: .cluster, completion: .names(.clusters), transform: clusterName)
    var name: String

    @Flag(exclusivity: .chooseLast, help: "Wait until the snapshot is complete, and print its revision, size and hash.")
    var waiting = WaitFlag.wait

    @Flag(name: .long, help: "Pin the snapshot, so that retention does not remove it.")
    var pin = false

    @Option(name: .shortAndLong, help: .format)
    var output: DocumentFormat?

    @OptionGroup var server: ServerOptions

    mutating func run() async throws {
        let command = self
        guard self.waiting == .wait else { return try await command.runWithController() }
        try await RequestCancellation.onSignal { try await command.runWithController() }
    }

    func run(in context: Context) async throws {
        // First, so that a wrong name is not reported as a failed snapshot.
        _ = try await context.client.get(EtcdCluster.self, self.name)
        let object = EtcdSnapshot(metadata: ObjectMeta(name: ""), spec: EtcdSnapshotSpec(clusterRef: self.name))
        let cluster = self.name
        let created = try await RequestCancellation.unbroken {
            try await context.client.create(object, for: cluster, at: context.now)
        }
        if self.pin {
            try await SnapshotKeeping(cluster: cluster, context: context).request(created.metadata.name, isPinned: true)
        }
        guard self.waiting == .wait else {
            let text = "\(created.reference) created; to watch it:  quorate get es \(created.metadata.name) --watch"
            return context.print([text], or: created.document, as: self.output)
        }
        let (taken, artifact) = try await RequestCancellation.guarding(created, in: context) {
            try await self.awaitEnd(of: created, in: context)
        }
        if self.pin {
            try await SnapshotKeeping(cluster: cluster, context: context).awaitPin(created.metadata.name, isPinned: true)
        }
        let lines = DescribeView.artifact(artifact, now: context.now).map { DescribeView.field($0.0, $0.1) }
        context.print(lines, or: taken.document, as: self.output)
    }

    private func awaitEnd(of created: EtcdSnapshot, in context: Context) async throws -> (EtcdSnapshot, SnapshotArtifact) {
        var progress = Progress(context: context, title: created.reference)
        while true {
            let seen = try await context.client.get(EtcdSnapshot.self, created.metadata.name)
            progress.show(seen.status.phase.rawValue, seen.status.message)
            switch seen.status.phase {
            case .pending, .inProgress:
                if seen.status.reason == EtcdSnapshotStatus.refusedByStore { throw Self.refusal(of: seen) }
                try await context.clock.sleep(for: Progress.interval)
            case .failed:
                // A pin without a snapshot would pause retention.
                if self.pin {
                    try? await SnapshotKeeping(cluster: self.name, context: context).request(
                        created.metadata.name, isPinned: false)
                }
                throw CommandError(.failed, "\(created.reference): \(seen.status.message)")
            case .succeeded:
                guard let artifact = seen.status.artifact else {
                    throw CommandError(.failed, "\(created.reference) succeeded, but names no snapshot")
                }
                return (seen, artifact)
            }
        }
    }

    /// A store that refuses until a person does something is no reason to wait here. The controller does, as long as the order
    /// stands.
    private static func refusal(of order: EtcdSnapshot) -> CommandError {
        let end = order.end.map { " until \($0)" } ?? ""
        return CommandError(
            .failed,
            "\(order.reference) cannot be taken: \(order.status.message)\nThe controller keeps retrying\(end). To "
                + "watch it:  quorate get es \(order.metadata.name) --watch")
    }
}
