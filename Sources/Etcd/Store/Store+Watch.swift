public import EtcdWire

extension Store {
    /// Opens a watch and returns the `created` response. A `watchID` of 0 is replaced by a free one; ids are unique in the
    /// store. When the request is refused the response is also `canceled`, with a `watchID` of -1.
    public mutating func createWatch(_ request: WatchCreateRequest) -> WatchResponse {
        func refused(_ reason: String) -> WatchResponse {
            WatchResponse(header: self.header, watchID: -1, created: true, canceled: true, cancelReason: reason)
        }
        if request.startRevision < 0 { return refused(StoreError.compacted.message) }
        let range = KeyRange(key: request.key.isEmpty ? [0] : request.key, rangeEnd: request.rangeEnd)
        if let end = range.end, range.start >= end { return refused("mvcc: watcher range is empty") }
        if request.watchID != 0, self.hub.slot(of: request.watchID) != nil {
            return refused("mvcc: duplicate watch ID provided on the WatchStream")
        }
        let next = self.revision + 1
        let watcher = Watcher(
            id: request.watchID != 0 ? request.watchID : self.hub.makeID(),
            withoutPuts: request.filters.contains(.noPut), withoutDeletions: request.filters.contains(.noDelete),
            prevKv: request.prevKv, state: .paused, cursor: request.startRevision == 0 ? next : request.startRevision)
        let slot = self.hub.insert(watcher, of: range)
        let step: Int64 = planted(.watchSkipsOnResume) ? 1 : planted(.watchRepeatsOnResume) ? -1 : 0
        if step != 0, watcher.cursor < next, watcher.cursor > 1 { _ = self.hub.update(slot) { $0.cursor += step } }
        self.hub.setState(of: slot, to: watcher.cursor >= next ? .synced : .behind)
        return WatchResponse(header: self.header, watchID: watcher.id, created: true)
    }

    /// Ends a watch. Returns the `canceled` response, or nil when there is no such watch.
    public mutating func cancelWatch(_ id: Int64) -> WatchResponse? {
        guard let slot = self.hub.slot(of: id) else { return nil }
        self.hub.remove(slot)
        return WatchResponse(header: self.header, watchID: id, canceled: true)
    }

    /// Goes on with the watches of a store that this one takes the place of, as when a member takes another's database. What
    /// they were not told of yet is read from history.
    public mutating func adoptWatches(of other: inout Store) {
        self.hub = other.hub
        other.hub = WatchHub()
        self.hub.fallBehind(after: other.revision)
    }

    /// Holds back a watch whose receiver is behind. It costs nothing while paused, and loses nothing: what it missed is
    /// read from history when it is resumed, or it is canceled when that was compacted.
    public mutating func pauseWatch(_ id: Int64) {
        guard let slot = self.hub.slot(of: id) else { return }
        self.hub.rewind(slot, at: self.revision)
        self.hub.setState(of: slot, to: .paused)
    }

    public mutating func resumeWatch(_ id: Int64) {
        self.resumeWatches([id])
    }

    /// Those furthest behind are served first: their receiver may be paused again before all had their turn.
    public mutating func resumeWatches(_ ids: [Int64]) {
        var paused: [(cursor: Int64, list: Int, slot: Int)] = []
        for id in ids {
            guard let slot = self.hub.slot(of: id), let watcher = self.hub[slot], watcher.state == .paused else { continue }
            paused.append((watcher.cursor, watcher.list, slot))
        }
        for (cursor, _, slot) in paused.sorted(by: <) {
            self.hub.setState(of: slot, to: cursor > self.revision ? .synced : .behind)
        }
    }

    /// Takes what there is to tell: first what has just changed, then a share of history for watches that are behind.
    /// All events of one revision are in one response, and a watch's responses are in order. A response that is `canceled`
    /// is its watch's last.
    ///
    /// - Parameter limit: Shares of history to read in this call, at most; call again while ``hasWatchResponses``.
    public mutating func nextSharedWatchResponses(limit: Int = 512) throws(StoreError) -> [SharedWatchResponse] {
        if let failure { throw failure }
        var responses = self.hub.removeDelivered(self.header)
        try self.catchUp(limit: limit, &responses)
        for shared in responses { self.counts.events += UInt64(shared.response.events.count * shared.watchIDs.count) }
        return responses
    }

