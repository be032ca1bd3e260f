internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources

// What a cluster does about a backup store that belongs to another cluster of its name, or to another controller.

extension BackupRules {
    /// Keeps a new cluster from starting empty while its backup store has, or may have, the backups of a lost cluster of the
    /// same name, or with `mode: Auto` of a similar one. Clients would take the empty cluster for their data, as they would
    /// the older data of a `spec.bootstrap.restore` that is left over from that similar cluster.
    mutating func waitForBackupStore() -> RuleResult? {
        if let wait = self.holderWaitBeforeStart {
            self.block(.bootstrap, wait.why, until: wait.until, isTransient: wait.isTransient)
            return self.wait("\(self.name) is not created yet: \(wait.why). It waits until \(wait.until).", for: .seconds(1))
        }
        guard let wait = self.emptyStartObstacle else { return nil }
        let isSearching = self.input.observed.orphanSearch == .pending && wait.cause == .orphans
        self.block(.bootstrap, wait.why, until: wait.until, isTransient: isSearching)
        return self.wait(
            "\(self.startRefusal): \(wait.why).", for: isSearching ? .seconds(1) : Self.steadyInterval)
    }

    /// Remembers the store's ID together with the last snapshot, whose URI says at which location that ID is expected.
    mutating func rememberStore(of snapshot: SnapshotManifest) {
        guard let listing = self.input.observed.snapshots,
            listing.storeID != nil || snapshot.uri != self.status.backup.lastSnapshot?.uri
        else { return }
        // A standby lists any store. Only a new snapshot shows that the writer has accepted another one at this location.
        if self.status.isPassive, self.status.backup.storeID != nil, let last = self.status.backup.lastSnapshot,
            snapshot.labels.takenAt <= last.takenAt, FileName(snapshot.uri).folder == FileName(last.uri).folder
        {
            return
        }
        self.state.backup.storeID = listing.storeID
    }

    /// Records an event when the cluster finds that it may not write to its store, and tells waiting requests why.
    mutating func reportStoreOwnership() {
        guard self.cluster.metadata.deletionTimestamp == nil, !self.status.isDormant, let problem = self.ownershipProblem else {
            return
        }
        if self.cluster.status.conditions[.backupReady]?.reason != problem.reason {
            self.event(problem.reason.rawValue, problem.message, .warning)
        }
        let ended = Set(self.snapshotWrites.map(\.metadata.name))
        for var snapshot in self.input.requests.snapshots where !ended.contains(snapshot.metadata.name) {
            self.block("Snapshot \(snapshot.metadata.name)", problem.message, until: "the cluster owns its backup store")
            guard snapshot.status.message != problem.message else { continue }
            snapshot.status.phase = .pending
            snapshot.status.reason = EtcdSnapshotStatus.refusedByStore
            snapshot.status.message = problem.message
            self.write(snapshot)
        }
    }
}

extension RuleContext {
    /// Whether snapshots may be taken and removed, as far as the last listing shows.
    var ownsStore: Bool {
        self.input.observed.snapshots?.conflict == nil && !self.status.isPassive && !self.withholdsBackups
    }

    /// Why a new cluster has not restored the backups of the lost one that its store has. It is known once the rules have run.
    var restoreWaitNotice: BackupFinding? {
        guard self.isAboutToBeCreated, case .otherCluster? = self.input.observed.snapshots?.conflict,
            let wait = self.blocked.first(where: { $0.isFor(.bootstrap) && !$0.goesOnByItself })
        else { return nil }
        return BackupFinding(
            .existingBackups,
            "\(self.name) is not restored from \(self.storePath): \(wait.reason). It waits until \(wait.unblockedWhen)."
        )
    }

