internal import EtcdWire
internal import KubernetesStorage
internal import Platform
internal import Recovery

/// Keeps the last versions of one object, and compares each with the one before it.
struct VersionCollector {
    /// Older versions are dropped above this many bytes, whatever the requested limit is.
    private static let maxBytes = 128 << 20

    private let key: StorageKey
    private let request: ObjectRequest
    private var versions: [HistoryReader.Change] = []
    /// The version before the first that is kept.
    private var dropped: HistoryReader.Change?
    private var bytes = 0
    private(set) var count = 0

    init(_ key: StorageKey, _ request: ObjectRequest) {
        self.key = key
        self.request = request
    }

    /// Reads the key's versions, and the values of only those that are kept. Blocks.
    mutating func read(_ history: HistoryReader) throws(RecoveryError) {
        var first: HistoryReader.Change?
        try history.forEachChange(in: KeyRange(key: self.key.bytes), during: self.request.period) { change in
            first = first ?? change
            self.add(change)
        }
        if first?.precedesPeriod != true, first?.kind != .created {
            var start: HistoryReader.Change?
            try history.forEachVersionAtStart { start = $0 }
            if let start, start.kind != .deleted { self.prepend(start) }
        }
        let complete = try history.addingValues(to: [self.dropped].compactMap(\.self) + self.versions)
        self.dropped = self.dropped == nil ? nil : complete[0]
        self.versions = Array(complete.suffix(self.versions.count))
    }

    private mutating func add(_ change: HistoryReader.Change) {
        if change.precedesPeriod { self = VersionCollector(self.key, self.request) }
        if change.precedesPeriod, change.kind == .deleted { return }
        self.versions.append(change)
        self.bytes += change.size
        self.count += 1
        self.trim()
    }

    private mutating func prepend(_ change: HistoryReader.Change) {
        self.count += 1
        guard self.dropped == nil else { return }
        self.versions.insert(change, at: 0)
        self.bytes += change.size
        self.trim()
    }

    private mutating func trim() {
        while self.versions.count > self.request.limit || self.bytes > Self.maxBytes {
            let first = self.versions.removeFirst()
            self.bytes -= first.size
            self.dropped = first
        }
    }

    /// The report, after notes on what could not be decoded.
    var events: [ObjectEvent] {
        var notes: Set<String> = []
        func decode(_ change: HistoryReader.Change) -> DecodedObject? {
            guard let value = change.event.value else { return nil }
            do {
                let object = try DecodedObject(value, revision: nil)
                notes.formUnion(object.unknown)
                return object
            } catch {
                notes.insert("differences are not shown: \(error)")
                return nil
            }
        }
        var previous = self.dropped.flatMap(decode)
        var items: [VersionReport.Item] = []
        for change in self.versions {
            let object = decode(change)
            let kind = ObjectChangeKind(change.kind)
            var item = VersionReport.Item(
                change: change.precedesPeriod && kind != .terminating ? .existed : kind,
                revision: max(change.event.kv.modRevision, change.compactRevision),
                time: change.time?.rfc3339)
            if previous != nil || item.change == .created { item.manager = object?.fieldManager(since: previous) }
            if let object, let previous {
                item.differences = object.differences(from: previous, showsSecrets: self.request.showsSecrets)
            }
            items.append(item)
            previous = object
        }
        let report = VersionReport(object: ReportedObject(self.key), versions: items, totalVersions: self.count)
        return notes.sorted().map { .note(text: $0) } + [.history(report: report)]
    }
}
