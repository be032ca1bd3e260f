internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

// Feeds `SiteProtocol` from the status and the observation. `SplitBrain.swift` has what the role keeps from starting.

extension MembershipRules {
    /// Moves `status.site` on. A new record is stored before the background work writes it to the backup store.
    mutating func followRole() {
        self.resumeRole()
        guard let own = self.status.site,
            let (record, transition) = SiteProtocol().next(after: own, self.situation, other: self.otherSite)
        else { return }
        self.state.site = record
        switch transition {
        case .yield:
            self.event(
                "Superseded", "\(self.name) is a standby now, and will not wake on its own data: the other site is active.")
        case .handOver:
            self.event("HandedOver", "The other site may be promoted now. \(self.name) wakes only if that site releases it.")
        case .wakeFenced:
            self.event(
                "HandoverOverridden",
                "spec.standby was removed, so \(self.name) wakes without a release. Do not promote the other site, which may "
                    + "still see the handover.", .warning)
        case .release: self.event("HandoverReleased", "The source wakes, so its handover can no longer be accepted.")
        default: break
        }
    }

    /// Takes the record from the site's own store if the status has none or an older one, and else makes the first.
    private mutating func resumeRole() {
        let observed = self.input.observed
        guard let stored = observed.site?.stored, stored.isRead, observed.snapshots != nil || observed.storeTrouble != nil
        else { return }
        if let record = stored.record {
            let isCurrent =
                self.status.site.map { $0.id != record.id || $0.sequence > record.sequence || $0 == record } ?? false
            if !isCurrent, record.role == .promoting, self.restoration != nil {
                // A recovered status may be a step behind the promotion that it has.
                self.state.site = record
            } else if !isCurrent, record.role == .standby || self.unknownMember == nil, let remains = self.remains(of: record) {
                let resumed = SiteProtocol.resume(record, with: remains)
                self.state.site = resumed
                if resumed.role != .standby { self.state.standby = nil }
            }
        } else if self.status.site == nil, self.spec.standby != nil, self.unknownMember == nil {
            self.state.site = self.firstRecord
        }
        // This site's store was filled from the other one's, with that site's record.
        if let own = self.status.site, own.id == self.sourceHead?.site?.id, own.id != self.cluster.metadata.uid,
            self.hasNoMembers
        {
            self.state.site = self.firstRecord
        }
    }

    /// Nil while that is not known.
    private func remains(of record: SiteRecord) -> SiteProtocol.Remains? {
        let observed = self.input.observed
        if self.status.standby == nil {
            // A cluster that serves is never stopped. One without a record was created without `spec.standby`.
            let isUnrecorded = self.status.site == nil && self.status.clusterID != nil
            if self.status.hibernation == nil, self.view.isQuorate || isUnrecorded { return .cluster }
            guard self.spec.standby != nil || self.status.site != nil else { return nil }
            if !self.hasNoMembers { return .data }
        }
        if self.status.clusterID == nil, self.operation == nil {
            if !self.retainedMembers.isEmpty { return .data }
            if let own = observed.snapshots, !(own.snapshots + own.others).isEmpty {
                if case .otherCluster? = own.conflict { return .data }
                if self.spec.bootstrap?.mode == .auto || self.spec.bootstrap?.restore != nil { return .data }
            }
        }
        let isAllSeen = observed.snapshots != nil && observed.runtimeFailure == nil && observed.hosts.allSatisfy(\.isReady)
        return isAllSeen || record.role == .standby ? .nothing : nil
    }

    /// For a new site, and for one that an earlier version has run. Its snapshots' ancestry orders the first epochs.
    private var firstRecord: SiteRecord? {
        var record = SiteRecord()
        record.id = self.cluster.metadata.uid
        guard self.status.standby == nil, !self.hasNoMembers else { return record }
        // An empty mount point has no record either.
        let hasBackups = self.input.observed.snapshots.map { !($0.snapshots + $0.others).isEmpty } ?? false
        guard let head = self.sourceHead, head.failure == nil, self.status.clusterID != nil || hasBackups else { return nil }
        record.role = .active
        let own = self.input.observed.snapshots?.snapshots.last?.labels.ancestorClusterIDs ?? []
        let replacesOther = head.snapshots.last.map { own.contains($0.labels.clusterID) } ?? false
        record.epoch = self.isContinuedByOtherSite ? 0 : replacesOther ? max(1, head.site?.epoch ?? 0) + 1 : 1
        return record
    }

