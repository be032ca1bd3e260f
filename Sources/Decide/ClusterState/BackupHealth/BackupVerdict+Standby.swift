package import Platform
package import Resources

extension BackupVerdict {
    /// The finding of a site with `spec.standby` at which something else may run a member.
    package static func finding(ofUnknownMember problem: String) -> BackupFinding {
        BackupFinding(.unknownMember, problem)
    }

    /// The findings of a standby cluster, which writes no backups.
    /// - Parameter ownTimeline: The cluster that this site last ran itself.
    package static func findings(
        ofStandby spec: StandbySpec?, _ observed: ObservedCluster, ownTimeline: String? = nil, now: Timestamp
    ) -> [BackupFinding] {
        let readiness = self.readiness(ofStandby: spec, observed, ownTimeline: ownTimeline, now: now)
        let ownStore = observed.site?.stored?.failure.map { failure in
            let message =
                "This site's own backup store cannot be used: \(failure). After a promotion it would take no backups, and the "
                + "other site would not learn of the promotion."
            return BackupFinding(.standbyStoreUnavailable, message)
        }
        return self.sorted(readiness + [ownStore, observed.heartbeatFinding].compactMap(\.self))
    }

    /// Why a standby cluster could not be promoted with recent data.
    private static func readiness(
        ofStandby spec: StandbySpec?, _ observed: ObservedCluster, ownTimeline: String?, now: Timestamp
    ) -> [BackupFinding] {
        func finding(_ problem: Problem, _ message: String) -> [BackupFinding] { [BackupFinding(problem, message)] }
        guard let spec else {
            return finding(
                .noSource,
                "spec.standby was removed, which does not promote a standby. Put it back, even if that store is lost: the "
                    + "replica is promoted only with it. To restore other data, approve a restore with --fenced (in a spec: "
                    + "fenced: true).")
        }
        guard let source = observed.site?.source else {
            return finding(.sourceUnknown, "The store in spec.standby has not been read yet.")
        }
        let revision = observed.replica.flatMap { $0.timelineID == ownTimeline ? nil : $0.revision } ?? 0
        let kept = revision > 0 ? " A promotion with --fenced can restore the replica, up to revision \(revision)." : ""
        if let failure = source.failure {
            return finding(.sourceUnreadable, "The store in spec.standby cannot be read: \(failure).\(kept)")
        }
        if source.site?.role == .standby, !source.snapshots.isEmpty {
            return finding(
                .sourceIsStandby,
                "The site that writes \(source.path) is a standby too. Name the active site's store in spec.standby. If no site "
                    + "is active, compare the plans of --promote --fenced at both, and approve the one that reaches further: each "
                    + "restores the other site's backups.")
        }
        if let refusal = source.lastingRefusal(at: now, maxLag: spec.maxLag) {
            let remedy = source.snapshots.isEmpty || source.isCutShort ? kept : ""
            let message = "A promotion from \(source.path) would be refused: \(refusal).\(remedy)"
            return finding(.promotionRefused, message)
        }
        if !source.missingIdentities.isEmpty {
            let ids = source.missingIdentities.joined(separator: ", ")
            return finding(
                .sourceIdentityMissing,
                "The source's backups are encrypted. Add the identity for \(ids) to spec.backup.encryption.")
        }
        if let lag = source.lag(at: now), lag > spec.maxLag + source.idleAllowance {
            return finding(
                .sourceBehind,
                "The latest point in \(source.path) is \(lag.components.seconds) s old. Check the source and its backups.")
        }
        guard let replica = observed.replica else { return [] }
        guard replica.phase == .following else {
            let message = "The standby's replica is not ready: \(replica.summary(at: now))."
            return finding(replica.phase == .failed ? .standbyReplicaFailed : .standbyReplicaBuilding, message)
        }
        guard let stored = source.time, let replayed = replica.sourceTime,
            stored - replayed > spec.maxLag + source.idleAllowance
        else { return [] }
        return finding(.standbyReplicaBehind, "The replica is at \(replayed), and the source's store at \(stored).")
    }
}
