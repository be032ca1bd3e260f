internal import EtcdWire

/// Reading history for the watches that are behind. All requests wait meanwhile, so one call does little.
extension Store {
    /// Work in one call, in rows read. An event costs more than a row that nobody wants.
    private static let (minimumWork, workPerEvent) = (1000, 8)
    /// Watches that are visited in the time that a row or a key takes.
    static let watchesPerRow = 16
    /// Bytes of events after which a response ends, and how many such responses one call makes for single keys.
    private static let (responseBytes, fullResponsesPerCall) = (1 << 20, 4)
    /// Revisions in one response, as in etcd.
    private static let responseRevisions = 1000

    /// - Parameter limit: Watches of single keys to serve, at most.
    mutating func catchUp(limit: Int, _ responses: inout [SharedWatchResponse]) throws(StoreError) {
        defer { self.hub.newRows = 0 }
        guard self.slowWatchCount > 0 else { return }
        // History must be read faster than it is written, and a scan must outweigh the passes over the watches that it needs.
        let work = Self.minimumWork + 2 * Self.workPerEvent * min(self.hub.newRows, 2000) + self.hub.scanning.count / 16
        let keysWait = try self.catchUpKeys(limit: limit, work: work, &responses)
        let rangesWait = try self.catchUpRanges(work: work, &responses)
        if keysWait || rangesWait { try self.compactionStep(limit: Self.minimumWork) }
    }

    private mutating func cancelCompacted(_ slot: Int, _ watcher: Watcher, _ responses: inout [SharedWatchResponse]) {
        self.hub.remove(slot)
        let response = WatchResponse(header: self.header, canceled: true, compactRevision: self.compactRevision)
        responses.append(SharedWatchResponse(response: response, watchIDs: [watcher.id]))
    }

    /// Whether the last compaction keeps a row, finished or not.
    private func isKept(_ id: RowID, of key: Key) -> Bool {
        let compacted = self.compactRevision
        return id.main > compacted || self.index.read(key) { $0.newest(atOrBefore: compacted) } == .some(id)
    }

    // MARK: Ranges

    /// Scans from the oldest cursor. Watches join a scan when it reaches them, so all of them together read history once. A
    /// second scan serves the other cursors in rotation, newest first, so that a watch with little to read need not wait.
    /// It reads no more rows than the first.
    /// - Returns: Whether some wait for the compaction.
    private mutating func catchUpRanges(work: Int, _ responses: inout [SharedWatchResponse]) throws(StoreError) -> Bool {
        var (oldest, waits) = (Int64?.none, false)
        for slot in self.hub.scanning {
            guard let watcher = self.hub[slot] else { continue }
            if watcher.cursor >= self.compactRevision {
                oldest = min(oldest ?? .max, watcher.cursor)
            } else if watcher.isOvertaken {
                waits = true
            } else {
                self.cancelCompacted(slot, watcher, &responses)
            }
        }
        guard let oldest else { return waits }
        let rowsBefore = self.counts.historyRows
        let end = try self.scan(from: oldest, work: work, &responses)
        var (newest, next) = (end, end)
        for slot in self.hub.scanning {
            guard let cursor = self.hub[slot]?.cursor else { continue }
            newest = max(newest, cursor)
            if cursor < self.hub.sweep { next = max(next, cursor) }
        }
        guard newest > end else { return waits }
        self.hub.sweep = next > end ? next : newest
        _ = try self.scan(from: self.hub.sweep, work: Int(self.counts.historyRows - rowsBefore), &responses)
        return waits
    }

