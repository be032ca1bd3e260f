internal import Backups
internal import ClusterState
internal import Resources

/// What a well-formed ``RequestAnnotation`` means for the cluster as it is now.
enum RequestResolution {
    /// A one-time request is valid. That is remembered, and its value is not checked again.
    case accepted
    /// A one-time request names nothing that exists, or its rule has refused it.
    case refused(String)
    /// What a one-time request names cannot be observed now.
    case unknown
    /// For a request that is checked in every turn, such as a pin.
    case inEffect
    case notInEffect(String)

    static func accepted(if isValid: Bool, else reason: @autoclosure () -> String) -> Self {
        isValid ? .accepted : .refused(reason())
    }
}

extension DecisionBuilder {
    /// Called after the rules of a turn. A reason must not change from turn to turn, since each new one is an event.
    func resolve(_ key: String, _ value: String) -> RequestResolution {
        let shown = IgnoredRequest.quote(value)
        if self.mode == .adopting,
            [MaintenanceRequest.annotation, replaceMemberAnnotation, rotateAuthorityAnnotation].contains(key)
        {
            return .notInEffect("it applies only once the adoption is complete")
        }
        switch key {
        case RestartRequest.annotation:
            guard let request = RestartRequest(value), let last = self.status.restart, !request.isNew(after: last) else {
                return .unknown
            }
            guard request.text == last.order else { return .refused("its time is before that of the last restart request") }
            return last.refusal.map { .refused($0) } ?? .accepted
        case MaintenanceRequest.annotation:
            // A request that a new cluster comes with was for its predecessor, and would compact the history that it inherits.
            let isNew = self.cluster.status.acceptedRequests == nil && self.cluster.status.clusterID == nil
            if isNew, self.mode == .managed { return .accepted }
            guard let last = self.status.maintenance.request, last.value == value else { return .unknown }
            return last.refusal.map { .refused($0) } ?? .accepted
        case replaceMemberAnnotation:
            guard self.status.clusterID != nil else { return .unknown }
            return .accepted(
                if: self.view.members.contains { $0.id == UInt64(value, radix: 16) },
                else: "no member has the ID \(shown); take one from status.members, or remove the annotation")
        case rotateAuthorityAnnotation:
            let authorities = [self.cluster.status, self.status].flatMap { $0.tls?.authorities ?? [] }
            return .accepted(
                if: authorities.contains { $0.id == value }, else: "no CA in status.tls.authorities has the ID \(shown)")
        case ReleaseRequest.annotation, AbandonAdoptionRequest.annotation:
            return value == self.cluster.metadata.uid ? .inEffect : .notInEffect("\(shown) is not this object's metadata.uid")
        case EmptyStoreAcceptance.annotation:
            if self.lostBackupIDs.contains(value) { return .accepted }
            return .accepted(
                if: value == EmptyStoreAcceptance.value(for: self.cluster.status.backup.lastSnapshot),
                else: "\(shown) is not the file name of status.backup.lastSnapshot")
        case RollbackAcceptance.annotation:
            if value == self.cluster.status.rollbackID || value == self.status.rollbackID { return .accepted }
            guard let snapshots = self.snapshotsInAllStores, !self.status.isPassive else { return .unknown }
            return .accepted(
                if: snapshots.contains { $0.labels.rollbackID == value || $0.labels.acceptedRollbackID == value },
                else: "no rollback has the ID \(shown); see status.rollbackID")
        case BackupRemovalRequest.annotation:
            guard let snapshots = self.snapshotsInAllStores else { return .unknown }
            let request = BackupRemovalRequest(in: self.cluster.metadata)
            let namesAny = snapshots.contains {
                request.includes(predecessor: $0)
                    || request.includes(snapshot: $0.name, takenAt: $0.labels.takenAt)
            }
            return .accepted(
                if: namesAny, else: "it names no backup of this object; \(self.cluster.howTo(.readBackups, "see "))")
        case PinRequest.pinAnnotation where self.status.isPassive:
            let isStored = self.input.observed.snapshots?.pinned.isSuperset(of: PinRequest(in: self.cluster.metadata).pinned)
            return isStored == false ? .notInEffect("this controller stands by; pin the snapshots on the writer") : .inEffect
        case PinRequest.pinAnnotation:
            return self.unresolvedPins.first.map {
                .notInEffect("no snapshot is named \(IgnoredRequest.quote($0)), so retention is paused; its other pins apply")
            } ?? .inEffect
        case PinRequest.unpinAnnotation: return self.resolveUnpins()
        case PendingRemoval.approvalAnnotation:
            let pending = [self.cluster.status, self.status].flatMap(\.backup.pendingRemovals).compactMap(\.id)
            guard !self.status.isPassive else { return .unknown }
            return .accepted(
                if: !PendingRemoval.approvals(in: self.cluster.metadata).isDisjoint(with: pending),
                else: "no pending removal has the ID \(shown); \(self.cluster.howTo(.readBackups, "see "))")
        default: return .inEffect
        }
    }

    /// Unpinned snapshots expire while their names stay in the list. It is mistaken only if a pin remains that it may mean.
    private func resolveUnpins() -> RequestResolution {
        guard let snapshots = self.snapshotsInAllStores else { return .inEffect }
        let request = PinRequest(in: self.cluster.metadata)
        let remaining = self.pins.subtracting(request.pinned)
        if let name = self.status.backup.completedUnpins.first(where: remaining.contains) {
            return .notInEffect("\(name) was pinned again later; remove it from the list, and add it again to unpin it")
        }
        if remaining.isEmpty || snapshots.contains(where: { request.unpinned.contains($0.name) }) { return .inEffect }
        return .notInEffect("it names no snapshot that still exists; correct or remove it")
    }

    /// Nil while the backup store cannot be listed.
    private var snapshotsInAllStores: [SnapshotManifest]? {
        guard let listing = self.input.observed.snapshots else { return nil }
        return ([listing] + self.input.observed.copies.compactMap(\.snapshots)).flatMap { $0.snapshots + $0.others }
    }
}

extension DecisionBuilder {
    /// The values that let a new cluster start empty although its stores have had backups.
    fileprivate var lostBackupIDs: [String] {
        let listings = [self.input.observed.snapshots] + self.input.observed.copies.map(\.snapshots)
        return self.cluster.status.backup.foundSnapshots.map { FileName($0).leaf }
            + listings.compactMap { $0?.earlierBackups?.id }
    }
}
