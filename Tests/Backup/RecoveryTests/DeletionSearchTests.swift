import Backups
import Codecs
import EtcdWire
import KubernetesStorage
import Platform
import Synchronization
import TestSupport
import Testing

@testable import Recovery
@testable import WALArchive

@Suite("The search for a deletion")
struct DeletionSearchTests {
    private static let key = "/registry/configmaps/shop/a"
    private static let deletion = InternalRaftRequest.Operation.deleteRange(DeleteRangeRequest(key: Array(Self.key.utf8)))

    private static func put(isTerminating: Bool = false, lease: Int64 = 0) -> PutRequest {
        let mark = isTerminating ? #","deletionTimestamp":"2026-01-01T00:00:00Z""# : ""
        let value = #"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a","namespace":"shop","uid":"u"\#(mark)}}"#
        return PutRequest(key: Array(Self.key.utf8), value: Array(value.utf8), lease: lease)
    }

    /// Adds segments that do not concern the key.
    private static func fill(_ backups: ScriptedBackups, segments: Int) throws {
        for _ in 0..<segments { try backups.put("other", bytes: 2000) }
    }

    /// How often work opens each segment, oldest first.
    private static func openings(
        of backups: ScriptedBackups, on disk: SimulatedDisk, _ work: (any Disk) throws -> Void
    ) throws -> [Int] {
        let opened = Mutex<[String: Int]>([:])
        try work(ObservedDisk(disk) { if case .open(let path) = $0 { opened.withLock { $0[path, default: 0] += 1 } } })
        return try backups.segments().map { segment in opened.withLock { $0[segment] ?? 0 } }
    }

    private static func writeKeyLists(of backups: ScriptedBackups, on disk: SimulatedDisk) throws {
        let writer = KeyListWriter(files: DirectoryFiles(path: backups.path, disk: disk), encoding: .plain)
        _ = try HistoryReader(HistoryInput([backups.path]), scratch: "/lists", disk: disk)
            .rebuildKeyLists(since: nil, store: writer.write)
    }

    private static func restore(_ target: RestoreTarget, _ backups: ScriptedBackups, _ disk: any Disk) throws -> RestoreReport {
        try Restore.resolve(RestoreRequest(from: [backups.path], to: "/out", target: target), disk: disk)
    }

    /// Requires that a restore to before the deletion is, in its data and its report, the restore to a revision.
    private static func compare(
        _ found: RestoreReport, withRevision revision: Int64, _ backups: ScriptedBackups, _ disk: any Disk
    )
        throws
    {
        var expected = try Self.restore(.revision(revision), backups, disk)
        expected.target = .beforeDelete(Self.key)
        expected.explain("\(Self.key) was last deleted by revision \(revision + 1)")
        // The search commits at other entries, which may leave more free pages.
        expected.databaseBytes = found.databaseBytes
        #expect(found == expected)
    }

    enum Ending: CaseIterable { case deletion, twoSteps, laterRevocation, laterCreation }

    @Test("Its replay is also that of the restore", arguments: Ending.allCases)
    func oneReplay(ending: Ending) async throws {
        let disk = SimulatedDisk(seed: 1)
        let backups = try await ScriptedBackups(in: "/b", disk: disk, segmentBytes: 2000, initial: [.put(Self.put())])
        try Self.fill(backups, segments: 12)
        try backups.commit(.leaseGrant(LeaseGrantRequest(ttl: 60, id: 5)))
        if ending == .twoSteps { try backups.commit(.put(Self.put(isTerminating: true))) }
        try backups.commit(Self.deletion)
        if ending == .laterCreation { try backups.commit(.put(Self.put())) }
        try Self.fill(backups, segments: 2)
        if ending != .deletion { try backups.commit(.leaseRevoke(LeaseRevokeRequest(id: 5))) }
        let counts = try Self.openings(of: backups, on: disk) { observed in
            let report = try Self.restore(.beforeDelete(Self.key), backups, observed)
            try Self.compare(report, withRevision: 15, backups, disk)
        }
        #expect(counts[1...6].allSatisfy { $0 == 1 }, "\(counts)")
    }

