internal import Backups
internal import ClusterState
internal import Runtimes
internal import Synchronization
internal import WALArchive

/// Remembers the time marks of closed WAL segments, which never change.
///
/// A listing reads the marks of only a few segments, but an outage or a jump of the clock can be in any of them. The others are
/// read here, each once in the life of the controller, the newest first.
final class SegmentTimesCache: Sendable {
    /// By the cluster's uid, and then by the segment's path.
    private let runs = Mutex<[String: [String: [TimeRun]]]>([:])

    /// Blocks. Marks that cannot be read now are left for the next call.
    /// - Parameter segments: A whole listing. Segments that are not in it are forgotten.
    func adding(
        to segments: [SegmentSummary], of places: ClusterPaths, _ inventory: ArchiveInventory, maxReads: Int
    ) -> [SegmentSummary] {
        var segments = segments
        let known = self.runs.withLock { $0[places.cluster.uid] } ?? [:]
        let unread = segments.indices.filter { place in
            let segment = segments[place]
            return segment.runs.isEmpty && segment.after < segment.last && segment.damage == nil && !segment.lacksTimes
                && segment.directory.hasPrefix(places.archives)
        }
        for place in unread { segments[place].runs = known[segments[place].path] ?? [] }
        let wanted = unread.filter { segments[$0].runs.isEmpty }.suffix(maxReads)
        let read = (try? inventory.addingTimes(to: wanted.map { segments[$0] })) ?? []
        for (place, segment) in zip(wanted, read) { segments[place] = segment }
        let whole = unread.map { segments[$0] }.filter { !$0.runs.isEmpty && !$0.lacksTimes }
        if !segments.isEmpty {
            self.runs.withLock { $0[places.cluster.uid] = Dictionary(whole.map { ($0.path, $0.runs) }) { $1 } }
        }
        return segments
    }

    func forget(_ uid: String) {
        self.runs.withLock { $0[uid] = nil }
    }
}
