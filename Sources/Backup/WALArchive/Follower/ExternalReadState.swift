internal import Backups
internal import Platform

/// Tracks the reading of an external cluster's revisions, and decides which errors are reported. Pure.
///
/// - Reading: the last read succeeded.
/// - Unreadable: reads fail. That is tolerated for the allowed lag, which an election does not exceed.
/// - Ended: the cluster does not continue the timeline. Nothing is read until ``beginTimeline(_:after:)``.
struct ExternalReadState {
    var reader = RevisionReader()
    private var unreadableSince: Timestamp?
    private(set) var timelineEnd: TimelineEnd?

    mutating func beginTimeline(_ next: WatchedCluster?, after previous: WatchedCluster?) {
        self.reader = RevisionReader()
        // Whatever has ended the last timeline would end each further one that read the same revisions, before its snapshot.
        self.reader.readsFromStart = previous == nil || previous?.clusterID != next?.clusterID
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