    @Test("Key lists spare a restore of keys the replay, although the open segment has none")
    func keyLists() async throws {
        let disk = SimulatedDisk(seed: 1)
        let backups = try await ScriptedBackups(in: "/b", disk: disk, segmentBytes: 2000, initial: [.put(Self.put())])
        try Self.fill(backups, segments: 6)
        try backups.commit(Self.deletion)
        try Self.fill(backups, segments: 6)
        try backups.commit(.leaseRevoke(LeaseRevokeRequest(id: 5)))
        try Self.writeKeyLists(of: backups, on: disk)
        let now = try Restore.materialize(RestoreRequest(from: [backups.path], to: "/now"), disk: disk).file.path
        let question = Undeletion.Question(KeyRange(prefix: Array("/registry/".utf8)), at: .beforeDelete(Self.key))
        var outside: [[UInt8]] = []
        let counts = try Self.openings(of: backups, on: disk) { observed in
            let found = try Undeletion.fromBackups(
                question, of: now, sources: [backups.path], scratch: "/then", disk: observed, progress: nil
            ) {
                _, earlier throws(RecoveryError) in
                let isWanted = { (key: [UInt8]) in key == Array("first".utf8) }
                outside = Array(try earlier(.matching(isWanted)).rows(where: isWanted).keys)
            }
            #expect(try found.revision == 9 && found.values(of: found.missing) == [Self.put().value])
        }
        #expect(outside == [Array("first".utf8)])
        #expect(counts[1...10].allSatisfy { $0 == 0 }, "\(counts)")
    }

    @Test("It finds what a replay of the whole WAL shows", arguments: 1...(isLongRun ? 2000 : 60) as ClosedRange<UInt64>)
    func randomHistory(seed: UInt64) async throws {
        var random = SeededRandom(seed: seed)
        let disk = SimulatedDisk(seed: 1)
        let grant = InternalRaftRequest.Operation.leaseGrant(LeaseGrantRequest(ttl: 60, id: 5))
        let backups = try await ScriptedBackups(
            in: "/b", disk: disk, segmentBytes: 2000, initial: [grant, .put(Self.put(lease: random.chance(0.3) ? 5 : 0))])
        let never = [Compare.modRevision(of: Array(Self.key.utf8), .equal, 1)]
        let operations: [InternalRaftRequest.Operation] = [
            .put(Self.put()), .put(Self.put(lease: 5)), .put(Self.put(isTerminating: true)), Self.deletion, grant,
            .leaseRevoke(LeaseRevokeRequest(id: 5)), .leaseRevoke(LeaseRevokeRequest(id: 6)),
            .txn(TxnRequest(compare: never, success: [.deleteRange(DeleteRangeRequest(key: Array(Self.key.utf8)))])),
            .txn(TxnRequest(compare: never, success: [.put(Self.put())])),
        ]
        for _ in 0..<Int.random(in: 2...10, using: &random) {
            try backups.commit(operations[Int.random(in: operations.indices, using: &random)])
            if random.chance(0.5) { try Self.fill(backups, segments: Int.random(in: 1...2, using: &random)) }
        }
        if random.chance(0.5) { try Self.writeKeyLists(of: backups, on: disk) }

        var tracker = DeletionTracker(key: Array(Self.key.utf8))
        let whole = try HistoryPart(HistoryInput([backups.logPath]), backups: nil, scratch: "/whole", disk: disk, progress: nil)
        _ = try Replay(database: "/db", part: whole).run(to: .latest, watching: KeyRange(key: Array(Self.key.utf8))) { change in
            for event in change.events { tracker.add(KeyChangeKind(event), at: change.revision) }
        }
        guard let revision = tracker.revision else {
            let error = #expect(throws: RecoveryError.self) { try Self.restore(.beforeDelete(Self.key), backups, disk) }
            #expect(error?.what.contains("no deletion") == true)
            return
        }
        try Self.compare(try Self.restore(.beforeDelete(Self.key), backups, disk), withRevision: revision - 1, backups, disk)
    }
}