    /// The same, with a response for each watch.
    public mutating func nextWatchResponses(limit: Int = 512) throws(StoreError) -> [WatchResponse] {
        var responses: [WatchResponse] = []
        for var shared in try self.nextSharedWatchResponses(limit: limit) {
            for id in shared.watchIDs {
                shared.response.watchID = id
                responses.append(shared.response)
            }
        }
        return responses
    }

    /// Whether ``nextWatchResponses(limit:)`` has more to do.
    public var hasWatchResponses: Bool {
        !self.hub.told.isEmpty || self.hub.queued > 0
    }

    /// Open watches; those among them that read history; and those that something just done is still to be told to.
    public var watchCount: Int { self.hub.count }
    public var slowWatchCount: Int { self.hub.queued }
    public var waitingWatchCount: Int { self.hub.told.count }

    /// An empty response whose header says that the watch was told everything up to that revision, or nil when it was not.
    /// A watch that starts at a future revision gets none: a client that resumed from it would receive earlier events.
    public func watchProgress(_ id: Int64) -> WatchResponse? {
        if planted(.tellsProgressEarly) { return WatchResponse(header: self.header, watchID: id) }
        guard let slot = self.hub.slot(of: id), let watcher = self.hub[slot], watcher.state == .synced,
            watcher.pending == nil, watcher.cursor <= self.revision + 1
        else { return nil }
        return WatchResponse(header: self.header, watchID: id)
    }

    /// Tells the synced watches of the change just made.
    mutating func notify() throws(StoreError) {
        guard self.hub.count > 0 else { return }
        for row in self.written {
            let slots = self.hub.matches(Key(row.kv.key))
            guard self.hub.deliver(Self.event(of: row), of: row.id, withPrevious: false, to: slots) else { continue }
            let event = try self.eventWithPrevious(of: row)
            self.hub.deliver(event, of: row.id, withPrevious: true, to: slots)
        }
    }

    /// Reads watches that are behind their share of history. All else waits meanwhile, so there is a budget; a watch that
    /// wants the same as the one before it costs none of that.
    private mutating func catchUp(limit: Int, _ responses: inout [SharedWatchResponse]) throws(StoreError) {
        var budget = (shares: limit, bytes: turnsPerCall * bytesPerTurn, rows: turnsPerCall * rowsPerTurn)
        var last: (watcher: Watcher, next: Int64, response: Int?)?
        for _ in 0..<self.hub.queued {
            guard let slot = self.hub.dequeue(), let watcher = self.hub[slot] else { continue }
            if watcher.cursor < self.compactRevision {
                self.hub.remove(slot)
                let response = WatchResponse(header: self.header, canceled: true, compactRevision: self.compactRevision)
                responses.append(SharedWatchResponse(response: response, watchIDs: [watcher.id]))
                continue
            }
            if last?.watcher.wantsSame(as: watcher) != true {
                let (turn, response) = try self.readShare(of: watcher)
                budget = (budget.shares - 1, budget.bytes - turn.bytes, budget.rows - turn.seen)
                last = (watcher, response.header.revision + 1, response.events.isEmpty ? nil : responses.count)
                if !response.events.isEmpty { responses.append(SharedWatchResponse(response: response, watchIDs: [])) }
            }
            guard let last else { preconditionFailure("a share was read") }
            if let place = last.response { responses[place].watchIDs.append(watcher.id) }
            _ = self.hub.update(slot) { $0.cursor = last.next }
            if last.next > self.revision { self.hub.setState(of: slot, to: .synced) } else { self.hub.enqueue(slot) }
            if min(budget.shares, budget.bytes, budget.rows) <= 0 { return }
        }
    }

