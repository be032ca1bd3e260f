import EtcdFiles
import EtcdWire
import Platform
import TestSupport
import Testing

@testable import Member
@testable import MemberCore

@Suite("Members that hold different keys", .serialized)
struct CorruptCheckTests {
    private static func hashes(
        own: (hash: UInt32, compact: Int64) = (7, 5), _ peers: [(hash: UInt32, compact: Int64)], count: Int? = nil
    ) -> KeyHashes {
        KeyHashes(
            memberID: 1, own: HashKVResponse(hash: own.hash, compactRevision: own.compact, hashRevision: 20),
            peers: peers.enumerated().map { index, peer in
                let response = HashKVResponse(
                    header: ResponseHeader(revision: 20), hash: peer.hash, compactRevision: peer.compact)
                return KeyHashes.Peer(id: UInt64(index) + 2, response: response)
            },
            memberCount: count ?? peers.count + 1)
    }

    @Test("Who is wrong is whom the majority does not agree with, and without one it may be anyone")
    func blame() {
        #expect(Self.hashes([(7, 5), (7, 5)]).corrupt == [])
        #expect(Self.hashes([(7, 5), (8, 5)]).corrupt == [3])
        #expect(Self.hashes([(8, 5), (8, 5)]).corrupt == [1])
        #expect(Self.hashes([(8, 5), (9, 5), (7, 5), (7, 5)]).corrupt == [2, 3])
        #expect(Self.hashes([(8, 5)]).corrupt == [0])
        #expect(Self.hashes([(8, 5), (7, 5)], count: 5).corrupt == [0], "two did not answer")
        #expect(Self.hashes([(8, 4), (9, 6)]).corrupt == [], "they have compacted differently")
        #expect(Self.hashes([(8, 4), (9, 6)]).ahead(of: 20, compactRevision: 5) == [3])
        #expect(Self.hashes([(7, 5)]).ahead(of: 19, compactRevision: 5) == [2])
    }

    /// Changes a value in the database of a member that is stopped, as a bad disk or a fault of its own would.
    private func damage(_ seat: Seat) throws {
        let bucket = Array("key".utf8)
        let database = try BoltDatabase.open(seat.etcd.dataDirectory + "/member/snap/db", disk: RealDisk())
        let transaction = try database.begin()
        var row: (key: [UInt8], value: [UInt8])?
        try transaction.forEach(in: bucket) { (key, value) throws(BoltError) in
            row = unsafe (key.withUnsafeBytes { unsafe Array($0) }, value.withUnsafeBytes { unsafe Array($0) })
            return true
        }
        var (key, value) = try #require(row)
        value[value.count - 1] ^= 1
        try transaction.put(key, value, in: bucket)
        try transaction.commit()
        try database.close()
    }

    private func id(_ seat: Seat) async throws -> String {
        let status = try await seat.etcd.etcdctl("endpoint", "status", "--write-out=json")
        return String(try #require(MixedCluster.number("member_id", status).flatMap { UInt64($0) }), radix: 16)
    }

    @Test(
        "--initial-corrupt-check keeps a member from serving other keys than the others, and says who is wrong",
        .timeLimit(.minutes(5)), arguments: EtcdVersion.matrix)
    func atTheStart(version: EtcdVersion) async throws {
        let cluster = try await MixedCluster(EtcdBinary.find(version), [.ours, .ours, .etcd])
        try await cluster.put(40, through: 0, "k")
        try await cluster.expectEqual()
        let wrong = try await self.id(cluster.seats[1])
        for seat in 0..<2 { cluster.seats[seat].configuration.initialCorruptCheck = true }
        try await cluster.seats[1].stop()
        try await cluster.seats[1].start()
        try await cluster.seats[1].etcd.waitUntilHealthyOnPort()
        try await cluster.seats[1].stop()
        try self.damage(cluster.seats[1])
        var error = await #expect(throws: MemberError.self) { try await cluster.seats[1].start() }
        #expect(
            error?.code == .corrupt && error?.message.contains("`etcdctl member remove \(wrong)`") == true, "\(error as Any)")

        // Started all the same, it keeps others that look from starting.
        cluster.seats[1].configuration.initialCorruptCheck = false
        try await cluster.seats[1].start()
        try await cluster.seats[1].etcd.waitUntilHealthyOnPort()
        try await cluster.seats[0].stop()
        error = await #expect(throws: MemberError.self) { try await cluster.seats[0].start() }
        #expect(error?.message.contains("most members agree with this one: remove \(wrong) ") == true, "\(error as Any)")
        for seat in 1..<3 { try await cluster.seats[seat].stop() }
    }

    @Test(
        "--corrupt-check-time raises the alarm of who is wrong, and none while all is well", .timeLimit(.minutes(5)),
        arguments: EtcdVersion.matrix)
    func whileRunning(version: EtcdVersion) async throws {
        let cluster = try await MixedCluster(EtcdBinary.find(version), [.ours, .ours, .etcd]) {
            $0.corruptCheckTime = .milliseconds(30)
        }
        try await cluster.lead(0)
        let client = cluster.seats[0].etcd
        for round in 1...10 {
            for through in 0..<3 { try await cluster.put(20, through: through, "k\(through)-") }
            // At a deletion: not all releases keep a trace of it.
            try await client.etcdctl("del", "k1-\(round)")
            let status = try await client.etcdctl("endpoint", "status", "--write-out=json")
            try await client.etcdctl("compact", String(try #require(MixedCluster.number("revision", status))))
        }
        #expect(try await client.etcdctl("alarm", "list") == "")
        // Older releases have no hash of the compacted revision itself, and without all three nobody is known to be wrong.
        try await cluster.put(1, through: 0, "last")
        let wrong = try await self.id(cluster.seats[1])
        try await cluster.seats[1].stop()
        try self.damage(cluster.seats[1])
        try await cluster.seats[1].start()
        let alarms = try await poll("an alarm") {
            let alarms = try await client.etcdctl("alarm", "list")
            return alarms.isEmpty ? nil : alarms
        }
        let number = try #require(UInt64(wrong, radix: 16))
        #expect(alarms == "memberID:\(number) alarm:CORRUPT \n")
        await #expect(throws: TestSupportError.self) { try await client.etcdctl("put", "a", "b") }
        try await cluster.stop()
    }
}
