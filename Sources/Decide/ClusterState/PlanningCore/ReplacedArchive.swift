internal import Backups
internal import Platform
internal import Resources

extension DecisionInput {
    /// How long the archiver may take to find the restored cluster's WAL. It retries at least every 8 s.
    private static let archiveSwitchTimeout = Duration.seconds(30)

    /// The input without a failure that a restore caused by moving the replaced cluster's WAL aside. The archiver reports it
    /// until its first round on the new WAL, which may come after the restore has ended. A failure that lasts longer is about
    /// the new WAL, and is kept.
    var withoutReplacedArchiveFailure: DecisionInput {
        let status = self.cluster.status
        guard let archive = self.observed.archive, archive.failure != nil, !archive.isSpoolFull,
            !["", status.currentTimeline].contains(archive.clusterID)
        else { return self }
        let endedAt = status.lastRestore == nil ? nil : status.conditions[.recovering]?.lastTransitionTime
        let hasJustEnded = endedAt.map { (.zero..<Self.archiveSwitchTimeout).contains(self.now - $0) } ?? false
        guard status.operation?.type == .restore || hasJustEnded else { return self }
        var input = self
        input.observed.archive?.failure = nil
        return input
    }
}
