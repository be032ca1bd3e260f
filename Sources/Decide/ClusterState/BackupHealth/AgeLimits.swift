package import Platform
package import Resources

/// The time of the newest restorable point or of the last verification, and how old it may be.
package struct BackupAge {
    package enum Subject {
        case newestPoint
        case verification
        /// No successful verification is recorded. The time is when the wait for one began.
        case firstVerification
    }

    /// How far the clock that dated a backup may be ahead of this host's.
    private static let clockTolerance = Duration.seconds(300)

    package let subject: Subject
    package let time: Timestamp
    package let limit: Duration

    package func isInFuture(at now: Timestamp) -> Bool {
        self.subject != .firstVerification && self.time - now > Self.clockTolerance
    }

    /// Nil while the age is within its limit.
    package func finding(at now: Timestamp) -> BackupFinding? {
        let (isInFuture, isPoint) = (self.isInFuture(at: now), self.subject == .newestPoint)
        guard isInFuture || now - self.time > self.limit else { return nil }
        let what = isPoint ? "The newest restorable point" : "The last verification"
        let remedy = isPoint ? "Take a snapshot, and check spec.backup.schedule." : "Check spec.backup.verification."
        let message =
            if isInFuture {
                "\(what) is dated \(self.time), in the future. Check the clocks."
            } else if self.subject == .firstVerification {
                "No snapshot has been verified since \(self.time). \(remedy)"
            } else {
                "\(what) is from \(self.time), which is too long ago. \(remedy)"
            }
        return BackupFinding(isPoint ? .backupTooOld : .verificationOverdue, message)
    }
}

/// How old backups may be. The controller judges by the defaults, and the flags of `quorate check` replace them.
///
/// A default grows to fit the spec. With a weekly schedule and no WAL archive, for example, the newest point may be seven days
/// and two hours old, and not just 26 hours.
package struct AgeLimits {
    private static let withArchive = Duration.seconds(300)
    private static let withoutArchive = Duration.seconds(26 * 3600)
    private static let verification = Duration.seconds(8 * 86_400)
    /// How long a scheduled run may take before its result is missed.
    private static let snapshotAllowance = Duration.seconds(2 * 3600)
    private static let verificationAllowance = Duration.seconds(86_400)

    /// Nil selects the default.
    package let maxAge: Duration?
    /// Nil selects the default, and zero checks no verification.
    package let maxVerificationAge: Duration?

    package init(maxAge: Duration? = nil, maxVerificationAge: Duration? = nil) {
        self.maxAge = maxAge
        self.maxVerificationAge = maxVerificationAge
    }

    /// Whether a finding comes from the controller's limits, so that a caller with its own limits must judge that age again.
    package static func isAboutAge(_ finding: BackupFinding) -> Bool {
        [Problem.backupTooOld.reason, Problem.verificationOverdue.reason].contains(finding.reason)
    }

    // MARK: A store without its controller

    /// - Parameter idleAllowance: The time between two timestamps in the WAL archive of an idle cluster.
    package func newestPoint(at time: Timestamp, isArchived: Bool, idleAllowance: Duration) -> BackupAge {
        let limit = self.maxAge ?? (isArchived ? Self.withArchive : Self.withoutArchive)
        return BackupAge(subject: .newestPoint, time: time, limit: limit + idleAllowance)
    }

    package func verification(at time: Timestamp) -> BackupAge? {
        guard self.maxVerificationAge != .zero else { return nil }
        return BackupAge(subject: .verification, time: time, limit: self.maxVerificationAge ?? Self.verification)
    }

    /// For a store in which no verification is recorded. Nil if none is expected.
    /// - Parameter cluster: As the store's cluster record has it.
    package func firstVerification(of cluster: EtcdCluster) -> BackupAge? {
        guard self.maxVerificationAge == nil, cluster.spec.backup?.verification != nil,
            let created = cluster.metadata.creationTimestamp
        else { return nil }
        return BackupAge(subject: .firstVerification, time: created, limit: Self.verification)
    }

    // MARK: A cluster

    /// - Parameters:
    ///   - time: The newest point in the first store.
    ///   - revision: That of the newest snapshot.
    package func newestPoint(of cluster: EtcdCluster, at time: Timestamp, revision: Int64, now: Timestamp) -> BackupAge {
        let (spec, status) = (cluster.spec.backup, cluster.status)
        let isQuorate = status.conditions.has(.quorate, .true)
        // Nothing was written since the snapshot.
        let isIdle =
            spec?.archive == nil && revision >= max(status.revision, 1)
            && (isQuorate || status.hibernation?.step == .hibernated)
        // The controller keeps comparing the stores with the last write, unless the cluster is paused.
        let isComplete = status.hibernation?.isArchived == true && !cluster.spec.paused
        var limit = spec?.archive.map { max(Self.withArchive, $0.maxLag + .seconds(60)) } ?? Self.withoutArchive
        if let spec, spec.archive == nil, spec.schedule != nil, !spec.suspend, isQuorate,
            let due = Self.firstRun(after: time, last: status.backup.lastScheduledTime, next: status.backup.nextScheduledTime)
        {
            limit = max(limit, (due - time) + Self.snapshotAllowance)
        }
        return BackupAge(subject: .newestPoint, time: isIdle || isComplete ? now : time, limit: self.maxAge ?? limit)
    }

    /// Nil if this controller has no verification to make.
    package func verification(of cluster: EtcdCluster) -> BackupAge? {
        let (status, known) = (cluster.status, cluster.status.backup.verification)
        guard self.maxVerificationAge != .zero, !status.isPassive, status.hibernation == nil,
            known?.lastGood != nil || cluster.spec.backup?.verification != nil,
            // A result is forgotten when retention removes its snapshot, so its absence does not show that the run failed.
            let time = known?.lastGood?.time ?? known?.pendingSince ?? known?.lastScheduledTime
                ?? cluster.metadata.creationTimestamp
        else { return nil }
        let due = known?.pendingSince ?? known?.nextScheduledTime ?? time
        return BackupAge(
            subject: known?.lastGood == nil ? .firstVerification : .verification, time: time,
            limit: self.maxVerificationAge ?? max(Self.verification, (due - time) + Self.verificationAllowance))
    }

    /// The run of a schedule that is to give a newer result: the last one if it began after `time`, or else the next.
    private static func firstRun(after time: Timestamp, last: Timestamp?, next: Timestamp?) -> Timestamp? {
        last.flatMap { $0.seconds > time.seconds ? $0 : nil } ?? next
    }
}
