internal import Backups
internal import EtcdFiles
internal import Platform
internal import Store

/// The place of a row in the bucket `key`: its revision, and its number within that revision.
struct RowPosition: Comparable {
    var main: Int64
    var sub: Int64

    /// Before every row. An empty store is at revision 1.
    static let start = RowPosition(main: 1, sub: -1)
    static let end = RowPosition(main: .max, sub: 0)

    static func < (left: Self, right: Self) -> Bool { (left.main, left.sub) < (right.main, right.sub) }
}

/// A row of the bucket `key` that does not contradict itself.
struct IntactRow {
    /// No real revision or index comes near this, and sums of smaller ones do not overflow.
    static let numberLimit: Int64 = 1 << 61

    let entry: BoltEntry
    let fields: KeyRow

    var position: RowPosition { RowPosition(main: self.fields.revision.main, sub: self.fields.revision.sub) }
    var revision: Int64 { self.fields.revision.main }
    var isTombstone: Bool { self.fields.revision.isTombstone }

    init?(_ entry: BoltEntry) {
        guard !entry.isBucket, let fields = try? KeyRow(entry, of: ""), fields.contradiction == nil,
            fields.isBump || !fields.key.isEmpty, (1..<Self.numberLimit).contains(fields.revision.main),
            fields.revision.sub < Self.numberLimit
        else { return nil }
        self.entry = entry
        self.fields = fields
    }

    /// Whether all bytes of the value in one sector of the disk are zero, as if that sector was lost.
    /// - Parameter least: How many bytes it must have there. The last sector of a page may have only the end of a value.
    func hasLostSector(showing least: Int) -> Bool {
        let (sector, value) = (512, self.entry.value)
        let first = value.startIndex + (sector - Int(self.entry.valueOffset % Int64(sector))) % sector
        return stride(from: first, through: value.endIndex - least, by: sector).contains { start in
            value[start..<min(start + sector, value.endIndex)].allSatisfy { $0 == 0 }
        }
    }
}

/// The place between two rows where others may be missing.
struct Hole: Equatable {
    var after: RowPosition
    var before: RowPosition

    var isAtEnd: Bool { self.before == .end }
    /// The last revision that may have a row in it.
    var lastRevision: Int64 { self.before.sub == 0 ? self.before.main - 1 : self.before.main }

    func contains(_ position: RowPosition) -> Bool { self.after < position && position < self.before }
}

/// What can be read of a damaged etcd database: the states that its root pages describe, and leaves of rows outside them.
final class DamagedDatabase {
    /// The rows of all buckets but `key`, by the bucket's name and the row's key.
    typealias SmallBuckets = [String: [[UInt8]: [UInt8]]]

    /// The database as one transaction left it.
    struct State {
        /// Whether a valid meta page names it. Any other may be of a transaction whose pages were not all written.
        var wasCommitted: Bool
        var meta: MetaBucket
        /// The entry of the bucket `key`.
        var keys: BoltEntry?
        var buckets: SmallBuckets
        /// The buckets among those that lack rows, or may.
        var damaged: Set<String>
    }

    /// A leaf of the bucket `key`, in use or free.
    struct Leaf {
        var page: UInt64
        var first: RowPosition
        var last: RowPosition
    }

    /// How many root pages without a meta page are tried.
    private static let uncommittedStates = 2

    let path: String
    let remains: BoltRemains
    /// Those that meta pages name, and then others; each newest first.
    private(set) var states: [State] = []
    /// Whether the first state is certainly the last that was committed.
    private(set) var hasNewestState = false
    private let file: any DiskFile
    private let size: Int64
    private let progress: ProgressReport?
    /// The offset of a value whose revision is known to have a wrong row, although they all look intact.
    private let wrongOffset: Int64?
    private var scanned: (leaves: StrayLeaves, roots: [UInt64])?

