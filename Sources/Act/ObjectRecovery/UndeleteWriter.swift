internal import EtcdWire
internal import Platform

/// Writes keys back in guarded transactions: each key only if it has not changed since it was read.
struct UndeleteWriter: Sendable {
    struct Item: Sendable, Hashable {
        var key: [UInt8]
        var value: [UInt8]
        /// 0 for none.
        var lease: Int64 = 0
        /// The mod revision that the key must have; 0 if it must be missing.
        var expectedRevision: Int64 = 0
        /// Whether the key is deleted instead.
        var isRemoval = false
    }

    enum Outcome: Sendable, Hashable {
        /// It was written or removed as requested.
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
    /// - Parameters:
    ///   - sizes: Of each key and its value, in bytes.
    ///   - families: A number for each key. Neighbours with the same number start a new batch unless they all fit.
    static func batches(_ sizes: [(key: Int, value: Int)], families: [Int]? = nil) -> [Range<Int>] {
        // A key appears in a condition, in the put, and in the range that finds a conflict.
        let costs = sizes.map { 3 * $0.key + $0.value + 64 }
        let families = families ?? Array(sizes.indices)
        var batches: [Range<Int>] = []
        var (start, bytes) = (0, 0)
        for (place, cost) in costs.enumerated() {
            let isFirst = place == 0 || families[place] != families[place - 1]
            let end = isFirst ? families[place...].prefix { $0 == families[place] }.endIndex : place + 1
            if place > start, end - start > Self.operationLimit || costs[place..<end].reduce(bytes, +) > Self.batchSize {
                batches.append(start..<place)
                (start, bytes) = (place, 0)
            }
            bytes += cost
        }
        if start < sizes.count { batches.append(start..<sizes.count) }
        return batches
    }

    /// Writes a batch. What members do not take as a whole is written in parts.
    /// - Parameter stopsAtFailure: Whether nothing is written after an item that was not, because it may depend on that.
    /// - Returns: One outcome for each item, up to the one at which it stopped.
    /// - Throws: What concerns all further writes too. Some items may have been written.
    func write(_ items: [Item], stopsAtFailure: Bool = false) async throws(EtcdError) -> [Outcome] {
        var outcomes = [Outcome](repeating: .back, count: items.count)
        var waiting = [Array(items.indices)]
        var end: Int { stopsAtFailure ? outcomes.firstIndex { $0 != .back } ?? items.count : items.count }
        while let batch = waiting.popLast()?.filter({ [end] in $0 < end }) {
            if batch.isEmpty { continue }
            do throws(EtcdError) {
                let taken = try await self.retrying { () async throws(EtcdError) in try await self.put(batch.map { items[$0] })
                }
                guard !taken.isEmpty else { continue }
                let rest = batch.enumerated().filter { !taken.contains($0.offset) }.map(\.element)
                for place in taken { outcomes[batch[place]] = try await self.judge(items[batch[place]]) }
                waiting.append(rest)
            } catch {
                guard error.isAboutRequest else { throw error }
                if batch.count == 1 {
                    outcomes[batch[0]] = .failed(error.description)
                } else {
                    waiting += [Array(batch[(batch.count / 2)...]), Array(batch[..<(batch.count / 2)])]
                }
            }
        }
        return Array(outcomes.prefix(end + 1))
    }

    /// Puts all items if all of them have the expected revision, else none.
    /// - Returns: The positions of those that do not.
    private func put(_ items: [Item]) async throws(EtcdError) -> Set<Int> {
        var request = TxnRequest()
        for item in items {
            request.compare.append(.modRevision(of: item.key, .equal, item.expectedRevision))
            let put = PutRequest(key: item.key, value: item.value, lease: item.lease)
            request.success.append(item.isRemoval ? .deleteRange(DeleteRangeRequest(key: item.key)) : .put(put))
        }
        // One item needs no question, and its value may need all the room there is.
        if items.count > 1 { request.failure = items.map { .range(RangeRequest(key: $0.key, keysOnly: true)) } }
        let response = try await self.client.txn(request)
        if response.succeeded { return [] }
        guard items.count > 1 else { return [0] }
        let taken = response.responses.enumerated().filter { position, response in
            guard case .range(let range) = response, position < items.count else { return false }
            return range.kvs.first?.modRevision ?? 0 != items[position].expectedRevision
        }
        guard !taken.isEmpty else { throw EtcdError(.internal, "a transaction failed although all its conditions hold") }
        return Set(taken.map(\.offset))
    }

    /// A key that is there may have come back by a call whose answer was lost.
    private func judge(_ item: Item) async throws(EtcdError) -> Outcome {
        let found = try await self.retrying { () async throws(EtcdError) in
            try await self.client.range(RangeRequest(key: item.key)).kvs.first
        }
        if item.isRemoval { return found == nil ? .back : .changedMeanwhile }
        return found?.value == item.value && found?.lease == item.lease ? .back : .changedMeanwhile
    }

    /// Repeats a call that no leader answered. Every call here may be made twice.
    func retrying<Value>(_ call: () async throws(EtcdError) -> Value) async throws(EtcdError) -> Value {
        var attempt = 1
        while true {
            do throws(EtcdError) { return try await call() } catch {
                let isTransient = [.unavailable, .deadlineExceeded].contains(error.code) || error.isStreamReset
                guard isTransient, attempt < Self.attempts, !Task.isCancelled else {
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
        case .resourceExhausted: self.kind == .messageTooLarge
        default: false
        }
    }
}
