package import EtcdFiles

/// Work for another thread while the store goes on: a copy of its database without free pages, or what such a copy lacks.
/// etcd stops a member for as long as the whole of it takes.
package struct DefragmentationStep: Sendable {
    let step: BoltCopyStep
    /// Bytes that the copy needs, and the log meanwhile.
    let neededBytes: Int64

    /// - Parameter freeBytes: What the disk has left; nil where that is not known.
    /// - Throws: When the disk failed or has no room, or the database was closed. Then no copy is left.
    package func run(freeBytes: Int64? = nil) throws(StoreError) -> BoltCopy {
        // A disk filled by the copy would end the member at the next write of its log.
        if self.step.isFirst, let freeBytes, freeBytes < self.neededBytes {
            throw .notDefragmented(
                "a copy of it and the log need \(self.neededBytes >> 20) MiB, and the disk has \(freeBytes >> 20) free")
        }
        do throws(BoltError) { return try self.step.run() } catch { throw .notDefragmented(error) }
    }
}

/// What was changed while a database is copied.
struct ChangedKeys {
    private(set) var keys: [(bucket: Bucket, key: [UInt8])] = []
    private(set) var bytes = 0
    /// How often a copy was brought up to date.
    var rounds = 0

    mutating func note(_ key: [UInt8], _ bytes: Int, in bucket: Bucket) {
        self.keys.append((bucket, key))
        self.bytes += bytes
    }

    /// Whether so little was changed that the store can wait for it to be copied. After some rounds it has to.
    var isShort: Bool { self.keys.count <= 1000 && self.bytes <= 1 << 20 || self.rounds > 10 }

    var names: [BoltCopy.Key] { self.keys.map { BoltCopy.Key(bucket: Array($0.bucket.rawValue.utf8), key: $0.key) } }
}

extension BoltBackend {
    /// Commits, and begins to rewrite the file without its free pages.
    ///
    /// - Returns: What another thread is to do; then ``continueDefragmentation(_:)`` is called.
    package func beginDefragmentation() throws(StoreError) -> DefragmentationStep {
        try self.step(nil)
    }

    /// - Returns: What is to be done next; nil when the copy has taken the file's place.
    package func continueDefragmentation(_ copy: BoltCopy) throws(StoreError) -> DefragmentationStep? {
        guard let changed = self.changed, changed.isShort else { return try self.step(copy) }
        try self.replace(with: copy, changed.names)
        return nil
    }

    /// Whether what is changed is noted for a copy.
    package var isDefragmenting: Bool { self.changed != nil }

    package func endDefragmentation() { self.changed = nil }
}

extension StoreError {
    /// The database goes on as it was.
    static func notDefragmented(_ why: some CustomStringConvertible) -> StoreError {
        StoreError(code: 14, message: "the database was not defragmented, and goes on as it was: \(why)")
    }
}