    /// - Parameter mayBeOwn: Whether a state that no meta page names can be of this cluster. A restored database still has
    ///   pages of the cluster that it came from, whose entries were counted in another WAL.
    init(
        _ source: DatabaseFile, wrongOffset: Int64?, disk: any Disk, progress: ProgressReport?, mayBeOwn: (MetaBucket) -> Bool
    ) throws(RecoveryError) {
        let file = try RecoveryError.onDisk { () throws(DiskError) in try disk.open(source.path, .read) }
        self.remains = try inDatabase { () throws(BoltError) in try BoltRemains(file, size: source.imageSize) }
        self.path = source.path
        self.file = file
        self.size = source.imageSize
        self.progress = progress
        self.wrongOffset = wrongOffset
        let roots = self.remains.roots
        for root in roots {
            guard let state = try self.state(at: root, wasCommitted: true) else { continue }
            // Only a restore makes the index go back.
            if let newer = self.states.first, newer.meta.consistentIndex < state.meta.consistentIndex { continue }
            if root == roots[0], roots.count == 2 { self.hasNewestState = true }
            self.states.append(state)
        }
        guard !self.hasNewestState else { return }
        var others: [State] = []
        for root in try self.scan().roots where !roots.contains(root) {
            guard let state = try self.state(at: root, wasCommitted: false), mayBeOwn(state.meta) else { continue }
            others = Array(Self.newestFirst(others + [state]).prefix(Self.uncommittedStates))
        }
        self.states += others
    }

    deinit { try? self.file.close() }

    private static func newestFirst(_ states: [State]) -> [State] {
        states.sorted { ($0.meta.consistentIndex, $1.damaged.count) > ($1.meta.consistentIndex, $0.damaged.count) }
    }

    var newestState: State? { Self.newestFirst(self.states).first }

    /// The last entry that the database is known to have applied.
    var lastEntry: UInt64 { self.newestState?.meta.consistentIndex ?? 0 }

    /// The highest revision in any page, if that may be later than the newest state; otherwise 0.
    var lastStrayRevision: Int64 { self.hasNewestState ? 0 : self.scanned?.leaves.lastRevision ?? 0 }

    /// Reads the whole file the first time.
    func strayLeaves() throws(RecoveryError) -> StrayLeaves { try self.scan().leaves }

    private func scan() throws(RecoveryError) -> (leaves: StrayLeaves, roots: [UInt64]) {
        if let scanned { return scanned }
        var (leaves, roots) = ([Leaf](), [UInt64]())
        try inDatabase { () throws(BoltError) in
            try self.remains.scan { page, first, last in
                if first.isBucket {
                    roots.append(page)
                } else if let first = IntactRow(first), let last = IntactRow(last) {
                    leaves.append(Leaf(page: page, first: first.position, last: last.position))
                }
            } branch: { page, first in
                // The root bucket is a branch if its buckets do not fit into one page.
                if first.elementsEqual(Bucket.alarm.rawValue.utf8) { roots.append(page) }
            } progress: {
                self.progress?(RecoveryProgress(.walking, self.path, done: $0, total: self.size))
            }
        }
        let result = (StrayLeaves(leaves, in: self.remains), roots)
        self.scanned = result
        return result
    }

