internal import Backups
internal import ClusterAPI
internal import Domain
internal import Platform

/// What an archive holds of a cluster's log, without a gap.
struct ArchivedLog: Sendable, Hashable {
    /// Hexadecimal.
    var clusterID: String
    /// The entry that it begins after.
    var after: UInt64
    /// The last entry of the oldest snapshot that it continues, and from when on it leads to any moment: since that entry, or
    /// the first of all, is proven to have been there. Nil where it continues no snapshot.
    var start: TimeMark?
    /// Until then nothing that was committed is missing.
    var completeUntil: Timestamp?
    /// The same of what the bucket has of it; nil where that is nothing, and where the store is a directory.
    var storedUntil: Timestamp?
    /// Why it cannot be relied on.
    var trouble: String?
}

/// Says what there is to restore a cluster from, and what of it will go. Pure, and by the rules of those who restore and
/// remove: `TimeChoice` of a restore, `Retention` of the controller.
enum BackupAccount {
    /// - Parameters:
    ///   - input: What `decide` would be given now.
    ///   - archives: Of all clusters that the snapshots are of.
    ///   - notes: What else is to be known of them: a sentence each.
    static func report(_ input: DecisionInput, archives: [ArchivedLog], notes: [String] = []) -> BackupReport {
        var draft = Draft(input)
        draft.measureArchive()
        var report = BackupReport(time: input.now)
        guard let listing = input.observed.snapshots else {
            report.notes = [draft.unreadableStore]
            return report
        }
        report.others = listing.others.map(BackupRow.init)
        report.damaged = listing.damaged.sorted { $0.key < $1.key }.map { DamagedSnapshot(name: $0.key, reason: $0.value) }
        self.addSnapshots(listing.snapshots, draft, to: &report)
        self.addProofs(draft, to: &report)
        self.addTimes(listing.snapshots, archives, draft, to: &report)
        if !listing.snapshots.isEmpty { report.newestCommand = self.command(draft.name) }
        self.addNotes(draft, archives, to: &report)
        report.notes += notes
        guard draft.cluster.metadata.namespace == ObjectMeta(name: "").namespace else {
            // The command knows the default namespace alone.
            report.newestCommand = nil
            for place in report.stretches.indices { report.stretches[place].command = "" }
            report.notes.append("in this namespace, an EtcdRestore of it restores the cluster")
            return report
        }
        return report
    }

    private static func command(_ cluster: String, from uri: String? = nil, to time: Timestamp? = nil) -> String {
        let source = RestoreSource(from: uri, target: time.map { .time($0) } ?? .latest)
        var restore = EtcdRestore(metadata: ObjectMeta(name: ""), spec: EtcdRestoreSpec(clusterRef: cluster))
        restore.spec.source = source
        return restore.planCommand
    }

    // MARK: What goes when

    private static func addSnapshots(_ snapshots: [SnapshotManifest], _ draft: Draft, to report: inout BackupReport) {
        guard let spec = draft.spec.backup else {
            report.snapshots = snapshots.map(BackupRow.init)
            return
        }
        let retention = spec.retention
        let verdicts = retention.verdicts(on: snapshots)
        let runs = draft.snapshotRuns
        report.nextRun = runs?.next
        var ends = [Timestamp?](repeating: nil, count: verdicts.count)
        if let runs {
            var forecast = RetentionForecast(retention, next: runs.next, following: runs.following)
            ends = forecast.ends(of: verdicts)
        }
        // One that is taken by hand counts as any other.
        let next = self.next(after: verdicts.map(\.snapshot), of: draft.status.clusterID, at: runs?.next ?? draft.now)
        let kept = Set(retention.verdicts(on: snapshots + [next]).filter(\.isKept).map(\.snapshot.uri))
        report.snapshots = zip(verdicts, ends).map { verdict, end in
            var row = BackupRow(verdict.snapshot)
            row.keptBy = verdict.reasons.map(\.field)
            row.isRemovedNext = !kept.contains(row.uri)
            row.keptUntil = row.isRemovedNext && verdict.isKept ? runs?.next : end
            return row
        }
    }

