internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

extension MembershipRules {
    /// How long stopped members wait for the other site's store. An outage there must not keep this site down.
    private static var sourceTimeout: Duration { .seconds(15) }

    /// The other site's timeline and its latest point, if it is written alongside this cluster's.
    ///
    /// Ancestry cannot tell: if both sites restore timeline 1, as 2 and 3, neither names the other, and the manifests stay
    /// the same after one site has stopped.
    var concurrentTimeline: (id: String, time: Timestamp)? {
        guard let head = self.sourceHead, head.record == nil, let newest = head.snapshots.last?.labels,
            let id = self.status.clusterID, newest.clusterID != id, self.operation?.type != .restore,
            let maxLag = self.spec.standby?.maxLag, let own = self.input.observed.snapshots?.snapshots, let last = own.last
        else { return nil }
        let time = head.time ?? newest.takenAt
        let first = own.first { $0.labels.clusterID == id } ?? (self.descends(from: newest.clusterID) ? nil : last)
        guard let first, time > first.labels.takenAt else { return nil }
        let ownEnd = max(last.labels.takenAt, self.status.backup.recoveryWindow?.latest ?? last.labels.takenAt)
        return time > ownEnd || self.now - time <= maxLag + head.idleAllowance ? (newest.clusterID, time) : nil
    }

    private func descends(from id: String) -> Bool {
        id == self.status.lastRestore?.sourceClusterID
            || self.input.observed.snapshots?.snapshots.contains { $0.labels.ancestorClusterIDs.contains(id) } == true
    }

    /// Reports another active site.
    /// - Returns: Why this site becomes the standby; nil if it does not.
    mutating func resolveSplitBrain() -> String? {
        if let successor = self.successor {
            let cause = "the other site was promoted, and continues this cluster's data as cluster \(successor)"
            // A site that was promoted as a test must not stop production.
            if self.status.hibernation != nil { return cause }
            self.block(
                DecisionBuilder.splitBrainAction, "\(cause), so both sites may accept writes",
                until: "spec.hibernated is true, which makes this site the standby; or spec.standby is removed")
        } else if let other = self.concurrentTimeline {
            let cause = "the other site has run as cluster \(other.id) since this cluster began"
            // The other site may have just become the standby itself.
            if let hibernation = self.status.hibernation { return other.time > hibernation.since ? cause : nil }
            self.block(
                DecisionBuilder.splitBrainAction, "\(cause), so both sites may accept writes",
                until: "spec.hibernated is true at the site whose writes you give up, which makes it the standby "
                    + "(allow spec.standby.maxLag for that to show here); or spec.standby is removed")
        }
        return nil
    }

    /// Keeps a cluster without quorum from returning by itself after the other site's promotion.
    /// - Parameter isRestore: Unlike a start, an automatic restore also waits while the other site's store is unreadable.
    /// - Returns: Nil if the cluster may return.
    mutating func yieldToOtherSite(isRestore: Bool) -> RuleResult? {
        guard self.spec.standby != nil, !self.view.isQuorate, !self.input.isPlan else { return nil }
        let action = isRestore ? "Restore" : "Start"
        let why = "Nothing is started or restored automatically while the other site may be active."
        let override = "or, if you know that the other site does not run, spec.standby is removed"
        // The return of the site that this one replaced does not keep this one down.
        let branch = self.concurrentTimeline.flatMap { self.descends(from: $0.id) ? nil : $0.id }
        if let id = self.successor ?? branch ?? self.sourceHead?.newTimelineID {
            self.block(
                action, "the other site was promoted or restored, as cluster \(id)",
                until: "spec.hibernated is true, which makes this site the standby; \(override)")
            return self.wait(why, for: .seconds(1))
        }
        let (observed, outage) = (self.input.observed, self.memory.absences.quorum ?? .zero)
        let isFresh = observed.site.map { $0.source != nil && self.now - $0.startedAt <= outage + .seconds(2) } ?? false
        let isListed = observed.snapshots != nil || observed.storeTrouble != nil
        if !isFresh || !isListed, isRestore || outage < Self.sourceTimeout {
            self.awaitSource(
                "the other site may have been promoted", until: "both sites' stores have been read",
                isTransient: outage < Self.sourceTimeout)
            return self.wait(why)
        }
        guard isRestore, let failure = self.sourceHead?.failure else { return nil }
        self.block(
            action, "the other site may have been promoted, and its store cannot be read: \(failure)",
            until: "it can be read; or you restore the cluster; \(override)")
        return self.wait(why, for: .seconds(1))
    }
}
