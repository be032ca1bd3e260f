package import EtcdWire

extension Store {
    /// Opens a watch and returns the `created` response. A `watchID` of 0 is replaced by a free one; ids are unique in the
    /// store. When the request is refused the response is also `canceled`, with a `watchID` of -1.
    package mutating func createWatch(_ request: WatchCreateRequest) -> WatchResponse {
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
    package mutating func cancelWatch(_ id: Int64) -> WatchResponse? {
        guard let slot = self.hub.slot(of: id) else { return nil }
        self.hub.remove(slot)
        return WatchResponse(header: self.header, watchID: id, canceled: true)
    }

    /// Goes on with the watches of a store that this one takes the place of, as when a member takes another's database. What
    /// they were not told of yet is read from history.
    package mutating func adoptWatches(of other: inout Store) {
        self.hub = other.hub
        other.hub = WatchHub()
        self.hub.fallBehind(after: other.revision)
    }

    /// Holds back a watch whose receiver is behind. It costs nothing while paused. The events that it missed are read from
    /// history when it is resumed; it is canceled only if one of them was compacted.
    package mutating func pauseWatch(_ id: Int64) {
        guard let slot = self.hub.slot(of: id) else { return }
        self.hub.rewind(slot, at: self.revision)
        self.hub.setState(of: slot, to: .paused)
    }

    package mutating func resumeWatch(_ id: Int64) {
        self.resumeWatches([id])
    }

    /// Those furthest behind are served first: their receiver may be paused again before all had their turn.
    package mutating func resumeWatches(_ ids: [Int64]) {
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
    /// - Parameter limit: Watches of single keys to serve from history, at most. Call again while ``hasWatchResponses``.
    package mutating func nextSharedWatchResponses(limit: Int = 512) throws(StoreError) -> [SharedWatchResponse] {
        if let failure { throw failure }
        var responses = self.hub.removeDelivered(self.header)
        try self.catchUp(limit: limit, &responses)
        for shared in responses { self.counts.events += UInt64(shared.response.events.count * shared.watchIDs.count) }
        return responses
    }

    /// The same, with a response for each watch.
    package mutating func nextWatchResponses(limit: Int = 512) throws(StoreError) -> [WatchResponse] {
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
    package var hasWatchResponses: Bool {
        !self.hub.told.isEmpty || self.slowWatchCount > 0
    }

    /// Open watches; those among them that read history; and those that something just done is still to be told to.
    package var watchCount: Int { self.hub.count }
    package var slowWatchCount: Int { self.hub.queued + self.hub.scanning.count }
    package var waitingWatchCount: Int { self.hub.told.count }

    /// An empty response whose header says that the watch was told everything up to that revision, or nil when it was not.
    /// A watch that starts at a future revision gets none: a client that resumed from it would receive earlier events.
    package func watchProgress(_ id: Int64) -> WatchResponse? {
        if planted(.tellsProgressEarly) { return WatchResponse(header: self.header, watchID: id) }
        guard let slot = self.hub.slot(of: id), let watcher = self.hub[slot], watcher.state == .synced,
            watcher.pending == nil, watcher.cursor <= self.revision + 1
        else { return nil }
        return WatchResponse(header: self.header, watchID: id)
    }

    /// Tells the synced watches of the change just made.
    mutating func notify() throws(StoreError) {
        guard self.hub.count > 0 else { return }
        self.hub.newRows += self.written.count
        for row in self.written { try self.deliver(row, to: self.hub.matches(Key(row.kv.key))) }
    }

    /// Adds a row's event to what is pending for those of the watches that want it.
    mutating func deliver(_ row: Row, to slots: [Int]) throws(StoreError) {
        guard self.hub.deliver(row.event, of: row.id, withPrevious: false, to: slots) else { return }
        let event = try self.eventWithPrevious(of: row)
        self.hub.deliver(event, of: row.id, withPrevious: true, to: slots)
    }

    /// The event with the key as the revision before left it: nothing when the key was created, or when that is compacted.
    func eventWithPrevious(of row: Row) throws(StoreError) -> WatchEvent {
        var event = row.event
        let before = row.id.main - 1
        guard row.id.isTombstone || row.kv.createRevision != row.id.main, before >= self.compactRevision else { return event }
        if let id = self.index.read(Key(row.kv.key), { $0.at(before) }) ?? nil { event.prevKv = try self.row(id) }
        return event
    }
}

extension Row {
    /// Without the previous value.
    var event: WatchEvent { WatchEvent(type: self.id.isTombstone ? .delete : .put, kv: self.kv) }
}
