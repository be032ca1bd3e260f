internal import Backups
internal import Platform

/// Tracks the reading of an external cluster's revisions, and decides which errors are reported. Pure.
///
/// - Reading: the last read succeeded.
/// - Unreadable: reads fail. That is tolerated for the allowed lag, which an election does not exceed.
/// - Ended: the cluster does not continue the timeline. Nothing is read until ``beginTimeline()``.
struct ExternalReadState {
    var reader = RevisionReader()
    private var unreadableSince: Timestamp?
    private(set) var timelineEnd: TimelineEnd?

    mutating func beginTimeline() {
        self.reader = RevisionReader()
        self.timelineEnd = nil
    }

    mutating func endTimeline(_ end: TimelineEnd) { self.timelineEnd = end }

    mutating func readSucceeded() { self.unreadableSince = nil }

    /// - Returns: Whether to report the error. Otherwise the next round tries again.
    mutating func readFailed(_ error: any Error, startedAt start: Timestamp, now: Timestamp, maxLag: Duration) -> Bool {
        let since = self.unreadableSince ?? start
        self.unreadableSince = since
        return !(error is ArchiveError) || now - since > maxLag
    }
}
