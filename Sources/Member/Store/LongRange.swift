package import EtcdFiles
package import EtcdWire
internal import Platform

/// A range of many keys whose rows any thread can read from a snapshot of the database while the store goes on. A row never
/// changes, and is what the answer holds: its bytes are copied as they are.
package struct LongRange: Sendable {
    package var header: ResponseHeader
    let request: RangeRequest
    let selection: Store.Selection
    /// The snapshot has the rows up to this revision.
    let committed: Int64
    /// The rows after it, in the order of the selection.
    let recent: [[UInt8]]

    /// Keys from which on a range is one. Fewer are decoded and encoded in the time that a snapshot takes.
    static let minimum = 4

    /// Whether ``reader(of:)`` takes less time than waking another thread for it.
    package var isQuickToFind: Bool { self.selection.found.count <= 64 && !self.request.rearranges }

    /// Finds the rows, and filters and sorts them.
    ///
    /// - Parameter snapshot: Taken when the range was. The reader keeps it.
    /// - Parameter pause: Called after every few hundred rows that were found.
    package func reader(of snapshot: BoltReadTransaction, pause: () -> Void = {}) throws(StoreError) -> LongRangeReader {
        let (rows, more) = try self.rows(in: snapshot, pause)
        return LongRangeReader(
            head: RangeResponse(header: self.header).encoded(), rows: rows,
            tail: RangeResponse(more: more, count: Int64(self.selection.count)).encoded())
    }

    /// The same rows as the messages of `KV.RangeStream`, each with its gRPC prefix. Only the last has the header, `more` and
    /// `count`.
    /// - Parameter chunkBytes: The most bytes of rows in a message, unless it has only one.
    package func chunks(
        of snapshot: BoltReadTransaction, chunkBytes: Int, pause: () -> Void = {}
    ) throws(StoreError) -> (reader: LongRangeReader, count: Int) {
        let (rows, more) = try self.rows(in: snapshot, pause)
        let tail = RangeResponse(header: self.header, more: more, count: Int64(self.selection.count)).encoded()
        var chunks = [(row: 0, bytes: 0)]
        for (row, place) in rows.places.enumerated() {
            let count = rows.encodedCount(at: place)
            if row > 0, chunks[chunks.count - 1].bytes + count > chunkBytes { chunks.append((row, 0)) }
            chunks[chunks.count - 1].bytes += count
        }
        chunks[chunks.count - 1].bytes += tail.count
        let separators = chunks.dropFirst().map { (row: $0.row, bytes: Self.prefix(ofChunk: $0.bytes)) }
        let head = Self.prefix(ofChunk: chunks[0].bytes)
        return (LongRangeReader(head: head, rows: rows, tail: tail, separators: separators), chunks.count)
    }

    /// The gRPC prefix, and the tag and length of `RangeStreamResponse`'s only field.
    package static func prefix(ofChunk bytes: Int) -> [UInt8] {
        var (field, rest) = ([0x0A] as [UInt8], bytes)
        while rest >= 0x80 {
            field.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        field.append(UInt8(rest))
        let length = field.count + bytes
        return [0] + [24, 16, 8, 0].map { (shift: Int) in UInt8(truncatingIfNeeded: length >> shift) } + field
    }

    private func rows(in snapshot: BoltReadTransaction, _ pause: () -> Void) throws(StoreError) -> (RangeRows, more: Bool) {
        var rows = try self.find(in: snapshot, pause)
        if self.request.rearranges || self.request.keysOnly { try self.arrange(&rows) }
        let more = rows.places.count > self.request.maxKeys
        if more { rows.places.removeSubrange(self.request.maxKeys...) }
        try rows.checkUndisturbed()
        return (rows, more)
    }

    /// The answer as a client would decode it.
    package func response(from snapshot: BoltReadTransaction) throws -> RangeResponse {
        var reader = try self.reader(of: snapshot)
        return try RangeResponse(decoding: reader.take(reader.left))
    }

    private func find(in snapshot: BoltReadTransaction, _ pause: () -> Void) throws(StoreError) -> RangeRows {
        let ids = self.selection.found
        var keys: [UInt8] = []
        keys.reserveCapacity(ids.count * RowID.putBytes)
        for id in ids where id.main <= self.committed {
            id.withBytes { key in unsafe key.withUnsafeBytes { unsafe keys.append(contentsOf: $0) } }
        }
        var stored: [BoltValuePlace] = []
        stored.reserveCapacity(ids.count)
        let sent = self.request.keysOnly ? 0 : self.request.maxKeys
        do throws(BoltError) {
            // Not there before the first commit, when all rows are recent.
            try snapshot.bucket(Array(Bucket.key.rawValue.utf8))?.forEachPlace(of: keys, width: RowID.putBytes) { place in
                guard let place else { return }
                if stored.count < sent { snapshot.load(place) }
                stored.append(place)
                if stored.count % 256 == 0 { pause() }
            }
            guard stored.count + self.recent.count == ids.count else {
                throw snapshot.error("a row of the key index is missing")
            }
        } catch {
            throw .fatal(error.description)
        }
        var recent = 0
        let places = ids.indices.map { place -> RangeRows.Place in
            guard ids[place].main > self.committed else { return .stored(stored[place - recent]) }
            recent += 1
            return .own(recent - 1)
        }
        return RangeRows(snapshot: snapshot, places: places, own: self.recent)
    }

    private func arrange(_ rows: inout RangeRows) throws(StoreError) {
        var kvs: [KeyValue] = []
        kvs.reserveCapacity(rows.places.count)
        for (id, place) in zip(self.selection.found, rows.places) {
            var kv: KeyValue?
            rows.withBytes(at: place) { kv = self.decode($0, of: id) }
            guard let kv else { throw .damaged(.key, id.bytes, "has a value that is not a KeyValue") }
            kvs.append(kv)
        }
        let order = self.request.arrange(kvs)
        guard self.request.keysOnly else { return rows.places = order.map { rows.places[$0] } }
        rows.own = order.map { place in
            kvs[place].value = []
            return kvs[place].encoded()
        }
        rows.places = order.indices.map { .own($0) }
    }

    /// With its value only where rows are sorted by it.
    private func decode(_ row: RawSpan, of id: RowID) -> KeyValue? {
        if self.request.sortTarget == .value { return try? KeyValue(decoding: [UInt8](bytesOf: row)) }
        return RowFields(row).map {
            KeyValue(key: $0.key, createRevision: $0.createRevision, modRevision: id.main, version: $0.version, lease: $0.lease)
        }
    }
}

extension Store {
    /// What a range comes to.
    package enum RangeAnswer: Sendable {
        case response(RangeResponse)
        case long(LongRange)
    }

    /// Answers a range, or says which rows it has where they are many.
    ///
    /// - Parameter committed: The revision up to which a snapshot of the database has all rows.
    package func range(_ request: RangeRequest, committed: Int64) throws(StoreError) -> RangeAnswer {
        guard !request.key.isEmpty else { throw .emptyKey }
        let selection = try self.select(request)
        guard selection.found.count >= LongRange.minimum else {
            var response = try self.response(to: request, selection)
            response.header = self.header
            return .response(response)
        }
        return .long(try self.longRange(request, selection, self.header, committed: committed))
    }

    func longRange(
        _ request: RangeRequest, _ selection: Selection, _ header: ResponseHeader, committed: Int64
    ) throws(StoreError) -> LongRange {
        var recent: [[UInt8]] = []
        for id in selection.found where id.main > committed { recent.append(try self.bytes(of: id)) }
        return LongRange(header: header, request: request, selection: selection, committed: committed, recent: recent)
    }
}
