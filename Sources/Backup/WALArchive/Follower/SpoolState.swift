internal import Backups
internal import Platform

/// What the archiver's rounds have left in the spool. Pure.
///
/// - Unopened: no round has succeeded since the start, or since ``invalidate()``. ``spooled`` is nil.
/// - Writing: the last round succeeded.
/// - Failed: the last round failed, and ``observation`` says why. ``spooled`` can still be uploaded.
/// - Paused: there is no room; see ``SpoolPause``. If the archiver is closed, ``closedEnd`` lets uploads make some.
struct SpoolState {
    /// The archive in the spool; nil before the first round.
    private(set) var observation: ArchiveObservation?
    /// How far the spool was durable after the last round that succeeded.
    private(set) var spooled: Spooled?
    /// Where the spool ends, as read from the disk while the archiver stays closed for lack of space.
    private(set) var closedEnd: Spooled?
    /// Whether the last round stopped before the end of the WAL.
    private(set) var mayHaveMoreRecords = false
    var pause = SpoolPause()
    /// How many rounds in a row have run out of space.
    private var spaceFailures = 0

    mutating func beginRound() { self.mayHaveMoreRecords = false }

    /// - Returns: Whether another cluster has replaced the one that was archived.
    mutating func roundSucceeded(_ progress: LogArchiver.Progress, spooled: Spooled?) -> Bool {
        var observation = ArchiveObservation(
            base: progress.base, position: progress.position, clusterID: String(progress.clusterID, radix: 16),
            openedAt: progress.openedAt)
        let isReplaced = self.observation.map { !$0.clusterID.isEmpty && $0.clusterID != observation.clusterID } ?? false
        observation.completeUntil = progress.completeUntil
        observation.runStart = progress.runStart
        observation.began = progress.began
        observation.disagreement = isReplaced ? nil : self.observation?.disagreement
        observation.disagreementRevision = self.observation?.disagreementRevision ?? .max
        self.observation = observation
        self.mayHaveMoreRecords = !progress.isAtEndOfLog
        self.spooled = spooled
        self.closedEnd = nil
        self.spaceFailures = 0
        if progress.position.index >= progress.commit { self.pause.end() }
        return isReplaced
    }

    /// - Parameter error: Nil if the timeline has ended.
    /// - Returns: How long to wait before the next round.
    mutating func roundFailed(_ error: ArchiveError?, at now: Timestamp) -> Duration {
        if let error, error.isOutOfSpace {
            self.pause.extend(because: error.message, at: now)
            // Each attempt to write fills the volume again for a moment.
            self.spaceFailures += 1
        } else {
            self.pause.end()
            self.spaceFailures = 0
        }
        let nowhere = LogPosition(index: 0, term: 0)
        self.observation =
            self.observation ?? ArchiveObservation(base: nowhere, position: nowhere, clusterID: "", openedAt: now)
        self.observation?.failure = error?.message
        self.observation?.unreachablePath = error?.unreachablePath
        return Backoff(base: .seconds(1), cap: .seconds(8)).longestDelay(after: self.spaceFailures)
    }

    mutating func pruningFailed(_ error: ArchiveError) { self.observation?.failure = error.message }

    /// It is reported until another cluster is archived.
    mutating func record(_ disagreement: WatchAgreement.Disagreement) {
        self.observation?.disagreement = disagreement.description
        self.observation?.disagreementRevision = disagreement.revision
    }

    /// - Returns: The new ``observation``.
    mutating func record(closedEnd end: Spooled, at now: Timestamp) -> ArchiveObservation {
        let id = String(end.location.clusterID, radix: 16)
        var observation =
            self.observation.flatMap { $0.clusterID == id ? $0 : nil }
            ?? ArchiveObservation(
                base: LogPosition(index: end.location.base, term: 0), position: end.position, clusterID: id, openedAt: now)
        observation.position = end.position
        observation.completeUntil = observation.completeUntil ?? end.completeUntil
        self.observation = observation
        self.closedEnd = end
        return observation
    }

    mutating func forgetClosedEnd() { self.closedEnd = nil }

    /// Forgets where the spool ends, because its files may be replaced.
    mutating func invalidate() { (self.spooled, self.closedEnd) = (nil, nil) }
}
