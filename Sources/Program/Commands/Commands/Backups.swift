internal import ArgumentParser
internal import Backups
internal import Client
internal import ClusterState
internal import Platform
internal import Recovery
internal import Resources
internal import Workers

struct BackupsCommand: ControllerCommand {
    static let configuration = CommandConfiguration(
        commandName: "backups",
        abstract: "List a cluster's backups and its recovery window.",
        discussion: """
            Shows any problems, the points in time that can be restored, the commands to restore them, and the newest \
            snapshots. -o wide lists every snapshot with its URI, the retention rules that keep it, and its expiry.

            What only a changed retention policy would remove is kept for 24 hours. --apply-retention lists it, asks for \
            confirmation unless --approve is given, and ends that grace period in the store and its copies.

            Retention never removes the backups of a predecessor: an earlier cluster of the same name whose data this one does \
            not have. --remove-predecessors lists them, asks for confirmation unless --approve is given, and has the controller \
            remove them with their WAL archives.

            If an external cluster was restored or replaced without restore-host, retention keeps all its earlier backups. \
            --accept-rollback, with the ID from the RollbackDetected condition, lets retention remove them, which it may \
            do at once.

            If a backup store has lost all its files, as when its volume is not mounted, nothing is written to it. \
            --accept-empty-store begins again there, with a new snapshot.

            --pin keeps a snapshot until --unpin, in the store and its copies. --remove shows the points in time that need a \
            snapshot, asks for confirmation unless --approve is given, and removes it from the first store.

            Without one of these flags, the command changes nothing. A backup store is listed without a controller.

            Examples:
              quorate backups orders
              quorate backups orders -o json
              quorate backups s3://backups/default/orders
              quorate backups orders --pin orders-20261122t230000z
              quorate backups orders --remove orders-20261122t230000z
              quorate backups orders --apply-retention
              quorate backups orders --remove-predecessors
              quorate backups control-plane --accept-rollback 6b02f7d35a80c2e4
              quorate backups orders --accept-empty-store
            """)

    @Argument(
        help: ArgumentHelp("A cluster, or a backup store as a path with a slash or a URI.", valueName: "cluster-or-store"),
        completion: .names(.clusters), transform: { try ClusterOrStore($0) })
    var target: ClusterOrStore

    @Option(name: .shortAndLong, help: .viewFormat)
    var output: ViewFormat?

    @Option(name: .long, help: ArgumentHelp("Keep this snapshot, whatever the retention rules say.", valueName: "snapshot"))
    var pin: String?

    @Option(name: .long, help: ArgumentHelp("Let retention remove this snapshot again.", valueName: "snapshot"))
    var unpin: String?

    @Option(name: .long, help: ArgumentHelp("Remove this snapshot, after a preview.", valueName: "snapshot"))
    var remove: String?

    @Flag(name: .long, help: "Remove the backups of earlier clusters of this name.")
    var removePredecessors = false

    @Flag(name: .long, help: "Remove now what a changed retention policy would remove after 24 hours.")
    var applyRetention = false

    @Flag(name: .approveOrYes, help: "With --remove, --remove-predecessors or --apply-retention: do not ask for confirmation.")
    var yes = false

    @Option(name: .long, help: ArgumentHelp("Let the backups from before this rollback expire.", valueName: "id"))
    var acceptRollback: String?

    @Flag(name: .long, help: "Write to a backup store that has lost all its files.")
    var acceptEmptyStore = false

    @OptionGroup(title: "Reading a store") var keyring: IdentityOptions
    @OptionGroup var server: ServerOptions

    private var name: String { if case .cluster(let name) = self.target { name } else { "" } }

    func validate() throws {
        if self.yes, !self.removePredecessors, !self.applyRetention, self.remove == nil {
            throw ValidationError("--approve requires --remove-predecessors, --remove or --apply-retention.")
        }
        let given = [
            ("--pin", self.pin != nil), ("--unpin", self.unpin != nil), ("--remove", self.remove != nil),
            ("--remove-predecessors", self.removePredecessors), ("--accept-rollback", self.acceptRollback != nil),
            ("--accept-empty-store", self.acceptEmptyStore), ("--apply-retention", self.applyRetention),
            ("--output", self.output != nil),
        ].filter(\.1).map(\.0)
        if given.count > 1 { throw ValidationError("\(given[0]) takes no \(given[1]).") }
        if case .store = self.target {
            guard let flag = given.first, self.output == nil else { return }
            throw ValidationError("\(flag) needs a cluster, not a store.")
        }
        if let flag = self.keyring.words.first { throw ValidationError("\(flag) is for a store, not a cluster.") }
    }

