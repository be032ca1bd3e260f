internal import ArgumentParser
internal import Client
internal import ClusterState
internal import Platform
internal import Resources

struct Compact: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "compact", abstract: "Discard a cluster's old revisions now.",
        discussion: """
            Current keys and backups are not affected. Older revisions can no longer be read, and a watcher that has not \
            received them must list again. The database files keep their size until `quorate defragment`.

            To compact regularly, set spec.maintenance.compaction.

            Examples:
              quorate compact orders
              quorate compact orders --keep 1000 --approve
            """)

    @Argument(help: .cluster, completion: .names(.clusters), transform: clusterName)
    var name: String

    @Option(name: .long, help: ArgumentHelp("How many revisions to keep before the current one.", valueName: "n"))
    var keep: Int64 = 0

    @Flag(name: .long, help: "Drop a requested defragmentation that has not finished.")
    var force = false

    @OptionGroup var request: ChangeOptions
    @OptionGroup var server: ServerOptions

    func validate() throws {
        guard self.keep >= 0 else { throw ValidationError("--keep must not be negative.") }
    }

    func run(in context: Context) async throws {
        let cluster = try await context.client.get(EtcdCluster.self, self.name)
        try cluster.checkAcceptsChanges(.maintenance)
        let kept = self.keep == 0 ? "the current revision" : "the last \(self.keep) revisions"
        context.print("The history of \(self.name) before \(kept) will be discarded. Current keys and backups stay.")
        try context.confirm("Compact?", isApproved: self.request.approve, refusal: "nothing was compacted")
        guard
            let done = try await self.request.maintain(
                cluster, .compact(keeping: self.keep), replacesPending: self.force, in: context)
        else { return }
        let revision = done.status.maintenance.lastCompactedRevision
        context.print(
            revision == cluster.status.maintenance.lastCompactedRevision
                ? "\(cluster.reference) has nothing to compact"
                : "\(cluster.reference) compacted to revision \(revision); to free the space:  quorate defragment \(self.name)")
    }
}

struct Defragment: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "defragment", abstract: "Shrink the database files of a cluster's members now.",
        discussion: """
            Returns the space that compaction has freed to the file system. One member is defragmented at a time, and only \
            while all are healthy. The leader is last, after it has transferred leadership. A member serves no requests while \
            it is defragmented.

            To defragment regularly, set spec.maintenance.defragmentation.

            Examples:
              quorate defragment orders
              quorate defragment orders --approve --no-wait
            """)

    @Argument(help: .cluster, completion: .names(.clusters), transform: clusterName)
    var name: String

    @OptionGroup var request: ChangeOptions
    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        let cluster = try await context.client.get(EtcdCluster.self, self.name)
        try cluster.checkAcceptsChanges(.maintenance)
        context.print(
            cluster.status.members.count < 3
                ? "\(self.name) has fewer than three members, so it is unavailable while one is defragmented."
                : "The members of \(self.name) will be defragmented one at a time. The others serve clients meanwhile.")
        try context.confirm("Defragment?", isApproved: self.request.approve, refusal: "nothing was defragmented")
        guard try await self.request.maintain(cluster, .defragment, replacesPending: false, in: context) != nil else { return }
        context.print("\(cluster.reference) defragmented; to see the sizes:  quorate describe \(self.name)")
    }
}

struct Replace: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "replace", abstract: "Replace one member of a cluster with a new one.",
        discussion: """
            The new member copies its data from the leader. A healthy member stays until the new one is a voter, unless no \
            other host is free. An unhealthy one is removed first. The old data is moved aside, not deleted.

            Examples:
              quorate replace orders --member orders-2
              quorate replace orders --member orders-2 --approve --no-wait
            """)

    @Argument(help: .cluster, completion: .names(.clusters), transform: clusterName)
    var name: String

    @Option(name: .long, help: ArgumentHelp("The member's name or ID.", valueName: "name"))
    var member: String

    @OptionGroup var request: ChangeOptions
    @OptionGroup var server: ServerOptions

    func run(in context: Context) async throws {
        let cluster = try await context.client.get(EtcdCluster.self, self.name)
        try cluster.checkAcceptsChanges(.replace)
        let members = cluster.status.members.filter { !$0.id.isEmpty }
        guard let old = members.first(where: { $0.name == self.member || $0.id == self.member }) else {
            let names = members.map(\.name).joined(separator: ", ")
            throw CommandError(.usage, "\(self.name) has no member \"\(self.member)\"; it has \(names)")
        }
        if let other = members.first(where: {
            $0.id != old.id && $0.id == cluster.metadata.annotations[replaceMemberAnnotation]
        }) {
            throw CommandError(.unsafe, "\(other.name) is still being replaced; to see how far:  quorate describe \(self.name)")
        }
        var requested = EtcdCluster(metadata: cluster.metadata, spec: cluster.spec)
        requested.metadata.resourceVersion = ""
        requested.metadata.annotations[replaceMemberAnnotation] = old.id
        let plan = try await context.client.plan(requested)
        context.print(PlanView.lines(plan, of: self.name, now: context.now, style: context.terminal.style))
        try context.confirm("Replace \(old.name)?", isApproved: self.request.approve, refusal: "nothing was replaced")
        let done = try await self.request.send(replaceMemberAnnotation, old.id, to: cluster, "Replacing", in: context) { seen in
            let isListed = seen.status.members.contains { $0.id == old.id }
            return isListed
                ? seen.status.operation.map { "\($0.intent) Step: \($0.step)." } ?? "\(old.name) is still a member"
                : Scale.state(of: seen)
        }
        guard let done else { return }
        let new = done.status.members.filter { member in !members.contains { $0.id == member.id } }
        let names = new.map { "\($0.name) (ID \($0.id))" }.joined(separator: ", ")
        context.print("\(cluster.reference): \(old.name) was replaced by the new member \(names)")
        if Set(Endpoints.stableURLs(of: done)) != Set(Endpoints.stableURLs(of: cluster)) {
            context.note("Clients may need the new endpoints:  quorate endpoints \(self.name)\n")
        }
    }
}

