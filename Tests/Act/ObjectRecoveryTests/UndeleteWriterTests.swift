import EtcdWire
import Platform
import StateStore
import Synchronization
import TestSupport
import Testing

@testable import ObjectRecovery

/// A store that refuses what etcd's members refuse by default, and now and then loses an answer.
private final class Members: KeyValueClient {
    private let store: EmbeddedStore
    private let calls = Mutex<[TxnRequest]>([])
    private let lost = Mutex(0)
    /// What every transaction is refused with, from one on.
    let refusal = Mutex<(after: Int, error: EtcdError)?>(nil)

    init(_ store: EmbeddedStore, losing lost: Int = 0) {
        self.store = store
        self.lost.withLock { $0 = lost }
    }

    var transactions: [TxnRequest] { self.calls.withLock { $0 } }

    /// Limits and messages: etcd, `--max-txn-ops` and `--max-request-bytes`.
    func txn(_ request: TxnRequest) async throws(EtcdError) -> TxnResponse {
        let count = self.calls.withLock { calls in
            calls.append(request)
            return calls.count
        }
        if let refusal = self.refusal.withLock({ $0 }), count > refusal.after { throw refusal.error }
        guard max(request.compare.count, request.success.count, request.failure.count) <= 128 else {
            throw EtcdError(.invalidArgument, "etcdserver: too many operations in txn request")
        }
        guard InternalRaftRequest(operation: .txn(request)).encoded().count <= 3 << 19 else {
            throw EtcdError(.invalidArgument, "etcdserver: request is too large")
        }
        let response = try await self.store.txn(request)
        let isLost = self.lost.withLock { lost in
            lost -= 1
            return lost >= 0
        }
        if isLost { throw EtcdError(.unavailable, "etcdserver: request timed out, possibly due to connection lost") }
        return response
    }

    func range(_ request: RangeRequest) async throws(EtcdError) -> RangeResponse { try await self.store.range(request) }
    func put(_ request: PutRequest) async throws(EtcdError) -> PutResponse { try await self.store.put(request) }
    func deleteRange(_ request: DeleteRangeRequest) async throws(EtcdError) -> DeleteRangeResponse {
        try await self.store.deleteRange(request)
    }
    func compact(_ request: CompactionRequest) async throws(EtcdError) -> CompactionResponse {
        try await self.store.compact(request)
    }
}

@Suite("Keys that come back: the writes")
struct UndeleteWriterTests {
    private typealias Item = UndeleteWriter.Item

    private static func run(losing lost: Int = 0, _ body: (Members, UndeleteWriter) async throws -> Void) async throws {
        let store = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 1))
        let members = Members(store, losing: lost)
        try await body(members, UndeleteWriter(client: members, clock: TestClock.skippingSleeps()))
        try await store.close()
    }

    @Test("Batches hold at most 128 keys and a mebibyte, but for one value that is larger by itself")
    func batches() {
        #expect(UndeleteWriter.batches([]).isEmpty)
        #expect(UndeleteWriter.batches(Array(repeating: (8, 0), count: 300)) == [0..<128, 128..<256, 256..<300])
        #expect(UndeleteWriter.batches([(8, 10), (8, 3 << 19), (8, 10), (8, 10)]) == [0..<1, 1..<2, 2..<4])
        let families = Array(0..<100) + Array(repeating: 100, count: 50) + Array(repeating: 101, count: 150)
        #expect(
            UndeleteWriter.batches(Array(repeating: (8, 0), count: 300), families: families)
                == [0..<100, 100..<150, 150..<278, 278..<300])
        let many = UndeleteWriter.batches((0..<100_000).map { (20, $0 % 50_000) })
        #expect(many.first?.lowerBound == 0 && many.last?.upperBound == 100_000)
        #expect(zip(many, many.dropFirst()).allSatisfy { $0.upperBound == $1.lowerBound })
    }

    @Test("Each key comes back only where it is missing; one that somebody wrote keeps no other away")
    func guarded() async throws {
        try await Self.run { members, writer in
            _ = try await members.put(PutRequest(key: [3], value: [9]))
            let items = (0..<128).map { Item(key: [UInt8($0)] + [0xFF, 0], value: $0 == 7 ? [] : [0xC3, UInt8($0)]) }
            let taken = Item(key: [3], value: [1])
            #expect(
                try await writer.write(Array(items[..<50]) + [taken]) == Array(repeating: .back, count: 50) + [
                    .changedMeanwhile
                ])
            #expect(try await writer.write(items) == Array(repeating: .back, count: 128), "again, and the rest")
            for item in items {
                let found = try await members.range(RangeRequest(key: item.key)).kvs.first
                #expect(found?.value == item.value && found?.version == 1)
            }
            #expect(try await members.range(RangeRequest(key: [3])).kvs.first?.value == [9])
        }
    }

    @Test("An answer that is lost is asked for again, and nothing is written twice")
    func lostAnswers() async throws {
        try await Self.run(losing: 3) { members, writer in
            let items = (0..<5).map { Item(key: [UInt8($0)], value: [UInt8($0)]) }
            #expect(try await writer.write(items) == Array(repeating: .back, count: 5))
            let found = try await members.range(RangeRequest(key: [0], rangeEnd: [0])).kvs
            #expect(found.count == 5 && found.allSatisfy { $0.version == 1 })
        }
    }

    @Test("What members do not take as a whole is written in parts; a lease that is gone keeps one key away alone")
    func parts() async throws {
        try await Self.run { members, writer in
            _ = try await members.put(PutRequest(key: [0], value: []))
            let large = [UInt8](repeating: 7, count: (3 << 19) - 64)
            let items = [
                Item(key: [1], value: large), Item(key: [2], value: large), Item(key: [3], value: [3], lease: 77),
                Item(key: [4], value: [4]), Item(key: [5], value: large + large),
            ]
            let outcomes = try await writer.write(items)
            #expect([0, 1, 3].allSatisfy { outcomes[$0] == .back })
            #expect(outcomes[2] == .failed("etcdserver: requested lease not found"))
            #expect(outcomes[4] == .failed("etcdserver: request is too large"))
            #expect(try await members.range(RangeRequest(key: [1])).kvs.first?.value == large)
        }
    }

    @Test("A full database, and a cluster without a leader, end it at once or soon")
    func stops() async throws {
        try await Self.run { members, writer in
            let items = (0..<9).map { Item(key: [UInt8($0)], value: []) }
            members.refusal.withLock { $0 = (0, EtcdError(.resourceExhausted, "etcdserver: mvcc: database space exceeded")) }
            let full = await #expect(throws: EtcdError.self) { try await writer.write(items) }
            #expect(full?.message.contains("space exceeded") == true && members.transactions.count == 1)
            members.refusal.withLock { $0 = (0, EtcdError(.unavailable, "etcdserver: no leader")) }
            await #expect(throws: EtcdError.self) { try await writer.write(items) }
            #expect(members.transactions.count == 1 + UndeleteWriter.attempts)
        }
    }

    @Test("Room is what is free in the file, and what is left to the quota")
    func room() {
        let mebibyte = 1 << 20
        let tight = QuotaHeadroom(size: 90 << 20, inUse: 85 << 20, quota: 100 << 20)
        #expect(tight.holds(Array(repeating: mebibyte, count: 9)))
        #expect(!tight.holds(Array(repeating: mebibyte, count: 10)))
        // A database of its full size takes nothing, whatever is free in it.
        #expect(!QuotaHeadroom(size: 100 << 20, inUse: 0, quota: 100 << 20).holds([1]))
    }
}
