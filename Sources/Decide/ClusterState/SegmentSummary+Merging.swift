package import Backups

extension [SegmentSummary] {
    /// The same archives with each run of ordinary segments as one summary, named after its first segment. A catalog of them
    /// has the same recovery windows, gaps, verdicts and recipients, but its cost does not grow with the archive. It is not
    /// for restores.
    /// - Parameter kept: The paths of segments that must keep a summary of their own.
    package func mergingRuns(except kept: Set<String>) -> [SegmentSummary] {
        var merged: [SegmentSummary] = []
        var isInRun = false
        for segment in self {
            let isOrdinary =
                segment.damage == nil && !segment.lacksTimes && segment.after < segment.last && segment.coldStorageClass == nil
                && (kept.isEmpty || !kept.contains(segment.path))
            if isOrdinary, isInRun, var run = merged.last, run.last == segment.after, run.directory == segment.directory,
                run.runs.isEmpty == segment.runs.isEmpty, run.recipientIDs == segment.recipientIDs,
                segment.pieceRecipientIDs.count <= 1, run.pieceRecipientIDs.count <= 1
            {
                run.last = segment.last
                run.runs = [TimeRun](joining: run.runs + segment.runs)
                run.seenAt.merge(segment.seenAt) { first, _ in first }
                merged[merged.count - 1] = run
            } else {
                merged.append(segment)
            }
            isInRun = isOrdinary
        }
        return merged
    }
}
