internal import EtcdWire

/// Keys: one, or all from `start` up to but without `end`.
package struct KeyRange: Sendable, Hashable {
    package var start: [UInt8]
    /// Nil for the end of all keys.
    package var end: [UInt8]?

    /// One key.
    package init(key: [UInt8]) {
        self.start = key
        self.end = key + [0]
    }

    /// All keys that begin with this; with nothing, all keys.
    package init(prefix: [UInt8]) {
        self.start = prefix
        var end = prefix
        while end.last == .max { end.removeLast() }
        if let last = end.popLast() { self.end = end + [last + 1] } else { self.end = nil }
    }

    /// As requests give a range: with no end one key, with a zero byte all from the key on.
    package init(_ key: [UInt8], _ rangeEnd: [UInt8]) {
        self.start = key
        self.end = rangeEnd.isEmpty ? key + [0] : rangeEnd == [0] ? nil : rangeEnd
    }

    package func contains(_ key: some Sequence<UInt8>) -> Bool { self.contains(Array(key)) }

    /// Not generic, because it is called for every key of a history.
    package func contains(_ key: [UInt8]) -> Bool {
        if key.lexicographicallyPrecedes(self.start) { return false }
        return self.end.map { key.lexicographicallyPrecedes($0) } ?? true
    }

    func overlaps(_ other: KeyRange) -> Bool {
        let ends = self.end.map { other.start.lexicographicallyPrecedes($0) } ?? true
        return ends && (other.end.map { self.start.lexicographicallyPrecedes($0) } ?? true)
    }
}

extension EntryContent {
    /// Whether this reads, writes or compares a key of a range. What a lease takes with it when it ends does not show.
    func touches(_ range: KeyRange) -> Bool {
        guard case .request(let request) = self else { return false }
        switch request.operation {
        case .put(let put): return range.contains(put.key)
        case .range(let read): return KeyRange(read.key, read.rangeEnd).overlaps(range)
        case .deleteRange(let delete): return KeyRange(delete.key, delete.rangeEnd).overlaps(range)
        case .txn(let txn): return txn.touches(range)
        default: return false
        }
    }
}

extension TxnRequest {
    fileprivate func touches(_ range: KeyRange) -> Bool {
        self.compare.contains { KeyRange($0.key, $0.rangeEnd).overlaps(range) }
            || (self.success + self.failure).contains { operation in
                switch operation {
                case .put(let put): range.contains(put.key)
                case .range(let read): KeyRange(read.key, read.rangeEnd).overlaps(range)
                case .deleteRange(let delete): KeyRange(delete.key, delete.rangeEnd).overlaps(range)
                case .txn(let txn): txn.touches(range)
                }
            }
    }
}
