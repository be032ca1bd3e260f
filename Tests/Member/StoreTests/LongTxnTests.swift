import EtcdFiles
import EtcdWire
import Platform
import Testing

@testable import Store

/// Transactions whose ranges are deferred or skipped, compared with a store that reads them at once.
struct LongTxnTests {
    private struct Member: ~Copyable {
        let backend: BoltBackend
        var store: Store
        var committed: Int64 = 0

        init() throws {
            let backend = try BoltBackend(try BoltDatabase.open("/db", disk: SimulatedDisk(seed: 1)))
            self.store = try Store(backend: backend)
            self.backend = backend
        }

        mutating func apply(_ txn: TxnRequest, _ reads: inout ResponseReads) throws -> Store.ApplyResult {
            let entry = RaftEntry(
                term: 1, index: self.store.appliedIndex + 1, data: InternalRaftRequest(operation: .txn(txn)).encoded())
            return self.store.apply(entry, try EntryContent(entry), uptime: .zero, reads: &reads)
        }
    }

    private static func txn(_ random: inout SeededRandom, depth: Int = 0) -> TxnRequest {
        var operations: [RequestOp] = []
        for _ in 0..<Int.random(in: 0...6, using: &random) {
            let (key, length) = (UInt8.random(in: 1...40, using: &random), UInt8.random(in: 1...30, using: &random))
            switch Int.random(in: 0..<20, using: &random) {
            case 0: operations.append(.deleteRange(DeleteRangeRequest(key: [key], rangeEnd: [key + 3], prevKv: true)))
            case 1...3 where depth < 2: operations.append(.txn(Self.txn(&random, depth: depth + 1)))
            case 4...10:
                var range = RangeRequest(key: [key], rangeEnd: [key + length])
                range.limit = random.chance(0.3) ? 5 : 0
                range.revision = random.chance(0.2) ? .random(in: 1...100, using: &random) : 0
                range.keysOnly = random.chance(0.2)
                range.sortOrder = random.chance(0.2) ? .descend : .none
                operations.append(.range(range))
            default:
                operations.append(
                    .put(PutRequest(key: [key], value: .init(repeating: key, count: Int(length) * 9), prevKv: true)))
            }
        }
        return TxnRequest(success: operations)
    }

    @Test(
        "Deferred ranges give the same bytes, and skipped ranges the same data and errors",
        arguments: 1...4 as ClosedRange<UInt64>)
    func sameResult(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var reference = try Member()
        var leader = try Member()
        var follower = try Member()
        var deferred = 0
        for _ in 0..<300 {
            let txn = Self.txn(&random)
            var (all, nothing) = (ResponseReads(.all), ResponseReads(.nothing))
            var deferring = ResponseReads(.deferringLongRanges(committed: leader.committed))
            let expected = try reference.apply(txn, &all)
            let (found, skipped) = (try leader.apply(txn, &deferring), try follower.apply(txn, &nothing))
            if case .success(.txn(let response)) = skipped { #expect(Self.keyCount(response) == 0) }
            #expect(skipped.map { _ in 0 } == expected.map { _ in 0 })
            guard case .success(.txn(let response)) = found, let long = deferring.longTxn(response) else {
                #expect(found == expected)
                continue
            }
            deferred += 1
            let snapshot = try leader.backend.snapshot()
            if random.chance(0.3) {
                try leader.backend.commit()
                leader.committed = leader.store.revision
            }
            var (reader, bytes) = (try long.reader(of: snapshot), [UInt8]())
            while reader.left > 0 { bytes += try reader.take(min(reader.left, .random(in: 1...500, using: &random))) }
            guard case .success(.txn(let whole)) = expected else { throw StoreError.fatal("the reference failed") }
            #expect(bytes == whole.encoded())
        }
        #expect(deferred > 50)
        let hashes = [try reference.store.hash(), try follower.store.hash()]
        #expect(hashes[0] == hashes[1])
    }

    private static func keyCount(_ response: TxnResponse) -> Int {
        response.responses.reduce(0) { count, operation in
            switch operation {
            case .range(let range): count + range.kvs.count
            case .put(let put): count + (put.prevKv == nil ? 0 : 1)
            case .deleteRange(let delete): count + delete.prevKvs.count
            case .txn(let nested): count + Self.keyCount(nested)
            }
        }
    }
}
