internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

// Keeps old or empty data from serving under the name of a cluster whose newer data is elsewhere.

/// Why no member is started, although nothing else is in the way.
struct StartObstacle {
    /// The reason of the condition `Available`; nil for a wait that ends by itself within seconds.
    var reason: ConditionReason?
    var why: String
    var until: String
}

extension BackupRules {
    mutating func holdStaleData() -> RuleResult? {
        guard let obstacle = self.startObstacle else { return nil }
        let isNew = self.status.clusterID == nil
        self.block(isNew ? .bootstrap : .start, obstacle.why, until: obstacle.until, isTransient: obstacle.reason == nil)
        // An agent starts a member by itself unless its stop is noted on its disk.
        let unnoted = self.retainedMembers.filter { !$0.isUnreachable && $0.process?.ending != nil }.map(\.name)
        if isNew, obstacle.reason != nil, !unnoted.isEmpty,
            let result = self.act(
                .stop(members: unnoted, grace: .seconds(1)), why: "The retained data must not start by itself.", yielding: true)
        {
            return result
        }
        return self.wait(
            "\(self.name) is not started: \(obstacle.why).", for: obstacle.reason == nil ? .milliseconds(200) : .seconds(1))
    }
}

extension RuleContext {
    /// ``startObstacle`` for the condition `Available`.
    var staleDataNotice: (reason: ConditionReason, message: String)? {
        guard let obstacle = self.startObstacle, let reason = obstacle.reason else { return nil }
        return (reason, "\(self.name) is not started: \(obstacle.why). It waits until \(obstacle.until).")
    }

    /// Why a request may not restore a cluster that is yet to be created; nil if it may.
    var unknownMembersRefusal: String? {
        guard self.isYetToBeCreated, let obstacle = self.unknownMembers else { return nil }
        return "Nothing was restored: \(obstacle.why). A restore is possible once \(obstacle.until)."
    }

    fileprivate var startObstacle: StartObstacle? {
        guard self.status.clusterID == nil else { return self.replacement }
        guard self.isYetToBeCreated else { return nil }
        let data = self.initialData
        if case .undecided = data { return nil }
        return self.unknownMembers ?? (data == .local ? self.outdatedData : nil)
    }

    private var isYetToBeCreated: Bool {
        self.status.clusterID == nil && self.operation == nil && self.spec.bootstrap?.adopt == nil && self.mode.runsMembers
            && self.status.standby == nil && !self.spec.hibernated && !self.retainedMembers.contains(where: \.isRunning)
    }

    // MARK: Members that the controller does not know

    /// Members of this name from before the controller lost its state, or that a controller with another state manages.
    private var unknownMembers: StartObstacle? {
        if let running = self.input.observed.earlierMembers?.running, !running.isEmpty {
            return StartObstacle(
                reason: Problem.unknownMember.reason,
                why: "members of another \(self.name) are running, which this controller does not know: "
                    + running.joined(separator: "; "),
                until: "the controller is started with its previous --data-dir, or once with `quorate run --recover`; or, for "
                    + "a second cluster, this one gets another name or namespace; or those members are stopped")
        }
        if let member = self.unknownMember {
            return StartObstacle(
                reason: Problem.unknownMember.reason, why: "there is member data that the controller does not know: \(member)",
                until: Self.takeoverRemedy)
        }
        // A host that joins a new controller keeps its members, and responds only once its agent is restarted.
        let unseen = self.input.observed.hosts.filter { !$0.hasResponded && !$0.isDeleted }.map(\.name)
        guard self.retainedMembers.isEmpty, !unseen.isEmpty else { return nil }
        return StartObstacle(
            reason: Problem.unknownMember.reason,
            why: "members of \(self.name) may run on hosts that have not responded since they joined: "
                + unseen.joined(separator: ", "),
            until: "their agents are started or restarted; or those hosts are deleted")
    }

    // MARK: Retained data

