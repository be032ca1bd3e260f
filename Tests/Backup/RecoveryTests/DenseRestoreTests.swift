import Backups
import EtcdFiles
import EtcdWire
import Platform
import Store
import TestSupport
import Testing

@testable import Recovery

@Suite("A restore leaves out the history that it marks as compacted")
struct DenseRestoreTests {
    private static func facts(_ path: String, _ disk: any Disk, keyLimit: Int = KeyTable.standardLimit) throws -> DatabaseFacts
    {
        try DatabaseSurvey.run(try DatabaseSummary.open(path, disk: disk).file, disk: disk, keyLimit: keyLimit)
    }

    /// An aged member, and a snapshot file with all its history at `/s.db`.
    private static func snapshot(seed: UInt64) throws -> (member: AgedMember, revision: Int64) {
        let member = try AgedMember(seed: seed, steps: 300)
        let request = RestoreRequest(from: [AgedMember.path], to: "/s.db", bump: .by(0))
        return (member, try Restore.writeSnapshot(request, disk: member.disk).revision)
    }

    @Test(
        "The result is what a compaction leaves of the whole history", arguments: [AgedMember.path, "/s.db"],
        1...3 as ClosedRange<UInt64>)
    func sameAsCompaction(source: String, seed: UInt64) throws {
        let (member, revision) = try Self.snapshot(seed: seed)
        let disk = member.disk
        let dense = try Restore.run(RestoreRequest(from: [source], to: "/dense", bump: .by(50)), disk: disk)
        let whole = try Restore.run(
            RestoreRequest(from: [source], to: "/whole", bump: .by(50), marksCompacted: false), disk: disk)
        #expect(dense.hashKV == whole.hashKV && dense.databaseBytes < whole.databaseBytes * 9 / 10)
        let (facts, wholeFacts) = (try Self.facts("/dense", disk), try Self.facts("/whole", disk))
        #expect(facts.isSound && facts.rows == member.truth.count + 1 && wholeFacts.rows > facts.rows)
        #expect(facts.compactRevision == revision + 50 && !facts.isCompacting)
        #expect(facts.leases == wholeFacts.leases && facts.users == ["root"] && facts.roles == ["reader"])
        #expect(try AgedMember.keys(at: "/dense", on: disk) == member.truth)

        var store = try Store(backend: BoltBackend(BoltDatabase.open("/whole/member/snap/db", disk: disk)))
        let compaction = InternalRaftRequest(operation: .compaction(CompactionRequest(revision: revision + 50)))
        _ = try store.apply(compaction, index: 100, term: 1, uptime: .zero).get()
        try store.finishCompaction()
        #expect(try store.hashKV(HashKVRequest()).hash == facts.hashKV)

        // The row that holds the first bump is history too.
        _ = try Restore.writeSnapshot(RestoreRequest(from: ["/dense"], to: "/again.db", bump: .by(0)), disk: disk)
        _ = try Restore.run(RestoreRequest(from: ["/again.db"], to: "/again"), disk: disk)
        #expect(try Self.facts("/again", disk).rows == facts.rows)
    }

    @Test("Keys that need several rounds have the same dead rows")
    func rounds() throws {
        let disk = try Self.snapshot(seed: 1).member.disk
        let (one, several) = (try Self.facts("/s.db", disk), try Self.facts("/s.db", disk, keyLimit: 20))
        #expect(one.deadRows != nil && several.deadRows == one.deadRows && several.hashKV == one.hashKV)
    }

    @Test("A snapshot file needs no more space than its result")
    func space() throws {
        let (member, _) = try Self.snapshot(seed: 1)
        let disk = member.disk
        let padded = try disk.contents(of: "/s.db").dropLast(32) + [UInt8](repeating: 0, count: 4 << 20)
        try disk.writeAndSync(Array(padded) + (try Self.digest(Array(padded), disk)), to: "/padded.db")
        disk.setCapacity(disk.usedBytes + 2 << 20)
        _ = try Restore.run(RestoreRequest(from: ["/padded.db"], to: "/out"), disk: disk)
        #expect(try AgedMember.keys(at: "/out", on: disk) == member.truth)
    }

    private static func digest(_ bytes: [UInt8], _ disk: SimulatedDisk) throws -> [UInt8] {
        try disk.writeAndSync(bytes, to: "/image")
        defer { try? disk.remove("/image") }
        return try disk.digest(of: "/image", upTo: Int64(bytes.count)) { _ in }.sha256
    }

    @Test("Without room for a second copy, the history stays")
    func noRoom() throws {
        let (member, _) = try Self.snapshot(seed: 1)
        let disk = ChangeObservingDisk(member.disk)
        disk.willChange = { path in
            member.disk.setCapacity(path.contains(BoltCopy.suffix) ? member.disk.usedBytes : .max)
        }
        _ = try Restore.run(RestoreRequest(from: [AgedMember.path], to: "/out"), disk: disk)
        #expect(try Self.facts("/out", member.disk).isCompacting)
        #expect(try AgedMember.keys(at: "/out", on: member.disk) == member.truth)
    }

    @Test("A snapshot file that is replaced between its check and its copy is refused")
    func replaced() throws {
        let (member, _) = try Self.snapshot(seed: 1)
        // Only values differ, which no check of pages or rows would see.
        let other = try member.disk.contents(of: "/s.db")
            .replacing([UInt8](repeating: 0x2E, count: 40), with: [UInt8](repeating: 0x2C, count: 40))
        var request = RestoreRequest(from: ["/s.db"], to: "/out")
        request.skipsHashCheck = true
        let disk = member.disk
        try disk.writeAndSync(other, to: "/next.db")
        let error = #expect(throws: RecoveryError.self) {
            try Restore.run(request, disk: disk) { progress in
                if progress.step == .walking { try? disk.rename("/next.db", to: "/s.db") }
            }
        }
        #expect(error?.what.contains("changed while it was read") == true)
        #expect(try member.disk.list("/").allSatisfy { !$0.hasPrefix("out") })
    }

    @Test(
        "A full database that is half history takes writes again",
        .enabled(if: !EtcdVersion.matrix.isEmpty, "no etcd is installed"),
        arguments: EtcdVersion.matrix)
    func full(version: EtcdVersion) async throws {
        let flags = ["--quota-backend-bytes=\(4 << 20)"]
        let source = try await EtcdProcess.start(EtcdBinary.find(version), extra: flags)
        let gateway = Gateway(source)
        let lease = try gateway.grant(ttl: 600)
        var count = 0
        while count < 10_000, (try? gateway.put("key/\(count / 2)", String(repeating: "v", count: 50_000), lease: lease)) != nil
        {
            count += 1
        }
        #expect(try await source.json("alarm", "list")["alarms"]?.sequence?.count == 1)
        let (keys, snapshot) = (try gateway.all(), try await source.saveSnapshot())
        source.kill()

        try RealDisk().deleteTree(source.dataDirectory)
        let cluster = try NewCluster(name: source.name, initialCluster: "\(source.name)=\(source.peerURL)", token: "restored")
        let report = try Restore.run(
            RestoreRequest(from: [snapshot], to: source.dataDirectory, cluster: cluster), disk: RealDisk())
        try source.start()
        try await source.waitUntilHealthy()
        let restored = Gateway(source)
        #expect(try restored.all() == keys)
        #expect(try restored.put("after", String(repeating: "v", count: 50_000)) == report.startRevision + 1)
        try restored.revoke(lease)
        #expect(try restored.all().count == 1)
        source.kill()
    }
}
