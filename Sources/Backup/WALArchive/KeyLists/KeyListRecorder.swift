internal import Backups
internal import EtcdWire

/// Divides the revisions of one archive among the key lists of its segments.
///
/// The revisions of a managed cluster come from its watch stream, and so arrive after their segment may have closed. A list is
/// finished once a revision of a later segment has arrived. Wherever revisions are missing, a segment gets no list or one
/// that starts late, and readers replay it.
struct KeyListRecorder {
    private struct ClosedSegment {
        var manifest: ArchivedSegment
        var marks: [TimeMark]
    }

    /// How many segments may wait for their revisions, and how many lists for the backup store.
    private static let maxWaiting = 256

    let location: ArchiveLocation
    /// The lists that the store does not have yet, oldest first.
    private(set) var finished: [(segment: String, list: KeyList)] = []
    private var closed: [ClosedSegment] = []
    private var builder: KeyList.Builder?

    init(_ location: ArchiveLocation) {
        self.location = location
    }

    /// The last revision that was added; nil if there is none.
    var revision: Int64? { self.builder?.lastRevision }

    mutating func close(_ segment: ArchivedSegment, marks: [TimeMark]) {
        self.closed = self.closed.suffix(Self.maxWaiting - 1) + [ClosedSegment(manifest: segment, marks: marks)]
    }

    /// Adds all events of one revision.
    mutating func add(_ events: [WatchEvent], entry: UInt64) {
        guard let revision = events.first?.kv.modRevision, revision > 0 else { return }
        if self.builder?.lastRevision != revision - 1 { self.builder = nil }
        while let segment = self.closed.first, segment.manifest.last.index < entry {
            self.closed.removeFirst()
            // Changes from an earlier segment would get the wrong times.
            if let builder, builder.entries?.lowerBound ?? .max > segment.manifest.after.index {
                let list = builder.list(of: self.location.clusterID, through: segment.manifest.last.index, marks: segment.marks)
                self.finished = self.finished.suffix(Self.maxWaiting - 1) + [(segment.manifest.name, list)]
            }
            self.builder = self.builder.map { KeyList.Builder(after: $0.lastRevision) }
        }
        if self.builder == nil { self.builder = KeyList.Builder(after: revision - 1) }
        self.builder?.add(events, revision: revision, entry: entry)
    }

    mutating func forget(through segment: String) { self.finished.removeAll { $0.segment <= segment } }

    /// The lists that the store lacks. The last has the newest revisions, and stands for the rest of the archive.
    /// - Parameter marks: Those of the open segment.
    func recentLists(marks: [TimeMark]) -> [KeyList] {
        let open = self.builder?.list(of: self.location.clusterID, through: .max, marks: self.closed.flatMap(\.marks) + marks)
        return self.finished.map(\.list) + [open].compactMap(\.self)
    }
}