    mutating func run() async throws {
        guard case .store(let path) = self.target else { return try await self.runWithController() }
        let (access, output) = (try self.keyring.open(), Output.standard())
        // There is nothing else to show, so a store that is only slow is still waited for.
        if SnapshotLocation.isInBucket(path),
            let cause = await StoreOutage.cause(in: { () throws(BackupError) in try access.opener.files(ofStore: path) })
        {
            let lines = ["The backup store \(path) is unavailable (\(cause)). Still trying."]
            for line in lines + access.alternatives(to: path, asksStore: false) { output.note("\(line)\n") }
        }
        try access.namingAlternatives(to: path) {
            let source = try output.run { _ throws(RecoveryError) in try BackupSource(listing: path, disk: access.disk) }
            let listing = try source.map { source -> StoreListing in
                let stores = AssessedStore.all(in: try access.ownBackups(in: source, at: path), at: path, access)
                let problems = stores.flatMap { store in
                    store.findings.filter { $0.severity != .info }.map { "\(store.title): \($0.message)" }
                }
                return StoreListing(path, planners: stores.map(\.planner), problems: problems)
            }
            guard let listing else {
                throw CommandError(.failed, "\(path) is not a backup store: it has no snapshot and no WAL archive")
            }
            output.print(listing.lines(isWide: self.output == .wide), or: listing.document, as: self.output?.document)
        }
    }

    func run(in context: Context) async throws {
        let keeping = SnapshotKeeping(cluster: self.name, context: context)
        if let name = self.pin ?? self.unpin { return try await keeping.setPinned(self.pin != nil, name) }
        if let remove { return try await keeping.remove(remove) { try self.confirm(in: context) } }
        if self.applyRetention { return try await keeping.applyRetention { try self.confirm(in: context) } }
        if self.removePredecessors { return try await self.requestRemoval(in: context) }
        if let id = self.acceptRollback { return try await self.accept(rollback: id, in: context) }
        if self.acceptEmptyStore { return try await self.acceptStore(in: context) }
        let report = try await context.client.backups(of: self.name)
        // `print` adds the caller's options to the commands in a text. A document needs them in its values.
        if let format = self.output?.document { return context.write(format.text(of: context.caller.adapt(report).document)) }
        let spec = try await context.client.get(EtcdCluster.self, self.name).effective.spec
        context.print(
            BackupsView.lines(
                report, of: self.name, hasArchive: spec.backup?.archive != nil, isWide: self.output == .wide,
                style: context.terminal.style))
    }

    private func accept(rollback id: String, in context: Context) async throws {
        let cluster = try await context.client.get(EtcdCluster.self, self.name)
        guard let pending = cluster.status.rollbackID else {
            return context.print("\(cluster.reference): there is no rollback to accept")
        }
        if let writer = cluster.status.backup.writer, writer.isPassive {
            throw CommandError(.failed, "nothing was accepted: this controller stands by. Run this command on \(writer.host)")
        }
        guard pending == id else {
            throw CommandError(
                .unsafe, "nothing was accepted: the last rollback is not \(id). To see it:  quorate describe \(self.name)")
        }
        try await context.client.annotate(self.name, [(RollbackAcceptance.annotation, id)])
        context.print("\(cluster.reference): rollback accepted; retention now applies to the earlier backups")
    }

    private func acceptStore(in context: Context) async throws {
        let cluster = try await context.client.get(EtcdCluster.self, self.name)
        // A standby reports another store as the reason why it cannot take over.
        let reasons = [Problem.storeMissing.reason, Problem.leaseUnavailable.reason]
        guard cluster.status.conditions.contains(where: { $0.kind == .backupReady && reasons.contains($0.reason) }) else {
            if let copy = cluster.status.backup.copies.first(where: { $0.reason == Problem.copyMissing.reason }) {
                throw CommandError(
                    .failed,
                    "nothing was accepted: only the copy \(copy.name) is missing. To fill it again, give it another name in "
                        + "spec.backup.copies")
            }
            return context.print("\(cluster.reference): its backup store is not missing")
        }
        let lost = EmptyStoreAcceptance.value(for: cluster.status.backup.lastSnapshot)
        try await context.client.annotate(self.name, [(EmptyStoreAcceptance.annotation, lost)])
        context.print("\(cluster.reference): empty store accepted; backups begin again with a new snapshot")
    }

    private func confirm(in context: Context) throws(CommandError) {
        try context.confirm("Remove?", isApproved: self.yes, refusal: "nothing was removed")
    }

    private func requestRemoval(in context: Context) async throws {
        let cluster = try await context.client.get(EtcdCluster.self, self.name)
        let report = try await context.client.backups(of: self.name)
        let rows = (report.others + report.snapshots).filter { $0.keptBy == [BackupRow.predecessor] }
        guard !rows.isEmpty else {
            for note in report.notes { context.note("note: \(note)\n") }
            return context.print("\(cluster.reference): no snapshot of a predecessor is listed")
        }
        guard report.snapshots.contains(where: { $0.keptBy != [BackupRow.predecessor] }) else {
            throw CommandError(
                .unsafe, "nothing was removed: \(self.name) has no snapshot of its own; run:  quorate snapshot \(self.name)")
        }
        context.print(BackupsView.removal(of: rows))
        if report.others.contains(where: { $0.keptBy == [BackupRow.predecessor] }) {
            context.note("Make sure that their cluster is gone. One whose controller is only down looks the same from here.\n")
        }
        try self.confirm(in: context)
        let text = BackupRemovalRequest.text(for: cluster.metadata, removing: rows)
        try await context.client.annotate(self.name, [(BackupRemovalRequest.annotation, text)])
        context.print("\(cluster.reference): removal requested; to check it:  quorate backups \(self.name)")
    }
}
