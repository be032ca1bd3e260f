import Backups
import EtcdFiles
import EtcdWire
import Platform
import Store
import TestSupport
import Testing

@testable import Recovery
@testable import WALArchive

@Suite("The archive of an external cluster, against real etcd", .enabled(if: EtcdVersion.enabled.contains(.v35)))
struct RevisionArchiveTests {
    @Test("An archive that was appended to continues through a spool, without a gap", arguments: [0, 3])
    func appendedArchive(writes: Int) async throws {
        try await WatchedEtcd.with { etcd in
            try await etcd.archive()
            try await etcd.takeSnapshot()
            for key in 0..<writes { try await etcd.put("before\(key)") }
            try await etcd.archive()
            try await etcd.put("between")
            try etcd.useSpool()
            try await etcd.put("after")
            try await etcd.archive()
            let expected = try await etcd.hash()
            let request = RestoreRequest(from: [etcd.store], to: etcd.scratch(), target: .latest)
            let (file, report) = try Restore.materialize(request, disk: RealDisk())
            #expect(report.revision == expected.revision)
            #expect(
                try KeyHash.totals(file.path, at: expected.revision, compactedTo: 0, disk: RealDisk()).hash == expected.hash)
        }
    }

    @Test("A cluster that was replaced during the move to a spool does not continue the archive")
    func replacedDuringHandover() async throws {
        try await WatchedEtcd.with { etcd in
            try await etcd.archive()
            try await etcd.put("a", "b")
            try await etcd.archive()
            try await etcd.replaceMember()
            try await etcd.put("c", "d", "e")
            try etcd.useSpool()
            let end = await #expect(throws: TimelineEnd.self) { try await etcd.archive() }
            #expect(end?.isRollback == true)
        }
    }

    @Test("Every revision restores with etcd's HashKV", arguments: [UInt64(1), 2])
    func randomHistory(seed: UInt64) async throws {
        try await WatchedEtcd.with { etcd in
            var random = SeededRandom(seed: seed)
            try await etcd.archive()
            let first = try await etcd.takeSnapshot()
            try await etcd.put("always")
            var hashes: [MemberHash] = []
            for round in 0..<15 {
                for _ in 0..<10 {
                    try await Self.write(to: etcd.client, &random)
                    hashes.append(try await etcd.hash())
                }
                try await etcd.archive()
                if round % 4 == 1 {
                    let request = CompactionRequest(revision: hashes[hashes.count - 8].revision, physical: true)
                    _ = try await etcd.client.compact(request)
                }
                if round % 5 == 0 { etcd.restartArchiver() }
                if round == 10 { try await etcd.takeSnapshot() }
            }
            for expected in hashes.shuffled(using: &random).prefix(20) {
                let request = RestoreRequest(from: [etcd.store], to: etcd.scratch(), target: .revision(expected.revision))
                let (file, report) = try Restore.materialize(request, disk: RealDisk())
                let hash = try KeyHash.totals(
                    file.path, at: expected.revision, compactedTo: expected.compactRevision, disk: RealDisk()
                ).hash
                #expect(report.revision == expected.revision && hash == expected.hash, "seed \(seed): \(expected)")
            }
            let source = try #require(try BackupSource(store: etcd.store, disk: RealDisk()))
            #expect(try StoreVerification(source, scratch: etcd.scratch(), disk: RealDisk()).problems == [])
            var wrong = hashes[90]
            wrong.hash ^= 1
            var copies = 0
            let damaged = try StoreVerification.checkArchive(
                after: first, in: source, scratch: etcd.scratch(), expecting: wrong, disk: RealDisk()
            ) { if $0.step == .copying, $0.done == $0.total { copies += 1 } }.damaged.first
            #expect(copies == 1, "the comparison needs no replay of its own")
            #expect(damaged?.damage?.reason.contains("gives HashKV \(hashes[90].hash)") == true)
        }
    }

    private static func write(to client: any EtcdConnection, _ random: inout SeededRandom) async throws {
        let key = UInt8.random(in: 200..<220, using: &random)
        switch Int.random(in: 0..<8, using: &random) {
        case 0: _ = try await client.deleteRange(DeleteRangeRequest(key: [key], rangeEnd: [key + 5]))
        case 1:
            let puts = (key..<key + 5).shuffled(using: &random).map { PutRequest(key: [$0], value: [key]) }
            _ = try await client.txn(
                TxnRequest(success: puts.map { .put($0) } + [.deleteRange(DeleteRangeRequest(key: [key - 1]))]))
        case 2, 3:
            let lease = try await client.leaseGrant(LeaseGrantRequest(ttl: 3600)).id
            for key in [key, key + 3] { _ = try await client.put(PutRequest(key: [key], value: [], lease: lease)) }
            if random.chance(0.5) { _ = try await client.leaseRevoke(LeaseRevokeRequest(id: lease)) }
        default: _ = try await client.put(PutRequest(key: [key], value: Array(repeating: key, count: 100)))
        }
    }

    @Test("A deleted key comes back with its lease, and compactions are replayed")
    func leasesAndCompaction() async throws {
        try await WatchedEtcd.with { etcd in
            try await etcd.archive()
            try await etcd.takeSnapshot()
            // An archive without revisions continues too.
            etcd.restartArchiver()
            let lease = try await etcd.client.leaseGrant(LeaseGrantRequest(ttl: 777)).id
            _ = try await etcd.client.put(PutRequest(key: Array("event".utf8), value: [1], lease: lease))
            try await etcd.put("a", "a", "a")
            try await etcd.archive()
            _ = try await etcd.client.compact(CompactionRequest(revision: 4))
            try await etcd.put("b")
            try await etcd.archive()
            try await etcd.put("c")
            _ = try await etcd.client.leaseRevoke(LeaseRevokeRequest(id: lease))
            try await etcd.archive()

            let request = RestoreRequest(from: [etcd.store], to: etcd.scratch(), target: .beforeDelete("event"))
            let (file, report) = try Restore.materialize(request, disk: RealDisk())
            #expect(report.revision == 7 && report.compactRevision == 4)
            let backend = try BoltBackend(BoltDatabase.open(file.path, disk: RealDisk()))
            let row = try backend.value(ClusterIdentity.bigEndian(UInt64(lease)), in: .lease)
            #expect(try LeaseRecord(decoding: row ?? []).ttl == 777)
            try backend.close()
        }
    }

    @Test(
        "Another history under the same cluster ID ends the timeline",
        arguments: [("a", "went back from 4 to 2"), ("abxy", "revision 4 differs"), ("axcd", "HashKV at revision 4 differs")])
    func restoredByOwner(keys: String, reason: String) async throws {
        try await WatchedEtcd.with { etcd in
            try await etcd.archive()
            try await etcd.put("a", "b", "c")
            try await etcd.archive()
            etcd.cluster.snapshotHash = try await etcd.hash()
            etcd.restartArchiver()
            try await etcd.replaceMember()
            for key in keys { try await etcd.put(String(key)) }
            let end = await #expect(throws: TimelineEnd.self) { try await etcd.archive() }
            #expect(end?.message.contains(reason) == true, "\(end?.message ?? "")")
        }
    }

    @Test("A compaction past the archive ends the timeline", arguments: [Int64(2), 3])
    func compacted(revision: Int64) async throws {
        try await WatchedEtcd.with { etcd in
            try await etcd.archive()
            try await etcd.put("a", "b", "c")
            _ = try await etcd.client.compact(CompactionRequest(revision: revision))
            let end = await #expect(throws: TimelineEnd.self) { try await etcd.archive() }
            #expect(end?.message.contains("were compacted") == true)
        }
    }

    @Test("A user who cannot read all keys is told so")
    func limitedUser() async throws {
        try await WatchedEtcd.with { etcd in
            let changes: [UserChange] = [
                .addUser("root", password: "r"), .addRole("root"), .grantRole("root", to: "root"),
                .addUser("app", password: "a"),
                .enableAuthentication,
            ]
            for change in changes { try await etcd.client.changeUsers(change) }
            etcd.credentials = ClientCredentials(
                certificate: nil, key: nil, authorities: nil, user: UserLogin(name: "app", password: "a"))
            let error = await #expect(throws: ArchiveError.self) { try await etcd.archive() }
            #expect(error?.message.contains("must be able to read all keys") == true)
        }
    }
}
