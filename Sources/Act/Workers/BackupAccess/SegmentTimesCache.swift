package import Backups
package import ClusterState
internal import Recovery
internal import Synchronization
package import WALArchive

/// Remembers the time marks of closed WAL segments, which never change.
///
/// A listing reads the marks of only a few segments, but an outage or a jump of the clock can be in any of them. The others are
/// read here, each once in a leadership term. The newest, and those around a marked jump, come first.
package final class SegmentTimesCache: Sendable {
    /// How many segments count as the newest.
    private static let recentCount = 32

    /// By the segment's path.
    private let runs = Mutex<[String: [TimeRun]]>([:])

    package init() {}

    /// Blocks. Marks that cannot be read now are left for the next call.
    /// - Parameters:
    ///   - segments: A whole listing. Segments that are not in it are forgotten.
    ///   - includesUnmarked: Whether to read the rest too. Earlier versions marked no jumps.
    package func adding(
        to segments: [SegmentSummary], of places: ClusterPaths, _ inventory: ArchiveInventory, maxReads: Int,
        includesUnmarked: Bool = false
    ) -> [SegmentSummary] {
        var segments = segments
        let known = self.runs.withLock { $0 }
        let unread = segments.indices.filter { place in
            let segment = segments[place]
            return segment.runs.isEmpty && segment.after < segment.last && segment.damage == nil && !segment.lacksTimes
                && segment.coldStorageClass == nil && segment.directory.hasPrefix(places.archives)
        }
        for place in unread { segments[place].runs = known[segments[place].path] ?? [] }
        let recent = unread.suffix(Self.recentCount).first ?? 0
        let wanted = unread.filter { place in
            let isNearJump = CatalogReader.isNearTimeJump(place, in: segments)
            return segments[place].runs.isEmpty && (place >= recent || isNearJump || includesUnmarked)
        }.suffix(maxReads)
        let read = (try? inventory.addingTimes(to: wanted.map { segments[$0] })) ?? []
        for (place, segment) in zip(wanted, read) { segments[place] = segment }
        let whole = unread.map { segments[$0] }.filter { !$0.runs.isEmpty && !$0.lacksTimes }
        if !segments.isEmpty {
            self.runs.withLock { $0 = Dictionary(whole.map { ($0.path, $0.runs) }) { $1 } }
        }
        return segments
    }
}