    /// Reads whole revisions for the watches whose cursors are among them.
    /// - Returns: The first revision that was not read.
    private mutating func scan(
        from start: Int64, work: Int, _ responses: inout [SharedWatchResponse]
    ) throws(StoreError) -> Int64 {
        var (work, revisions, end) = (work, 0, self.revision + 1)
        var (current, lastDelivered) = (Int64(0), Int64(0))
        let backend = self.backend
        try backend.forEach(in: .key, from: RowID.start(of: max(0, start)), to: nil) { (key, value) throws(StoreError) in
            guard let id = RowID(key) else { throw .damaged(.key, [UInt8](bytesOf: key), "is no revision") }
            if id.main != current,
                work <= 0 || revisions >= Self.responseRevisions || self.hub.pendingBytes >= Self.responseBytes
            {
                end = id.main
                return false
            }
            current = id.main
            self.counts.historyRows += 1
            guard let fields = RowFields(value) else { throw .damaged(.key, id.bytes, "has a value that is not a KeyValue") }
            let name = Key(fields.key)
            var slots = self.hub.scanning(name)
            work -= 1 + slots.count / Self.watchesPerRow
            self.hub.keep(&slots, wanting: id, from: start)
            guard !slots.isEmpty, self.isKept(id, of: name) else { return true }
            try self.deliver(Row(id: id, kv: try self.decode([UInt8](bytesOf: value), of: id)), to: slots)
            work -= Self.workPerEvent
            if lastDelivered != id.main { revisions += 1 }
            lastDelivered = id.main
            return true
        }
        var header = self.header
        header.revision = end - 1
        responses += self.hub.removeDelivered(header)
        for slot in self.hub.scanning {
            guard let cursor = self.hub[slot]?.cursor, cursor >= start else { continue }
            // A watch of future revisions may be ahead of a store that has replaced another.
            _ = self.hub.update(slot) { $0.cursor = max(cursor, end) }
            if max(cursor, end) > self.revision { self.hub.setState(of: slot, to: .synced) }
        }
        return end
    }

    // MARK: Single keys

    /// The key index has their rows, so they need no scan. Neighbours in the queue that want the same share a response.
    /// - Returns: Whether some wait for the compaction.
    private mutating func catchUpKeys(
        limit: Int, work: Int, _ responses: inout [SharedWatchResponse]
    ) throws(StoreError) -> Bool {
        var budget = (watches: limit, bytes: Self.fullResponsesPerCall * Self.responseBytes, work: work)
        var last: (watcher: Watcher, next: Int64, response: Int?)?
        var waits = false
        for _ in 0..<self.hub.queued {
            guard let slot = self.hub.dequeue(), let watcher = self.hub[slot] else { continue }
            guard watcher.cursor >= self.compactRevision else {
                if watcher.isOvertaken { self.hub.enqueue(slot) } else { self.cancelCompacted(slot, watcher, &responses) }
                waits = waits || watcher.isOvertaken
                continue
            }
            if last?.watcher.wantsSame(as: watcher) != true {
                let (response, rows, bytes) = try self.readKey(of: watcher)
                self.counts.historyRows += UInt64(rows)
                budget = (budget.watches - 1, budget.bytes - bytes, budget.work - rows)
                last = (watcher, response.header.revision + 1, response.events.isEmpty ? nil : responses.count)
                if !response.events.isEmpty { responses.append(SharedWatchResponse(response: response, watchIDs: [])) }
            }
            guard let last else { preconditionFailure("a key was read") }
            if let place = last.response { responses[place].watchIDs.append(watcher.id) }
            _ = self.hub.update(slot) { $0.cursor = last.next }
            if last.next > self.revision { self.hub.setState(of: slot, to: .synced) } else { self.hub.enqueue(slot) }
            if min(budget.watches, budget.bytes, budget.work) <= 0 { break }
        }
        return waits
    }

    /// - Returns: A response, whose header has the revision that it is complete up to, and what was read for it.
    private func readKey(of watcher: Watcher) throws(StoreError) -> (WatchResponse, rows: Int, bytes: Int) {
        let key = self.hub.range(of: watcher).start
        var response = WatchResponse(header: self.header)
        response.header.revision = max(watcher.cursor - 1, self.revision)
        var (rows, bytes, current) = (0, 0, Int64(0))
        for id in self.index[key]?.rows(from: watcher.cursor) ?? [ArraySlice<RowID>]().joined() {
            if id.main != current, rows >= Self.responseRevisions || bytes >= Self.responseBytes {
                response.header.revision = id.main - 1
                break
            }
            current = id.main
            rows += 1
            guard watcher.wants(id), self.isKept(id, of: key) else { continue }
            let row = Row(id: id, kv: try self.row(id))
            bytes += row.kv.key.count + row.kv.value.count
            response.events.append(watcher.prevKv ? try self.eventWithPrevious(of: row) : row.event)
        }
        return (response, rows, bytes)
    }
}
