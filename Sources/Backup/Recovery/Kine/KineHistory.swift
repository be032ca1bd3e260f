internal import EtcdWire

/// Makes etcd's rows of kine's, one after the other.
///
/// Each change keeps its revision. kine counts no versions: a key's are counted from the first row that is left of it, and
/// begin with the lowest that this row can have. kine knows a lease by its seconds alone, and counts them anew when it starts;
/// so does etcd with what is made here.
struct KineHistory {
    /// What is known of a key that lives.
    private struct Life {
        var createRevision: Int64
        var version: Int64
    }

    /// A key, known by two hashes of 64 bits, so that memory does not grow with its length.
    private struct KeyMark: Hashable {
        var first: UInt64
        var second: UInt64

        init(_ key: [UInt8]) {
            self.first = KeyTable.hash(key[...])
            self.second = KeyTable.hash([0xFF] + key)
        }
    }

    /// The name under which kine keeps what Kubernetes writes to ``KineRow/compactionName``, which it uses itself.
    private static let borrowedName = Array("compact_rev_key_apiserver".utf8)
    /// Of rows that fill revisions which were left out.
    private static let fillPrefix = Array("gap-".utf8)
    /// etcd's longest TTL, in seconds.
    private static let longestTTL: Int64 = 9_000_000_000

    /// History up to here is not whole.
    private(set) var compactRevision: Int64
    /// Whether each key has at most one row, and no tombstone, up to there.
    private(set) var isCompacted = true
    /// Changes whose row before is missing, though kine had not compacted it.
    private(set) var orphans = 0
    private var lives: [KeyMark: Life] = [:]
    private var ttls: Set<Int64> = []
    /// Up to here no revision is left out after the compacted one.
    private var followed: Int64

    init(compactRevision: Int64) {
        self.compactRevision = compactRevision
        // An empty store of etcd is at revision 1.
        self.followed = max(1, compactRevision)
    }

    /// One lease for each number of seconds, which is also its id, as kine's API says.
    var leases: [LeaseRecord] {
        self.ttls.sorted().map { LeaseRecord(id: $0, ttl: min($0, Self.longestTTL)) }
    }

    /// The rows that a row of kine's comes to. Where revisions before it have none, an empty row holds the last of them.
    mutating func rows(for row: KineRow) -> [(key: [UInt8], value: [UInt8])] {
        guard row.name != KineRow.compactionName, !(row.isDeletion && row.name.starts(with: Self.fillPrefix)) else { return [] }
        guard let made = row.isDeletion ? self.deletion(row) : self.put(row) else { return [] }
        defer { self.followed = max(self.followed, row.id) }
        return (self.followed < row.id - 1 ? [Self.empty(row.id - 1)] : []) + [made]
    }

    /// What is left to write after the last row, so that the store is at this revision.
    func end(at revision: Int64) -> [(key: [UInt8], value: [UInt8])] {
        self.followed < revision ? [Self.empty(revision)] : []
    }

    private static func empty(_ revision: Int64) -> (key: [UInt8], value: [UInt8]) { (NewClusterWriter.key(revision), []) }

    private mutating func deletion(_ row: KineRow) -> (key: [UInt8], value: [UInt8])? {
        guard self.lives.removeValue(forKey: KeyMark(Self.name(row))) != nil else {
            self.loseHistory(before: row)
            return nil
        }
        if row.id <= self.compactRevision { self.isCompacted = false }
        return (NewClusterWriter.key(row.id) + [UInt8(ascii: "t")], KeyValue(key: Self.name(row)).encoded())
    }

    private mutating func put(_ row: KineRow) -> (key: [UInt8], value: [UInt8]) {
        let name = Self.name(row)
        let mark = KeyMark(name)
        let life: Life
        if let before = self.lives[mark] {
            life = Life(createRevision: before.createRevision, version: before.version + 1)
            if row.id <= self.compactRevision { self.isCompacted = false }
        } else if row.isCreation || !(1..<row.id).contains(row.createRevision) {
            life = Life(createRevision: row.id, version: 1)
            // etcd has nothing at revision 1.
            if row.id == 1 { self.compactRevision = max(1, self.compactRevision) }
        } else {
            if row.id > self.compactRevision { self.loseHistory(before: row) }
            life = Life(createRevision: row.createRevision, version: Self.version(row))
        }
        self.lives[mark] = life
        let lease = max(0, row.lease)
        if lease > 0 { self.ttls.insert(lease) }
        let value = KeyValue(
            key: name, createRevision: life.createRevision, modRevision: row.id, version: life.version,
            value: row.name == Self.borrowedName ? Self.borrowed(row.value).value : row.value, lease: lease)
        return (NewClusterWriter.key(row.id), value.encoded())
    }

    /// Nobody may watch from a revision after which a change is missing.
    private mutating func loseHistory(before row: KineRow) {
        guard row.id > self.compactRevision else { return }
        self.orphans += 1
        self.compactRevision = row.id
        self.isCompacted = false
    }

    /// The lowest version that the first row left of a key can have: it was made by an earlier one, and where the row before
    /// it was another, there was one between them. Of Kubernetes' own key kine keeps the version.
    private static func version(_ row: KineRow) -> Int64 {
        let highest = row.id - row.createRevision + 1
        if row.name == self.borrowedName, case let version = self.borrowed(row.value).version, (2...highest).contains(version) {
            return version
        }
        return min(highest, row.previousRevision == row.createRevision ? 2 : 3)
    }

    private static func name(_ row: KineRow) -> [UInt8] {
        row.name == self.borrowedName ? KineRow.compactionName : row.name
    }

    /// Format: kine, `pkg/server/compact.go`: the version, `|`, and the value; earlier releases kept the version alone.
    private static func borrowed(_ value: [UInt8]) -> (version: Int64, value: [UInt8]) {
        let parts = value.split(separator: UInt8(ascii: "|"), maxSplits: 1, omittingEmptySubsequences: false)
        let version = Int64(String(decoding: parts.first ?? [], as: UTF8.self)) ?? 0
        return (version, parts.count == 2 ? Array(parts[1]) : Array("0".utf8))
    }
}