/// The options of commands that request something with an annotation on the cluster.
struct ChangeOptions: ParsableArguments {
    @Flag(name: .approveOrYes, help: .skipsConfirmation)
    var approve = false

    @Flag(exclusivity: .chooseLast, help: "Wait until it is done.")
    var waiting = WaitFlag.wait

    @Option(name: .long, help: .waitTimeout)
    var timeout: Timeout?

    /// - Returns: The cluster once `state` returns nil for it; nil with `--no-wait`.
    fileprivate func send(
        _ annotation: String, _ value: String, to cluster: EtcdCluster, _ activity: String, in context: Context,
        state: (EtcdCluster) throws -> String?
    ) async throws -> EtcdCluster? {
        let name = cluster.metadata.name
        let patched = try await context.client.annotate(name, [(annotation, value)])
        guard self.waiting == .wait else {
            context.print("\(cluster.reference): requested; to watch it:  quorate describe \(name)")
            return nil
        }
        return try await context.wait(for: patched, activity, timeout: self.timeout) { seen in
            guard seen.metadata.annotations[annotation] == value else {
                throw CommandError(.failed, "\(cluster.reference): the request was withdrawn or replaced")
            }
            return try state(seen)
        }
    }

    fileprivate func maintain(
        _ cluster: EtcdCluster, _ task: MaintenanceRequest.Task, replacesPending: Bool, in context: Context
    ) async throws -> EtcdCluster? {
        var value = MaintenanceRequest(task, at: context.now).text
        // It may have changed during the prompt.
        let cluster = try await context.client.get(EtcdCluster.self, cluster.metadata.name)
        // A new request would take the place of one that has not started or finished.
        if let text = cluster.metadata.annotations[MaintenanceRequest.annotation], let last = MaintenanceRequest(text),
            cluster.status.maintenance.request.map({ $0.value != text || $0.isPending }) ?? true
        {
            guard last.task == task || replacesPending else {
                throw CommandError(
                    .unsafe, "an earlier request is still in progress: \(text). quorate compact --force drops it")
            }
            if last.task == task, !last.hasExpired(at: context.now), text == last.text { value = text }
        }
        let activity = task == .defragment ? "Defragmenting" : "Compacting"
        return try await self.send(MaintenanceRequest.annotation, value, to: cluster, activity, in: context) { seen in
            guard let status = seen.status.maintenance.request, status.value == value else { return "requested" }
            if let refusal = status.refusal { throw CommandError(.unsafe, "the request was refused: \(refusal)") }
            guard status.isPending else { return nil }
            return status.compactTo.map { "to revision \($0)" } ?? "\(status.defragment.joined(separator: ", ")) to go"
        }
    }
}

extension EtcdCluster {
    /// Throws if the cluster's mode does not allow the request.
    func check(_ request: MemberRequest) throws(CommandError) {
        if let refusal = self.mode.refusal(of: request, cluster: self.metadata.name) { throw CommandError(.unsafe, refusal) }
    }

    /// Refuses a request that the controller would not start on.
    fileprivate func checkAcceptsChanges(_ request: MemberRequest) throws(CommandError) {
        try self.check(request)
        let name = self.metadata.name
        if self.metadata.deletionTimestamp != nil { throw CommandError(.unsafe, "\(name) is being deleted") }
        if self.mode == .adopting { throw CommandError(.unsafe, "\(name) is being adopted; try again afterwards") }
        if self.status.isDormant {
            throw CommandError(.unsafe, "\(self.metadata.name) is hibernated or a standby, so no member is running")
        }
        if self.spec.paused { throw CommandError(.unsafe, "\(name) is paused; first run:  quorate resume \(name)") }
        guard self.condition(.quorate)?.status == .true else {
            throw CommandError(.unsafe, "\(name) has no quorum; to see why:  quorate describe \(name)")
        }
    }
}
