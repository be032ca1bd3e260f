import EtcdWire
import Platform
import Synchronization
import TestSupport
import Testing

@testable import Network
@testable import Store

/// The store beside etcd itself: the same requests, answer by answer, then all of history by hash and by watch.
@Suite(.enabled(if: !EtcdVersion.enabled.isEmpty, "no etcd is installed"))
struct DifferentialTests {
    typealias Answer = Result<Store.ApplyResponse, StoreError>

    @Test(arguments: EtcdVersion.matrix, [1, 2] as [UInt64])
    func storeAnswersAsEtcdDoes(version: EtcdVersion, seed: UInt64) async throws {
        let etcd = try await EtcdProcess.start(EtcdBinary.find(version))
        let connector = GRPCConnector()
        let connection = connector.connect(to: [etcd.clientURL], timeout: .seconds(20))
        let channel = MemberChannel(to: .init(endpoint: try Endpoint(etcd.clientURL)))
        do {
            try await self.compare(connection, channel, seed: seed)
        } catch {
            channel.close()
            await connector.close()
            throw error
        }
        channel.close()
        await connector.close()
        etcd.kill()
    }

    /// Orders of keys that no two share a place in, with and without limits.
    @Test(arguments: EtcdVersion.matrix)
    func storeSortsAsEtcdDoes(version: EtcdVersion) async throws {
        let etcd = try await EtcdProcess.start(EtcdBinary.find(version))
        let connector = GRPCConnector()
        let connection = connector.connect(to: [etcd.clientURL], timeout: .seconds(20))
        var bench = Bench()
        let names = ["d", "b", "e", "a", "c"]
        for (place, name) in names.enumerated() {
            for round in 0...place {
                let put = PutRequest(key: Array(name.utf8), value: Array("\(9 - place) \(round)".utf8))
                try bench.apply(.put(put))
                _ = try await connection.put(put)
            }
        }
        for target in RangeRequest.SortTarget.allCases {
            for order in RangeRequest.SortOrder.allCases {
                for limit in [0, 1, 2, 4, 5, 9] as [Int64] {
                    let request = RangeRequest(key: [0], rangeEnd: [0], limit: limit, sortOrder: order, sortTarget: target)
                    let (mine, theirs) = (try bench.store.range(request), try await connection.range(request))
                    #expect(mine.kvs == theirs.kvs && mine.more == theirs.more, "\(request)")
                }
            }
        }
        await connector.close()
        etcd.kill()
    }

    /// - Parameter channel: To the same member, for answers as they are encoded.
    private func compare(
        _ connection: any EtcdConnection, _ channel: MemberChannel, seed: UInt64
    ) async throws {
        var operations = Operations(seed: seed)
        var store = Store.inMemory()
        for index in UInt64(1)...400 {
            operations.revision = store.revision
            let operation = Self.certain(operations.next())
            let result = store.propose(operation, index: index)
            if operations.chance(0.5) { try store.compactionStep(limit: operations.roll(8)) }
            let mine = Self.plain(result)
            let theirs: Answer
            if case .txn(let request) = operation {
                theirs = await Self.answer(of: channel, to: request)
            } else {
                theirs = await Self.answer(of: connection, to: operation)
            }
            #expect(mine == theirs, "seed \(seed), request \(index): \(operation)")
            guard mine == theirs else { return }
        }
        for revision in [store.revision, (store.revision + max(1, store.compactRevision)) / 2 + 1] {
            let request = HashKVRequest(revision: revision)
            let hash = try await connection.hashKV(request)
            let mine = try store.hashKV(request)
            #expect(hash.hash == mine.hash && hash.compactRevision == mine.compactRevision, "seed \(seed), at \(revision)")
        }
        try await self.compareWatches(connection, &store, seed)
    }

    private func compareWatches(_ connection: any EtcdConnection, _ store: inout Store, _ seed: UInt64) async throws {
        let all = WatchCreateRequest(key: [0], rangeEnd: [0], startRevision: store.compactRevision + 1, prevKv: true)
        var requests = [all, all, all]
        requests[1].filters = [.noPut]
        requests[2].filters = [.noDelete]
        requests[2].rangeEnd = [0x62]
        for request in requests {
            _ = store.createWatch(request)
            var mine: [WatchEvent] = []
            while store.hasWatchResponses { mine += try store.nextWatchResponses().flatMap(\.events) }
            #expect(!mine.isEmpty, "seed \(seed)")
            let theirs = try await Self.history(connection, request, until: mine.last?.kv.modRevision ?? 0)
            #expect(theirs == mine, "seed \(seed)")
        }
    }

