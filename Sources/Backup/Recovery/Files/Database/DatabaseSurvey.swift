internal import Backups
internal import Dispatch
internal import EtcdFiles
internal import EtcdWire
internal import Platform
internal import Store
internal import Synchronization

/// Reads a whole database file, and reports its contents and every damage: damage in one place does not end the survey. Very
/// many keys take several passes, so that memory stays bounded.
struct DatabaseSurvey {
    let source: DatabaseFile
    let disk: any Disk
    let progress: ProgressReport?
    /// See ``KeyTable``.
    private let keyLimit: Int
    private let needsTotals: Bool
    private var findings = FindingLog()

    /// - Parameters:
    ///   - prefixDepth: Sum up sizes by this many parts of keys; nil not at all.
    ///   - needsTotals: Whether HashKV and the exact number of keys are worth another pass.
    static func run(
        _ source: DatabaseFile, disk: any Disk, prefixDepth: Int? = nil, keyLimit: Int = KeyTable.standardLimit,
        needsTotals: Bool = true, progress: ProgressReport? = nil
    ) throws(RecoveryError) -> DatabaseFacts {
        var survey = DatabaseSurvey(
            source: source, disk: disk, progress: progress, keyLimit: keyLimit, needsTotals: needsTotals)
        var facts = DatabaseFacts(
            path: source.path, fileSize: source.imageSize + (source.hasHash ? Int64(SavedSnapshot.hashSize) : 0),
            modified: source.modified)
        let hashing = source.hasHash ? Hashing(source.path, disk) : nil
        do throws(BoltError) { try survey.walk(&facts, prefixDepth: prefixDepth) } catch {
            // An error of the disk is no damage of the file.
            guard error.cause == nil else { throw RecoveryError(error) }
            survey.findings.add(Finding(error))
        }
        let hash = try hashing?.wait { progress?(RecoveryProgress(.hashing, source.path, done: $0, total: source.imageSize)) }
        if let damage = hash?.damage { survey.findings.add(source.path, at: damage.offset, damage.reason) }
        facts.findings = survey.findings.all(of: source.path)
        return facts
    }

    private func ledger(_ meta: MetaBucket, _ leases: Set<Int64>?) -> RowLedger {
        RowLedger(file: self.source.path, meta: meta, leases: leases, table: KeyTable(limit: self.keyLimit))
    }

    private mutating func walk(_ facts: inout DatabaseFacts, prefixDepth: Int?) throws(BoltError) {
        let file: any DiskFile
        do throws(DiskError) {
            file = try self.disk.open(self.source.path, .read)
        } catch {
            throw BoltError(file: self.source.path, offset: 0, what: error.description, cause: error)
        }
        defer { try? file.close() }
        let database = try BoltFile(file, size: self.source.imageSize)
        if let problem = database.metaProblem { self.findings.add(Finding(problem)) }
        facts.pageSize = database.meta.pageSize
        facts.freePages = Int64(database.meta.highWaterMark)
        let meta = try MetaBucket(database)
        facts.consistentIndex = meta.consistentIndex
        facts.term = meta.term
        facts.compactRevision = meta.compactRevision
        facts.isCompacting = !meta.isCompacted
        for name in ["key", "members"] where try database.root.bucket(name) == nil {
            self.findings.add(
                self.source.path, at: 0, "there is no bucket \"\(name)\": this is not an etcd database")
        }
        self.checkNames(database.root)
        // Leases come after the keys that they hold, so they are read first.
        let leases = try? database.leaseIDs()
        var ledger = self.ledger(meta, leases)
        var cluster = ClusterRows(file: self.source.path)
        var isWhole = true
        do throws(BoltError) {
            let report = try self.check(database, &ledger, &cluster, &facts.checksum)
            facts.pages = report.pages
            facts.freePages = report.freePages
        } catch  where error.cause == nil {
            // From the start again, by a walk that goes on after what cannot be read.
            isWhole = false
            self.findings.add(Finding(error))
            ledger = self.ledger(meta, leases)
            cluster = ClusterRows(file: self.source.path)
            try self.salvage(database, &ledger, &cluster)
        }
        cluster.check(&self.findings)
        self.fill(&facts, cluster)
        facts.rows = ledger.rows
        facts.tombstones = ledger.tombstones
        facts.revision = max(ledger.highest, meta.compactRevision, 1)
        ledger.isIncomplete = ledger.isIncomplete || !isWhole
        if isWhole { ledger.checkReferences(&self.findings) }
        let (path, progress, rows) = (self.source.path, self.progress, ledger.rows)
        // Keys that did not fit into the table are checked only by the further passes.
        if isWhole, self.needsTotals || ledger.table.partBits > 0 {
            let totals = try ledger.totals(database, &self.findings) { done in
                progress?(RecoveryProgress(.counting, path, done: done, total: rows, unit: .rows))
            }
            facts.keys = totals.live
            facts.hashKV = totals.hash
            facts.deadRows = totals.deadRows
        } else {
            facts.deadRows = isWhole ? ledger.deadRows : nil
            facts.keys = ledger.table.live
        }
        if let prefixDepth {
            var sizes = PrefixSizes(depth: prefixDepth)
            try sizes.add(database, ledger: ledger)
            facts.prefixes = sizes.largestFirst
        }
    }

