internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

extension BackupRules {
    /// Without a WAL archive, how long a snapshot may take to reach a copy.
    private static let snapshotAllowance = Duration.seconds(1800)

    /// Sets the lag, the recovery window and the readiness of each copy.
    mutating func reportCopies() {
        let (specs, recorded) = (self.status.isPassive ? [] : self.spec.backup?.copies ?? [], self.status.backup.copies)
        let locations = specs.isEmpty ? [] : ClusterPaths(self.cluster).copies
        let copies = zip(specs, locations).map { spec, location in
            let path = location.store.path
            let old =
                recorded.first { $0.name == spec.name && $0.store == path } ?? BackupCopyStatus(name: spec.name, store: path)
            return self.input.observed.copies.first { $0.name == spec.name }.map { self.measure($0, spec, old) } ?? old
        }
        self.state.backup.copies = copies
    }

    private func measure(_ copy: CopyObservation, _ spec: BackupCopySpec, _ old: BackupCopyStatus) -> BackupCopyStatus {
        var status = old
        var problem = self.accessProblem(of: copy)
        status.lagSeconds = self.lag(of: copy, since: old.recoveryWindow?.latest).map { max(0, $0.components.seconds) }
        if let listing = copy.snapshots {
            let catalog = copy.catalog(self.status).distrusting(self.divergences)
            // The old time shows that the store was used, so that an empty one is not taken for a new one.
            status.lastSnapshotTime =
                catalog.usableSnapshots.last?.labels.takenAt ?? (listing.conflict == .missing ? old.lastSnapshotTime : nil)
            if listing.conflict != .missing { status.storeID = listing.storeID ?? old.storeID }
            status.recoveryWindow = copy.archives.isCurrent ? self.window(of: copy, catalog, old) : nil
            problem = problem ?? self.contentProblem(of: copy, catalog, spec, status)
            // The recorded window stays after a change of leader, but does not make the copy ready.
            if copy.archives.isAwaited, self.spec.backup?.archive != nil { status.recoveryWindow = old.recoveryWindow }
        } else {
            problem = problem ?? (.copyCatchingUp, "It has not been listed yet.")
        }
        status.ready = problem?.entry.display?.status ?? .true
        status.reason = problem?.entry.reason ?? "UpToDate"
        status.message = problem?.message ?? ""
        return status
    }

    private func window(of copy: CopyObservation, _ catalog: BackupCatalog, _ old: BackupCopyStatus) -> RecoveryWindow? {
        guard self.spec.backup?.archive != nil else { return nil }
        let reached = copy.archive.flatMap { $0.clusterID == self.status.currentTimeline ? $0.completeUntil : nil }
        let recorded = old.recoveryWindow.flatMap { $0.latest <= self.now ? $0.latest : nil }
        let until = [reached, recorded].compactMap(\.self).max().map { min($0, self.now) }
        let current = self.status.currentTimeline
        let window = RestorablePoints(catalog, current: current, divergences: self.divergences, completeUntil: until).window
        guard window == nil, catalog[current]?.snapshots.isEmpty != false else { return window }
        // After a restore, the copy restores the timeline before it until it has a base for the new one.
        let earlier = catalog.usableSnapshots.last?.labels.clusterID
        return RestorablePoints(catalog, current: earlier, divergences: self.divergences, completeUntil: self.now).window
    }

    private func lag(of copy: CopyObservation, since recorded: Timestamp?) -> Duration? {
        if self.status.hibernation?.isArchived == true { return .zero }
        guard self.spec.backup?.archive != nil else {
            guard let copied = copy.snapshots?.snapshots, self.input.observed.snapshots != nil || self.isFirstStoreFailing
            else { return nil }
            // A fallback snapshot makes up for the older ones that were never copied.
            let missing = self.catalog.usableSnapshots.reversed().prefix { snapshot in
                !copied.contains { $0.name == snapshot.name || $0.follows(snapshot) }
            }
            let due = self.isFirstStoreFailing ? self.fallbackDueTime(of: copy) : nil
            return (missing.last?.labels.takenAt ?? due).map { self.now - $0 } ?? .zero
        }
        let reached = copy.archive.flatMap { $0.clusterID == self.status.currentTimeline ? $0 : nil }
        if let reached, reached.position == self.input.observed.archive?.position, let lag = self.status.backup.archiveLag {
            return .seconds(lag.seconds)
        }
        return (reached?.completeUntil ?? recorded).map { self.now - $0 }
    }

    private typealias CopyProblem = (entry: Problem, message: String)

    private func accessProblem(of copy: CopyObservation) -> CopyProblem? {
        switch copy.snapshots?.conflict {
        case nil: break
        case .missing?:
            return (
                .copyMissing,
                "It has lost all its files, or another store is in its place. Mount its volume again, or "
                    + "give the copy another name to fill it again."
            )
        case .otherCluster? where self.status.clusterID == nil && self.status.standby == nil:
            // A restore takes the copy over by itself. With `supersedes`, the cluster would start empty instead.
            return (.copyCatchingUp, "It has an earlier cluster's backups, and this cluster is not created yet.")
        case let conflict?:
            if let wait = self.holderWait(in: copy.snapshots, field: "spec.backup.copies") {
                let entry: Problem = wait.isTransient ? .copyNotOwnedYet : .copyNotOwned
                return (entry, "Nothing is copied, because \(wait.why). It waits until \(wait.until).")
            }
            // The conflict may end by itself, unless one of the failures below prevents the next listing.
            if copy.isTakeoverPending { break }
            let remedy = if case .otherCluster(let uid) = conflict { ", or set spec.backup.supersedes: \(uid)" } else { "" }
            return (.copyNotOwned, "Nothing is copied, because \(conflict). Give it its own store\(remedy).")
        }
        if self.isFirstStoreFailing, let failure = self.memory.history.entries[ActionID(.takeSnapshot, [copy.name])]?.failure {
            return (.copyFailed, "No snapshot could be written to it: \(failure). This is retried automatically.")
        }
        // A store that does not respond usually comes back by itself.
        guard let failure = copy.failure, failure.error.needsPerson || self.now - (failure.since ?? self.now) >= .seconds(30)
        else { return nil }
        return (.copyFailed, "\(failure.error.message). This is retried automatically.")
    }

