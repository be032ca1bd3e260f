package import EtcdWire

/// What a store has written: the events of every revision, as one watch of all keys from the beginning shows them, or as
/// the log on disk does; or of some keys alone.
package struct EventLog: Sendable {
    /// In the order of revisions; of a whole log no revision between the first and the last is missing.
    private(set) var revisions: [Revision] = []
    private let isWhole: Bool
    /// What each key was after each change of it, in the order of revisions; nil where it was deleted.
    private var versions: [[UInt8]: [(revision: Int64, row: KeyValue?)]] = [:]

    /// One revision, and the changes that it consists of in their order. They have no `prevKv`.
    struct Revision: Sendable, Hashable {
        var number: Int64
        var events: [WatchEvent]
    }

    /// - Parameters:
    ///   - events: In the order in which they were written.
    ///   - isWhole: False when the events are those of some keys: revisions between them wrote others.
    /// - Throws: When revisions are missing or go back.
    package init(_ events: some Sequence<WatchEvent>, isWhole: Bool = true) throws(EventLogError) {
        self.isWhole = isWhole
        for event in events { try self.append(event) }
    }

    package var first: Int64 { self.revisions.first?.number ?? 0 }
    package var last: Int64 { self.revisions.last?.number ?? 0 }

    package func events(at revision: Int64) -> [WatchEvent]? {
        guard revision >= self.first, revision <= self.last, self.last > 0 else { return nil }
        guard !self.isWhole else { return self.revisions[Int(revision - self.first)].events }
        let index = self.revisions.partitioningIndex { $0.number >= revision }
        return self.revisions[index].number == revision ? self.revisions[index].events : nil
    }

    /// The key as it was before a revision; nil when it was not there.
    func row(of key: [UInt8], before revision: Int64) -> KeyValue? {
        let versions = self.versions[key] ?? []
        let index = versions.partitioningIndex { $0.revision >= revision }
        return index == 0 ? nil : versions[index - 1].row
    }

    /// Whether a revision consists of these events, as far as the log tells.
    func mayHold(_ events: [WatchEvent], at revision: Int64) -> Bool {
        guard let held = self.events(at: revision) else { return revision > self.last }
        return held.elementsEqual(events) { $0.type == $1.type && $0.kv == $1.kv }
    }

    private mutating func append(_ event: WatchEvent) throws(EventLogError) {
        let revision = event.kv.modRevision
        let event = WatchEvent(type: event.type, kv: event.kv)
        if revision == self.last, !self.revisions.isEmpty {
            self.revisions[self.revisions.count - 1].events.append(event)
        } else {
            guard self.revisions.isEmpty || revision == self.last + 1 || !self.isWhole && revision > self.last else {
                throw EventLogError(expected: self.last + 1, found: revision)
            }
            self.revisions.append(Revision(number: revision, events: [event]))
        }
        self.versions[event.kv.key, default: []].append((revision, event.type == .put ? event.kv : nil))
    }
}

/// A log of events has a gap, or goes back.
package struct EventLogError: Error, Hashable, CustomStringConvertible {
    package var expected: Int64
    package var found: Int64

    package init(expected: Int64, found: Int64) {
        self.expected = expected
        self.found = found
    }

    package var description: String { "a log of events has revision \(self.found) where \(self.expected) comes next" }
}

extension Array {
    /// The first index from which on all elements are of the second part; the count where there is none.
    func partitioningIndex(_ isSecond: (Element) -> Bool) -> Int {
        var (low, high) = (0, self.count)
        while low < high {
            let middle = (low + high) / 2
            if isSecond(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
