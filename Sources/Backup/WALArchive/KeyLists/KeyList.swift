package import Backups
package import EtcdWire
package import KubernetesStorage
internal import Platform

/// The keys that consecutive revisions changed, without their values. One is stored beside each closed WAL segment, so that
/// questions about the history need no replay. No restore depends on it. `docs/reference/storage-formats.md` has the encoding.
package struct KeyList: Sendable, Hashable {
    /// One change of a key.
    package struct Change: Sendable, Hashable {
        package var kind: KeyChangeKind
        package var revision: Int64
        /// The index of the WAL entry that has the value.
        package var entry: UInt64
        package var createRevision: Int64
        package var version: Int64
        /// Bytes of the value.
        package var size: Int
    }

    /// Collects the changes of a list.
    package struct Builder: Sendable {
        package let afterRevision: Int64
        package private(set) var lastRevision: Int64
        /// The lowest and the highest entry that made a change.
        private(set) var entries: ClosedRange<UInt64>?
        /// For each change in order, the length of its key, the key, and its six numbers, with varints. One request can delete
        /// millions of keys, and they stay here until a later segment has a revision, so a key has no allocation of its own.
        private(set) var records: [UInt8] = []

        package init(after revision: Int64) {
            self.afterRevision = revision
            self.lastRevision = revision
        }

        /// Adds the events of the next revision.
        package mutating func add(_ events: [WatchEvent], revision: Int64, entry: UInt64) {
            for event in events {
                let kv = event.kv
                self.records.append(varint: UInt64(kv.key.count))
                self.records += kv.key
                self.records.append(varint: UInt64(KeyChangeKind(event).rawValue))
                self.records.append(varint: UInt64(bitPattern: revision))
                self.records.append(varint: entry)
                self.records.append(varint: UInt64(bitPattern: kv.createRevision))
                self.records.append(varint: UInt64(bitPattern: kv.version))
                self.records.append(varint: UInt64(kv.value.count))
            }
            self.lastRevision = revision
            self.entries = min(entry, self.entries?.lowerBound ?? entry)...max(entry, self.entries?.upperBound ?? entry)
        }

        package func list(of clusterID: UInt64, through lastEntry: UInt64, marks: [TimeMark]) -> KeyList {
            var writer = ProtoWriter()
            writer.uint64(Field.clusterID, clusterID)
            writer.int64(Field.afterRevision, self.afterRevision)
            writer.int64(Field.lastRevision, self.lastRevision)
            writer.uint64(Field.lastEntry, lastEntry)
            var packed: [UInt8] = []
            for mark in marks {
                packed.append(varint: mark.index)
                packed.append(varint: UInt64(bitPattern: mark.time.nanoseconds))
            }
            writer.bytes(Field.marks, packed)
            var keys = self.sortedKeys[...]
            while let key = keys.first.map({ self.records[$0] }) {
                packed = []
                var previous = (revision: UInt64(bitPattern: self.afterRevision), entry: UInt64(0))
                while let range = keys.first, self.records[range] == key {
                    keys.removeFirst()
                    var offset = range.upperBound
                    packed.append(varint: self.number(at: &offset))
                    let (revision, entry) = (self.number(at: &offset), self.number(at: &offset))
                    packed.append(varint: revision &- previous.revision)
                    packed.append(varint: entry &- previous.entry)
                    for _ in 3..<KeyList.numbersPerChange { packed.append(varint: self.number(at: &offset)) }
                    previous = (revision, entry)
                }
                writer.bytes(Field.key, Array(key), always: true)
                writer.bytes(Field.changes, packed)
            }
            return KeyList(
                clusterID: clusterID, afterRevision: self.afterRevision, lastRevision: self.lastRevision, lastEntry: lastEntry,
                marks: marks, bytes: writer.take())
        }

        /// Where each change has its key in ``records``, ordered by key and then by age.
        private var sortedKeys: [Range<Int>] {
            var (keys, offset): ([Range<Int>], Int) = ([], 0)
            while offset < self.records.count {
                let length = Int(self.number(at: &offset))
                keys.append(offset..<offset + length)
                offset += length
                for _ in 0..<KeyList.numbersPerChange { _ = self.number(at: &offset) }
            }
            let records = self.records
            keys.sort { left, right in
                for (one, other) in zip(left, right) where records[one] != records[other] {
                    return records[one] < records[other]
                }
                return (left.count, left.lowerBound) < (right.count, right.lowerBound)
            }
            return keys
        }

        /// Reads a varint of ``records``, and moves past it.
        private func number(at offset: inout Int) -> UInt64 {
            var (number, shift): (UInt64, UInt64) = (0, 0)
            repeat {
                number |= UInt64(self.records[offset] & 0x7F) << shift
                shift += 7
                offset += 1
            } while self.records[offset - 1] >= 0x80
            return number
        }
    }

    private enum Field {
        static let (clusterID, afterRevision, lastRevision, lastEntry, marks, key, changes) = (1, 2, 3, 4, 5, 6, 7)
    }

    /// Follows the segment's name in the name of the list's file.
    package static let suffix = ".keys"
    /// The largest list that is read, in bytes.
    package static let maxSize = 128 << 20
    private static let numbersPerChange = 6

    /// The timeline.
    package private(set) var clusterID: UInt64 = 0
    /// It has every change after this revision, through ``lastRevision``.
    package private(set) var afterRevision: Int64 = 0
    package private(set) var lastRevision: Int64 = 0
    /// No entry up to this one made a later revision.
    package private(set) var lastEntry: UInt64 = 0
    /// Those of its segment.
    package private(set) var marks: [TimeMark] = []
    let bytes: [UInt8]

    /// Visits the changes of the wanted keys. Those of each key are consecutive and oldest first.
    /// - Returns: False if the list is malformed. Some changes may have been visited.
    package func forEachChange(where isWanted: ([UInt8]) -> Bool, _ visit: (_ key: [UInt8], Change) -> Void) -> Bool {
        var key: [UInt8] = []
        var numbers: [UInt64] = []
        do throws(WireError) {
            var reader = try ProtoReader(self.bytes)
            while let field = try reader.nextField() {
                if field == Field.key {
                    key = try reader.bytes()
                } else if field == Field.changes, isWanted(key) {
                    numbers.removeAll(keepingCapacity: true)
                    try reader.uint64s(into: &numbers)
                    guard self.decode(numbers, { visit(key, $0) }) else { return false }
                } else {
                    try reader.skip()
                }
            }
        } catch {
            return false
        }
        return true
    }

    private func decode(_ numbers: [UInt64], _ visit: (Change) -> Void) -> Bool {
        guard numbers.count.isMultiple(of: Self.numbersPerChange) else { return false }
        var (revision, entry) = (self.afterRevision, UInt64(0))
        for start in stride(from: 0, to: numbers.count, by: Self.numbersPerChange) {
            revision &+= Int64(bitPattern: numbers[start + 1])
            entry &+= numbers[start + 2]
            guard let kind = UInt8(exactly: numbers[start]).flatMap(KeyChangeKind.init), revision > self.afterRevision,
                revision <= self.lastRevision, let size = UInt32(exactly: numbers[start + 5])
            else { return false }
            visit(
                Change(
                    kind: kind, revision: revision, entry: entry, createRevision: Int64(bitPattern: numbers[start + 3]),
                    version: Int64(bitPattern: numbers[start + 4]), size: Int(size)))
        }
        return true
    }
}