    /// The answer to a transaction, which our encoder must write as etcd did. A message that was decoded does not tell whether
    /// an empty one within it was there.
    private static func answer(of channel: MemberChannel, to request: TxnRequest) async -> Answer {
        let method = Method<TxnRequest, SentMessage>("KV", "Txn", .write)
        do throws(CallFailure) {
            let sent = try await channel.call(method, request, timeout: .seconds(20), sendWithin: nil)
            guard let response = try? TxnResponse(decoding: sent.fields) else {
                return .failure(StoreError(code: 13, message: "etcd's answer cannot be read: \(sent.fields)"))
            }
            #expect(response.encoded() == sent.fields, "\(request)")
            return Self.plain(.success(.txn(response)))
        } catch {
            return .failure(StoreError(code: error.error.code.rawValue, message: error.error.message))
        }
    }

    /// What etcd tells a watch, up to a revision.
    private static func history(
        _ connection: any EtcdConnection, _ request: WatchCreateRequest, until revision: Int64
    ) async throws -> [WatchEvent] {
        let (responses, continuation) = AsyncStream.makeStream(of: WatchResponse.self)
        let task = Task {
            do {
                try await connection.watch(request) { continuation.yield($0) }
            } catch {}
            continuation.finish()
        }
        var events: [WatchEvent] = []
        for await response in responses {
            events += response.events
            if (events.last?.kv.modRevision ?? 0) >= revision { break }
        }
        task.cancel()
        await task.value
        return events
    }

    /// The request with leases that outlive the test, compactions that are over when they are answered, and no order
    /// between equals, which etcd leaves to chance.
    static func certain(_ operation: InternalRaftRequest.Operation) -> InternalRaftRequest.Operation {
        func certain(_ request: RangeRequest) -> RangeRequest {
            var request = request
            if request.sortTarget != .key { request.sortTarget = .key }
            return request
        }
        func certain(_ request: TxnRequest) -> TxnRequest {
            var request = request
            request.success = request.success.map(certain)
            request.failure = request.failure.map(certain)
            return request
        }
        func certain(_ operation: RequestOp) -> RequestOp {
            switch operation {
            case .range(let request): .range(certain(request))
            case .txn(let request): .txn(certain(request))
            case .put, .deleteRange: operation
            }
        }
        switch operation {
        case .range(let request): return .range(certain(request))
        case .txn(let request): return .txn(certain(request))
        case .leaseGrant(var request):
            if request.ttl < 600 { request.ttl = 600 }
            return .leaseGrant(request)
        case .compaction(var request):
            request.physical = true
            return .compaction(request)
        default: return operation
        }
    }

    static func answer(
        of connection: any EtcdConnection, to operation: InternalRaftRequest.Operation
    ) async -> Answer {
        do throws(EtcdError) {
            switch operation {
            case .range(let request): return Self.plain(.success(.range(try await connection.range(request))))
            case .put(let request): return Self.plain(.success(.put(try await connection.put(request))))
            case .deleteRange(let request):
                return Self.plain(.success(.deleteRange(try await connection.deleteRange(request))))
            case .txn(let request): return Self.plain(.success(.txn(try await connection.txn(request))))
            case .compaction(let request):
                return Self.plain(.success(.compaction(try await connection.compact(request))))
            case .leaseGrant(let request):
                return Self.plain(.success(.leaseGrant(try await connection.leaseGrant(request))))
            case .leaseRevoke(let request):
                return Self.plain(.success(.leaseRevoke(try await connection.leaseRevoke(request))))
            default: preconditionFailure("not drawn")
            }
        } catch {
            return .failure(StoreError(code: error.code.rawValue, message: error.message))
        }
    }

    /// The answer without what tells clusters and members apart.
    private static func plain(_ answer: Answer) -> Answer {
        answer.map { response in
            func plain(_ header: inout ResponseHeader) { header = ResponseHeader(revision: header.revision) }
            switch response {
            case .range(var response):
                plain(&response.header)
                return .range(response)
            case .put(var response):
                plain(&response.header)
                return .put(response)
            case .deleteRange(var response):
                plain(&response.header)
                return .deleteRange(response)
            case .txn(var response):
                plain(&response.header)
                return .txn(response)
            case .compaction(var response):
                plain(&response.header)
                return .compaction(response)
            case .leaseGrant(var response):
                plain(&response.header)
                return .leaseGrant(response)
            case .leaseRevoke(var response):
                plain(&response.header)
                return .leaseRevoke(response)
            default: return response
            }
        }
    }
}

/// A message as it was sent.
private struct SentMessage: WireMessage {
    var fields: [UInt8] = []

    mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        self.fields += try reader.skipped()
    }

    func encode(into writer: inout ProtoWriter) { writer.raw(self.fields) }
}
