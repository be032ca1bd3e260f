internal import CPlatform
internal import Platform
internal import Synchronization

/// What a database held when one transaction had been committed. It stays so until it is closed, or goes away; it may be read
/// from any thread meanwhile, whatever is written.
package final class BoltReadTransaction: Sendable {
    let source: PageSource
    let meta: BoltMeta
    private let readers: ReaderTable
    private let isClosed = Atomic(false)

    init(_ source: PageSource, _ meta: BoltMeta, _ readers: ReaderTable) {
        self.source = source
        self.meta = meta
        self.readers = readers
        readers.begin(meta.transactionID)
    }

    deinit {
        self.close()
    }

    /// Lets the pages it sees be used again. Closing twice does nothing; reading afterwards stops the program.
    package func close() {
        if !self.isClosed.exchange(true, ordering: .relaxed) { self.readers.end(self.meta.transactionID) }
    }

    @inline(__always)
    func checkOpen() {
        precondition(!self.isClosed.load(ordering: .relaxed), "a snapshot is read before it is closed")
    }

    /// The number of the transaction.
    var transactionID: UInt64 { self.meta.transactionID }

    // MARK: Buckets

    /// The bucket that holds all others.
    package var root: BoltReadBucket {
        BoltReadBucket(
            self, BucketContent(root: .page(self.meta.root, referredFrom: 0), sequence: self.meta.sequence))
    }

    /// A bucket at the top; nil where there is none of that name.
    package func bucket(_ name: [UInt8]) throws(BoltError) -> BoltReadBucket? {
        try self.root.bucket(name)
    }

    /// The names of the buckets at the top, in order.
    package func bucketNames() throws(BoltError) -> [[UInt8]] {
        try self.root.bucketNames()
    }

    /// A copy of a key's value; nil where there is no such key or bucket.
    package func value(_ key: [UInt8], in bucket: [UInt8]) throws(BoltError) -> [UInt8]? {
        try self.root.bucket(bucket)?.value(key)
    }

    /// As ``BoltReadBucket/forEach(from:to:_:)``; nothing where there is no such bucket.
    package func forEach(
        in bucket: [UInt8], from start: [UInt8] = [], to end: [UInt8]? = nil,
        _ body: (_ key: RawSpan, _ value: RawSpan) throws(BoltError) -> Bool
    ) throws(BoltError) {
        try self.root.bucket(bucket)?.forEach(from: start, to: end, body)
    }

    /// Lends a value's bytes. Those are what the snapshot shows only if ``checkUndisturbed()`` does not throw later.
    ///
    /// - Parameter value: Found in this snapshot.
    package func withBytes(of value: BoltValuePlace, _ body: (RawSpan) -> Void) {
        self.checkOpen()
        let start = Int(value.offset)
        let bytes = unsafe UnsafeRawBufferPointer(rebasing: self.source.mapping.bytes[start..<(start + value.count)])
        unsafe body(bytes.bytes)
    }

    /// Waits until a value that was just found is in memory, so that who reads it next does not wait for the disk.
    package func load(_ value: BoltValuePlace) {
        self.checkOpen()
        // The search has read the page on which its key ends.
        for offset in stride(from: (Int(value.offset) + 4095) & ~4095, to: Int(value.offset) + value.count, by: 4096) {
            unsafe quorate_touch(self.source.mapping.bytes.baseAddress! + offset)
        }
    }

    /// Announces that a value is read soon. The processor finds the rest of a long one by itself.
    package func prefetch(_ value: BoltValuePlace) {
        let start = unsafe self.source.mapping.bytes.baseAddress! + Int(value.offset)
        for offset in stride(from: 0, to: min(value.count, 2048), by: 64) { unsafe quorate_prefetch(start + offset) }
    }

    // MARK: The image

    /// Bytes of the file that holds this state alone, as etcd's snapshots do: its pages, with both meta pages naming them.
    package var imageBytes: Int64 { Int64(self.meta.highWaterMark) * Int64(self.meta.pageSize) }

    /// Makes sure that what was read up to now is what the transaction shows. To be called after reading on a thread other
    /// than the database's owner's, who may have closed it meanwhile.
    package func checkUndisturbed() throws(BoltError) {
        guard self.readers.isRevoked else { return }
        throw BoltError(file: self.source.file, offset: 0, what: "the database was closed while a snapshot of it was read")
    }

    /// An error of this file.
    package func error(_ what: String) -> BoltError { BoltError(file: self.source.file, offset: 0, what: what) }

    /// A part of that file; shorter only at its end.
    ///
    /// - Throws: When the database has been closed.
    package func image(at offset: Int64, count: Int) throws(BoltError) -> [UInt8] {
        self.checkOpen()
        let start = max(0, min(offset, self.imageBytes))
        let end = start + min(Int64(max(0, count)), self.imageBytes - start)
        let metas = Int64(2 * self.meta.pageSize)
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Int(end - start))
        if start < metas {
            var older = self.meta
            older.transactionID = self.meta.transactionID &- 1
            bytes += (self.meta.encoded(id: 0) + older.encoded(id: 1))[Int(start)..<Int(min(end, metas))]
        }
        if end > metas {
            unsafe bytes.append(contentsOf: self.source.mapping.bytes[Int(max(start, metas))..<Int(end)])
        }
        try self.checkUndisturbed()
        return bytes
    }
}

