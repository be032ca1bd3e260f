package import EtcdWire

extension Store {
    /// Whether neither branch of the transaction changes anything, so that ``readTxn(_:)`` can answer it without an entry.
    package static func isReadOnly(_ request: TxnRequest) -> Bool {
        (request.success + request.failure).allSatisfy { operation in
            switch operation {
            case .range: true
            case .put, .deleteRange: false
            case .txn(let request): self.isReadOnly(request)
            }
        }
    }

    /// Answers a transaction that ``isReadOnly(_:)``.
    package func readTxn(_ request: TxnRequest) throws(StoreError) -> TxnResponse {
        var reads = ResponseReads(.all)
        return try self.readTxn(request, reads: &reads)
    }

    /// The same, reading only as much for the response as `reads` asks for.
    package func readTxn(_ request: TxnRequest, reads: inout ResponseReads) throws(StoreError) -> TxnResponse {
        precondition(Self.isReadOnly(request), "a transaction that writes must be applied as an entry")
        try self.validate(.txn(request))
        let branch = try Branch(of: request, in: self)
        try self.check(branch, puts: false)
        var response = try self.read(branch, &reads)
        response.header = self.header
        return response
    }

    mutating func txn(_ request: TxnRequest, _ reads: inout ResponseReads) throws(StoreError) -> TxnResponse {
        let branch = try self.checkedBranch(of: request)
        var response = try self.execute(branch, &reads)
        try self.endWrite()
        if branch.steps.count > 1 { self.counts.txns += 1 }
        response.header = self.header
        return response
    }

    /// Throws what applying the transaction would throw now.
    /// - Parameter putsFirst: Whether a bad put is reported before an earlier bad range, as by etcd before 3.6.
    func checkBranch(of request: TxnRequest, putsFirst: Bool) throws(StoreError) {
        _ = try self.checkedBranch(of: request, putsFirst: putsFirst)
    }

    private func checkedBranch(of request: TxnRequest, putsFirst: Bool = true) throws(StoreError) -> Branch {
        let branch = try Branch(of: request, in: self)
        if putsFirst { try self.check(branch, ranges: false) }
        try self.check(branch, puts: !putsFirst)
        return branch
    }

    private func check(_ branch: Branch, puts: Bool = true, ranges: Bool = true) throws(StoreError) {
        for step in branch.steps {
            switch step {
            case .put(let request) where puts:
                if self.options.checksLeaseFirstInTxn { try self.checkLease(of: request) }
                try self.checkKey(of: request)
                try self.checkLease(of: request)
            case .range(let request) where ranges && request.revision != 0:
                guard request.revision <= self.revision else { throw .futureRevision }
                guard request.revision >= self.compactRevision else { throw .compacted }
            case .txn(let branch): try self.check(branch, puts: puts, ranges: ranges)
            case .range, .put, .deleteRange: break
            }
        }
    }

    /// Is not refused once the branch is checked: the revisions of its ranges stay where they were.
    private mutating func execute(_ branch: Branch, _ reads: inout ResponseReads) throws(StoreError) -> TxnResponse {
        var response = TxnResponse(succeeded: branch.succeeded)
        response.responses.reserveCapacity(branch.steps.count)
        for step in branch.steps {
            switch step {
            case .range(let request): response.responses.append(.range(try reads.range(request, in: self)))
            case .put(let request): response.responses.append(.put(try self.putWithinWrite(reads.limited(request))))
            case .deleteRange(let request):
                response.responses.append(.deleteRange(try self.deleteRangeWithinWrite(reads.limited(request))))
            case .txn(let branch): response.responses.append(.txn(try self.execute(branch, &reads)))
            }
        }
        return response
    }

    private func read(_ branch: Branch, _ reads: inout ResponseReads) throws(StoreError) -> TxnResponse {
        var response = TxnResponse(succeeded: branch.succeeded)
        for step in branch.steps {
            switch step {
            case .range(let request): response.responses.append(.range(try reads.range(request, in: self)))
            case .txn(let branch): response.responses.append(.txn(try self.read(branch, &reads)))
            case .put, .deleteRange: preconditionFailure("a branch that reads has only ranges")
            }
        }
        return response
    }

    /// Whether a comparison holds: for every key of its range, or, when there is none, for a key that never was.
    fileprivate func holds(_ compare: Compare) throws(StoreError) -> Bool {
        let range = KeyRange(key: compare.key, rangeEnd: compare.rangeEnd)
        let found = self.keys(in: range, at: self.revision)
        guard !found.isEmpty else { return compare.target != .value && compare.holds(for: KeyValue()) }
        for (key, id) in found {
            let kv = compare.target == .value ? try self.row(id) : self.withoutValue(key, id)
            guard compare.holds(for: kv) else { return false }
        }
        return true
    }

    /// A key that is there now, as the index knows it.
    private func withoutValue(_ key: Key, _ id: RowID) -> KeyValue {
        guard let current = self.index.read(key, { $0.current }) ?? nil else { preconditionFailure("the key was just found") }
        return KeyValue(
            key: key.bytes, createRevision: current.createRevision, modRevision: id.main, version: current.version,
            lease: current.lease)
    }
}

/// The side of a transaction that is taken, all the way down. It is settled before anything is written, as etcd does: a
/// nested comparison does not see what the transaction around it writes.
private struct Branch {
    enum Step {
        case range(RangeRequest)
        case put(PutRequest)
        case deleteRange(DeleteRangeRequest)
        case txn(Branch)
    }

    let succeeded: Bool
    let steps: [Step]

    init(of request: TxnRequest, in store: borrowing Store) throws(StoreError) {
        var succeeded = true
        for compare in request.compare where succeeded { succeeded = try store.holds(compare) }
        self.succeeded = succeeded
        var steps: [Step] = []
        for operation in succeeded ? request.success : request.failure {
            switch operation {
            case .range(let request): steps.append(.range(request))
            case .put(let request): steps.append(.put(request))
            case .deleteRange(let request): steps.append(.deleteRange(request))
            case .txn(let request): steps.append(.txn(try Branch(of: request, in: store)))
            }
        }
        self.steps = steps
    }
}

extension Compare {
    /// An operand of another kind than the target counts as zero or empty.
    fileprivate func holds(for kv: KeyValue) -> Bool {
        let order: Int
        switch (self.target, self.operand) {
        case (.version, .version(let version)): order = Self.order(kv.version, version)
        case (.version, _): order = Self.order(kv.version, 0)
        case (.create, .createRevision(let revision)): order = Self.order(kv.createRevision, revision)
        case (.create, _): order = Self.order(kv.createRevision, 0)
        case (.mod, .modRevision(let revision)): order = Self.order(kv.modRevision, revision)
        case (.mod, _): order = Self.order(kv.modRevision, 0)
        case (.lease, .lease(let lease)): order = Self.order(kv.lease, lease)
        case (.lease, _): order = Self.order(kv.lease, 0)
        case (.value, .value(let value)): order = compareBytes(kv.value, value)
        case (.value, _): order = compareBytes(kv.value, [])
        }
        switch self.result {
        case .equal: return order == 0
        case .notEqual: return order != 0
        case .greater: return order > 0
        case .less: return order < 0
        }
    }

    private static func order(_ one: Int64, _ other: Int64) -> Int {
        one < other ? -1 : one > other ? 1 : 0
    }
}
