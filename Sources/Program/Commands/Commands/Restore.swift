internal import ArgumentParser
internal import Backups
internal import Client
internal import Platform
internal import Resources

struct Restore: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Restore a managed cluster from its backups, optionally to a point in time.",
        discussion: """
            After a quorum loss, everything that remains is restored. A cluster that has quorum needs a target or --from if its \
            WAL archive has writes that the newest snapshot lacks. With --to-end, it loses no acknowledged write.

            --from names one source instead of the cluster's own store and members. It also takes a snapshot's name.

            Without --approve, the controller tests the restore on a copy or on the warm replica. The command prints what \
            will be lost, the plan and how to approve it, and exits with code 3. -o wide adds whole paths and the snapshot's \
            hash. A preview changes and blocks nothing; --cancel withdraws it.

            --approve --plan ID runs that plan, or shows a new one if anything has changed since. --approve alone runs the \
            same restore's waiting plan, or a new restore. The command shows each phase, and prints a report. Repeating a request \
            does not repeat the restore. Ctrl-C withdraws a restore that has not started.

            The restored data is built in full before any member is stopped. The old data is moved aside, never deleted, and \
            the cluster gets a new ID. If the WAL archive is damaged before the target, the restore is refused; \
            --allow-damaged-log restores up to the damage. An approved restore replaces one that is in progress or has failed.

            With --prefix, only deleted keys are restored, into the running cluster. Nothing is stopped, and later writes are \
            not touched.

            If a majority of the members cannot be stopped and may still serve, a restore needs --fenced, or the \
            approval of a plan that names them.

            On a standby cluster, any restore is a promotion. --promote is refused on other clusters, and so is a needless \
            --fenced, so a command at the wrong site rolls nothing back. With --fenced, the standby's replica is promoted even \
            if the source's store is lost.

            To restore without a controller, use `quorate restore-files`.

            Examples:
              quorate restore orders
              quorate restore orders --to-end
              quorate restore orders --approve --plan orders-20261122t230256z
              quorate restore orders --approve
              quorate restore orders --to-time 2026-11-22T14:03:22Z --approve
              quorate restore orders --to-time 2m
              quorate restore orders --before-delete /config/db
              quorate restore orders --prefix /config/ --before-delete /config/db
              quorate restore orders --from s3://backups/default/orders
              quorate restore orders --from orders-20261122t230000z
              quorate restore orders \\
                --from s3://backups@2026-11-22T14:03:22Z/default/orders
              quorate restore orders --undo
              quorate restore orders --promote
              quorate restore orders --promote --fenced
            """)

    @Argument(help: .cluster, completion: .names(.clusters), transform: clusterName)
    var name: String?

    @Option(
        name: .customLong("plan"),
        help: ArgumentHelp("The plan that a preview showed. Nothing is done if it is out of date.", valueName: "id"),
        completion: .names(.plans))
    private var planID: String?

    @Flag(name: .long, help: "Restore everything: the newest snapshot, the WAL archive, and the members' last writes.")
    var toEnd = false

    @OptionGroup var sources: RestoreSourceOptions

    @Flag(name: .long, help: "Promote a standby. It is refused on any other cluster.")
    var promote = false

    @Flag(name: .long, help: "Confirm that no client can write to a standby's source, or to members that cannot be stopped.")
    var fenced = false

    @Flag(name: .approveOrYes, help: "Run the restore.")
    var approve = false

    @Flag(exclusivity: .chooseLast, help: "Wait until the restore is complete.")
    var waiting = WaitFlag.wait

    @Option(name: .shortAndLong, help: .viewFormat)
    var output: ViewFormat?

    @OptionGroup(title: "Point-in-time recovery") var moment: RestoreTargetOptions
    @OptionGroup(title: "Restoring only deleted keys") var keys: UndeleteOptions
    @OptionGroup(title: "Undoing a restore") var takeBack: TakeBackOptions
    @OptionGroup var server: ServerOptions

    func validate() throws {
        guard self.name != nil else {
            throw ValidationError("Give a cluster's name. To restore files without a controller: quorate restore-files")
        }
        guard self.sources.from.count < 2 else {
            throw ValidationError(
                "Give --from once. Without it, the restore combines the backups, the spool, the replica and the members' data. To "
                    + "combine other sources, first make one snapshot of them:  quorate restore-files --snapshot-file FILE")
        }
        if self.server.meansOperator, let path = self.sources.from.first, !path.contains(":/"),
            path.contains("/") || (try? RealDisk().stat(path)) != nil || path.hasSuffix(".db")
        {
            throw ValidationError(
                "\(path) is a local file, which the operator in Kubernetes cannot read. \(Self.localFileRefusal)")
        }
        if self.keys.isGiven, let flag = self.moment.options.withoutTimeline.flags.first {
            throw ValidationError("\(flag) and --prefix cannot be combined.")
        }
        if self.keys.isGiven, self.fenced || self.promote {
            throw ValidationError("\(self.fenced ? "--fenced" : "--promote") and --prefix cannot be combined.")
        }
        if self.keys.isGiven, self.moment.timeline != nil {
            throw ValidationError("--timeline and --prefix cannot be combined. Choose the timeline with --to-time.")
        }
        if self.toEnd, self.moment.target != .latest || !self.sources.from.isEmpty || self.keys.isGiven {
            throw ValidationError("--to-end cannot be combined with another target, --from or --prefix.")
        }
        let hasTarget = self.toEnd || self.moment.target != .latest || self.moment.timeline != nil
        let hasSource = !self.sources.from.isEmpty || hasTarget || self.keys.isGiven
        try self.takeBack.validate(hasSource: hasSource, isOrder: self.plan != nil || self.approve)
        try self.requirePlanAlone()
    }

    private func requirePlanAlone() throws(ValidationError) {
        guard let plan, self.source != RestoreSource() || self.keys.isGiven else { return }
        throw ValidationError(
            "A plan includes its source and target, so it cannot be combined with --from, --prefix or a target. To run that "
                + "plan:  quorate restore \(self.cluster) --approve --plan \(plan)")
    }

    mutating func run() async throws {
        let command = self
        try await RequestCancellation.onSignal { try await command.runWithController() }
    }

    func run(in context: Context) async throws {
        // A word is a snapshot's name, unless a file has it.
        if let name = self.sources.from.first, !name.contains("/"), (try? RealDisk().stat(name)) == nil {
            let report = try await context.client.backups(of: self.cluster)
            let failure = report.isStoreUnreadable || report.isOutOfDate ? report.notes.first : nil
            if let row = report.snapshot(named: name) {
                if let failure { context.note("note: \(failure)\n") }
                var command = self
                command.sources.from = [row.uri]
                return try await command.run(in: context)
            }
            let copies = report.copies.map {
                "\nThe copy \($0.name) may have it: --from \(shellQuoted("\($0.store)/\(name).snapshot"))"
            }
            if let failure, !name.contains(".") {
                throw CommandError(.failed, "the snapshot \(name) cannot be looked up, because \(failure)\(copies.joined())")
            }
            if !self.server.meansOperator, name.hasPrefix("\(self.cluster)-"), !name.contains(".") {
                let list = "To list them:  quorate backups \(self.cluster)"
                throw CommandError(.failed, "\(self.cluster) has no snapshot \(name). \(list)\(copies.joined())")
            }
        }
        if self.server.meansOperator, let name = self.sources.from.first, !name.contains(":/") {
            throw CommandError(.usage, "\(self.cluster) has no snapshot \(name). \(Self.localFileRefusal)")
        }
        if self.keys.isGiven {
            let (from, server) = (self.sources.from.first, self.server)
            return try await UndeleteCommand(
                options: self.keys, cluster: self.cluster, from: from, moment: self.moment, isApproved: self.approve,
                server: server, plan: self.planID, format: self.format
            ).run(in: context)
        }
        if self.takeBack.cancel { return try await RestoreCancellation.run(for: self.cluster, in: context) }
        if let plan {
            let restore = try await self.find(plan, in: context)
            guard self.approve else { return try await self.show(restore, in: context) }
            return try await self.carryOut(restore, shownAs: plan, in: context)
        }
        let cluster = try await context.client.get(EtcdCluster.self, self.cluster)
        let ago = self.moment.toTime?.ago
        guard self.approve else { return try await self.preview(self.source, ago, in: context) }
        let restores = try await context.client.list(EtcdRestore.self).items
        let snapshots = try await context.client.list(EtcdSnapshot.self).items
        let request = RestoreIntent.read(
            self.source, ago: ago, of: cluster, restores: restores, snapshots: snapshots, now: context.now)
        switch request {
        case .plan(let plan):
            // A relative time stands for the target that was first shown, and not for one that was edited in later.
            let id = plan.spec.source == self.source ? plan.planID : plan.metadata.name
            let target = plan.ago == nil ? "" : ", with the target that was shown: \(plan.spec.source.target)"
            if id == plan.planID { context.note("This approves the plan \(id)\(target).\n") }
            try await self.carryOut(plan, shownAs: id, in: context)
        case .underWay(let restore):
            context.note("The same restore is already in progress: \(restore.reference). It is not repeated.\n")
            try await self.follow(restore, isOwn: false, in: context)
        case .done(let restore):
            context.note(
                "\(restore.reference) did this \(Human.age(of: restore.status.completedAt, at: context.now)) ago, "
                    + "so it is not repeated. To restore again, start with:  \(self.command(like: restore))\n"
            )
            self.print(restore, in: context)
        case .unclear(let other): throw CommandError(.unsafe, RestoreView.question(about: other))
        case .late(let plan): try await self.showAnew(plan, because: plan.status.message, in: context)
        case .new:
            let restore = try await self.order(self.source, ago, isApproved: true, in: context)
            context.note("Created \(restore.reference)\n")
            try await self.follow(restore, isOwn: true, in: context)
        }
    }

    private static let localFileRefusal = "Give --from a URI, such as those that `get es -o wide` lists."

    /// Given, as ``validate()`` made sure.
    private var cluster: String { self.name ?? "" }

    /// With `--prefix`, a plan is only the ID of a list of keys.
    private var plan: String? { self.keys.isGiven ? nil : self.planID }
    private var format: DocumentFormat? { self.output?.document }

    private func print(_ restore: EtcdRestore, in context: Context) {
        context.print(RestoreView.report(restore, now: context.now), or: restore.document, as: self.format)
    }

    private var source: RestoreSource {
        var source = RestoreSource(from: self.sources.from.first.map(RestoreSource.uri), target: self.moment.target)
        source.isUndo = self.takeBack.undo
        source.isEndOfArchive = self.toEnd
        source.isFenced = self.fenced
        source.isPromotion = self.promote
        source.options = self.moment.options
        return source
    }

    /// What shows a plan of the same. Words such as "2m" mean another moment by now, and stay what was typed.
    private func command(like restore: EtcdRestore) -> String {
        guard let ago = self.moment.toTime?.ago else { return restore.planCommand }
        var plain = restore
        plain.spec.source.target = .latest
        return "\(plain.planCommand) --to-time \(ago)"
    }

    /// Asks for a restore: an approved one, or a plan.
    /// - Parameter ago: See ``RestoreIntent/agoAnnotation``.
    private func order(
        _ source: RestoreSource, _ ago: TimeSpan?, isApproved: Bool = false, in context: Context
    ) async throws -> EtcdRestore {
        var restore = EtcdRestore(metadata: ObjectMeta(name: ""), spec: EtcdRestoreSpec(clusterRef: self.cluster))
        restore.ago = ago
        restore.spec.source = source
        restore.spec.approved = isApproved
        let (order, cluster) = (restore, self.cluster)
        return try await RequestCancellation.unbroken {
            try await context.client.create(order, for: cluster, at: context.now)
        }
    }

    /// Shows each phase of an approved restore, and its report at the end.
    /// - Parameter isOwn: Whether this command gave the order, and takes it back on Ctrl-C.
    private func follow(_ restore: EtcdRestore, isOwn: Bool, in context: Context) async throws {
        guard self.waiting == .wait else {
            let text =
                "\(restore.reference) approved. Any old members serve until the restore stops them; to wait for the end:  "
                + "quorate restore \(self.cluster) --approve --plan \(restore.metadata.name)"
            return context.print([text], or: restore.document, as: self.format)
        }
        let end = try await RequestCancellation.guarding(restore, isOwn: isOwn, in: context) { () async throws -> EtcdRestore in
            var progress = Progress(context: context, title: restore.reference)
            while true {
                let seen = try await context.client.get(EtcdRestore.self, restore.metadata.name)
                if seen.isOver { return seen }
                // The controller has not seen the approval yet.
                if seen.status.phase != .awaitingApproval { progress.show(seen.status.phase.rawValue, seen.status.message) }
                try await context.clock.sleep(for: Progress.interval)
            }
        }
        if end.status.reason == OneTimeRequests.Refusal.outdated.rawValue {
            return try await self.showAnew(end, because: end.status.message, in: context)
        }
        self.print(end, in: context)
        if end.status.phase == .failed { throw CommandError(.failed, "\(end.reference): \(end.status.message)") }
    }

    // MARK: Plans

    private func find(_ plan: String, in context: Context) async throws -> EtcdRestore {
        let restore = try await context.client.find(EtcdRestore.self, EtcdRestore.name(ofPlan: plan))
        if let restore, restore.spec.clusterRef == self.cluster { return restore }
        throw CommandError(
            .usage, "\(self.cluster) has no plan \(plan); to create one:  quorate restore \(self.cluster)")
    }

    /// Approves a plan, and follows it to its end.
    /// - Parameter id: The ID of the plan that the user saw. If the request has another one now, that is shown instead.
    private func carryOut(_ plan: EtcdRestore, shownAs id: String, in context: Context) async throws {
        let name = plan.metadata.name
        if plan.spec.approved {
            context.note("\(plan.reference) was already approved, so it is not repeated.\n")
            return try await self.follow(plan, isOwn: false, in: context)
        }
        if plan.isOver { return try await self.showAnew(plan, because: plan.status.message, in: context) }
        if let end = plan.end, end <= context.now {
            return try await self.showAnew(plan, because: "It expired at \(end).", in: context)
        }
        // Earlier versions printed the name alone, which still approves a request that was never edited.
        let isUnedited = (plan.status.basis.map { $0.generation ?? 1 } ?? plan.metadata.generation) <= 1
        guard plan.planID == id || id == name && isUnedited, !plan.hasStalePlan else {
            context.note(
                "\(plan.reference) was edited or replaced, so \(id) is not its current plan. This is what it would do now.\n")
            return try await self.show(plan, in: context)
        }
        // The version makes the approval fail if the request is edited in between. Until there is a plan, progress changes it.
        let version = plan.status.basis == nil ? "" : #""metadata":{"resourceVersion":"\#(plan.metadata.resourceVersion)"},"#
        let approved = try await RequestCancellation.unbroken {
            try await context.client.patch(EtcdRestore.self, name, #"{\#(version)"spec":{"approved":true}}"#)
        }
        try await self.follow(approved, isOwn: true, in: context)
    }

    /// Shows what a restore would do, and how to approve exactly that.
    private func show(_ restore: EtcdRestore, in context: Context) async throws {
        guard !restore.spec.approved, !restore.isOver else {
            context.note("\(restore.reference)  \(restore.status.phase.rawValue)\n")
            return self.print(restore, in: context)
        }
        let plan = try await self.proposal(restore, in: context)
        let cluster = try await context.client.get(EtcdCluster.self, self.cluster)
        context.print(
            RestoreView.proposal(for: cluster, by: plan, now: context.now, isWide: self.output == .wide), or: plan.document,
            as: self.format)
        throw CommandError.preview("Nothing was done. \(RestoreView.approval(of: plan))")
    }

    /// Shows what a plan that is no longer carried out comes to now.
    private func showAnew(_ old: EtcdRestore, because reason: String, in context: Context) async throws {
        let source = old.spec.requestedSource
        // The request was a rescue, which a cluster that has recovered does not need.
        if (old.status.basis?.isQuorate ?? old.status.hadQuorum) == false, source.target == .latest, source.from == nil,
            !source.isUndo,
            try await context.client.get(EtcdCluster.self, self.cluster).condition(.quorate)?.status == .true
        {
            throw CommandError(.unsafe, "\(old.reference): \(reason)\n\(self.cluster) has quorum, and needs no restore.")
        }
        context.note("\(old.reference): \(reason)\nThis is what the same restore would do now.\n")
        try await self.preview(source, old.ago, in: context)
    }

    /// Ctrl-C withdraws the new plan. A later `--approve` would otherwise run it, although nobody has seen it.
    private func preview(_ source: RestoreSource, _ ago: TimeSpan?, in context: Context) async throws {
        let restore = try await self.order(source, ago, in: context)
        try await RequestCancellation.guarding(restore, in: context) { try await self.show(restore, in: context) }
    }

    /// Waits for the preview, however long it takes. The controller cancels one that has stalled.
    private func proposal(_ restore: EtcdRestore, in context: Context) async throws -> EtcdRestore {
        let start = context.now
        var progress = Progress(context: context, title: restore.reference)
        while true {
            let seen = try await context.client.get(EtcdRestore.self, restore.metadata.name)
            switch seen.status.phase {
            case .failed: throw CommandError(.failed, "\(restore.reference): \(seen.status.message)")
            case .awaitingApproval where seen.status.report != nil && !seen.hasStalePlan: return seen
            default: progress.show(seen.status.phase.rawValue, seen.status.message)
            }
            // In Kubernetes the API responds even if no operator runs, and then nothing marks the request as expired.
            if seen.status.message.isEmpty || seen.hasStalePlan, let end = seen.end, end <= context.now {
                throw CommandError(
                    .failed,
                    "the controller has not started the preview by \(end); to check again:  quorate describe er "
                        + restore.metadata.name)
            }
            // A preview from a warm replica is ready within a few polls.
            try await context.clock.sleep(for: context.now - start < .seconds(3) ? .milliseconds(100) : Progress.interval)
        }
    }
}

extension RestoreSource {
    /// The controller may run in another directory: a path becomes a whole one, a URI stays.
    static func uri(of text: String) -> String {
        if text.contains("://") { return text }
        return SnapshotLocation(path: absolutePath(text)).uri
    }
}
