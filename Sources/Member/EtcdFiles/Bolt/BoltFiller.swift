/// Puts many keys into a database that nobody else uses yet, in transactions of bounded size.
final class BoltFiller {
    /// Bytes of keys and values held in memory at a time, about.
    private static let transactionBytes = 4 << 20

    private let database: BoltDatabase
    private let transactionKeys: Int
    private let didCommit: () throws(BoltError) -> Void
    private var transaction: BoltWriteTransaction?
    /// The bucket written to last, in this transaction, and its names from the outermost on.
    private var bucket: (path: [[UInt8]], bucket: BoltWriteBucket)?
    private var keys = 0
    private var bytes = 0

    init(_ database: BoltDatabase, transactionKeys: Int, didCommit: @escaping () throws(BoltError) -> Void) {
        self.database = database
        self.transactionKeys = max(1, transactionKeys)
        self.didCommit = didCommit
    }

    /// Commits what `fill` puts. If it throws, the last of that is left out.
    func run(_ fill: () throws(BoltError) -> Void) throws(BoltError) {
        do {
            try fill()
            try self.commit()
        } catch {
            self.bucket = nil
            if let transaction = self.transaction, transaction.isOpen { transaction.rollback() }
            self.transaction = nil
            throw error
        }
    }

    /// Creates a bucket, and those that it is in.
    /// - Parameter path: Their names, from the outermost on.
    func createBucket(_ path: [[UInt8]], sequence: UInt64) throws(BoltError) {
        guard path.count <= BoltFile.maximumNesting else {
            throw BoltError(file: self.database.path, offset: 0, what: "buckets are nested too deep to be copied")
        }
        try self.open(path).setSequence(sequence)
    }

    func put(_ key: RawSpan, _ value: RawSpan, in path: [[UInt8]]) throws(BoltError) {
        try self.open(path).put(key, value)
        try self.count(key.byteCount + value.byteCount)
    }

    func remove(_ key: [UInt8], in path: [[UInt8]]) throws(BoltError) {
        try self.open(path).remove(key)
        try self.count(key.count)
    }

    private func commit() throws(BoltError) {
        self.bucket = nil
        try self.transaction?.commit()
        self.transaction = nil
        try self.didCommit()
    }

    private func count(_ bytes: Int) throws(BoltError) {
        self.keys += 1
        self.bytes += bytes
        guard self.keys >= self.transactionKeys || self.bytes >= Self.transactionBytes else { return }
        try self.commit()
        self.keys = 0
        self.bytes = 0
    }

    private func open(_ path: [[UInt8]]) throws(BoltError) -> BoltWriteBucket {
        if let bucket = self.bucket, bucket.path == path { return bucket.bucket }
        let isNext = self.transaction == nil && !path.isEmpty
        let transaction: BoltWriteTransaction
        if let open = self.transaction { transaction = open } else { transaction = try self.database.begin() }
        self.transaction = transaction
        var bucket = transaction.root
        for name in path { bucket = try bucket.createBucketIfMissing(name) }
        // A bucket that has filled one transaction is likely to fill the next.
        if isNext { bucket.expectedAppendBytes = Self.transactionBytes + Self.transactionBytes / 8 }
        self.bucket = (path, bucket)
        return bucket
    }
}
