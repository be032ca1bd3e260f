internal import Backups
package import ClusterState
internal import Platform
package import Resources

/// Says what there is to restore a cluster from, and what of it will go. Pure, and from the same ``BackupCatalog`` as restores
/// and retention.
package enum BackupAccount {
    /// - Parameters:
    ///   - input: What `decide` would be given now.
    ///   - clusters: The clusters in the state store, whose backups are not offered for removal.
    ///   - obstacles: Why other clusters' snapshots must be kept, by their uid, as far as reading the store has shown.
    package static func report(
        _ input: DecisionInput, among clusters: [EtcdCluster] = [], obstacles: [String: String] = [:]
    ) -> BackupReport {
        var builder = DecisionBuilder(self.withoutSpool(input))
        builder.backups { $0.measureArchive() }
        var report = BackupReport(time: input.now)
        report.isExternal = input.cluster.spec.external != nil
        report.findings = input.cluster.status.backup.findings
        report.copies = input.cluster.status.backup.copies
        report.isOutOfDate = input.observed.storeTrouble != nil
        guard let listing = input.observed.snapshots else {
            report.isStoreUnreadable = true
            report.notes = [builder.unreadableStore]
            return report
        }
        report.others = listing.others.map(BackupRow.init)
        report.damaged = listing.damageByFile.sorted { $0.key < $1.key }.map { DamagedSnapshot(name: $0.key, reason: $0.value) }
        let catalog = BackupCatalog(input.observed, builder.status, includesSpool: true)
        self.addDamage(catalog, builder, to: &report)
        self.addSnapshots(catalog, builder, among: clusters, obstacles, to: &report)
        self.addVerifications(builder, to: &report)
        self.addPause(builder, to: &report)
        report.pendingRemovals = builder.pendingRemovals
        self.addDependentPoints(catalog, pinned: listing.pinned, to: &report)
        let points = builder.restorablePoints(input.observed, includesSpool: true)
        for place in report.snapshots.indices {
            report.snapshots[place].unusableReason = points.catalog.unusableReason(of: report.snapshots[place].name)
        }
        self.addTimes(points, builder, to: &report)
        if let newest = points.catalog.usableSnapshots.last { report.newestCommand = self.command(builder, from: newest.name) }
        self.addMissingIdentities(builder, to: &report)
        self.addNotes(builder, to: &report)
        return report
    }

    private static func command(_ builder: DecisionBuilder, to time: Timestamp? = nil, from snapshot: String? = nil) -> String {
        let source = RestoreSource(target: time.map { .time($0) } ?? .latest)
        guard builder.spec.external == nil else { return builder.externalRestoreCommand(for: source) }
        var restore = EtcdRestore(metadata: ObjectMeta(name: ""), spec: EtcdRestoreSpec(clusterRef: builder.name))
        restore.spec.source = source
        restore.spec.source.from = snapshot
        return restore.planCommand
    }

    /// Adds what verification found damaged, and the damage in the WAL archive of the backup store.
    private static func addDamage(_ catalog: BackupCatalog, _ builder: DecisionBuilder, to report: inout BackupReport) {
        for snapshot in catalog.timelines.flatMap(\.damagedSnapshots) {
            let reason = builder.status.backup.verification?[snapshot.name]?.message ?? ""
            report.damaged.append(DamagedSnapshot(name: snapshot.name, reason: reason))
        }
        let gaps = builder.catalog.timelines.flatMap(\.gaps).filter { $0.cause == .damagedArchive }
        report.damaged += gaps.map { DamagedSnapshot(name: DamagedSnapshot.archiveName, reason: $0.message) }
    }

    /// The input as the reconciler sees it, whose listing has only the store's segments.
    private static func withoutSpool(_ input: DecisionInput) -> DecisionInput {
        var input = input
        let paths = ClusterPaths(input.cluster)
        if paths.backups.isInBucket {
            input.observed.archives.segments.removeAll { !SnapshotLocation.isInBucket($0.directory) }
        } else {
            input.observed.archives.segments.removeAll { $0.directory.hasPrefix(paths.spool) }
        }
        return input
    }

    // MARK: What goes when

    private static func addSnapshots(
        _ catalog: BackupCatalog, _ builder: DecisionBuilder, among clusters: [EtcdCluster], _ obstacles: [String: String],
        to report: inout BackupReport
    ) {
        let snapshots = catalog.intactSnapshots
        guard let retention = builder.retention else {
            report.snapshots = snapshots.map(BackupRow.init)
            return
        }
        let counted = builder.catalogUnderRetention
        let verdicts = retention.verdicts(in: counted)
        let runs = builder.snapshotRuns
        report.nextRun = runs?.next
        func forecast(_ rules: Retention) -> [Timestamp?] {
            guard let runs else { return verdicts.map { _ in nil } }
            var forecast = RetentionForecast(rules, next: runs.next, following: runs.following)
            return forecast.ends(of: counted.verdicts(of: rules, pinned: builder.pins))
        }
        var ends = forecast(retention.record.policy.rules)
        if let change = retention.record.change {
            let deadline = change.deadline ?? builder.now + PendingRemoval.gracePeriod
            for (index, earlier) in forecast(retention.effectiveRules).enumerated() where verdicts[index].isKept {
                let end = retention.isHeldByChange(verdicts[index].snapshot) ? deadline : min(earlier ?? deadline, deadline)
                ends[index] = verdicts[index].reasons.isEmpty ? end : ends[index].map { max($0, end) }
            }
        }
        // One that is taken by hand counts as any other.
        let next = self.next(after: verdicts.map(\.snapshot), of: builder.status.currentTimeline, at: runs?.next ?? builder.now)
        var later = builder.input.original
        later.observed.snapshots?.snapshots.append(next)
        // The grace period may end before that.
        let isChangeOver = runs.flatMap { runs in retention.record.change?.deadline.map { $0 <= runs.next } } ?? false
        let laterVerdicts = retention.verdicts(in: DecisionBuilder(later).catalogUnderRetention)
        let kept = Set(laterVerdicts.filter { isChangeOver ? !$0.reasons.isEmpty : $0.isKept }.map(\.snapshot.uri))
        report.snapshots = zip(verdicts, ends).map { verdict, end in
            var row = BackupRow(verdict.snapshot)
            row.keptBy = verdict.reasons.map(\.field) + (verdict.isInGracePeriod ? [PendingRemoval.keptBy] : [])
            if verdict.isKeptByAncestor {
                row.keptBy.append("ancestor")
                return row
            }
            if !verdict.isKept, builder.status.backup.restoreSnapshots.contains(row.name) {
                row.keptBy = ["restore"]
                return row
            }
            row.isRemovedNext = !kept.contains(row.uri) && !(isChangeOver && verdict.isInGracePeriod)
            row.keptUntil = row.isRemovedNext && verdict.isKept ? runs?.next : end
            // It stays for as long as an older snapshot does.
            if verdict.reasons == [.recoveryWindow], !row.isRemovedNext { row.keptUntil = nil }
            return row
        }
        var removable: [SnapshotManifest] = []
        var found: [String: String?] = obstacles
        for snapshot in builder.lineage.predecessors {
            let (labels, listing) = (snapshot.labels, builder.input.observed.snapshots)
            let obstacle: String? = found[labels.uid] ?? labels.removalObstacle(for: builder.cluster, among: clusters, listing)
            found.updateValue(obstacle, forKey: labels.uid)
            if let obstacle {
                if !report.notes.contains(obstacle) { report.notes.append(obstacle) }
            } else {
                removable.append(snapshot)
            }
        }
        let (judged, predecessors) = (Set(verdicts.map(\.snapshot.uri)), Set(removable.map(\.uri)))
        let held = builder.heldTimelines
        func labelled(_ row: BackupRow) -> BackupRow {
            var row = row
            if held.contains(row.clusterID) { row.keptBy = [RollbackAcceptance.keptBy] }
            if predecessors.contains(row.uri) { row.keptBy = [BackupRow.predecessor] }
            return row
        }
        let inherited = snapshots.filter { !judged.contains($0.uri) }.map { labelled(BackupRow($0)) }
        report.snapshots.insert(contentsOf: inherited, at: 0)
        report.others = report.others.map(labelled)
        if let notice = builder.notice(ofPredecessors: removable) { report.notes.append(notice) }
        report.notes += builder.formerNameNotices(among: clusters)
        if let notice = builder.rollbackNotice { report.notes.append(notice) }
    }

    /// What the removal of each snapshot would lose. The first one of a range of the WAL archive takes the WAL up to the next
    /// one with it.
    private static func addDependentPoints(_ catalog: BackupCatalog, pinned: Set<String>, to report: inout BackupReport) {
        var points: [String: RecoveryWindow] = [:]
        for timeline in catalog.timelines {
            for snapshot in timeline.snapshots {
                let time = timeline.time(of: snapshot)
                let range = timeline.ranges.first { ($0.after...$0.last).contains(snapshot.lastEntry) }
                guard range == nil || range?.snapshots.first?.name == snapshot.name else { continue }
                let end = range?.snapshots.dropFirst().first.map(timeline.time) ?? range?.windows.last?.upperBound ?? time
                points[snapshot.name] = RecoveryWindow(
                    earliest: min(time, range?.windows.first?.lowerBound ?? time), latest: max(time, end))
            }
        }
        for place in report.snapshots.indices {
            report.snapshots[place].dependentPoints = points[report.snapshots[place].name]
            report.snapshots[place].isPinned = pinned.contains(report.snapshots[place].name)
        }
    }

    /// When each snapshot was last verified.
    private static func addVerifications(_ builder: DecisionBuilder, to report: inout BackupReport) {
        guard let known = builder.status.backup.verification else { return }
        for place in report.snapshots.indices {
            guard let proof = known[report.snapshots[place].name], proof.result.isGood else { continue }
            report.snapshots[place].verifiedAt = proof.time
        }
    }

    /// While retention waits for a verification or a person, no removal has a date. A finding names an unresolved pin.
    private static func addPause(_ builder: DecisionBuilder, to report: inout BackupReport) {
        if let notice = builder.status.backup.verification?.disabledNotice {
            report.notes.append(notice)
        } else if let damage = builder.status.backup.verification?.damage {
            report.notes.append("\(damage.snapshot) is damaged: no snapshot is removed until a newer one has been verified")
        } else if builder.unresolvedPins.isEmpty {
            return
        }
        for place in report.snapshots.indices {
            report.snapshots[place].isRemovedNext = false
            report.snapshots[place].keptUntil = nil
        }
    }

    /// The snapshot that is taken next, as far as retention looks at it.
    private static func next(
        after snapshots: [SnapshotManifest], of clusterID: String?, at time: Timestamp
    ) -> SnapshotManifest {
        SnapshotManifest(
            name: "", uri: "", labels: SnapshotLabels(cluster: "", clusterID: clusterID ?? "", member: "", takenAt: time),
            sizeBytes: 0, sha256: "",
            contents: SnapshotContents(
                revision: .max, compactRevision: 0, raftIndex: .max, raftTerm: 0, keys: 0, rows: 0, members: []),
            previous: "", number: (snapshots.map(\.number).max() ?? 0) + 1)
    }

    // MARK: What can be restored

    private static func addTimes(_ points: RestorablePoints, _ builder: DecisionBuilder, to report: inout BackupReport) {
        let parts = self.parts(of: points)
        // An external cluster is restored without the controller, so its commands cannot read the spool.
        report.stretches = (report.isExternal ? self.parts(of: builder.storedPoints) : parts).periods.map {
            RestorableStretch(earliest: $0.earliest, latest: $0.latest, command: self.command(builder, to: $0.latest))
        }
        guard var window = parts.all.first else { return }
        for part in parts.all.dropFirst() {
            // Snapshots are named by the second.
            if part.earliest.seconds > window.latest.seconds {
                report.gaps.append(RecoveryWindow(earliest: window.latest, latest: part.earliest))
            }
            window.latest = max(window.latest, part.latest)
        }
        report.window = window
        // A period without a whole second is not listed, so one gap may join archived times and lost ones.
        let archived = points.archivedTimes
        report.revisionOnly = report.gaps.filter { gap in
            archived.contains { $0.lowerBound.seconds <= gap.earliest.seconds && gap.latest <= $0.upperBound.roundedUp }
        }
        guard builder.spec.backup?.archive != nil || ClusterPaths(builder.cluster).backups.isInBucket else { return }
        // While the store cannot be listed, what the status said of it last still holds.
        let recorded = builder.status.backup.recoveryWindow.map { Timestamp(seconds: $0.latest.seconds) }
        let own = self.parts(of: builder.storedPoints)
        guard let end = (own.periods.map(\.latest) + [recorded, own.all.first?.latest].compactMap(\.self)).max() else { return }
        // After an outage, a snapshot can reach the store while the WAL before it is still only in the spool.
        let stored = own.all.map(\.latest).filter { time in
            !parts.periods.contains { max($0.earliest, end) < min($0.latest, time) }
        }.reduce(end, max)
        report.stored = RecoveryWindow(earliest: min(window.earliest, stored), latest: min(window.latest, stored))
        report.unsent = builder.unsentLog
    }

    /// The periods in whole seconds, as people type them; and those together with the snapshots outside of them. Oldest first.
    private static func parts(of points: RestorablePoints) -> (periods: [RecoveryWindow], all: [RecoveryWindow]) {
        let periods = points.periods.map { period in
            RecoveryWindow(
                earliest: Timestamp(seconds: (period.times.lowerBound - .nanoseconds(1)).seconds + 1),
                latest: Timestamp(seconds: period.times.upperBound.seconds))
        }.filter { $0.earliest <= $0.latest }
        // A restore dates a snapshot in this way, which can be later than `takenAt`.
        let snapshots = points.catalog.timelines.flatMap { $0.snapshots.map($0.time) }.filter { time in
            !periods.contains { $0.earliest - .seconds(2) <= time && time <= $0.latest }
        }
        let all = snapshots.map { RecoveryWindow(earliest: $0, latest: $0) } + periods
        return (periods, all.sorted { ($0.earliest, $0.latest) < ($1.earliest, $1.latest) })
    }

    // MARK: What else is to be known

    private static func addNotes(_ builder: DecisionBuilder, to report: inout BackupReport) {
        if let problem = builder.input.observed.storeTrouble {
            let age = problem.listedAt.map { "from \($0)" } ?? "out of date"
            // Commands give the first note as the cause.
            report.notes.insert("the list of snapshots is \(age): \(problem.error.message)", at: 0)
        }
        report.notes += builder.divergenceNotes + builder.laterWritesNotes
        if let notice = builder.catalog.coldStorageNotice { report.notes.append(notice) }
        if let writer = builder.status.backup.writer, writer.isPassive {
            report.notes.append("this controller stands by: see \(writer.host) for whether new writes are being backed up")
        }
        guard let backup = builder.spec.backup else {
            report.notes.append("spec.backup is missing: no snapshots are taken, and none are removed")
            return
        }
        if builder.spec.paused {
            report.notes.append("the cluster is paused: no snapshots are taken, and none are removed")
        } else if builder.status.isDormant {
            report.notes.append("the cluster is hibernated or a standby: no snapshots are taken, and none are removed")
        } else if backup.suspend {
            report.notes.append("spec.backup.suspend is true: no scheduled snapshots are taken")
        } else if backup.schedule == nil {
            let when = backup.hasWeeklySnapshots ? "on request, and once a week for the WAL archive" : "only on request"
            report.notes.append("spec.backup.disable lists schedule: snapshots are taken \(when)")
        }
        if backup.archive == nil {
            report.notes.append(
                "spec.backup.disable lists archive: writes after a snapshot cannot be restored until the next snapshot")
        } else if let problem = builder.archiveProblem, builder.coldStorageProblem(in: builder.catalog) == nil {
            report.notes.append(problem.message)
        }
    }
}

