internal import EtcdWire
internal import Store

// Requests that name each of their keys take a time that does not grow with the database.

extension ClientRequest {
    package var usesSingleKeys: Bool {
        switch self {
        case .put: true
        case .range(let range): range.rangeEnd.isEmpty
        case .txn(let txn): txn.usesSingleKeys
        default: false
        }
    }
}

extension RaftEntry {
    var usesSingleKeys: Bool {
        guard case .request(let request)? = try? EntryContent(self) else { return false }
        switch request.operation {
        case .put: return true
        case .txn(let txn): return txn.usesSingleKeys
        default: return false
        }
    }
}

extension TxnRequest {
    fileprivate var usesSingleKeys: Bool {
        func isSingle(_ operation: RequestOp) -> Bool {
            switch operation {
            case .put: true
            case .range(let range): range.rangeEnd.isEmpty
            case .deleteRange(let deletion): deletion.rangeEnd.isEmpty
            default: false
            }
        }
        return self.compare.allSatisfy(\.rangeEnd.isEmpty) && self.success.allSatisfy(isSingle)
            && self.failure.allSatisfy(isSingle)
    }
}
