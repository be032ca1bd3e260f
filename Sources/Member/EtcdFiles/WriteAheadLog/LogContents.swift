package import EtcdWire

/// What a log says, from a snapshot on.
package struct LogContents: Sendable {
    /// The first record of every segment: whose log it is.
    package var metadata: [UInt8] = []
    /// The last hard state.
    package var state = HardState()
    /// The entries after the snapshot the log was read from, with no gap; none when it was not read from one.
    package var entries: [RaftEntry] = []
    /// Every snapshot record, oldest first.
    package var snapshots: [WALSnapshot] = []
    /// The index of the last entry, wherever it stands.
    package var lastIndex: UInt64 = 0
    /// The last snapshot record, if no hard state follows it. A crash may have come between the two.
    package var trailingSnapshot: WALSnapshot?

    package init() {}

    /// The snapshots that may be started from: those at or below the commit index. Newest last.
    package var validSnapshots: [WALSnapshot] {
        self.snapshots.filter { $0.index <= self.state.commit }
    }

    /// The term of the entry at `index`; nil if it is not among ``entries``.
    package func term(at index: UInt64) -> UInt64? {
        guard let first = self.entries.first?.index, index >= first, index - first < self.entries.count else { return nil }
        return self.entries[Int(index - first)].term
    }
}

/// Puts a log's records together.
struct LogBuilder {
    private var contents = LogContents()
    private let start: WALSnapshot?
    private var hasStart = false
    /// The term of the last entry that was written at the index of `start`.
    private var termAtStart: UInt64?

    /// - Parameter start: Collect the entries after this snapshot; nil: none.
    init(after start: WALSnapshot?) {
        self.start = start
    }

    mutating func add(_ item: LogItem, _ directory: String) throws(WALError) {
        switch item.kind {
        case .metadata(let metadata): self.contents.metadata = metadata
        case .state(let state):
            self.contents.state = state
            self.contents.trailingSnapshot = nil
        case .crc: break
        case .entry(let entry):
            self.contents.lastIndex = entry.index
            guard let start else { return }
            guard entry.index > start.index else {
                // An entry replaces all entries from its index on, including those after the snapshot.
                self.contents.entries.removeAll()
                self.termAtStart = entry.index == start.index ? entry.term : nil
                return
            }
            let place = entry.index - start.index - 1
            guard place <= UInt64(self.contents.entries.count) else {
                throw item.error(.gap, directory, "an entry leaves a gap behind it")
            }
            // What a later leader wrote replaces what an earlier one had put at the same index.
            self.contents.entries.removeLast(self.contents.entries.count - Int(place))
            self.contents.entries.append(entry)
        case .snapshot(let snapshot):
            self.contents.snapshots.append(snapshot)
            self.contents.trailingSnapshot = snapshot
            guard let start, snapshot.index == start.index else { return }
            guard snapshot.term == start.term else {
                throw item.error(
                    .snapshotNotFound, directory, "the log's snapshot at index \(start.index) has a different term")
            }
            // A leader's snapshot replaces a log that conflicts with it, including the entries after its index.
            if let term = self.termAtStart.take(), term != start.term { self.contents.entries.removeAll() }
            self.hasStart = true
        }
    }

    /// - Parameters:
    ///   - file: The last segment.
    ///   - offset: Where its last record ends.
    func finish(_ file: String, at offset: Int64) throws(WALError) -> LogContents {
        if let start, !self.hasStart {
            throw WALError(
                .snapshotNotFound, file, at: offset,
                "the log ends here, and has no record of the snapshot at index \(start.index)")
        }
        return self.contents
    }
}

extension LogItem {
    func error(_ code: WALError.Code, _ directory: String, _ message: String) -> WALError {
        WALError(code, "\(directory)/\(self.segment)", at: self.offset, message)
    }
}
