internal import ClusterState
internal import Platform
package import Resources

/// Waits for a deleted object until the controller has finalized it.
package struct PendingDeletion: Sendable {
    package enum State: Sendable, Hashable {
        case gone
        /// What it still waits for, in a few words.
        case going(String)
        /// The same, where nobody knows whether that ever comes.
        case stays(String)
    }

    /// `etcdcluster/orders`
    package let reference: String
    /// Waits for the end, too.
    package let waitCommand: String
    private let look: @Sendable () async throws -> State

    package init<Object: NamedObject>(of object: Object, in context: Context) {
        self.reference = object.reference
        let (client, name) = (context.client, object.metadata.name)
        let place = client.namespace.flatMap { $0 == "default" ? nil : " -n \($0)" } ?? ""
        self.waitCommand = "quorate wait \(Object.shortName)/\(name)\(place) --for=delete --timeout 10m"
        self.look = { try await client.current(object).map { Self.state(of: $0) } ?? .gone }
    }

    /// Follows it until it is gone, or `deadline`, by the clock's uptime, has come. What it waits for is told as it changes.
    package func end(by deadline: Duration, in context: Context) async throws -> State {
        var progress = Progress(context: context, title: self.reference)
        while true {
            let state = try await self.look()
            guard case .going(let what) = state else { return state }
            progress.show("Deleting", what)
            guard context.clock.uptime() < deadline else { return state }
            try await context.clock.sleep(for: Progress.interval)
        }
    }

    /// How far the deletion of an object is that is still there.
    static func state(of object: some NamedObject) -> State {
        switch object {
        case let cluster as EtcdCluster: .going(cluster.deletionStep)
        case let host as EtcdHost where !host.status.ready:
            .stays(
                "it does not respond, and stays listed until it responds and has no members; another host can "
                    + "reuse its name")
        case let host as EtcdHost where host.status.members > 0:
            .going("\(Human.count(host.status.members, "member")) to move to other hosts")
        case is EtcdHost: .going("it has no members left")
        default: .going("it is waiting for its finalizers: \(object.metadata.finalizers.joined(separator: ", "))")
        }
    }
}

extension EtcdCluster {
    /// What its deletion waits for, and cannot have now.
    package var deletionObstacle: BlockedAction? { self.status.blocked.first { $0.isFor(.delete) } }

    fileprivate var deletionStep: String {
        if let obstacle = self.deletionObstacle { return "\(obstacle.reason); blocked until \(obstacle.unblockedWhen)" }
        guard self.spec.external == nil else { return "stopping its backups; its members keep running" }
        let running = self.status.members.count { $0.pid != nil }
        guard running > 0 else { return "all members have stopped" }
        let first = self.status.operation?.step == Operation.Step.snapshot.rawValue ? "a final snapshot to take, then " : ""
        return "\(first)\(Human.count(running, "member")) to stop"
    }
}