    /// When each was last proven to restore. While the newest proof is one of damage, nothing is removed.
    private static func addProofs(_ draft: Draft, to report: inout BackupReport) {
        guard let known = draft.status.backup.verification else { return }
        for place in report.snapshots.indices {
            guard let proof = known[report.snapshots[place].name], proof.result.isGood else { continue }
            report.snapshots[place].verifiedAt = proof.time
        }
        guard let damage = known.damage else { return }
        for place in report.snapshots.indices {
            report.snapshots[place].isRemovedNext = false
            report.snapshots[place].keptUntil = nil
        }
        report.notes.append(
            "\(damage.snapshot) is damaged: nothing is removed before a newer snapshot has proven to be good")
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

    private static func addTimes(
        _ snapshots: [SnapshotManifest], _ archives: [ArchivedLog], _ draft: Draft, to report: inout BackupReport
    ) {
        var single = snapshots
        // All snapshots are in the store.
        var stored = snapshots.map(\.labels.takenAt).max()
        for (clusterID, archives) in Dictionary(grouping: archives, by: \.clusterID).sorted(by: { $0.key < $1.key }) {
            // A restore goes back from the newest log, and not beyond a gap before it.
            guard let archive = archives.max(by: { $0.after < $1.after }), archive.trouble == nil, let start = archive.start,
                let base = snapshots.first(where: {
                    $0.labels.clusterID == clusterID && $0.contents.raftIndex == start.index
                })
            else { continue }
            // The marks of a log that is written all the time prove no moment. Whoever follows it knows.
            let window = clusterID == draft.status.clusterID ? draft.restorableWindow : nil
            guard let latest = window?.latest ?? archive.completeUntil else { continue }
            let earliest = max(start.time, window?.earliest ?? start.time)
            // Who names no snapshot is held to the window.
            let from = window == nil ? base.uri : nil
            let whole = (Timestamp(seconds: (earliest - .nanoseconds(1)).seconds + 1), Timestamp(seconds: latest.seconds))
            guard whole.0 <= whole.1 else { continue }
            let isFollowed = clusterID == draft.status.clusterID && draft.input.observed.archive?.spool != nil
            let until = isFollowed ? draft.status.backup.recoveryWindow?.latest : archive.storedUntil
            if let until, until >= earliest { stored = max(stored ?? until, min(Timestamp(seconds: until.seconds), whole.1)) }
            report.stretches.append(
                RestorableStretch(
                    earliest: whole.0, latest: whole.1, command: self.command(draft.name, from: from, to: whole.1)))
            single.removeAll {
                $0.labels.clusterID == clusterID && $0.contents.raftIndex >= start.index && $0.labels.takenAt <= whole.1
            }
        }
        report.stretches.sort { ($0.earliest, $0.latest) < ($1.earliest, $1.latest) }
        let moments = single.map { RecoveryWindow(earliest: $0.labels.takenAt, latest: $0.labels.takenAt) }
        let stretches = report.stretches.map { RecoveryWindow(earliest: $0.earliest, latest: $0.latest) }
        let all = (moments + stretches).sorted { ($0.earliest, $0.latest) < ($1.earliest, $1.latest) }
        guard var window = all.first else { return }
        for part in all.dropFirst() {
            // Moments are named by the second.
            if part.earliest.seconds > window.latest.seconds {
                report.gaps.append(RecoveryWindow(earliest: window.latest, latest: part.earliest))
            }
            window.latest = max(window.latest, part.latest)
        }
        report.window = window
        guard draft.spec.backup?.store.isInBucket == true, let stored else { return }
        report.stored = RecoveryWindow(earliest: min(window.earliest, stored), latest: min(window.latest, stored))
        report.unsent = draft.unsentLog
    }

    // MARK: What else is to be known

    private static func addNotes(_ draft: Draft, _ archives: [ArchivedLog], to report: inout BackupReport) {
        report.notes += archives.compactMap(\.trouble)
        guard let backup = draft.spec.backup else {
            report.notes.append("spec.backup is missing: no snapshots are taken, and none are removed")
            return
        }
        if draft.spec.paused {
            report.notes.append("the cluster is paused: no snapshots are taken, and none are removed")
        } else if backup.suspend {
            report.notes.append("spec.backup.suspend is true: no scheduled snapshots are taken")
        } else if backup.schedule == nil {
            report.notes.append("spec.backup.schedule is missing: snapshots are taken by hand only")
        }
        if backup.archive == nil {
            report.notes.append(
                "spec.backup.archive is missing: what is written after a snapshot can be restored only once the next is taken")
        } else if let problem = draft.archiveProblem {
            report.notes.append(problem.message)
        }
    }
}

extension Draft {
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
        guard let backup = self.spec.backup, !backup.suspend, !self.spec.paused,
            let rules = backup.timeZone.map({ self.input.zones[$0] }) ?? .utc
        else { return nil }
        let cron = backup.schedule.flatMap { try? Cron($0) }
        let following = { (time: Timestamp) in cron.flatMap { $0.next(after: time, in: rules) } }
        // The first one is due at once.
        guard let last = self.status.backup.lastScheduledTime, !self.lacksBase else {
            return cron != nil || self.lacksBase ? (self.now, following) : nil
        }
        return following(last).map { (max($0, self.now), following) }
    }
}

extension Retention.Reason {
    /// The field of the spec that has the rule.
    fileprivate var field: String { self == .last ? "keepLast" : self.rawValue }
}

extension BackupRow {
    fileprivate init(_ manifest: SnapshotManifest) {
        self.init(
            name: manifest.name, takenAt: manifest.labels.takenAt, revision: manifest.contents.revision,
            sizeBytes: manifest.sizeBytes, uri: manifest.uri, clusterID: manifest.labels.clusterID)
    }
}
