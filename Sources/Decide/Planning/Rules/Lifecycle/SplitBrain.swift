internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

extension RuleContext {
    /// The advice for a site that the other one has replaced.
    fileprivate var waysOutOfConflict: String {
        "spec.hibernated is true at the site whose writes you give up, which makes it the standby while the other one "
            + "serves; or, if you know that the other site does not run, spec.standby is removed"
    }

    /// Why a request may not restore this site; nil if it may. A site that serves has nothing more to lose by it.
    var supersededSiteRefusal: String? {
        guard self.spec.standby != nil, self.status.standby == nil, self.restoration == nil, !self.view.isQuorate,
            let cause = self.laterPromotion
        else { return nil }
        return "Nothing was restored: \(cause), so both sites would accept writes. To make this site its standby, set "
            + "spec.hibernated: true. A restore is possible once spec.standby is removed: do that only if the other site does "
            + "not run."
    }

    /// Why this site must not start by itself; nil unless the other site is known to have been promoted after it.
    var laterPromotion: String? {
        guard let other = self.otherSite, other.role != .standby else { return nil }
        // Without a record of its own, this site cannot compare epochs.
        guard self.status.site.map({ other.epoch > $0.epoch }) ?? (other.id.isEmpty || self.isContinuedByOtherSite) else {
            return nil
        }
        return other.role == .promoting ? "the other site is being promoted" : "the other site was promoted"
    }
}

extension MembershipRules {
    /// How long stopped members wait for the other site's store. An outage there must not keep this site down.
    private static var sourceTimeout: Duration { .seconds(15) }

    /// Reports another site that may be active beside this one.
    mutating func reportSplitBrain() {
        guard self.status.hibernation == nil, self.status.clusterID != nil, let head = self.sourceHead,
            let maxLag = self.spec.standby?.maxLag
        else { return }
        // A site that was fenced and lost stays active by its record, so a lower epoch counts only while its store is written.
        let isWritten = head.advancedAt.map { self.now - $0 <= maxLag + head.idleAllowance } ?? false
        let isActive = head.site.map { $0.role == .active } ?? (head.record == nil)
        let isLevel = head.site.map { $0.epoch == self.status.site?.epoch && $0.id != self.status.site?.id } ?? false
        let cause = isActive && (isWritten || isLevel) ? "the other site is active too" : nil
        let wasActive = head.lastSite.map { $0.role == .active && $0.epoch >= self.status.site?.epoch ?? .max } ?? false
        let unread = wasActive ? "the other site was active when its store could last be read" : nil
        guard let cause = self.laterPromotion ?? cause ?? unread else { return }
        self.block(DecisionBuilder.splitBrainAction, "\(cause), so both sites may accept writes", until: self.waysOutOfConflict)
    }

    /// Keeps a site that has lost its status from starting or restoring members before its role is known.
    mutating func awaitRole() -> RuleResult? {
        guard self.spec.standby != nil, self.status.clusterID == nil, self.operation == nil, !self.view.isQuorate,
            !self.input.isPlan
        else { return nil }
        guard self.status.site == nil else { return self.yieldToOtherSite(isRestore: self.retainedMembers.isEmpty) }
        let site = self.input.observed.site
        let failure = site?.stored?.failure ?? site?.source?.failure
        let isRead = site?.stored != nil && site?.source != nil && self.input.observed.snapshots != nil
        self.block(
            "Start",
            "this site's role is not known: \(failure ?? (isRead ? "its store has no record of it" : "it is being read"))",
            until: "both sites' stores are mounted and can be read; or, if you know that the other site does not run, "
                + "spec.standby is removed", isTransient: failure == nil && !isRead)
        return self.wait("Nothing is started before this site's role is known.", for: .milliseconds(200))
    }

    /// Keeps a cluster without quorum from returning by itself after the other site's promotion.
    /// - Parameter isRestore: Unlike a start, a restore also waits while the other site's store is unreadable.
    /// - Returns: Nil if the cluster may return.
    mutating func yieldToOtherSite(isRestore: Bool) -> RuleResult? {
        guard self.spec.standby != nil, !self.view.isServing, !self.input.isPlan else { return nil }
        let action = isRestore ? "Restore" : "Start"
        let why = "Nothing is started or restored automatically while the other site may be active."
        let override = "or, if you know that the other site does not run, spec.standby is removed"
        if let cause = self.laterPromotion {
            self.block(action, cause, until: "spec.hibernated is true, which makes this site the standby; \(override)")
            return self.wait(why, for: .seconds(1))
        }
        let (observed, outage) = (self.input.observed, self.memory.absences.quorum ?? .zero)
        // A cluster that is created again has had no quorum to lose.
        let maxAge = self.status.clusterID == nil ? .seconds(15) : outage + .seconds(2)
        let isFresh = observed.site.map { $0.source != nil && self.now - $0.startedAt <= maxAge } ?? false
        let isListed = observed.storeTrouble != nil || observed.snapshots != nil && observed.site?.stored != nil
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