    /// Why a new cluster does not start, for the condition `Available`; nil while the store is only slow to respond.
    var emptyStartNotice: BackupFinding? {
        if self.holderWaitBeforeStart != nil { return self.ownershipProblem }
        guard let wait = self.emptyStartObstacle else { return self.restoreWaitNotice }
        if let problem = self.ownershipProblem { return problem }
        if wait.cause == .backupsElsewhere {
            let isPending = self.input.observed.copies.contains { $0.snapshots == nil && $0.failure == nil }
            return isPending
                ? nil
                : BackupFinding(
                    .existingBackups, "\(self.name) will not start empty: \(wait.why). It waits until \(wait.until).")
        }
        guard self.storeProblem != nil else { return nil }
        return BackupFinding(.storeNotSearched, "\(self.startRefusal): \(wait.why). It starts when \(wait.until).")
    }

    var isAboutToBeCreated: Bool {
        self.status.clusterID == nil && self.operation == nil && self.spec.bootstrap?.adopt == nil && self.spec.external == nil
            && self.status.standby == nil
    }

    /// Whether the next step of a new cluster would be to create members without data.
    private var wouldStartEmpty: Bool { self.isAboutToBeCreated && self.retainedMembers.isEmpty && self.initialData == .local }

    /// `spec.bootstrap.restore`, if the next step of a new cluster would be to run it.
    var dueBootstrapRestore: RestoreSource? {
        guard self.isAboutToBeCreated, case .restore(let source) = self.initialData else { return nil }
        return source
    }

    /// What a new cluster does not do while it has an ``emptyStartObstacle``, to begin a sentence.
    var startRefusal: String {
        "\(self.name) will not \(self.dueBootstrapRestore == nil ? "start empty" : "run spec.bootstrap.restore")"
    }

    var emptyStartObstacle: EmptyStartObstacle? {
        guard self.spec.backup != nil else { return nil }
        if let wait = self.holderWaitBeforeStart { return (.holder, wait.why, wait.until) }
        guard self.wouldStartEmpty else { return self.dueBootstrapRestore == nil ? nil : self.orphanObstacle }
        if planted(.autoStartsEmpty), self.spec.bootstrap?.mode == .auto { return nil }
        let observed = self.input.observed
        var failure = observed.backupFailure
        switch observed.snapshots?.conflict {
        case .otherCluster(let uid)?:
            return (
                .earlierCluster,
                "\(self.storePath) holds the backups of an earlier \(self.name) (uid \(uid)), which was never deleted",
                "you decide. If that cluster still runs, give this one another store. If it is lost: "
                    + self.choices(insteadOf: uid)
            )
        case .unknown(let reason)?: failure = reason
        default: break
        }
        guard let failure else {
            if let wait = self.backupsElsewhere { return (.backupsElsewhere, wait.why, wait.until) }
            return self.orphanObstacle
        }
        return (
            .unreadableStore,
            "its backup store cannot be read, and may hold the backups of a lost cluster: \(failure)",
            "the store can be read, or spec.backup is removed until then\(self.copyChoice)"
        )
    }

    private var orphanObstacle: EmptyStartObstacle? {
        guard let wait = self.orphanWait else { return nil }
        return (.orphans, wait.why, wait.until)
    }

    /// Another way to end the wait for an unreadable store, to follow a sentence; empty if no copy has backups.
    var copyChoice: String {
        let found = zip(self.input.observed.copies, ClusterPaths(self.cluster).copies).first { copy, _ in
            copy.snapshots.map { !$0.snapshots.isEmpty || !$0.others.isEmpty } ?? false
        }
        guard let location = found?.1 else { return "" }
        return ". If it is lost, name another in spec.backup.store, and restore the copy \(location.name) with "
            + "spec.bootstrap.restore.from: \(location.store.path)"
    }

    var storePath: String { ClusterPaths(self.cluster).backups.path }

    /// The two ways to go on where the store has the backups of the cluster with this uid.
    private func choices(insteadOf uid: String) -> String {
        let fromSpec = "set spec.bootstrap.mode: Auto, or spec.bootstrap.restore.from: \(self.storePath)"
        let newAuthority = self.spec.tls == nil ? "" : " (add --new-authority if its key file is lost)"
        let recover =
            "restart the controller once with --recover --approve --clusters \(self.namespacedName)\(newAuthority), and only if "
            + "it then has no quorum, run quorate restore \(self.name); or, for a new cluster with its data, \(fromSpec)"
        return "to restore it, \(self.runtime.usesSecrets ? fromSpec : recover). To start empty and keep its backups, set "
            + "spec.backup.supersedes: \(uid)"
    }