    /// - Returns: In the response's header, the revision up to which the watch is told everything by it.
    private func readShare(of watcher: Watcher) throws(StoreError) -> (Turn, WatchResponse) {
        var turn = Turn(watcher)
        let range = self.hub.range(of: watcher)
        if range.isSingle {
            for id in self.index[range.start]?.rows(from: watcher.cursor) ?? [ArraySlice<RowID>]().joined() {
                guard turn.goesOn(with: id) else { break }
                guard watcher.wants(id), self.isKept(id, of: range.start) else { continue }
                turn.add(Row(id: id, kv: try self.row(id)))
            }
        } else {
            try self.readRows(of: range, &turn)
        }
        var events: [WatchEvent] = []
        events.reserveCapacity(turn.rows.count)
        for row in turn.rows { events.append(watcher.prevKv ? try self.eventWithPrevious(of: row) : Self.event(of: row)) }
        var header = self.header
        // A watch of what is to come may be ahead of a store that was put in the place of another.
        header.revision = max(watcher.cursor, turn.next ?? self.revision + 1) - 1
        return (turn, WatchResponse(header: header, events: events))
    }

    /// One share of history: rows that the watch wants.
    private struct Turn {
        let watcher: Watcher
        var rows: [Row] = []
        /// The revision that the next turn begins at; nil when history ended first.
        private(set) var next: Int64?
        private(set) var bytes = 0
        private(set) var seen = 0
        private var revisions = 0
        private var last: Int64 = 0

        init(_ watcher: Watcher) {
            self.watcher = watcher
        }

        /// Whether this row still belongs to the turn, which may only end between revisions.
        mutating func goesOn(with id: RowID) -> Bool {
            if id.main != self.last {
                if let row = self.rows.last, row.id.main == self.last { self.revisions += 1 }
                if self.revisions >= revisionsPerTurn || self.bytes >= bytesPerTurn || self.seen >= rowsPerTurn {
                    self.next = id.main
                    return false
                }
                self.last = id.main
            }
            self.seen += 1
            return true
        }

        mutating func add(_ row: Row) {
            self.bytes += row.kv.key.count + row.kv.value.count
            self.rows.append(row)
        }
    }

    private func readRows(of range: KeyRange, _ turn: inout Turn) throws(StoreError) {
        let watcher = turn.watcher
        let start = RowID.start(of: max(0, watcher.cursor))
        try self.backend.forEach(in: .key, from: start, to: nil) { (key, value) throws(StoreError) in
            guard let id = RowID(key) else { throw .damaged(.key, [UInt8](bytesOf: key), "is no revision") }
            guard turn.goesOn(with: id) else { return false }
            guard watcher.wants(id) else { return true }
            guard let fields = RowFields(value) else { throw .damaged(.key, id.bytes, "has a value that is not a KeyValue") }
            let name = Key(fields.key)
            guard range.contains(name), self.isKept(id, of: name) else { return true }
            turn.add(Row(id: id, kv: try self.decode([UInt8](bytesOf: value), of: id)))
            return true
        }
    }

    /// Whether the last compaction leaves a row, be it gone through with or not.
    private func isKept(_ id: RowID, of key: Key) -> Bool {
        let compacted = self.compactRevision
        return id.main > compacted || self.index.read(key) { $0.newest(atOrBefore: compacted) } == .some(id)
    }

    private static func event(of row: Row) -> WatchEvent {
        WatchEvent(type: row.id.isTombstone ? .delete : .put, kv: row.kv)
    }

    /// The event with the key as the revision before left it: nothing when the key was created, or when that is compacted.
    private func eventWithPrevious(of row: Row) throws(StoreError) -> WatchEvent {
        var event = Self.event(of: row)
        let before = row.id.main - 1
        guard row.id.isTombstone || row.kv.createRevision != row.id.main, before >= self.compactRevision else { return event }
        if let id = self.index.read(Key(row.kv.key), { $0.at(before) }) ?? nil { event.prevKv = try self.row(id) }
        return event
    }
}

/// How much history one watch is read in one turn: etcd's own measure.
private let revisionsPerTurn = 1000
/// Bytes of events after which a turn ends.
private let bytesPerTurn = 1 << 20
/// Rows looked at in a turn, wanted or not.
private let rowsPerTurn = 10_000
/// Turns of that size that one call reads, for all watches together.
private let turnsPerCall = 4
