/// A store's key index as of one revision. With it, a store that is opened reads only the rows after that revision.
///
/// It fits a database that has the same rows up to ``revision``, less any that compactions have removed, and every row after it.
/// The last condition matters: if a key's later tombstone was compacted, nothing shows that the key is deleted.
/// ``BoltBackend/indexStamp`` keeps track of both.
///
/// The encoding is a sequence of varints: the revision, the compacted revision, and then each key in order. A key has its length,
/// its bytes, its number of rows, and two numbers for each row. A live key also has its create revision, version and lease.
package struct IndexImage: Sendable {
    /// The name of its file in a data directory's `member`, and of its encoding in that file.
    package static let (fileName, format) = ("key-index", "quorate key index 1")
    /// Bytes that ``encode(_:)`` passes on at a time, about.
    private static let blockBytes = 2 << 20

    package let revision: Int64
    /// The compaction that had finished; -1 for none.
    package let compactRevision: Int64
    var index = SortedMap<Key, History>()

    /// Shares the store's index, so it costs little, and another thread can encode it.
    /// - Returns: Nil during a compaction, when the database has rows that the index has dropped.
    package init?(_ store: borrowing Store) {
        guard !store.isCompacting else { return nil }
        self.revision = store.revision
        self.compactRevision = store.compactRevision
        self.index = store.index
    }

    /// - Parameter write: Takes the next bytes, and returns whether to continue.
    package func encode(_ write: ([UInt8]) -> Bool) {
        var block: [UInt8] = []
        block.reserveCapacity(Self.blockBytes + Self.blockBytes / 8)
        block.append(varint: self.revision)
        block.append(varint: self.compactRevision)
        var continues = true
        self.index.forEach { key, history in
            block.append(varint: Int64(key.bytes.count))
            block += key.bytes
            block.append(varint: Int64(history.older.count + 1))
            for row in history.older { block.append(row) }
            block.append(history.latest)
            if let current = history.current {
                block.append(varint: current.createRevision)
                block.append(varint: current.version)
                block.append(varint: current.lease)
            }
            guard block.count >= Self.blockBytes else { return true }
            continues = write(block)
            block.removeAll(keepingCapacity: true)
            return continues
        }
        if continues { _ = write(block) }
    }

    /// Nil if the bytes are malformed.
    package init?(decoding bytes: RawSpan) {
        var offset = 0
        guard let revision = Self.number(bytes, &offset), let compactRevision = Self.number(bytes, &offset) else { return nil }
        self.revision = revision
        self.compactRevision = compactRevision
        guard (1..<Int64.max >> 1).contains(revision) else { return nil }
        while offset < bytes.byteCount {
            guard let range = RowFields.length(bytes, &offset), let history = Self.history(bytes, &offset),
                self.index.append(Key([UInt8](bytesOf: bytes.extracting(range))), history)
            else { return nil }
        }
    }

    private static func history(_ bytes: RawSpan, _ offset: inout Int) -> History? {
        guard let count = self.number(bytes, &offset), count >= 1, count <= bytes.byteCount - offset else { return nil }
        var older: [RowID] = []
        if count > 1 { older.reserveCapacity(Int(count) - 1) }
        for _ in 1..<count {
            guard let row = self.row(bytes, &offset) else { return nil }
            older.append(row)
        }
        guard let latest = self.row(bytes, &offset) else { return nil }
        if latest.isTombstone { return History(latest, nil, after: older) }
        guard let create = self.number(bytes, &offset), let version = self.number(bytes, &offset),
            let lease = self.number(bytes, &offset)
        else { return nil }
        return History(latest, Current(createRevision: create, version: version, lease: lease), after: older)
    }

    private static func row(_ bytes: RawSpan, _ offset: inout Int) -> RowID? {
        guard let main = self.number(bytes, &offset), let packed = self.number(bytes, &offset), packed >= 0 else { return nil }
        return RowID(main: main, sub: packed >> 1, isTombstone: packed & 1 == 1)
    }

    private static func number(_ bytes: RawSpan, _ offset: inout Int) -> Int64? {
        RowFields.varint(bytes, &offset).map { Int64(bitPattern: $0) }
    }
}

extension [UInt8] {
    fileprivate mutating func append(varint number: Int64) {
        var rest = UInt64(bitPattern: number)
        while rest >= 0x80 {
            self.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        self.append(UInt8(rest))
    }

    fileprivate mutating func append(_ row: RowID) {
        self.append(varint: row.main)
        self.append(varint: row.sub << 1 | (row.isTombstone ? 1 : 0))
    }
}

/// Identifies a saved ``IndexImage``.
package struct IndexStamp: Sendable, Hashable {
    /// Chosen by chance, and not 0.
    package let id: UInt64
    package let revision: Int64
    package let compactRevision: Int64

    package init(_ id: UInt64, of image: borrowing IndexImage) {
        self.id = id
        self.revision = image.revision
        self.compactRevision = image.compactRevision
    }
}
