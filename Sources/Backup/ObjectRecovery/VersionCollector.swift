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

    mutating func add(_ change: HistoryReader.Change) {
        if change.precedesPeriod { self = VersionCollector(self.key, self.request) }
        if change.precedesPeriod, change.event.type == .delete { return }
        self.versions.append(change)
        self.bytes += change.event.kv.value.count
        self.count += 1
        while self.versions.count > self.request.limit || self.bytes > Self.maxBytes {
            let first = self.versions.removeFirst()
            self.bytes -= first.event.kv.value.count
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
            let kind = ObjectChangeKind(change.event)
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
