internal import EtcdAPI
internal import EtcdWire
internal import Platform

/// Writes keys back in guarded transactions: each key only if it is still missing.
struct UndeleteWriter: Sendable {
    struct Item: Sendable, Hashable {
        var key: [UInt8]
        var value: [UInt8]
        /// 0 for none.
        var lease: Int64 = 0
    }

    enum Outcome: Sendable, Hashable {
        /// It is there as it was.
        case back
        /// Somebody wrote it first, or wrote and deleted it.
        case changedMeanwhile
        /// The members refuse it for good.
        case failed(String)
    }

    /// Operations that etcd takes in one transaction.
    static let operationLimit = 128
    /// Bytes of a batch: less than the 1.5 MiB of a request, so that others' writes need not wait long.
    static let batchSize = 1 << 20
    /// How often a call is tried while the cluster elects a leader, with a second in between.
    static let attempts = 15

    let client: any KeyValueClient
    let clock: any WallClock

    /// Cuts a list into batches that members take.
    /// - Parameter sizes: Of each key and its value, in bytes.
    static func batches(_ sizes: [(key: Int, value: Int)]) -> [Range<Int>] {
        var batches: [Range<Int>] = []
        var (start, bytes) = (0, 0)
        for (place, size) in sizes.enumerated() {
            // Each key stands in a condition, in the put, and in the question who has it if not.
            let cost = 3 * size.key + size.value + 64
            if place > start, place - start == Self.operationLimit || bytes + cost > Self.batchSize {
                batches.append(start..<place)
                (start, bytes) = (place, 0)
            }
            bytes += cost
        }
        if start < sizes.count { batches.append(start..<sizes.count) }
        return batches
    }

    /// Writes a batch. What members do not take as a whole is written in parts.
    /// - Returns: One outcome for each item.
    /// - Throws: What concerns all further writes too. Some items may have been written.
    func write(_ items: [Item]) async throws(EtcdError) -> [Outcome] {
        var outcomes = [Outcome](repeating: .back, count: items.count)
        var waiting = [Array(items.indices)]
        while let batch = waiting.popLast() {
            do throws(EtcdError) {
                let taken = try await self.retrying { () async throws(EtcdError) in try await self.put(batch.map { items[$0] })
                }
                guard !taken.isEmpty else { continue }
                let rest = batch.enumerated().filter { !taken.contains($0.offset) }.map(\.element)
                for place in taken { outcomes[batch[place]] = try await self.judge(items[batch[place]]) }
                if !rest.isEmpty { waiting.append(rest) }
            } catch {
                guard error.isAboutRequest else { throw error }
                if batch.count == 1 {
                    outcomes[batch[0]] = .failed(error.description)
                } else {
                    waiting += [Array(batch[(batch.count / 2)...]), Array(batch[..<(batch.count / 2)])]
                }
            }
        }
        return outcomes
    }

    /// Puts all items if all of them are missing, else none.
    /// - Returns: The places of those that are there.
    private func put(_ items: [Item]) async throws(EtcdError) -> Set<Int> {
        var request = TxnRequest()
        for item in items {
            request.compare.append(.version(of: item.key, .equal, 0))
            request.success.append(.put(PutRequest(key: item.key, value: item.value, lease: item.lease)))
        }
        // One item needs no question, and its value may need all the room there is.
        if items.count > 1 { request.failure = items.map { .range(RangeRequest(key: $0.key, keysOnly: true)) } }
        let response = try await self.client.txn(request)
        if response.succeeded { return [] }
        guard items.count > 1 else { return [0] }
        let taken = response.responses.enumerated().filter { _, response in
            if case .range(let range) = response { !range.kvs.isEmpty } else { false }
        }
        guard !taken.isEmpty else { throw EtcdError(.internal, "a transaction failed although all its conditions hold") }
        return Set(taken.map(\.offset))
    }

    /// A key that is there may have come back by a call whose answer was lost.
    private func judge(_ item: Item) async throws(EtcdError) -> Outcome {
        let found = try await self.retrying { () async throws(EtcdError) in
            try await self.client.range(RangeRequest(key: item.key)).kvs.first
        }
        return found?.value == item.value && found?.lease == item.lease ? .back : .changedMeanwhile
    }

    /// Repeats a call that no leader answered. Every call here may be made twice.
    private func retrying<Value>(_ call: () async throws(EtcdError) -> Value) async throws(EtcdError) -> Value {
        var attempt = 1
        while true {
            do throws(EtcdError) { return try await call() } catch {
                guard [.unavailable, .deadlineExceeded].contains(error.code), attempt < Self.attempts, !Task.isCancelled else {
                    throw error
                }
                attempt += 1
                try? await self.clock.sleep(for: .seconds(1))
            }
        }
    }
}

extension EtcdError {
    /// Whether the request itself was refused, for its size, its number of operations, or a lease that is gone: others may be
    /// taken.
    fileprivate var isAboutRequest: Bool {
        switch self.code {
        case .invalidArgument, .notFound: true
        // gRPC's own limit; a full database has the same code.
        case .resourceExhausted: self.message.contains("larger than max")
        default: false
        }
    }
}
