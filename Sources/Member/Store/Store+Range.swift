package import EtcdWire

extension Store {
    package func range(_ request: RangeRequest) throws(StoreError) -> RangeResponse {
        guard !request.key.isEmpty else { throw .emptyKey }
        var response = try self.rangeWithinWrite(request)
        response.header = self.header
        return response
    }

    /// The revision that a read sees: the one being written, once it has a change.
    var readRevision: Int64 {
        self.written.isEmpty ? self.revision : self.revision + 1
    }

    /// The range as a transaction's operation, which sees what those before it wrote. Its header has the revision alone.
    func rangeWithinWrite(_ request: RangeRequest) throws(StoreError) -> RangeResponse {
        try self.response(to: request, try self.select(request))
    }

    typealias Selection = (found: [RowID], count: Int)

    /// The rows that a range may have, before they are filtered and sorted: one more than asked for tells whether there is
    /// more.
    func select(_ request: RangeRequest) throws(StoreError) -> Selection {
        let current = self.readRevision
        guard request.revision <= current else { throw .futureRevision }
        let revision = request.revision <= 0 ? current : request.revision
        guard revision >= self.compactRevision else { throw .compacted }
        let range = KeyRange(key: request.key, rangeEnd: request.rangeEnd)
        // etcd cuts before it sorts unless an order is asked for, even by another target than the key.
        let isPlain = !request.isFiltered && (request.sortOrder == .none || !request.rearranges)
        let wanted = request.countOnly ? 0 : isPlain && request.maxKeys < .max ? request.maxKeys + 1 : .max
        return self.select(range, at: revision, limit: wanted)
    }

    func response(to request: RangeRequest, _ selection: Selection) throws(StoreError) -> RangeResponse {
        var kvs: [KeyValue] = []
        kvs.reserveCapacity(selection.found.count)
        for id in selection.found { kvs.append(try self.row(id)) }
        if request.rearranges { kvs = request.arrange(kvs).map { kvs[$0] } }
        let more = kvs.count > request.maxKeys
        if more { kvs.removeSubrange(request.maxKeys...) }
        if request.keysOnly {
            for index in kvs.indices { kvs[index].value = [] }
        }
        return RangeResponse(
            header: ResponseHeader(revision: self.readRevision), kvs: kvs, more: more, count: Int64(selection.count))
    }

    /// The rows of the first `limit` keys of a range as a revision left them, and how many keys it has.
    private func select(_ range: KeyRange, at revision: Int64, limit: Int) -> Selection {
        if range.isSingle {
            guard let id = self.index.read(range.start, { $0.at(revision) }) ?? nil else { return ([], 0) }
            return (limit > 0 ? [id] : [], 1)
        }
        var found: [RowID] = []
        var count = 0
        self.index.forEachRun(from: range.start, to: range.end) { histories in
            for place in histories.indices {
                // Most keys have not changed since: their older rows are left untouched.
                let latest = histories[place].latest
                guard let id = latest.main <= revision ? latest : histories[place].at(revision), !id.isTombstone else {
                    continue
                }
                if count < limit { found.append(id) }
                count += 1
            }
        }
        return (found, count)
    }

    /// The keys of a range as a revision left them.
    func keys(in range: KeyRange, at revision: Int64) -> [(key: Key, id: RowID)] {
        if range.isSingle { return (self.index.read(range.start) { $0.at(revision) } ?? nil).map { [(range.start, $0)] } ?? [] }
        var found: [(key: Key, id: RowID)] = []
        self.index.forEach(from: range.start) { key, history in
            if let end = range.end, key >= end { return false }
            if let id = history.at(revision) { found.append((key, id)) }
            return true
        }
        return found
    }

    /// Reads a row that the index knows.
    func row(_ id: RowID) throws(StoreError) -> KeyValue {
        try self.decode(try self.bytes(of: id), of: id)
    }

    func bytes(of id: RowID) throws(StoreError) -> [UInt8] {
        guard let value = try self.backend.value(id.bytes, in: .key) else { throw .damaged(.key, id.bytes, "is missing") }
        return value
    }

    /// A row from its bytes. A deletion's hold the key alone; the revision is that of the row.
    func decode(_ value: [UInt8], of id: RowID) throws(StoreError) -> KeyValue {
        do throws(WireError) {
            var kv = try KeyValue(decoding: value)
            if id.isTombstone { kv.modRevision = id.main }
            return kv
        } catch {
            throw .damaged(.key, id.bytes, "has a value that is not a KeyValue: \(error)")
        }
    }
}

extension RangeRequest {
    var maxKeys: Int { self.limit > 0 ? Int(clamping: self.limit) : .max }

    /// Whether the answer may have other keys than the index, or have them in another order.
    var rearranges: Bool { self.isFiltered || self.sortTarget != .key || self.sortOrder == .descend }

    fileprivate var isFiltered: Bool {
        self.minModRevision != 0 || self.maxModRevision != 0 || self.minCreateRevision != 0 || self.maxCreateRevision != 0
    }

    private func admits(_ kv: KeyValue) -> Bool {
        (self.maxModRevision == 0 || kv.modRevision <= self.maxModRevision)
            && (self.minModRevision == 0 || kv.modRevision >= self.minModRevision)
            && (self.maxCreateRevision == 0 || kv.createRevision <= self.maxCreateRevision)
            && (self.minCreateRevision == 0 || kv.createRevision >= self.minCreateRevision)
    }

    /// Filters and sorts keys that come in their own order. Equal ones stay in it, whichever way the others go.
    ///
    /// - Returns: Their places in `kvs`.
    func arrange(_ kvs: [KeyValue]) -> [Int] {
        var places = kvs.indices.filter { self.admits(kvs[$0]) }
        let descends = self.sortOrder == .descend
        if self.sortTarget == .key { return descends ? places.reversed() : places }
        let target = self.sortTarget
        // `sort` is stable in Swift, though it does not promise so: the place of each key decides between equals.
        places.sort { one, other in
            let order = target.compare(kvs[one], kvs[other])
            return order == 0 ? one < other : descends ? order > 0 : order < 0
        }
        return places
    }
}

extension RangeRequest.SortTarget {
    /// Negative, zero or positive.
    fileprivate func compare(_ one: KeyValue, _ other: KeyValue) -> Int {
        switch self {
        case .key: compareBytes(one.key, other.key)
        case .version: (one.version - other.version).signum()
        case .create: (one.createRevision - other.createRevision).signum()
        case .mod: (one.modRevision - other.modRevision).signum()
        case .value: compareBytes(one.value, other.value)
        }
    }
}

extension Int64 {
    fileprivate func signum() -> Int {
        self < 0 ? -1 : self > 0 ? 1 : 0
    }
}
