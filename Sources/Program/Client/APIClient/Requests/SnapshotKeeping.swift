internal import Platform
package import Resources

/// Pins, unpins and removes snapshots of a cluster, through its annotations.
package struct SnapshotKeeping {
    /// How long the controller may take to change the backup store.
    private static let timeout = Duration.seconds(60)

    package let cluster: String
    let context: Context

    package init(cluster: String, context: Context) {
        self.cluster = cluster
        self.context = context
    }

    package func setPinned(_ isPinned: Bool, _ name: String) async throws {
        let report = try await self.context.client.backups(of: self.cluster)
        let object = try await self.context.client.get(EtcdCluster.self, self.cluster)
        let copied = report.pendingRemovals.flatMap(\.snapshots).first { $0.name == PinRequest.snapshotName(name) }?.name
        if isPinned, let copied, report.snapshot(named: copied) == nil {
            try await self.request(copied, isPinned: true)
            return self.context.print("\(copied) is only in a copy; its pin is requested, and retention keeps it")
        }
        // A copy may have a pinned snapshot that the first store has lost.
        let isRequested =
            !isPinned
            && (PinRequest(in: object.metadata).pinned.contains(PinRequest.snapshotName(name))
                || object.status.backup.findings.contains { $0.reason == Problem.pinnedSnapshotUnusable.reason })
        let name = isRequested ? PinRequest.snapshotName(name) : try self.row(copied ?? name, in: report).name
        if !isPinned, object.status.backup.completedUnpins.contains(name), report.snapshot(named: name)?.isPinned == true {
            // An unpin is carried out once, so the controller must first see the earlier one withdrawn.
            try await self.request(name, isPinned: true)
            try await self.wait(for: "\(name) is still pinned") { _ in
                try await !self.writersObject().status.backup.completedUnpins.contains(name)
            }
        }
        try await self.request(name, isPinned: isPinned)
        try await self.awaitPin(name, isPinned: isPinned)
        self.context.print(isPinned ? "\(name) is pinned" : "\(name) is unpinned; retention may remove it at once")
        if !isPinned, let note = SpecFileNote(object.metadata.annotations[SpecFileNote.annotation]), note.pins.contains(name) {
            self.context.note("warning: \(note.file) still pins it. Remove the pin there, on every host that has this spec.\n")
        }
    }

    /// The cluster's object, if this controller is the one that writes its backups.
    private func writersObject() async throws -> EtcdCluster {
        let object = try await self.context.client.get(EtcdCluster.self, self.cluster)
        if let writer = object.status.backup.writer, writer.isPassive {
            throw CommandError(.failed, "nothing was changed: this controller stands by. Run this command on \(writer.host)")
        }
        return object
    }

    package func request(_ name: String, isPinned: Bool) async throws {
        var request = PinRequest(in: try await self.writersObject().metadata)
        request.set(name, isPinned: isPinned)
        try await self.context.client.annotate(self.cluster, request.annotations)
    }

    /// Returns once the backup store has the change.
    package func awaitPin(_ name: String, isPinned: Bool) async throws {
        try await self.wait(for: "\(name) is not \(isPinned ? "pinned" : "unpinned") in the backup store yet") { report in
            report.snapshot(named: name)?.isPinned ?? false == isPinned
        }
    }

    /// Shows what would be lost, and removes a snapshot from the first store once `confirm` has returned.
    package func remove(_ name: String, confirm: () throws -> Void) async throws {
        let object = try await self.context.client.get(EtcdCluster.self, self.cluster)
        let report = try await self.context.client.backups(of: self.cluster)
        let row = try self.row(name, in: report)
        if let refusal = self.refusal(toRemove: row, report, object) {
            throw CommandError(.unsafe, "nothing was removed: \(refusal)")
        }
        self.context.print(BackupsView.removal(ofOnly: row, copies: report.copies.map(\.name)))
        try confirm()
        let text = BackupRemovalRequest.text(for: object.metadata, removingOnly: row)
        try await self.context.client.annotate(self.cluster, [(BackupRemovalRequest.annotation, text)])
        try await self.wait(for: "\(row.name) is not removed yet") { $0.snapshot(named: row.name) == nil }
        self.context.print("\(row.name) is removed")
    }

    /// Shows the pending removals, and ends their grace periods once `confirm` has returned.
    package func applyRetention(confirm: () throws -> Void) async throws {
        let object = try await self.writersObject()
        var pending: [PendingRemovalReport] = []
        try await self.wait(for: "nothing was removed: the changed policy is not recorded yet, so a store may refuse writes") {
            report in
            let failing = report.copies.filter { $0.ready == .false }.map(\.name)
            pending = report.pendingRemovals.filter { $0.summary.id != nil || !failing.contains($0.summary.copy ?? "") }
            return pending.allSatisfy { $0.summary.id != nil }
        }
        for removal in object.status.backup.pendingRemovals where !pending.contains(where: { $0.summary.copy == removal.copy })
        {
            if let copy = removal.copy {
                self.context.note("note: the copy \(copy) cannot be read or written, and is left out\n")
            }
        }
        guard !pending.isEmpty else { return self.context.print("\(object.reference): no removal is pending") }
        // An approval would outlast the pause, and take effect at a time that nobody has chosen.
        let isPinBlocked = object.status.blocked.contains { $0.action == PinRequest.blockedAction }
        guard !isPinBlocked, !object.spec.paused, object.status.backup.verification?.damage == nil else {
            throw CommandError(
                .unsafe, "nothing was removed: retention is paused. To see why:  quorate backups \(self.cluster)")
        }
        // The user may believe that the newer spec's retention is the one that applies.
        let annotations = object.metadata.annotations
        if let problem = annotations[SpecRefusal.annotation]
            ?? SpecFileNote(annotations[SpecFileNote.annotation])?.problem?.message
        {
            throw CommandError(.unsafe, "nothing was removed, because the cluster's latest spec is not applied: \(problem)")
        }
        self.context.print(["These backups will be removed now. This cannot be undone."] + BackupsView.pending(pending))
        try confirm()
        let ids = pending.compactMap(\.summary.id)
        try await self.context.client.annotate(self.cluster, [(PendingRemoval.approvalAnnotation, ids.joined(separator: " "))])
        let uris = Set(pending.flatMap(\.snapshots).map(\.uri))
        var isChanged = false
        try await self.wait(for: "the removal is approved, but not complete") { report in
            let rows = report.snapshots.filter { uris.contains($0.uri) }
            isChanged = !report.pendingRemovals.isEmpty || !rows.isEmpty
            return !report.pendingRemovals.contains { ids.contains($0.summary.id ?? "") }
                && !rows.contains(where: \.keptBy.isEmpty)
        }
        guard !isChanged else {
            throw CommandError(.failed, "some of these backups are still kept. To see why:  quorate backups \(self.cluster)")
        }
        self.context.print("\(object.reference): the new retention is in force")
    }

    private func refusal(toRemove row: BackupRow, _ report: BackupReport, _ object: EtcdCluster) -> String? {
        if row.isPinned || PinRequest(in: object.metadata).pinned.contains(row.name) {
            return "it is pinned. To unpin it:  quorate backups \(self.cluster) --unpin \(row.name)"
        }
        if row == report.snapshots.last { return "it is the newest snapshot. Take another:  quorate snapshot \(self.cluster)" }
        if object.status.backup.restoreSnapshots.contains(row.name) {
            if let until = object.status.lastRestore?.skippedBackups.first(where: { $0.clusterID == row.clusterID })?.keptUntil
            {
                return "it leads to writes that a restore has left out, and is kept until \(until)"
            }
            return "a restore needs it. To cancel that:  quorate restore \(self.cluster) --cancel"
        }
        if row.keptBy == [BackupRow.predecessor] { return "it is a predecessor's. Use --remove-predecessors" }
        if row.keptBy == [RollbackAcceptance.keptBy] { return "it is from before a rollback that was not accepted" }
        if let writer = object.status.backup.writer, writer.isPassive { return "run this command on \(writer.host)" }
        return object.spec.paused ? "the cluster is paused" : nil
    }

    private func row(_ name: String, in report: BackupReport) throws(CommandError) -> BackupRow {
        guard !report.isStoreUnreadable, !report.isOutOfDate else {
            throw CommandError(.failed, "nothing was changed: \(report.notes.first ?? "the backup store cannot be read")")
        }
        guard let row = report.snapshot(named: name) else {
            throw CommandError(
                .failed, "\(self.cluster) has no snapshot \(name). To list them:  quorate backups \(self.cluster)")
        }
        return row
    }

    private func wait(for problem: String, until isDone: (BackupReport) async throws -> Bool) async throws {
        let start = self.context.clock.uptime()
        while true {
            let report = try await self.context.client.backups(of: self.cluster)
            if !report.isStoreUnreadable, !report.isOutOfDate, try await isDone(report) { return }
            guard self.context.clock.uptime() - start < Self.timeout else {
                throw CommandError(
                    .failed, "\(problem). The controller keeps trying; to see why:  quorate describe ec \(self.cluster)")
            }
            try await self.context.clock.sleep(for: .seconds(1))
        }
    }
}

extension BackupReport {
    /// - Parameter name: A snapshot's name, its file's name, or its URI.
    package func snapshot(named name: String) -> BackupRow? {
        self.snapshots.first { [$0.name, "\($0.name).snapshot", $0.uri].contains(name) }
    }
}
