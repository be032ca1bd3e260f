internal import ArgumentParser
internal import Client
internal import ClusterState
internal import Platform
internal import Resources

struct Restart: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "restart",
        abstract: "Perform a rolling restart of a cluster's members, for example after replacing their binary.",
        discussion: """
            Shows the order of the restarts and how many other members can fail meanwhile, and asks for confirmation unless \
            --approve is given. The leader is restarted last, after it has transferred leadership. Each member must be healthy and \
            caught up before the next is restarted.

            The controller performs the restarts. Ctrl-C does not stop them; `quorate pause NAME` does.

            Examples:
              quorate restart orders
              quorate restart orders --member orders-2 --approve
              quorate restart orders --approve --no-wait
            """)

    @Argument(help: "The cluster's name, or ec/NAME.")
    var kind: String

    @Argument(help: "The cluster's name after its kind, as in: ec orders.")
    var name: String?

    @Option(name: .long, help: ArgumentHelp("Restart only this member. Can be repeated.", valueName: "name"))
    var member: [String] = []

    @Flag(name: .approveOrYes, help: .skipsConfirmation)
    var yes = false

    @Flag(exclusivity: .chooseLast, help: "Wait until all members have restarted.")
    var waiting = WaitFlag.wait

    @OptionGroup var server: ServerOptions

    func validate() throws {
        guard try ObjectName(self.kind, self.name, mayBeCluster: true).kind == .cluster else {
            throw ValidationError("Only clusters have members to restart: quorate restart ec/NAME")
        }
    }

    func run(in context: Context) async throws {
        let name = try ObjectName(self.kind, self.name, mayBeCluster: true).name
        let cluster = try await context.client.get(EtcdCluster.self, name)
        try cluster.check(.restart)
        if let order = self.orderUnderWay(in: cluster) {
            context.note("The same restart is already in progress, and is not repeated.\n")
            return try await self.follow(order, of: cluster, in: context)
        }
        try self.refuse(cluster)
        let order = RestartRequest(self.member, at: context.now, after: cluster.status.restart)
        let steps = try await self.steps(for: order, cluster, in: context)
        context.print(RestartView.lines(steps, of: cluster, style: context.terminal.style))
        try context.confirm("Restart?", isApproved: self.yes, refusal: "nothing was restarted")
        try await context.client.annotate(name, [(RestartRequest.annotation, order.text)])
        guard self.waiting == .wait else {
            return context.print("\(cluster.reference): restart requested; to watch it:  quorate describe \(name)")
        }
        try await self.follow(order, of: cluster, in: context)
    }

    /// The same order, when it was given before and is not done yet.
    private func orderUnderWay(in cluster: EtcdCluster) -> RestartRequest? {
        guard let restart = cluster.status.restart, !restart.waiting.isEmpty, let order = RestartRequest(restart.order) else {
            return nil
        }
        return Set(order.members) == Set(self.member) ? order : nil
    }

    /// Refuses what the controller would refuse or wait with, nobody knows how long.
    private func refuse(_ cluster: EtcdCluster) throws(CommandError) {
        let name = cluster.metadata.name
        let members = cluster.status.members.map(\.name)
        for member in self.member where !members.contains(member) {
            let near = OneTimeRequests.nearest(member, in: members).map { "; did you mean \($0)?" }
            throw CommandError(
                .usage, "\(name) has no member \"\(member)\"" + (near ?? "; it has \(members.joined(separator: ", "))"))
        }
        if cluster.metadata.deletionTimestamp != nil {
            throw CommandError(.unsafe, "\(name) is being deleted, so no member is restarted")
        }
        if cluster.status.isDormant {
            throw CommandError(.unsafe, "\(cluster.metadata.name) is hibernated or a standby, so no member is running")
        }
        if cluster.spec.paused {
            throw CommandError(.unsafe, "\(name) is paused, so no member is restarted; first run:  quorate resume \(name)")
        }
        if let quorate = cluster.condition(.quorate), quorate.status == .false {
            throw CommandError(.unsafe, "\(name) has no quorum, so no member is restarted: \(quorate.message)")
        }
    }

    /// What the controller would do for an order, up to the last restart.
    private func steps(for order: RestartRequest, _ cluster: EtcdCluster, in context: Context) async throws -> [PlanStep] {
        var ordered = EtcdCluster(metadata: cluster.metadata, spec: cluster.spec)
        // The controller may have written to it since.
        ordered.metadata.resourceVersion = ""
        ordered.metadata.annotations[RestartRequest.annotation] = order.text
        let plan = try await context.client.plan(ordered)
        if let last = plan.steps.lastIndex(where: { $0.restartedMember != nil }) {
            return Array(plan.steps[...last])
        }
        guard let obstacle = RestartView.obstacle(among: plan.blocked) else {
            throw CommandError(.failed, "the controller would restart no member: none is running")
        }
        throw CommandError(.unsafe, "nothing is restarted: \(obstacle.reason). This is blocked until \(obstacle.unblockedWhen)")
    }

    /// Shows who is still to be restarted, until all have been and are healthy.
    private func follow(_ order: RestartRequest, of cluster: EtcdCluster, in context: Context) async throws {
        var progress = Progress(context: context, title: cluster.reference)
        while true {
            let seen = try await context.client.get(EtcdCluster.self, cluster.metadata.name)
            guard seen.metadata.uid == cluster.metadata.uid, seen.metadata.annotations[RestartRequest.annotation] != nil else {
                throw CommandError(
                    .failed, "\(cluster.reference): the request was withdrawn; members that were not restarted keep running")
            }
            // A later order adds to this one.
            if let restart = seen.status.restart, !order.isNew(after: restart) {
                if let refusal = restart.refusal { throw CommandError(.unsafe, refusal) }
                let away = seen.status.members.filter { $0.state != .ready && $0.state != .learner }.map(\.name)
                if restart.waiting.isEmpty, away.isEmpty { return context.print("\(cluster.reference) restarted") }
                progress.show(RestartView.phase(waiting: restart.members, away), RestartView.delay(of: seen))
            }
            try await context.clock.sleep(for: Progress.interval)
        }
    }
}
