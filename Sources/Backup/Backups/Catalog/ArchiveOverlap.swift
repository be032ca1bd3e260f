internal import Platform

/// Decides whose time marks count where several WAL archives of a timeline have the same entries.
///
/// For example, a copy receives entries 1 to 90 as they are written, and the first store only 1 to 20. The spool is lost, and the
/// next controller archives 21 to 95 at once. Its segment reaches further, but only the earlier ones tell when 21 to 90 were
/// written. So the archive that ended first takes precedence, as far as it is intact.
struct ArchiveOverlap {
    private let segments: [SegmentSummary]
    /// The newest time mark of each archive, by its directory. A spool and a store that have the same archive agree.
    private var ends: [String: Timestamp] = [:]
    /// The directories of archives that a later snapshot is behind. The cluster has lost their last entries.
    private var rolledBack: Set<String> = []

    /// - Parameter segments: Sorted by their first entries.
    init(_ segments: [SegmentSummary], snapshots: [SnapshotManifest]) {
        self.segments = segments
        let directories = Dictionary(grouping: segments.filter { !$0.directory.isEmpty }, by: \.directory)
        for archive in Dictionary(grouping: directories, by: { FileName($0.key).leaf }).values {
            let marks = archive.flatMap(\.value).compactMap(\.runs.last?.last)
            guard let end = marks.max(by: { ($0.index, $0.time) < ($1.index, $1.time) }) else { continue }
            for (directory, _) in archive { self.ends[directory] = end.time }
            if snapshots.contains(where: { $0.hasManifest && $0.labels.takenAt > end.time && $0.lastEntry < end.index }) {
                self.rolledBack.formUnion(archive.map(\.key))
            }
        }
    }

    /// Whether a segment's time marks take precedence over those of another.
    func precedes(_ segment: SegmentSummary, _ other: SegmentSummary) -> Bool {
        guard let end = self.ends[segment.directory], let otherEnd = self.ends[other.directory], end < otherEnd else {
            return false
        }
        return segment.damage == nil && !segment.lacksTimes && segment.coldStorageClass == nil
            && (segment.last > segment.after || !segment.runs.isEmpty) && !self.rolledBack.contains(segment.directory)
    }

    /// Where to insert a segment that adds no entry to a chain; nil unless its time marks are needed.
    func position(of segment: SegmentSummary, in chain: [SegmentSummary]) -> Int? {
        let position = chain[self.firstSuperseded(by: segment, in: chain)...].firstIndex { $0.last >= segment.last }
        guard let position, let previous = chain[..<position].last else { return position }
        return previous.last < segment.last || previous.last == segment.after && previous.name != segment.name ? position : nil
    }

    /// The segments of a chain whose time marks count.
    func datingSegments(of chain: [SegmentSummary]) -> [SegmentSummary] {
        var result: [SegmentSummary] = []
        for segment in chain {
            result.removeSubrange(self.firstSuperseded(by: segment, in: result)...)
            result.append(segment)
        }
        return result
    }

    /// A stand-in for the unread marks of a segment that overlaps an earlier archive. Unread marks are assumed to have no jump,
    /// but the outage between the two archives may show only in a segment whose marks do not count.
    func resumption(in segment: SegmentSummary, after previous: SegmentSummary?) -> [TimeRun] {
        guard let previous, previous.last < segment.last, self.precedes(previous, segment),
            let read = self.segments.last(where: {
                $0.directory == segment.directory && $0.name < segment.name && !$0.runs.isEmpty
            }),
            let time = read.runs.last?.last.time, time > self.ends[previous.directory] ?? time
        else { return [] }
        return [TimeRun(TimeMark(index: previous.last + 1, time: time))]
    }

    /// The position from which a segment precedes all of a chain, and still continues the part before without a gap.
    private func firstSuperseded(by segment: SegmentSummary, in chain: [SegmentSummary]) -> Int {
        var position = chain.count
        while position > 0, segment.after <= (position > 1 ? chain[position - 2].last : chain[0].after),
            self.precedes(segment, chain[position - 1])
        {
            position -= 1
        }
        return position
    }
}