    /// At the top stand buckets alone. One that is none of etcd's may be a later release's; but while one of etcd's is missing,
    /// it is that one, under a name that was damaged.
    private mutating func checkNames(_ root: BoltBucket) {
        var missing = Set(Bucket.allCases.map(\.rawValue))
        var unknown: [(name: String, offset: Int64)] = []
        for entry in self.entries(root.cursor()) {
            let name = String(decoding: entry.key, as: UTF8.self)
            if !entry.isBucket {
                self.findings.add(self.source.path, at: entry.offset, "\"\(name)\" is a key among buckets")
            } else if missing.remove(name) == nil {
                unknown.append((name, entry.offset))
            }
        }
        guard !missing.isEmpty else { return }
        for (name, offset) in unknown {
            let names = missing.sorted().joined(separator: ", ")
            self.findings.add(
                self.source.path, at: offset, "bucket \"\(name)\" is not one of etcd's, while \(names) is missing")
        }
    }

    private func fill(_ facts: inout DatabaseFacts, _ cluster: ClusterRows) {
        facts.members = cluster.members
        facts.removedMembers = cluster.removed
        facts.leases = cluster.leases
        facts.alarms = cluster.alarms
        facts.users = cluster.users.map { String(decoding: $0.user.name, as: UTF8.self) }
        facts.roles = cluster.roles
        facts.isAuthEnabled = cluster.isAuthEnabled
        facts.authRevision = cluster.authRevision
        facts.clusterVersion = cluster.clusterVersion
        facts.downgradeTarget = cluster.downgradeTarget
        facts.confState = cluster.confState
        facts.storageVersion = cluster.storageVersion
    }

    private mutating func check(
        _ database: BoltFile, _ ledger: inout RowLedger, _ cluster: inout ClusterRows, _ checksum: inout UInt32
    ) throws(BoltError) -> BoltReport {
        let (path, progress, pageSize) = (self.source.path, self.progress, Int64(database.meta.pageSize))
        let key = Array("key".utf8)
        var findings = self.findings
        defer { self.findings = findings }
        return try database.check { (buckets, entry) throws(BoltError) in
            checksum = entry.checksum(continuing: checksum)
            guard buckets.count == 1, let bucket = buckets.first else { return }
            if bucket.elementsEqual(key) {
                ledger.add(entry, &findings)
            } else {
                cluster.add(entry, of: String(decoding: bucket, as: UTF8.self), &findings)
            }
        } progress: { done, total in
            progress?(RecoveryProgress(.walking, path, done: done * pageSize, total: total * pageSize))
        }
    }

    private mutating func salvage(
        _ database: BoltFile, _ ledger: inout RowLedger, _ cluster: inout ClusterRows
    ) throws(BoltError) {
        let root = database.root.cursor()
        for bucket in self.entries(root) where bucket.isBucket {
            let name = String(decoding: bucket.key, as: UTF8.self)
            let content: BoltBucket
            do throws(BoltError) { content = try root.bucket(bucket) } catch {
                self.findings.add(Finding(error))
                continue
            }
            var cursor = content.cursor()
            while let entry = self.next(&cursor) {
                if name == "key" {
                    ledger.add(entry, &self.findings)
                } else {
                    cluster.add(entry, of: name, &self.findings)
                }
            }
        }
    }

    private mutating func entries(_ cursor: BoltCursor) -> [BoltEntry] {
        var cursor = cursor
        var entries: [BoltEntry] = []
        while let entry = self.next(&cursor) { entries.append(entry) }
        return entries
    }

    /// The next entry that can be read. Each failure ends what lies below one element of a branch.
    private mutating func next(_ cursor: inout BoltCursor) -> BoltEntry? {
        var failures = 0
        while failures < FindingLog.limit {
            do throws(BoltError) {
                return try cursor.next()
            } catch {
                self.findings.add(Finding(error))
                failures += 1
            }
        }
        return nil
    }
}

/// Hashes a snapshot on another thread, because that takes about as long as the walk.
private final class Hashing: Sendable {
    private let group = DispatchGroup()
    private let result = Mutex<Result<TrailingHash, DiskError>?>(nil)
    private let done = Atomic<Int64>(0)

    init(_ path: String, _ disk: any Disk) {
        DispatchQueue.global().async(group: self.group) {
            let result = Result { () throws(DiskError) in
                try TrailingHash(of: path, disk) { done, _ in self.done.store(done, ordering: .relaxed) }
            }
            self.result.withLock { $0 = result }
        }
    }

    /// Blocks until the file is hashed. The walk has left out free pages, which may still have to come over a network.
    /// - Parameter progress: Called now and then with the bytes that were hashed.
    func wait(_ progress: (Int64) -> Void) throws(RecoveryError) -> TrailingHash? {
        while self.group.wait(timeout: .now() + .milliseconds(100)) == .timedOut {
            progress(self.done.load(ordering: .relaxed))
        }
        return try self.result.withLock { $0 }?.mapError { RecoveryError($0) }.get()
    }
}
