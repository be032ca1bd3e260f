package import EtcdWire

/// Says which rows are read for the response to one request, and collects the ranges that are left to another thread.
package struct ResponseReads {
    package enum Mode: Sendable {
        case all
        /// No client waits for the response, as on a follower: ranges and previous values stay empty.
        case nothing
        /// A transaction's long ranges are read later, from a snapshot of the database that has all rows up to this revision.
        case deferringLongRanges(committed: Int64)
    }

    private let mode: Mode
    /// For each range of the response in depth-first order: nil if it has been read.
    private var ranges: [LongRange?] = []

    package init(_ mode: Mode) { self.mode = mode }

    /// The response together with its deferred ranges; nil if it is complete.
    package func longTxn(_ response: TxnResponse) -> LongTxn? {
        self.ranges.contains { $0 != nil } ? LongTxn(response: response, ranges: self.ranges) : nil
    }

    /// One range of a transaction. Its revision has been checked, so skipping it cannot change the transaction's outcome.
    mutating func range(_ request: RangeRequest, in store: borrowing Store) throws(StoreError) -> RangeResponse {
        switch self.mode {
        case .all: return try store.rangeWithinWrite(request)
        case .nothing: return RangeResponse()
        case .deferringLongRanges(let committed):
            let selection = try store.select(request)
            guard selection.found.count >= LongRange.minimum else {
                self.ranges.append(nil)
                return try store.response(to: request, selection)
            }
            let header = ResponseHeader(revision: store.readRevision)
            self.ranges.append(try store.longRange(request, selection, header, committed: committed))
            return RangeResponse()
        }
    }

    func limited(_ request: consuming PutRequest) -> PutRequest {
        if case .nothing = self.mode { request.prevKv = false }
        return request
    }

    func limited(_ request: consuming DeleteRangeRequest) -> DeleteRangeRequest {
        if case .nothing = self.mode { request.prevKv = false }
        return request
    }
}