    private func contentProblem(
        of copy: CopyObservation, _ catalog: BackupCatalog, _ spec: BackupCopySpec, _ status: BackupCopyStatus
    ) -> CopyProblem? {
        if copy.isTakeoverPending {
            return (.copyCatchingUp, "It has an earlier cluster's backups, and this cluster has not tried to take it over yet.")
        }
        let remedy = "A new snapshot fixes that: \(self.cluster.howTo(.snapshot))"
        let newest = self.catalog.usableSnapshots.last?.name
        if let damage = copy.snapshots?.damaged.first(where: { $0.key == newest.map { "\($0).manifest.json" } })?.value {
            return (.copySnapshotDamaged, "Its newest snapshot cannot be restored: \(damage). \(remedy)")
        }
        if let cold = self.coldStorageProblem(in: catalog) { return (.copyInColdStorage, cold.message) }
        let cause = copy.sourceDamage.map { " In the first store, \($0)." } ?? ""
        guard let timeline = catalog[self.status.currentTimeline], let snapshot = timeline.snapshots.last else {
            return (
                cause.isEmpty ? .copyAwaitsSnapshot : .copyLacksSnapshot,
                "It has no snapshot of the cluster's data yet.\(cause)"
            )
        }
        let archive = self.spec.backup?.archive
        let limit = archive.map { $0.maxLag + spec.maxLag } ?? max(spec.maxLag, Self.snapshotAllowance)
        if let lag = status.lagSeconds, .seconds(lag) > limit {
            let failure = copy.failure.map { " \($0.error.message)." } ?? ""
            return (.copyBehind, "It is \(lag) s behind.\(failure)\(cause)")
        }
        guard archive != nil else { return status.lagSeconds == nil ? (.copyCatchingUp, "Its lag is not known.") : nil }
        let hasEnd = copy.archive != nil || self.status.hibernation?.isArchived == true
        if copy.archives.isCurrent, hasEnd, let gap = timeline.path(from: snapshot).gap {
            return (.copyArchiveDamaged, "Later writes cannot be restored from it: \(gap.message).\(cause) \(remedy)")
        }
        guard status.lagSeconds != nil, hasEnd, status.recoveryWindow != nil else {
            return (.copyCatchingUp, "It is not known to have the latest writes yet.")
        }
        return nil
    }
}

extension RuleContext {
    /// Names the copy with the newest data, to end a message about a first store that cannot be used; empty if there is none.
    var copyRemedy: String {
        let usable = self.status.backup.copies.filter { $0.reason != Problem.copyMissing.reason }
        let listed = usable.compactMap { copy in copy.latest.map { (copy: copy, latest: $0) } }
        guard let best = listed.max(by: { $0.latest < $1.latest })?.copy else { return "" }
        return ". The copy \(best.name) has backups: restore with \(self.fromOption(best.store))"
    }

    /// Why a new cluster must not start empty although its backup store has no snapshot of its name: a copy has some, or the
    /// store has them as earlier versions.
    var backupsElsewhere: (why: String, until: String)? {
        let observed = self.input.observed
        let listed = (observed.snapshots?.snapshots ?? []) + (observed.snapshots?.others ?? [])
        guard !listed.contains(where: { $0.labels.cluster == self.name }) else { return nil }
        let copies = zip(observed.copies, observed.copies.isEmpty ? [] : ClusterPaths(self.cluster).copies)
        let stores = [(self.storePath, observed.snapshots)] + copies.map { ($1.store.path, $0.snapshots) }
        // One decision is enough, however many of the stores have earlier versions.
        let emptied = stores.compactMap { path, listing in listing?.earlierBackups.map { (path, $0) } }
        let accepted = self.cluster.metadata.annotations[EmptyStoreAcceptance.annotation]
        if let (path, earlier) = emptied.first, !emptied.contains(where: { $0.1.id == accepted }) {
            let restore = earlier.uri.map { "set spec.bootstrap.restore.from: \($0)" } ?? EarlierBackups.missingPermissions
            return (
                "the backups in \(path) were deleted or overwritten, and the bucket has their earlier versions",
                "you decide. To restore them, \(restore). To start empty, set the annotation "
                    + "\(EmptyStoreAcceptance.annotation) to \"\(earlier.id)\""
            )
        }
        for (copy, location) in copies {
            if case .otherCluster(let uid)? = copy.snapshots?.conflict {
                return (
                    "its copy \(copy.name) holds the backups of an earlier \(self.name)",
                    "you decide. To restore them, set spec.bootstrap.restore.from: \(location.store.path). To start empty, set "
                        + "spec.backup.supersedes: \(uid)"
                )
            }
            var cause = copy.failure?.error.message
            if case .unknown(let reason)? = copy.snapshots?.conflict {
                cause = reason
            } else if copy.snapshots != nil {
                continue
            }
            return (
                "its copy \(copy.name) may hold the backups of a lost cluster, and "
                    + (cause.map { "cannot be read: \($0)" } ?? "has not been listed yet"),
                "the copy can be read, or is removed from the spec until then"
            )
        }
        return nil
    }

    /// How the user names the source of a restore.
    func fromOption(_ store: String) -> String {
        self.cluster.isOperatedWithKubectl ? "spec.from: \(store)" : shellCommand(["--from", store])
    }
}