    private var namespacedName: String { "\(self.cluster.metadata.namespace)/\(self.name)" }

    /// Why nothing is written to the backup store; nil if the cluster may write there, and does not wait beside others' backups.
    var ownershipProblem: BackupFinding? {
        if let wait = self.holderWaitBeforeStart {
            return wait.isTransient
                ? nil
                : BackupFinding(.existingBackups, "\(self.name) is not created: \(wait.why). It waits until \(wait.until).")
        }
        guard let conflict = self.input.observed.snapshots?.conflict, !self.status.isPassive else {
            return self.orphanNotice ?? self.encryptionNotice
        }
        if case .otherCluster = conflict {
            if let wait = self.emptyStartObstacle {
                return BackupFinding(
                    .existingBackups, "\(self.name) will not start empty: \(wait.why). It waits until \(wait.until)")
            }
            // The cluster takes the store over when it restores those backups.
            if self.spec.bootstrap?.mode != nil, self.status.clusterID == nil { return nil }
        }
        let stopped = "No backups are written to \(self.storePath): \(conflict)."
        let elsewhere = "Give this cluster its own store in spec.backup.store"
        func supersede(_ uid: String) -> String {
            "\(stopped) \(elsewhere); or, to take this one over, set spec.backup.supersedes: \(uid)"
        }
        switch conflict {
        case .laterTerm where !self.mode.runsMembers:
            return BackupFinding(.storeOwnershipLost, "\(stopped) This controller stands by once it has read the lease.")
        case .superseded(let uid) where !self.mode.runsMembers:
            let tool = self.cluster.isOperatedWithKubectl ? "kubectl -n \(self.cluster.metadata.namespace)" : "quorate"
            let takeBack = "run \(tool) delete ec \(self.name), and apply the spec again with spec.backup.supersedes: \(uid)"
            return BackupFinding(.storeOwnershipLost, "\(stopped) \(elsewhere); or, to reclaim this store, \(takeBack)")
        case .laterTerm, .superseded:
            let takeBack =
                "; or, to reclaim this store, stop the other controller and restart this one once with --recover "
                + "--approve --clusters \(self.cluster.metadata.uid)"
            return BackupFinding(.storeOwnershipLost, "\(stopped) \(elsewhere)\(self.runtime.usesSecrets ? "." : takeBack)")
        case .otherCluster(let uid):
            guard let wait = self.holderWait(in: self.input.observed.snapshots) else {
                return BackupFinding(.storeNotOwned, supersede(uid))
            }
            return BackupFinding(
                .storeNotOwned, "No backups are written to \(self.storePath): \(wait.why). They begin when \(wait.until).")
        case .original: return BackupFinding(.storeNotOwned, supersede(self.cluster.metadata.uid))
        case .unknown: return BackupFinding(.storeOwnerUnknown, stopped)
        case .missing:
            let cause = self.storePath.hasPrefix("/") ? "Mount its volume again" : "Check the endpoint, or put the files back"
            let command = self.cluster.isOperatedWithKubectl ? "" : "quorate backups \(self.name) --accept-empty-store, or "
            return BackupFinding(
                .storeMissing,
                "\(stopped) \(cause), and backups resume. To go on in the store that is there now: \(command)"
                    + "set the annotation \(EmptyStoreAcceptance.annotation) to "
                    + "\"\(EmptyStoreAcceptance.value(for: self.status.backup.lastSnapshot))\"\(self.copyRemedy)."
            )
        }
    }
}

/// What keeps a new cluster from starting empty.
enum EmptyStartCause {
    case holder, earlierCluster, unreadableStore, backupsElsewhere, orphans
}

typealias EmptyStartObstacle = (cause: EmptyStartCause, why: String, until: String)
