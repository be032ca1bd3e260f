import Backups
import EtcdFiles
import EtcdWire
import Platform
@testable import Recovery
import Store

/// A member's directory as it is after some time: a database with a tree of three levels and free pages, and a WAL that has
/// only the last third of the entries. Everything follows from a seed.
struct AgedMember {
    static let path = "/m"
    static let database = "/m/member/snap/db"
    static let pageSize = 1024
    /// A copy of the database from before its compaction, and one from after it. The WAL continues neither.
    static let (earlyBackup, lateBackup) = ("/early.db", "/late.db")

    let disk: SimulatedDisk
    /// The keys after the last entry, and after the last one that the database has.
    private(set) var truth: [[UInt8]: KeyValue] = [:]
    private(set) var committed: [[UInt8]: KeyValue] = [:]
    private var leases: [Int64] = []
    private(set) var compactRevision: Int64 = 0
    private(set) var firstLoggedRevision: Int64 = 0

    init(seed: UInt64, steps: Int = 900) throws {
        self.disk = SimulatedDisk(seed: seed)
        var random = SeededRandom(seed: seed)
        try self.disk.makeDirectory("/m/member/snap")
        let options = BoltDatabase.Options(pageSize: Self.pageSize, fillPercent: 0.9)
        let backend = try BoltBackend(BoltDatabase.open(Self.database, disk: self.disk, options: options))
        var store = try Store(backend: backend)
        var logged: [RaftEntry] = []
        for step in 1...steps {
            let request = InternalRaftRequest(operation: try self.operation(step, of: steps, store, &random))
            let entry = RaftEntry(term: 2, index: UInt64(step), data: request.encoded())
            if step == steps * 2 / 3 { self.firstLoggedRevision = store.revision + 1 }
            if step >= steps * 2 / 3 { logged.append(entry) }
            _ = store.apply(entry, uptime: .zero)
            try store.finishCompaction()
            guard step % 10 == 0, step < steps else { continue }
            try store.prepareCommit()
            try backend.commit()
            self.committed = try Self.keys(in: store)
            guard let backup = [steps / 30 * 10: Self.earlyBackup, steps / 50 * 30: Self.lateBackup][step] else { continue }
            try self.disk.writeAndSync(try self.disk.contents(of: Self.database), to: backup)
        }
        self.truth = try Self.keys(in: store)
        try backend.close()
        let log = try WriteAheadLog.create(
            "/m/member/wal", metadata: WALMetadata(nodeID: 7, clusterID: 9).encoded(), disk: self.disk,
            configuration: WALConfiguration(preallocates: false))
        try log.append(logged, HardState(term: 2, vote: 7, commit: UInt64(steps)))
        try log.close()
        try self.disk.syncDirectory("/")
    }

    private mutating func operation(
        _ step: Int, of steps: Int, _ store: borrowing Store, _ random: inout SeededRandom
    ) throws -> InternalRaftRequest.Operation {
        func key() -> [UInt8] { Array("/k/\(Int.random(in: 100..<500, using: &random))".utf8) }
        func put(_ key: [UInt8], lease: Int64 = 0) -> PutRequest {
            let size = random.chance(0.02) ? 3000 : Int.random(in: 50..<400, using: &random)
            return PutRequest(key: key, value: Array("\(step)".utf8) + repeatElement(0x2E, count: size), lease: lease)
        }
        func lease() -> Int64 { self.leases.suffix(4).randomElement(using: &random) ?? 1 }
        switch step {
        case 1: return .authRoleAdd(AuthRoleAddRequest(name: "reader"))
        case 2: return .authUserAdd(AuthUserAddRequest(name: "root", hashedPassword: "aGFzaA=="))
        case steps / 2:
            self.compactRevision = store.revision * 4 / 5
            return .compaction(CompactionRequest(revision: self.compactRevision))
        default: break
        }
        switch Int.random(in: 0..<100, using: &random) {
        case 0..<50: return .put(put(key()))
        case 50..<65: return .deleteRange(DeleteRangeRequest(key: key()))
        case 65..<80:
            // As Kubernetes writes.
            let name = key()
            let revision = try store.range(RangeRequest(key: name)).kvs.first?.modRevision ?? 0
            return .txn(
                TxnRequest(
                    compare: [Compare(target: .mod, key: name, operand: .modRevision(revision))], success: [.put(put(name))]))
        case 80..<86: return .txn(TxnRequest(success: (0..<6).map { .put(put(key() + [0x61 + $0])) }))
        case 86..<88:
            let prefix = Array(key().prefix(5))
            return .deleteRange(DeleteRangeRequest(key: prefix, rangeEnd: prefix + [0xFF]))
        case 88..<91:
            self.leases.append(Int64(step))
            return .leaseGrant(LeaseGrantRequest(ttl: 600, id: Int64(step)))
        case 91..<98: return .put(put(key(), lease: lease()))
        default: return .leaseRevoke(LeaseRevokeRequest(id: lease()))
        }
    }

    static func keys(in store: borrowing Store) throws -> [[UInt8]: KeyValue] {
        Dictionary(uniqueKeysWithValues: try store.range(RangeRequest(key: [0], rangeEnd: [0])).kvs.map { ($0.key, $0) })
    }

    /// The keys in a restored directory.
    static func keys(at path: String, on disk: SimulatedDisk) throws -> [[UInt8]: KeyValue] {
        let backend = try BoltBackend(BoltDatabase.open("\(path)/member/snap/db", disk: disk))
        defer { try? backend.close() }
        return try Self.keys(in: try Store(backend: backend))
    }

    /// The pages of the newest state's tree.
    struct Pages {
        var newerMeta: Int
        var root: Int
        var keyRoot = 0
        var branches: [Int] = []
        /// In order, each with the revision of its first row.
        var leaves: [(page: Int, revision: Int64)] = []
    }

    func pages() throws -> Pages {
        let bytes = try self.disk.contents(of: Self.database)
        func number(_ page: Int, _ offset: Int, _ size: Int) -> Int {
            bytes[(page * Self.pageSize + offset)...].prefix(size).reversed().reduce(0) { $0 << 8 | Int($1) }
        }
        let newer = number(0, 64, 8) > number(1, 64, 8) ? 0 : 1
        var pages = Pages(newerMeta: newer, root: number(newer, 32, 8))
        let file = try self.disk.open(Self.database, .read)
        defer { try? file.close() }
        var buckets = try BoltFile(file).root.cursor()
        pages.keyRoot = number(0, Int(try buckets.seek(Array("key".utf8))?.valueOffset ?? 0), 8)
        func walk(_ page: Int) {
            guard number(page, 8, 2) == 1 else {
                let key = bytes[(page * Self.pageSize + 16 + number(page, 20, 4))...].prefix(8)
                return pages.leaves.append((page, key.reduce(0) { $0 << 8 | Int64($1) }))
            }
            if page != pages.keyRoot { pages.branches.append(page) }
            for element in 0..<number(page, 10, 2) { walk(number(page, 24 + 16 * element, 8)) }
        }
        walk(pages.keyRoot)
        return pages
    }
}
