package import Platform

/// The backups of one etcd cluster id. Every restore creates a new id, and so begins a new timeline.
/// The timelines of an external cluster have IDs that the controller chooses.
package struct Timeline: Sendable, Hashable {
    /// Entries of the WAL archive that follow each other without a gap.
    package struct WALRange: Sendable, Hashable {
        /// The entry before its first, and its last.
        package var after: UInt64
        package var last: UInt64
        /// The usable snapshots that it can be replayed onto, oldest first.
        package var snapshots: [SnapshotManifest] = []
        /// The times that can be restored from it, oldest first. Between them, entries can be restored only by revision.
        package var windows: [ClosedRange<Timestamp>] = []
        var times = TrustedTimes()
        /// The segments to read, in order, each from the copy that reaches furthest.
        package var segments: [SegmentSummary] = []
        /// Whether it continues the timeline's ``RebuiltBase``.
        package var continuesRebuiltBase = false

        /// Whether it can be replayed from its first entry, without a snapshot of this timeline.
        package var needsNoSnapshot: Bool { self.isFromStart || self.continuesRebuiltBase }

        /// Whether it begins with the cluster's first entry, so that it needs no snapshot. An entry makes at most one
        /// revision, so a snapshot with more revisions than entries has data from before the WAL.
        package var isFromStart: Bool {
            self.after == 0 && self.last > 0
                && self.snapshots.first.map { UInt64(clamping: $0.contents.reached - 1) <= $0.lastEntry } != false
        }
    }

    /// Data that was backed up or written, and cannot be restored.
    package struct Gap: Sendable, Hashable {
        package enum Cause: Sendable, Hashable {
            /// A file of the WAL archive is damaged, missing or unreadable.
            case damagedArchive
            /// The entries were never archived.
            case notArchived
            /// The entries are there, but their times are lost or in doubt.
            case lostTimes
            /// A newer snapshot is damaged, and no archive has its entries.
            case damagedSnapshot
            /// A newer snapshot is in cold storage, and no archive has its entries.
            case coldSnapshot
            /// A file of the WAL archive is in cold storage.
            case coldArchive
        }

        package var cause: Cause
        /// The last entry before the gap.
        package var after: UInt64
        /// One sentence without its full stop, which names the file.
        package var message: String
    }

    /// Hexadecimal.
    package let clusterID: String
    /// Usable snapshots, oldest first.
    package let snapshots: [SnapshotManifest]
    /// Snapshots that cannot be restored, oldest first, and why each cannot, by its name.
    package let damagedSnapshots: [SnapshotManifest]
    let damageReasons: [String: String]
    /// Intact snapshots that are in cold storage, oldest first.
    package let coldSnapshots: [SnapshotManifest]
    /// The damaged snapshots and those in cold storage, oldest first.
    let unusableSnapshots: [SnapshotManifest]
    /// Oldest first.
    package private(set) var ranges: [WALRange] = []
    /// All copies of all segments.
    package let segments: [SegmentSummary]
    private let seenAt: [UInt64: Timestamp]
    /// The record of the restore that began it, and the path of that; nil if there is none.
    var origin: (record: TimelineOrigin, file: String)? {
        let first = max(TimelineOrigin.entry, self.segments.first?.after ?? 0)
        return self.segments.prefix { $0.after <= first }.lazy
            .compactMap { segment in segment.origin?.origin.map { ($0, "\(segment.directory)/\(StoredOrigin.fileName)") } }
            .first
    }
    /// Nil unless the catalog has what that restore was built from.
    package private(set) var rebuiltBase: RebuiltBase?

    init(_ clusterID: String, _ snapshots: [SnapshotManifest], _ segments: [SegmentSummary], damaged: [String: String]) {
        let ordered = snapshots.enumerated()
            .sorted { ($0.element.lastEntry, $0.offset) < ($1.element.lastEntry, $1.offset) }.map(\.element)
        self.clusterID = clusterID
        self.snapshots = ordered.filter { damaged[$0.name] == nil && $0.coldStorageClass == nil }
        self.coldSnapshots = ordered.filter { damaged[$0.name] == nil && $0.coldStorageClass != nil }
        self.unusableSnapshots = ordered.filter { damaged[$0.name] != nil || $0.coldStorageClass != nil }
        self.damagedSnapshots = ordered.filter { damaged[$0.name] != nil }
        self.damageReasons = damaged
        // Of two copies the one that reaches further comes first. Of equal ones a sound one, then a local one.
        self.segments = segments.sorted { left, right in
            if (left.after, left.last) != (right.after, right.last) {
                return (left.after, right.last) < (right.after, left.last)
            }
            return (left.rank, left.path) < (right.rank, right.path)
        }
        self.seenAt = Dictionary(segments.flatMap { $0.seenAt.map { ($0.key, $0.value) } }, uniquingKeysWith: min)
        self.ranges = self.makeRanges()
    }

    mutating func begin(with base: RebuiltBase) {
        self.rebuiltBase = base
        self.ranges = self.makeRanges()
    }

    /// The usable snapshots, and then the others.
    var allSnapshots: [SnapshotManifest] { self.snapshots + self.unusableSnapshots }

    /// The last entry that any file holds or is known to have held.
    package var lastKnownEntry: UInt64 {
        let archived = self.segments.map { max($0.last, $0.damage?.lostThrough ?? 0) }
        return (archived + self.allSnapshots.map(\.lastEntry)).max() ?? 0
    }

    /// An upper bound of the revisions in its backups: each entry makes at most one.
    package var highestRevision: Int64 {
        guard self.unit == .raftEntries else { return Int64(clamping: self.lastKnownEntry) }
        let newest = self.allSnapshots.max { $0.lastEntry < $1.lastEntry }
        let entries = Int64(clamping: self.lastKnownEntry - (newest?.lastEntry ?? 0))
        let (sum, overflow) = (newest?.contents.reached ?? self.origin?.record.startRevision ?? 1).addingReportingOverflow(
            entries)
        return overflow ? .max : sum
    }

    /// The times that can be restored with the WAL archive, oldest first.
    package var windows: [ClosedRange<Timestamp>] { self.ranges.flatMap(\.windows) }

    /// Whether the time marks that were read show a wrong clock. Which marks are wrong then depends on all of them.
    package var hasMisdatedEntries: Bool { self.ranges.contains { $0.times.lastMisdated != nil } }

    /// The gaps of the WAL archive after the first point that can be restored, oldest first.
    package var gaps: [Gap] {
        let bases = self.snapshots.map(\.lastEntry) + self.ranges.filter(\.needsNoSnapshot).map(\.after)
        guard let first = bases.min() else { return [] }
        let ends = (bases + self.ranges.map(\.last).filter { $0 >= first }).map { self.range(continuing: $0)?.last ?? $0 }
        var seen: Set<String> = []
        return Set(ends).sorted().compactMap { self.gap(after: $0) }
            .filter { !$0.cause.isOfSnapshot && seen.insert($0.message).inserted }
    }

    /// From when on a snapshot's data is the state of the cluster: when the archive saw its last entry, or else when it was
    /// taken.
    package func time(of snapshot: SnapshotManifest) -> Timestamp {
        let recorded = self.recordedTime(of: snapshot)
        return self.range(continuing: snapshot.lastEntry)?.times.time(of: snapshot.lastEntry, recorded: recorded) ?? recorded
    }

    private func recordedTime(of snapshot: SnapshotManifest) -> Timestamp {
        if let seen = self.seenAt[snapshot.lastEntry] { return seen }
        // Without a manifest, `takenAt` is only the time of the file, so any later time mark is better evidence.
        let later =
            snapshot.hasManifest ? nil : self.segments.first { $0.after >= snapshot.lastEntry && $0.times != nil }
        return later?.times?.lowerBound ?? snapshot.labels.takenAt
    }

    /// The range that can be replayed onto a database whose last entry this is.
    func range(continuing index: UInt64) -> WALRange? {
        self.ranges.first { $0.after <= index && index <= $0.last }
    }

    /// Why a replay onto a database whose last entry this is cannot find a time; nil if it can, or the time is after its end.
    func gap(at time: Timestamp, from index: UInt64) -> Gap? {
        guard let times = self.range(continuing: index)?.times else { return nil }
        let (before, after) = (times.periods.last { $0.first.time <= time }, times.periods.first { $0.last.time >= time })
        guard after == nil ? times.lastMisdated ?? 0 > before?.last.index ?? 0 : before != after else { return nil }
        let period = [
            before.map { "after \($0.last.time)" }, after.map { "before \($0.first.time + .nanoseconds(999_999_999))" },
        ]
        return Gap(
            cause: .lostTimes, after: max(index, before?.last.index ?? 0),
            message: "writes \(period.compactMap(\.self).joined(separator: " and ")) have no reliable timestamps, because "
                + "archiving was interrupted or the controller's clock was wrong. Choose another time, or use --to-revision"
                + " (in a spec: target.revision)")
    }

    /// What is lost if a restore ends with this entry, which ends a range or is in none; nil if nothing later is known.
    package func gap(after index: UInt64) -> Gap? {
        let next = self.ranges.first { $0.after > index && $0.last > $0.after }
        for segment in self.segments where segment.last <= next?.after ?? .max {
            guard let damage = segment.damage else { continue }
            // Damage of unknown extent is bounded by what was archived after it, or by a sound copy.
            let bound = self.segments.first { other in
                other.after > segment.last || other.after == segment.last && other.name > segment.name
            }
            let hasCopy = self.segments.contains { $0.name == segment.name && $0.last >= segment.last && $0.damage == nil }
            guard damage.lostThrough ?? (hasCopy ? segment.last : bound?.after ?? .max) > index else { continue }
            if let storageClass = segment.coldStorageClass {
                return Gap(
                    cause: .coldArchive, after: index,
                    message: "the WAL archive is in cold storage (\(storageClass)) after entry \(segment.last): \(segment.path)"
                )
            }
            return Gap(
                cause: .damagedArchive, after: index,
                message: "the WAL archive is damaged after entry \(segment.last): \(segment.path): \(damage.reason)")
        }
        if let next {
            return Gap(
                cause: .notArchived, after: index,
                message: "the WAL archive of cluster \(self.clusterID) has a gap before entry \(next.after + 1)")
        }
        return self.unusableSnapshots.last { $0.lastEntry > index }.map { self.gap(of: $0, after: index) }
    }

    func gap(of snapshot: SnapshotManifest, after index: UInt64) -> Gap {
        if let storageClass = snapshot.coldStorageClass, self.damageReasons[snapshot.name] == nil {
            return Gap(
                cause: .coldSnapshot, after: index,
                message: "the snapshot \(snapshot.uri) is in cold storage (\(storageClass))")
        }
        return Gap(
            cause: .damagedSnapshot, after: index,
            message: "the newer snapshot \(snapshot.name) cannot be restored: \(self.damageReasons[snapshot.name] ?? "")")
    }

    // MARK: Ranges

    private func makeRanges() -> [WALRange] {
        var ranges: [WALRange] = []
        let overlap = ArchiveOverlap(self.segments, snapshots: self.allSnapshots)
        for segment in self.segments {
            guard let end = ranges.last?.last, segment.after <= end else {
                ranges.append(WALRange(after: segment.after, last: segment.last, segments: [segment]))
                continue
            }
            if let position = overlap.position(of: segment, in: ranges[ranges.count - 1].segments) {
                ranges[ranges.count - 1].segments.insert(segment, at: position)
                continue
            }
            // An empty segment has the time marks of an idle cluster, and may have entries that are not marked yet.
            // Entries that were archived again after a handover may have their only marks in the new archive.
            let isArchivedAgain =
                segment.last == end && segment.damage == nil && segment.archiveName != ranges.last?.segments.last?.archiveName
            guard segment.last > end || segment.after == end || isArchivedAgain else { continue }
            ranges[ranges.count - 1].last = max(end, segment.last)
            ranges[ranges.count - 1].segments.append(segment)
        }
        let copies = Dictionary(grouping: self.segments, by: \.after)
        return ranges.map { range in
            var range = range
            range.snapshots = self.snapshots.filter { (range.after...range.last).contains($0.lastEntry) }
            range.continuesRebuiltBase = range.after == self.rebuiltBase?.origin.baseEntry
            range.times = TrustedTimes(self.runs(of: range, copies: copies, overlap))
            let bases = range.snapshots.map { range.times.time(of: $0.lastEntry, recorded: self.recordedTime(of: $0)) }
            if let start = range.needsNoSnapshot ? range.times.periods.first?.first.time : bases.min() {
                range.windows = range.times.periods.filter { $0.last.time >= start }
                    .map { max($0.first.time, start)...$0.last.time }
            }
            return range
        }
    }

    /// - Parameter copies: All segments, by the entry before their first.
    private func runs(of range: WALRange, copies: [UInt64: [SegmentSummary]], _ overlap: ArchiveOverlap) -> [TimeRun] {
        var (runs, isUnread): ([TimeRun], Bool) = ([], false)
        let segments = overlap.datingSegments(of: range.segments)
        for (previous, segment) in zip([nil] + segments, segments) {
            func isCopy(_ other: SegmentSummary) -> Bool {
                other.name == segment.name && other.after == segment.after && other.last == segment.last
                    && !overlap.precedes(segment, other) && !overlap.precedes(other, segment)
            }
            if previous.map(isCopy) == true { continue }
            // Another copy may have later marks of the same entries.
            let same = copies[segment.after, default: []].filter(isCopy)
            let best = same.filter { !$0.runs.isEmpty }
                .max {
                    ($0.runs.count, $0.runs[$0.runs.count - 1].duration) < ($1.runs.count, $1.runs[$1.runs.count - 1].duration)
                }
            var own = best?.runs ?? overlap.resumption(in: segment, after: previous)
            // A branch and its archive begin a segment with the same marks, even if it has no entries.
            let isBranched = segment.name == previous?.name && segment.archiveName != previous?.archiveName
            if let end = runs.last?.last, segment.after < previous?.last ?? 0 || segment.directory.isEmpty || isBranched {
                // It overlaps another copy or archive, or is not listed yet. The marks that are known already come first.
                own = Array(own.drop { $0.last.index < end.index })
                if let first = own.first?.first, first.index <= end.index || own[0].link == .assumed {
                    if first.time < end.time { own[0].first = previous?.lacksTimes == true ? own[0].last : end }
                    if own[0].last.time < end.time { own.removeFirst() }
                }
            }
            if isUnread, own.first?.link == .ifIdle { own[0].link = .assumed }
            if previous?.lacksTimes == true, own.first?.link == .assumed { own[0].link = .ifIdle }
            let isUndated = segment.lacksTimes || same.contains(where: \.hasOnlyUnconfirmedTimes)
            isUnread = !isUndated && best == nil && (isUnread || segment.after < segment.last)
            runs += own
        }
        // A snapshot from before the first mark dates its own last entry.
        guard let base = range.snapshots.first, let first = runs.first?.first, base.lastEntry <= first.index,
            self.recordedTime(of: base) < first.time
        else { return runs }
        return [TimeRun(TimeMark(index: base.lastEntry, time: self.recordedTime(of: base)))] + runs
    }

    // MARK: Order

    /// Whether one of its snapshots has a manifest, and so a place in the chain of manifests.
    var isChained: Bool { self.allSnapshots.contains(where: \.hasManifest) }

    /// The earliest time that a time mark or a manifest records; nil if there are only snapshots without manifests.
    package var startTime: Timestamp? {
        let first = self.ranges.lazy.compactMap(\.times.periods.first?.first).first
        let labelled = self.allSnapshots.filter {
            $0.hasManifest && $0.lastEntry <= first?.index ?? .max
        }
        return (labelled.map(\.labels.takenAt) + [first?.time].compactMap(\.self)).min()
    }

    /// Without times, revisions decide: a restore continues above all that it knows.
    func precedes(_ other: Timeline) -> Bool {
        if let own = self.startTime, let others = other.startTime { return own < others }
        return self.highestRevision < other.highestRevision
    }
}

extension SegmentSummary {
    /// The same for all copies of an archive.
    fileprivate var archiveName: Substring? { self.directory.split(separator: "/").last }

    /// Lower for the copy that is better to read.
    fileprivate var rank: Int {
        if self.directory.isEmpty { return 8 }
        return (self.damage == nil ? 0 : 4) + (self.lacksTimes ? 2 : 0) + (SnapshotLocation.isInBucket(self.directory) ? 1 : 0)
    }
}