/// Where a value stands in its file: to know its length before it is read, and to read it in parts.
package struct BoltValuePlace: Sendable {
    let offset: Int64
    /// As the file has it; so a place is no larger than need be, where there are many.
    let size: UInt32

    /// Bytes.
    package var count: Int { Int(self.size) }
}

/// A bucket as a snapshot shows it.
package struct BoltReadBucket {
    private let transaction: BoltReadTransaction
    private let content: BucketContent

    init(_ transaction: BoltReadTransaction, _ content: BucketContent) {
        self.transaction = transaction
        self.content = content
    }

    /// A number that stands beside the bucket; etcd does not use it.
    package var sequence: UInt64 { self.content.sequence }

    private var tree: Tree {
        get throws(BoltError) {
            self.transaction.checkOpen()
            let source = self.transaction.source
            switch self.content.root {
            case .page(let id, let referrer):
                return Tree(source: source, root: .page(try source.page(id, referredFrom: referrer)))
            case .inline(let page): return Tree(source: source, root: .page(page))
            }
        }
    }

    /// A copy of a key's value; nil where there is none, or where a bucket has that name.
    package func value(_ key: [UInt8]) throws(BoltError) -> [UInt8]? {
        guard let entry = unsafe try self.tree.entry(key.span.bytes), !entry.isBucket else { return nil }
        return entry.value
    }

    /// Tells, key by key, where its value stands; nil where there is none. See ``BoltReadTransaction/withBytes(of:_:)``.
    ///
    /// - Parameter keys: One after the other, `width` bytes each.
    package func forEachPlace(of keys: [UInt8], width: Int, _ body: (BoltValuePlace?) -> Void) throws(BoltError) {
        unsafe try self.tree.forEachPlace(of: keys.span.bytes, width: width, body)
    }

    /// Goes over the keys from `start` on and before `end`, in order, buckets left out, until `body` returns false.
    package func forEach(
        from start: [UInt8] = [], to end: [UInt8]? = nil,
        _ body: (_ key: RawSpan, _ value: RawSpan) throws(BoltError) -> Bool
    ) throws(BoltError) {
        try self.tree.forEach(from: start, to: end) { (key, value, isBucket) throws(BoltError) in
            isBucket ? true : try body(key, value)
        }
    }

    /// The last key, buckets left out; nil where there is none.
    package func lastKey() throws(BoltError) -> [UInt8]? {
        try self.tree.lastKey()
    }

    /// Goes over keys and the names of buckets alike.
    func forEachElement(
        _ body: (_ key: RawSpan, _ value: RawSpan, _ isBucket: Bool) throws(BoltError) -> Bool
    ) throws(BoltError) {
        try self.tree.forEach(from: [], to: nil, body)
    }

    /// The names of the buckets within, in order.
    package func bucketNames() throws(BoltError) -> [[UInt8]] {
        var names: [[UInt8]] = []
        try self.tree.forEach(from: [], to: nil) { (name, _, isBucket) throws(BoltError) in
            if isBucket { names.append([UInt8](copying: name)) }
            return true
        }
        return names
    }

    /// The bucket of this name within this one; nil where there is none.
    package func bucket(_ name: [UInt8]) throws(BoltError) -> BoltReadBucket? {
        let tree = try self.tree
        let (leaf, index, isExact) = unsafe try tree.seek(name.span.bytes)
        guard isExact else { return nil }
        guard case .page(let page) = leaf else { preconditionFailure("a snapshot has pages alone") }
        let element = try page.leaf(index, tree.source)
        guard element.isBucket else {
            throw tree.source.error(
                at: page.offset + Int64(element.start), "\"\(text(name))\" is a key, not a bucket")
        }
        let content = unsafe try BucketContent(page.value(element), at: page.valueOffset(element), tree.source)
        return BoltReadBucket(self.transaction, content)
    }
}