extension RuleContext {
    /// What of the log has not arrived in the bucket yet.
    fileprivate var unsentLog: UnsentLog? {
        guard let archive = self.input.observed.archive, let spool = archive.spool else { return nil }
        func age(since time: Timestamp?) -> Int64 { max(0, (self.now - (time ?? self.now)).components.seconds) }
        guard archive.clusterID == spool.clusterID else {
            return UnsentLog(revisions: nil, seconds: age(since: self.status.backup.recoveryWindow?.latest))
        }
        guard spool.position.index > archive.position.index else { return nil }
        return UnsentLog(
            revisions: Int64(clamping: spool.position.index - archive.position.index),
            seconds: age(since: archive.lacksSince ?? archive.completeUntil ?? archive.openedAt))
    }

    /// When the schedule takes the next snapshot, and the one after a time; nil where it takes none.
    fileprivate var snapshotRuns: (next: Timestamp, following: (Timestamp) -> Timestamp?)? {
        guard let backup = self.spec.backup, !backup.suspend, !self.spec.paused, !self.status.isDormant,
            let rules = backup.timeZone.map({ self.input.zones[$0] }) ?? .utc
        else { return nil }
        let schedule = self.input.schedule(backup.schedule)
        let following = { (time: Timestamp) in schedule?.nextStart(after: time, in: rules) }
        // The first one is due at once.
        guard let last = self.status.backup.lastScheduledTime, !self.lacksBase else {
            return schedule != nil || self.lacksBase ? (self.now, following) : nil
        }
        return following(last).map { (max($0, self.now), following) }
    }

