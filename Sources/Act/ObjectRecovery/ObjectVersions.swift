internal import EtcdWire
internal import KubernetesStorage
internal import Platform
internal import Recovery

/// The stored versions of some objects from just before a period to its end, in memory.
struct ObjectVersions {
    private static let maxBytes = 512 << 20
    /// How many bytes of values are read from the WAL archive at once.
    private static let batchBytes = 64 << 20

    /// By key, oldest first.
    private var events: [[UInt8]: [WatchEvent]] = [:]
    /// The digests of the values that are stored encrypted, by revision.
    private(set) var encryptedDigests: [Int64: [String]] = [:]
    private let condensed: Set<[UInt8]>
    /// For each condensed key: the content of its last version, and how many consecutive versions have had it.
    private var runs: [[UInt8]: (content: ObjectContent, length: Int)] = [:]
    private var bytes = 0
    /// For a condensed key: ascending revisions just before which its version is kept, from the next one on.
    private var boundaries: [[UInt8]: ArraySlice<Int64>]

    /// Blocks.
    /// - Parameters:
    ///   - condensed: Further keys. Of their consecutive status updates, only the last is kept.
    ///   - boundaries: For condensed keys: ascending revisions just before which the exact version is needed.
    ///   - revisions: Those of the period, preceded by the one before it.
    init(
        of keys: [StorageKey], condensed: [StorageKey] = [], boundaries: [[UInt8]: [Int64]] = [:], during period: HistoryPeriod,
        revisions: ClosedRange<Int64>,
        from history: HistoryReader
    ) throws(RecoveryError) {
        self.condensed = Set(condensed.map(\.bytes)).subtracting(keys.map(\.bytes))
        self.boundaries = boundaries.mapValues { $0[...] }
        let wanted = self.condensed.union(keys.map(\.bytes))
        guard !wanted.isEmpty else { return }
        let state = try history.state(at: .revision(revisions.lowerBound), of: .keys(wanted))
        try state.read(Array(state.rows(where: wanted.contains).values)) { self.add(WatchEvent(type: .put, kv: $0)) }
        var pending: ArraySlice<HistoryReader.Change> = []
        try history.forEachChange(in: KeyRange(prefix: []), during: period) { change in
            guard change.revision > revisions.lowerBound, change.revision <= revisions.upperBound, wanted.contains(change.key),
                self.bytes <= Self.maxBytes
            else { return }
            if change.hasValue, pending.isEmpty { return self.add(change) }
            pending.append(change)
            self.bytes += change.event.kv.value.count
        }
        while !pending.isEmpty, self.bytes <= Self.maxBytes {
            var (batch, size) = ([HistoryReader.Change](), 0)
            while size < Self.batchBytes, let change = pending.popFirst() {
                batch.append(change)
                size += change.size
                self.bytes -= change.event.kv.value.count
            }
            for change in try history.addingValues(to: batch) { self.add(change) }
        }
        guard self.bytes <= Self.maxBytes else {
            throw RecoveryError(
                .refused, "",
                "the versions of these objects exceed \(Self.maxBytes >> 20) MiB; give a shorter period, a type or a namespace")
        }
    }

    /// Oldest first, including deletions. Empty if the key was not read.
    subscript(key: StorageKey) -> [WatchEvent] { self.events[key.bytes] ?? [] }

    private mutating func add(_ change: HistoryReader.Change) {
        if let value = change.encryptedValue {
            self.encryptedDigests[change.revision, default: []].append(RecoveryRecord.digest(of: value))
        }
        self.add(change.event)
    }

    private mutating func add(_ event: WatchEvent) {
        guard self.bytes <= Self.maxBytes else { return }
        let key = event.kv.key
        if self.condensed.contains(key) {
            let content = ObjectContent(event.kv.value)
            let length = self.runs[key].map { $0.content.isSame(as: content) ? $0.length + 1 : 1 } ?? 1
            self.runs[key] = (content, length)
            let crossesBoundary = self.boundaries[key]?.first.map { $0 <= event.kv.modRevision } == true
            let remaining = self.boundaries[key]?.drop { $0 <= event.kv.modRevision }
            self.boundaries[key] = remaining
            if length > 2, !crossesBoundary, let dropped = self.events[key]?.popLast() { self.bytes -= dropped.kv.value.count }
        }
        self.events[key, default: []].append(event)
        self.bytes += event.kv.value.count
    }
}