    private var situation: SiteProtocol.Situation {
        if self.status.standby != nil {
            guard let restoration = self.restoration else { return .following }
            return .promoting(end: self.spec.standby == nil ? nil : restoration.sourceEnd)
        }
        if self.status.site?.role == .promoting {
            // Until then, the other site would have nothing to follow.
            let id = self.status.clusterID
            let hasSnapshot = self.input.observed.snapshots?.snapshots.contains { $0.labels.clusterID == id } == true
            return hasSnapshot || self.status.hibernation != nil ? .promoted : .down
        }
        guard let hibernation = self.status.hibernation else {
            if self.view.isQuorate { return .serving }
            return self.hasNoMembers ? .stopping : .down
        }
        if hibernation.step == .waking { return .waking(isFenced: self.spec.standby == nil) }
        guard self.spec.hibernated, hibernation.step == .hibernated || hibernation.raftIndex != nil else { return .stopping }
        return .hibernated(end: hibernation.raftIndex.map { "\(self.status.clusterID ?? "")/\($0)" })
    }
}

extension RuleContext {
    /// The other site's record. A site that writes none, because it lacks `spec.standby` or runs an earlier version, gets one
    /// without an ID if its store shows that it has taken this site's place. Nil means unknown.
    var otherSite: SiteRecord? {
        guard let head = self.sourceHead else { return nil }
        if let record = head.site { return record.id == self.status.site?.id ? nil : record }
        guard self.status.standby == nil else { return nil }
        let hasRunOn = self.status.hibernation.flatMap { own in head.advancedAt.map { $0 > own.since } } ?? false
        var record = SiteRecord()
        record.epoch = (self.status.site?.epoch ?? 0) + 1
        record.role = self.isContinuedByOtherSite || hasRunOn && head.record == nil ? .active : .promoting
        return record.role == .active || head.newTimelineID != nil ? record : nil
    }

    /// Whether the other site's snapshots name this site's cluster as an ancestor.
    var isContinuedByOtherSite: Bool {
        guard let snapshots = self.sourceHead?.snapshots, let newest = snapshots.last?.labels else { return false }
        let own = self.input.observed.snapshots.flatMap { $0.snapshots.last ?? $0.others.last }?.labels
        guard let id = self.status.clusterID ?? own?.clusterID, newest.clusterID != id, self.operation?.type != .restore,
            newest.clusterID != self.status.lastRestore?.sourceClusterID
        else { return false }
        return snapshots.contains { $0.labels.ancestorClusterIDs.contains(id) }
    }

    /// Whether no cluster was created here, or all of it is lost together with the status.
    var hasNoMembers: Bool { self.status.clusterID == nil && self.operation == nil && self.retainedMembers.isEmpty }

    /// A member's directory from before the controller lost its state, which may have a running member: a sentence without its
    /// full stop. A PVC that is left over has none, and is reused.
    var unknownMember: String? {
        self.hasNoMembers && !self.runtime.usesVolumeClaims ? self.input.observed.strangers.first : nil
    }

    /// What ends ``unknownMember``.
    static var takeoverRemedy: String {
        "the controller is started with its previous --data-dir, or once with `quorate run --recover`; or, if the data is not "
            + "needed, it is moved away"
    }

    /// Why this site can neither be promoted nor restored; nil if it can.
    var unknownMemberOfSite: String? {
        guard self.spec.standby != nil, let member = self.unknownMember else { return nil }
        return "This site has a member that the controller does not know, and that may be running: \(member). It cannot be "
            + "promoted or restored until \(Self.takeoverRemedy)."
    }

    /// Whether the site's first store is known to have the record that the status has.
    var isRoleStored: Bool { self.status.site != nil && self.input.observed.site?.stored?.record == self.status.site }
}