    /// Keeps a new cluster from resuming with retained data that its backups have left behind.
    ///
    /// For example, `orders` is deleted on one host, restored on another, and used for a week. Then the same spec is applied on
    /// the first host again. Either history may have writes that the other lacks, so a person chooses.
    private var outdatedData: StartObstacle? {
        let (observed, retained) = (self.input.observed, self.retainedMembers)
        guard self.spec.backup != nil, !retained.isEmpty, let logs = observed.earlierMembers?.logs else {
            return nil
        }
        var failure = observed.backupFailure
        if case .unknown(let reason)? = observed.snapshots?.conflict { failure = reason }
        guard let listing = observed.snapshots, failure == nil else {
            return StartObstacle(
                reason: failure == nil ? nil : Problem.storeNotSearched.reason,
                why: "its backups may be newer than its retained data, and the store "
                    + (failure.map { "cannot be read: \($0)" } ?? "has not been listed yet"),
                until: "the store can be read, or spec.backup is removed until then")
        }
        let snapshots = listing.snapshots + listing.others.filter { $0.labels.cluster == self.name && !$0.labels.isReleased }
        // The chain of manifests orders them without the clocks of the hosts that took them.
        guard let newest = snapshots.max(by: { ($0.number, $0.labels.takenAt) < ($1.number, $1.labels.takenAt) }),
            newest.labels.originUID != self.spec.backup?.supersedes
        else { return nil }
        let restore =
            self.spec.bootstrap?.restore == nil
            ? "set spec.bootstrap.restore.from: \(self.storePath)"
            : "set spec.bootstrap.restore to only from: \(self.storePath) and a new requestID"
        let choices =
            "To restore the backups and move that data aside, \(restore). To resume with the retained data, set "
            + "spec.backup.supersedes: \(newest.labels.originUID)"
        let quorum = ClusterView.quorum(of: retained.count)
        let unread = retained.filter { $0.process?.data == .present && logs[$0.name] == nil }.map(\.name)
        if logs.count < quorum, !unread.isEmpty {
            // Pods need a moment to start on their PVCs.
            let isEarly = self.now - (self.cluster.metadata.creationTimestamp ?? self.now) < .seconds(60)
            return StartObstacle(
                reason: isEarly ? nil : Problem.existingBackups.reason,
                why: "the retained data of \(unread.joined(separator: ", ")) cannot be read, so the backups may be newer",
                until: "it can be read, or you decide. \(choices)")
        }
        guard let evidence = self.evidence(of: newest, among: snapshots, after: Array(logs.values), quorum: quorum) else {
            return nil
        }
        return StartObstacle(
            reason: Problem.existingBackups.reason,
            why: "the backups in \(self.storePath) are newer than the retained data of "
                + "\(retained.map(\.name).joined(separator: ", ")): \(evidence)",
            until: "you decide. \(choices)")
    }

    /// What shows that the backups go on where these WALs end; nil if nothing does.
    /// - Parameter quorum: So many WALs include one with every committed entry.
    private func evidence(
        of newest: SnapshotManifest, among snapshots: [SnapshotManifest], after logs: [RetainedLog], quorum: Int
    ) -> String? {
        let labels = newest.labels
        let same = logs.filter { $0.clusterID == labels.clusterID }
        guard same.isEmpty else {
            let ends = same.compactMap(\.lastIndex)
            let archived = self.input.observed.archives.segments.filter { $0.clusterID == labels.clusterID }.map(\.last)
            let reached = max(newest.lastEntry, archived.max() ?? 0)
            guard ends.count >= quorum, let end = ends.max(), reached > end else { return nil }
            return "they reach Raft entry \(reached), and that data ends at \(end)"
        }
        let isOlder = logs.allSatisfy { log in
            if labels.ancestorClusterIDs.contains(log.clusterID) { return true }
            // A manifest no longer names a remote ancestor once retention has removed its snapshots.
            return !labels.ancestorClusterIDs.isEmpty && log.writtenAt < labels.takenAt
                && !snapshots.contains { $0.labels.clusterID == log.clusterID }
        }
        guard isOlder, !logs.isEmpty else { return nil }
        return "the cluster was restored since, and took its last snapshot at \(labels.takenAt)"
    }

    // MARK: A host that was replaced

    /// How long the members of a host that has booted wait for the backup store. An outage there must not keep them down.
    private static var ownerTimeout: Duration { .seconds(15) }

    /// Keeps a host that boots from starting a cluster that was restored or recovered elsewhere while it was down.
    private var replacement: StartObstacle? {
        // These members ended unobserved. One that crashes under a running controller is restarted at once.
        let hasBooted = self.view.members.contains { member in
            guard let process = member.process, process.data == .present, let ending = process.ending else { return false }
            return ending.how == nil && ending.ranFor == nil
        }
        guard self.spec.backup != nil, hasBooted, !self.view.isServing, !self.status.isDormant else { return nil }
        let listing = self.input.observed.snapshots
        switch listing?.conflict {
        case .superseded?, .laterTerm?:
            let reclaim =
                "; or, to go back to this data, the other controller is stopped, and this one is restarted once with "
                + "--recover --approve --clusters \(self.cluster.metadata.uid)"
            return StartObstacle(
                reason: Problem.storeOwnershipLost.reason,
                why: "\(listing?.conflict?.description ?? ""), so the data here may be outdated",
                until: "spec.backup.store names another store, which makes this a separate cluster"
                    + (self.runtime.usesSecrets ? "" : reclaim))
        case nil where listing != nil, .otherCluster?, .original?: return nil
        case nil, .unknown?, .missing?:
            guard !self.input.isPlan, (self.memory.absences.quorum ?? .zero) < Self.ownerTimeout else { return nil }
            return StartObstacle(
                why: "the cluster may have been replaced while its members were down",
                until: "its backup store has been read, or for \(Self.ownerTimeout)")
        }
    }
}
