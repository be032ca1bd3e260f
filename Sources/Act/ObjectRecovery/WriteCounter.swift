internal import EtcdWire
internal import KubernetesStorage
internal import Recovery

/// Finds the most written objects in bounded memory, with a batched form of the Space-Saving algorithm.
///
/// When the table is full, the less written half is dropped. An object that enters later may have had as many writes as any
/// dropped one, and is ranked as if it had, so that it can displace objects that were busy only earlier.
struct WriteCounter {
    private struct Entry {
        var writes: Int64 = 0
        var bytes: Int64 = 0
        /// The maximum number of writes from before it entered the table.
        var uncounted: Int64
        /// Its last writes, oldest first.
        var revisions: [Int64] = []

        var upperBound: Int64 { self.writes + self.uncounted }
    }

    /// How many writes of an object are decoded to find its field managers.
    private static let sampleSize = 16
    /// The maximum number of reported objects. One version of each is held in memory.
    private static let maxReported = 100

    private let capacity: Int
    private var entries: [StorageKey: Entry] = [:]
    private var maxDropped: Int64 = 0

    init(capacity: Int = 20_000) { self.capacity = capacity }

    /// The number of objects in the table.
    var count: Int { self.entries.count }

    mutating func add(_ key: StorageKey, at revision: Int64, bytes: Int) {
        var entry = self.entries.removeValue(forKey: key) ?? Entry(uncounted: self.maxDropped)
        if self.entries.count >= self.capacity {
            let median = self.entries.values.map(\.upperBound).sorted()[self.entries.count / 2]
            self.entries = self.entries.filter { $0.value.upperBound > median }
            self.maxDropped = max(self.maxDropped, median)
        }
        entry.writes += 1
        entry.bytes += Int64(bytes)
        if entry.revisions.count == Self.sampleSize { entry.revisions.removeFirst() }
        entry.revisions.append(revision)
        self.entries[key] = entry
    }

    /// The most written objects first, without their field managers.
    func top(_ limit: Int) -> [(key: StorageKey, item: UsageReport.Item)] {
        let sorted = self.entries.sorted { ($1.value.writes, $0.key) < ($0.value.writes, $1.key) }
        return sorted.prefix(min(limit, Self.maxReported)).map { key, entry in
            let item = UsageReport.Item(
                object: ReportedObject(key), writes: entry.writes, writtenBytes: entry.bytes, isExact: entry.uncounted == 0)
            return (key, item)
        }
    }

    /// ``top(_:)`` with the field managers of those recent writes that the state has not compacted. Blocks.
    func report(_ limit: Int, managersFrom state: PastState) throws(RecoveryError) -> [UsageReport.Item] {
        let top = self.top(limit)
        let starts = Dictionary(top.map { ($0.key.bytes, self.entries[$0.key]?.revisions.first ?? 0) }) { $1 }
        guard let earliest = starts.values.min() else { return [] }
        var previous: [[UInt8]: DecodedObject] = [:]
        var counts: [[UInt8]: [String: Int]] = [:]
        try state.forEachVersion(in: KeyRange(prefix: []), after: max(1, earliest) - 1) { event in
            let stored = event.kv
            guard let start = starts[stored.key], stored.modRevision >= start,
                let object = try? DecodedObject(stored.value, revision: nil).onlyMetadata()
            else { return }
            let earlier = previous.updateValue(object, forKey: stored.key)
            // Repeated writes within one second leave no trace, but the entry of their manager is then the latest.
            let traced = earlier.flatMap { object.fieldManager(since: $0) }
            guard let manager = traced ?? object.latestFieldManager else { return }
            counts[stored.key, default: [:]][manager, default: 0] += 1
        }
        return top.map { key, counted in
            var item = counted
            item.managers = counts[key.bytes, default: [:]].sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map(\.key)
            return item
        }
    }
}
