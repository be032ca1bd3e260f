package import EtcdWire
package import Platform

/// Compares an archived log with the watch stream of the same cluster: two records of one history, made by different means.
///
/// Every revision that the stream tells of must be the work of one archived entry, in the same order and with the same
/// bytes. Entries that the stream does not tell of are passed over: a request may fail, or change nothing. Pure.
package struct WatchAgreement: Sendable {
    /// A revision that the archive should hold and does not.
    package struct Disagreement: Error, Sendable, Hashable, CustomStringConvertible {
        package var revision: Int64
        /// A key that the revision changed.
        package var key: [UInt8]

        package init(revision: Int64, key: [UInt8]) {
            self.revision = revision
            self.key = key
        }

        package var description: String {
            "revision \(self.revision), which changed \(String(decoding: self.key, as: UTF8.self)), is not in the WAL archive"
        }
    }

    /// All that one revision changed.
    private struct Told: Sendable {
        var revision: Int64
        var events: [WatchEvent]
        var arrival: Timestamp
    }

    /// Entries and revisions kept at most while the other side is behind.
    private static let limit = 100_000

    /// The last revision found in both.
    package private(set) var revision: Int64 = 0
    private var entries: [(index: UInt64, content: EntryContent)] = []
    private var told: [Told] = []

    package init() {}

    /// - Parameter events: Of one response of the stream, all events of a revision together.
    package mutating func add(_ events: [WatchEvent], at arrival: Timestamp) {
        for event in events {
            if let last = self.told.indices.last, self.told[last].revision == event.kv.modRevision {
                self.told[last].events.append(event)
            } else {
                self.told.append(Told(revision: event.kv.modRevision, events: [event], arrival: arrival))
            }
        }
        if self.told.count > Self.limit { self.told.removeFirst(self.told.count - Self.limit) }
    }

    /// - Parameters:
    ///   - entries: What the archive got since the last call.
    ///   - completeUntil: The archive is known to hold all that was committed until then.
    package mutating func add(_ entries: [RaftEntry], completeUntil: Timestamp?) throws(Disagreement) {
        try self.add(entries, completeUntil: completeUntil) { _, _ in }
    }

    /// - Parameter onMatch: Receives the events of each revision that both have, and the entry that made it.
    mutating func add(
        _ entries: [RaftEntry], completeUntil: Timestamp?, onMatch: (_ events: [WatchEvent], _ entry: UInt64) -> Void
    ) throws(Disagreement) {
        for entry in entries {
            if let content = try? EntryContent(entry), content.mayWrite { self.entries.append((entry.index, content)) }
        }
        var (place, matched) = (0, 0)
        for told in self.told {
            guard let found = self.entries[place...].firstIndex(where: { $0.content.couldHaveMade(told.events) }) else {
                guard let completeUntil, told.arrival < completeUntil else { break }
                self.told.removeFirst(matched + 1)
                throw Disagreement(revision: told.revision, key: told.events.first?.kv.key ?? [])
            }
            onMatch(told.events, self.likeliestEntry(from: found, for: told))
            place = found + 1
            matched += 1
            self.revision = told.revision
        }
        self.told.removeFirst(matched)
        self.entries.removeFirst(place)
        if self.entries.count > Self.limit { self.entries.removeFirst(self.entries.count - Self.limit) }
    }

    /// Any lease revocation fits any deletion, but many leases expire without keys. A request that follows the revocations, and
    /// names the deleted key, is the likelier cause. For the newest revision, so is the last revocation.
    private func likeliestEntry(from first: Int, for told: Told) -> UInt64 {
        let isNewest = told.revision == self.told.last?.revision
        let revocations = self.entries[first...].prefix(isNewest ? .max : 16).prefix {
            if case .leaseRevoke? = $0.content.operation { true } else { false }
        }
        guard let last = revocations.last else { return self.entries[first].index }
        if let next = self.entries[revocations.endIndex...].first, next.content.couldHaveMade(told.events) { return next.index }
        return isNewest ? last.index : self.entries[first].index
    }
}