    /// Nil unless the bucket `meta` can be read, which says what the state is.
    private func state(at root: UInt64, wasCommitted: Bool) throws(RecoveryError) -> State? {
        var entries: [String: BoltEntry] = [:]
        let isRootWhole = try self.forEachEntry(self.remains.walk(root)) {
            entries[String(decoding: $0.key, as: UTF8.self)] = $0
        }
        let known = Set(Bucket.allCases.map(\.rawValue))
        let missing = known.subtracting(entries.keys)
        // While one of etcd's buckets is missing, an unknown one is that bucket under a damaged name. A page that
        // no meta page names may be only a part of the root bucket.
        var damaged = wasCommitted && isRootWhole && known.isSuperset(of: entries.keys) ? [] : missing
        var (buckets, metaRows) = (SmallBuckets(), [String: BoltEntry]())
        for (name, bucket) in entries where name != "key" && !name.isEmpty && (missing.isEmpty || known.contains(name)) {
            var (rows, checked, findings) = ([[UInt8]: [UInt8]](), ClusterRows(file: self.path), FindingLog())
            let isWhole = try self.forEachEntry(self.remains.walk(bucket)) { entry in
                findings = FindingLog()
                checked.add(entry, of: name, &findings)
                guard findings.findings.isEmpty, !entry.isBucket, !entry.key.isEmpty else {
                    damaged.insert(name)
                    return
                }
                rows[Array(entry.key)] = Array(entry.value)
                if name == "meta" { metaRows[String(decoding: entry.key, as: UTF8.self)] = entry }
            }
            if !isWhole { damaged.insert(name) }
            buckets[name] = rows
        }
        guard !metaRows.isEmpty, let meta = try? MetaBucket(of: self.path, rows: { metaRows[$0] }),
            metaRows["consistent_index"] != nil, meta.consistentIndex < IntactRow.numberLimit,
            meta.compactRevision < IntactRow.numberLimit
        else { return nil }
        return State(wasCommitted: wasCommitted, meta: meta, keys: entries["key"], buckets: buckets, damaged: damaged)
    }

    /// - Returns: Whether the tree has no hole.
    private func forEachEntry(_ walk: BoltRemains.Walk, _ visit: (BoltEntry) -> Void) throws(RecoveryError) -> Bool {
        var (walk, isWhole) = (walk, true)
        while let piece = try inDatabase({ () throws(BoltError) in try walk.next() }) {
            if case .leaf(let entries) = piece { entries.forEach(visit) } else { isWhole = false }
        }
        return isWhole
    }

    /// Visits the intact rows in a state's tree and the holes between them, in order.
    /// - Parameters:
    ///   - state: Nil if there is none, so that everything is one hole.
    ///   - isOpenEnded: Whether rows may follow those of the state.
    func forEachRow(
        of state: State?, isOpenEnded: Bool = false, row visit: (IntactRow) throws(RecoveryError) -> Void,
        hole: (Hole) throws(RecoveryError) -> Void
    ) throws(RecoveryError) {
        guard let state, let keys = state.keys else { return try hole(Hole(after: .start, before: .end)) }
        var (walk, previous, isBroken) = (self.remains.walk(keys), RowPosition.start, false)
        var (interval, done) = (ProgressInterval(), 0 as Int64)
        var wrongRevision: Int64?
        while let piece = try inDatabase({ () throws(BoltError) in try walk.next() }) {
            guard case .leaf(let entries) = piece else {
                isBroken = true
                continue
            }
            for entry in entries {
                let row = IntactRow(entry)
                if entry.valueOffset == self.wrongOffset { wrongRevision = row?.revision }
                guard let row, previous < row.position, row.revision != wrongRevision else {
                    isBroken = true
                    continue
                }
                if isBroken || !Self.mayFollow(row, previous, compacted: state.meta.compactRevision) {
                    try hole(Hole(after: previous, before: row.position))
                }
                (previous, isBroken) = (row.position, false)
                try visit(row)
                done += Int64(row.fields.size)
                if interval.isDue(after: row.fields.size) {
                    self.progress?(RecoveryProgress(.walking, self.path, done: done, total: self.size))
                }
            }
        }
        if isBroken || isOpenEnded { try hole(Hole(after: previous, before: .end)) }
    }

    /// After the compacted revision, no revision is left out but by a restore's bump.
    private static func mayFollow(_ row: IntactRow, _ previous: RowPosition, compacted: Int64) -> Bool {
        guard row.revision > compacted, !row.fields.isBump else { return true }
        if row.revision == previous.main { return row.position.sub == previous.sub + 1 }
        return row.revision == max(previous.main, compacted) + 1 && row.position.sub == 0
    }
}