    /// The command that restores an external cluster's backups: on a kubeadm host, or else into a snapshot file.
    func externalRestoreCommand(for source: RestoreSource) -> String {
        // These commands have no `--to-end`, because they replay the WAL archive by default.
        var source = source
        source.isEndOfArchive = false
        // After a rollback, only the user knows which timeline has the data that they want.
        let needsTimeline = !self.heldTimelines.isEmpty || self.hasUnrecordedAcceptance
        let flags = EtcdRestore.targetFlags(of: source).map { " \($0)" }.joined()
        let target = flags.isEmpty && needsTimeline && source.from == nil ? " --timeline TIMELINE" : flags
        let (paths, from) = (self.input.paths, source.from ?? self.storePath)
        var options = [("--from", from)]
        let store = ([paths.backups] + paths.copies.map(\.store)).first { "\(from)/".hasPrefix("\($0.path)/") }
        if case .s3(let bucket)? = store {
            let access = [
                ("--s3-endpoint", bucket.endpoint), ("--s3-cacert", bucket.caFile ?? ""),
                ("--s3-credentials", bucket.credentialsFile ?? ""),
            ]
            options += access.filter { !$0.1.isEmpty }
        }
        if case .file(let path)? = paths.identity {
            options.append(("--identity", path))
        } else if self.spec.backup?.encryption != nil {
            options.append(("--identity", "KEY_FILE"))
        }
        let words = options.map { "\($0) \(shellQuoted($1))" }.joined(separator: " ")
        if self.spec.external?.isKubeadm == true, store?.path == from { return "sudo quorate restore-host \(words)\(target)" }
        return "quorate restore-files \(words)\(target) --snapshot-file restored.db"
    }

    var unreadableStore: String {
        "the backup store cannot be read: \(self.input.observed.backupFailure ?? "none is configured")\(self.copyRemedy)"
    }
}

extension Retention.Reason {
    /// The field of the spec that has the rule.
    fileprivate var field: String { self == .last ? "keepLast" : self.rawValue }
}
