package import EtcdFiles
package import EtcdWire
package import Store

/// What a member answers to a ``ClientRequest``.
package enum ClientResponse: Sendable {
    // Those that come in great numbers stand here by themselves, so that they need no box.
    case range(RangeResponse)
    case put(PutResponse)
    case deleteRange(DeleteRangeResponse)
    case txn(TxnResponse)
    /// To be read from the snapshot, on any thread.
    indirect case longRange(LongRange, BoltReadTransaction)
    indirect case longTxn(LongTxn, BoltReadTransaction)
    case other(any WireMessage)

    /// Appends the message.
    package func encode(into writer: inout ProtoWriter) {
        switch self {
        case .range(let response): response.encode(into: &writer)
        case .put(let response): response.encode(into: &writer)
        case .deleteRange(let response): response.encode(into: &writer)
        case .txn(let response): response.encode(into: &writer)
        case .longRange, .longTxn: preconditionFailure("a long range is encoded by the thread that reads it")
        case .other(let response): response.encode(into: &writer)
        }
    }
}

extension Result<ClientResponse, StoreError> {
    /// With a long range read as its client would get it: for those who run a core without a server.
    package var decoded: Self {
        do {
            switch self {
            case .success(.longRange(let range, let snapshot)): return .success(.range(try range.response(from: snapshot)))
            case .success(.longTxn(let txn, let snapshot)): return .success(.txn(try txn.response(from: snapshot)))
            default: return self
            }
        } catch {
            return .failure(error as? StoreError ?? StoreError(code: 13, message: "\(error)"))
        }
    }

    /// What a client is told of an entry that was applied.
    init(_ applied: Store.ApplyResult) {
        switch applied {
        case .failure(let error): self = .failure(error)
        case .success(let response):
            switch response {
            case .range(let response): self = .success(.range(response))
            case .put(let response): self = .success(.put(response))
            case .deleteRange(let response): self = .success(.deleteRange(response))
            case .txn(let response): self = .success(.txn(response))
            case .compaction(let response): self = .success(.other(response))
            case .leaseGrant(let response): self = .success(.other(response))
            case .leaseRevoke(let response): self = .success(.other(response))
            case .leaseCheckpoint(let response): self = .success(.other(response))
            case .alarm(let response): self = .success(.other(response))
            case .auth(let response): self = .success(.other(response.message))
            case .members, .nothing: self = .failure(.unknownRequest)
            }
        }
    }
}

extension AuthResponse {
    fileprivate var message: any WireMessage {
        switch self {
        case .done(let response): response
        case .status(let response): response
        case .authenticate(let response): response
        case .userGet(let response): response
        case .userList(let response): response
        case .roleGet(let response): response
        case .roleList(let response): response
        }
    }
}