extension KeyList {
    /// Reads the fields before the first key. Nil if they are malformed.
    package init?(decoding bytes: [UInt8]) {
        self.init(bytes: bytes)
        var numbers: [UInt64] = []
        do throws(WireError) {
            var reader = try ProtoReader(bytes)
            while let field = try reader.nextField(), field != Field.key {
                switch field {
                case Field.clusterID: self.clusterID = try reader.uint64()
                case Field.afterRevision: self.afterRevision = try reader.int64()
                case Field.lastRevision: self.lastRevision = try reader.int64()
                case Field.lastEntry: self.lastEntry = try reader.uint64()
                case Field.marks: try reader.uint64s(into: &numbers)
                default: try reader.skip()
                }
            }
        } catch {
            return nil
        }
        guard numbers.count.isMultiple(of: 2), self.afterRevision >= 0, self.afterRevision <= self.lastRevision else {
            return nil
        }
        self.marks = stride(from: 0, to: numbers.count, by: 2).map {
            TimeMark(index: numbers[$0], time: Timestamp(nanoseconds: Int64(bitPattern: numbers[$0 + 1])))
        }
    }
}

extension [UInt8] {
    fileprivate mutating func append(varint number: UInt64) {
        var number = number
        while number >= 0x80 {
            self.append(UInt8(truncatingIfNeeded: number) | 0x80)
            number >>= 7
        }
        self.append(UInt8(number))
    }
}
