package import Platform

/// What an archive's `origin.json` was found to hold.
package enum StoredOrigin: Sendable, Hashable {
    indirect case readable(TimelineOrigin)
    /// With the cause, which names the file.
    case damaged(String)

    package static let fileName = "origin.json"
    private static let kind = "TimelineOrigin"

    /// - Parameter timelineID: Of the archive that has the file.
    package init(decoding bytes: [UInt8], of path: String, timelineID: String) {
        do throws(BackupError) {
            let reader = try SealedText.fields(kind: Self.kind, in: bytes, of: path)
            guard let origin = TimelineOrigin(reader.object) else {
                throw BackupError(.damaged, "\(path): a field is missing or invalid")
            }
            guard origin.timelineID == timelineID else {
                throw BackupError(.damaged, "\(path): describes cluster \(origin.timelineID), and not \(timelineID)")
            }
            self = .readable(origin)
        } catch {
            self = .damaged(error.message)
        }
    }

    package static func encoded(_ origin: TimelineOrigin) -> [UInt8] { SealedText.record(kind: self.kind, origin.fields) }

    package var origin: TimelineOrigin? { if case .readable(let origin) = self { origin } else { nil } }
}

/// The first state of a restored timeline, in a catalog that has all the files to make it again.
///
/// For example, timeline A has a snapshot at entry 100, and WAL up to entry 180. A restore to entry 150 begins timeline B.
/// Its WAL is replayed onto A's snapshot, A's entries 101 to 150, and the changes that the restore made. If a survivor
/// had supplied entries up to 190, B would have no such base.
package struct RebuiltBase: Sendable, Hashable {
    /// How many restores in a row, without a snapshot between them, are followed.
    private static let maxDepth = 16

    package let origin: TimelineOrigin
    /// The path of the record.
    package let file: String
    /// The parent's path, then those that it is rebuilt from in turn.
    let ancestry: [RecoveryPath]

    /// The files that lead to the parent's point. They may have later entries too.
    package var parent: RecoveryPath { self.ancestry[0] }

    /// Nil unless the parent's backups reach the point without a gap.
    fileprivate init?(_ origin: TimelineOrigin, file: String, parent: Timeline) {
        let point = origin.parent
        let snapshot = parent.snapshots.last { $0.lastEntry <= point.entry }
        guard parent.unit == origin.unit, snapshot != nil || parent.beginsWithoutSnapshot,
            snapshot?.contents.reached ?? 0 <= point.revision
        else { return nil }
        var path = parent.path(from: snapshot)
        path.segments = path.baseEntry == point.entry ? [] : Array(path.segments.prefix { $0.after < point.entry })
        path.gap = nil
        guard path.baseEntry <= point.entry, point.entry <= path.lastEntry, path.lineage.count <= Self.maxDepth else {
            return nil
        }
        self.origin = origin
        self.file = file
        self.ancestry = path.lineage
    }
}

extension RecoveryPath {
    /// This path, then those of the earlier timelines that its base is rebuilt from. A restore reads the files of all of them.
    package var lineage: [RecoveryPath] { [self] + (self.rebuiltBase?.ancestry ?? []) }

    /// The snapshot that a restore begins with. It is an earlier timeline's if the base is rebuilt.
    package var firstSnapshot: SnapshotManifest? { self.snapshot ?? self.rebuiltBase?.ancestry.last?.snapshot }

    /// The release by whose rules the segments are replayed; nil if none is recorded.
    package var etcdVersion: String? { self.rebuiltBase?.origin.etcdVersion ?? self.firstSnapshot?.labels.etcdVersion }

    /// False if the segments are replayed onto an empty store, or onto a member's data.
    package var hasDatabase: Bool { self.snapshot != nil || self.rebuiltBase != nil }

    /// The last entry of the database that the segments are replayed onto.
    package var baseEntry: UInt64 { self.snapshot?.lastEntry ?? self.rebuiltBase?.origin.baseEntry ?? 0 }
}

extension Timeline {
    /// Whether the start of its WAL archive can be restored without a snapshot of its own.
    var beginsWithoutSnapshot: Bool { self.ranges.first?.needsNoSnapshot == true }

    /// The latest time that a time mark or a manifest records.
    fileprivate var endTime: Timestamp? {
        let taken = self.allSnapshots.filter(\.hasManifest).map(\.labels.takenAt)
        return (taken + self.ranges.compactMap(\.times.periods.last?.last.time)).max()
    }
}

extension [Timeline] {
    /// Gives each restored timeline its ``RebuiltBase``, if its parent reaches the point that was restored.
    func withRebuiltBases() -> [Timeline] {
        var timelines = self
        var pending = self.filter { $0.origin != nil && $0.ranges.first?.after == $0.origin?.record.baseEntry }
        // Parents come first, because their own base may be rebuilt. Timelines in a cycle get none.
        while let next = pending.firstIndex(where: { child in
            !pending.contains { $0.clusterID == child.origin?.record.parent.timelineID }
        }) {
            var child = pending.remove(at: next)
            guard let (record, file) = child.origin,
                let parent = timelines.firstIndex(where: { $0.clusterID == record.parent.timelineID }),
                let position = timelines.firstIndex(where: { $0.clusterID == child.clusterID }),
                let base = RebuiltBase(record, file: file, parent: timelines[parent])
            else { continue }
            child.begin(with: base)
            timelines.remove(at: position)
            // It may have been given up before its first snapshot, for the old cluster's retained data. That is then newer.
            let end = child.isChained ? nil : child.endTime
            let resumed = end.flatMap { end in timelines[..<position].firstIndex { $0.endTime ?? end > end } }
            // An external cluster's timeline is never resumed, and its successor's times may be by another host's clock.
            let earliest = record.external == nil ? nil : timelines.firstIndex { $0.clusterID == record.parent.timelineID }
            timelines.insert(child, at: Swift.max(resumed ?? position, earliest.map { $0 + 1 } ?? 0))
        }
        return timelines
    }
}

extension BackupCatalog {
    /// The URI of the snapshot without which the newest timeline could not be restored, because it has none of its own yet.
    package var borrowedSnapshotURI: String? {
        guard let newest = self.timelines.last, newest.snapshots.isEmpty else { return nil }
        return newest.rebuiltBase?.parent.firstSnapshot?.uri
    }
}
