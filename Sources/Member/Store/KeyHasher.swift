package import EtcdFiles
package import EtcdWire
internal import Platform

/// What the hash of a store's keys depends on besides their rows, as it was at one time. With a snapshot of the database of
/// that time any thread can work the hash out while the store goes on: of a large one that takes seconds.
///
/// The hash is the CRC-32C over the rows of etcd's `key` bucket up to a revision, so that members of any version agree. Rows
/// that a compaction drops do not count, whether or not they are gone by now. Of the rows that a compaction reached, only
/// those count that a compaction at the hashed revision would leave; and a tombstone of the compacted revision never does,
/// because older versions do not keep it.
package struct KeyHasher: Sendable {
    typealias Visit = (_ key: RawSpan, _ value: RawSpan) throws(StoreError) -> Bool

    let header: ResponseHeader
    let index: SortedMap<Key, History>
    let compacted: Int64
    /// Less than nothing for no rows at all.
    let revision: Int64

    /// - Parameter snapshot: Of the database, with all that the store had applied.
    package func hash(_ snapshot: BoltReadTransaction) throws(StoreError) -> HashKVResponse {
        try self.hash { (end, visit) throws(StoreError) in
            var failure: StoreError?
            do throws(BoltError) {
                try snapshot.forEach(in: Array(Bucket.key.rawValue.utf8), to: end) { (key, value) throws(BoltError) in
                    do throws(StoreError) { return try visit(key, value) } catch {
                        failure = error
                        return false
                    }
                }
                try snapshot.checkUndisturbed()
            } catch {
                throw .fatal(error.description)
            }
            if let failure { throw failure }
        }
    }

    /// - Parameter rows: Goes over the rows before a key, in order.
    func hash(
        _ rows: (_ end: [UInt8], _ visit: Visit) throws(StoreError) -> Void
    ) throws(StoreError) -> HashKVResponse {
        let name = CRC32C.checksum(Array("key".utf8))
        guard self.revision >= 0 else {
            return HashKVResponse(header: self.header, hash: name, compactRevision: self.compacted)
        }
        var keepsAny = false
        if self.compacted > 0 {
            self.index.forEach { _, history in
                // etcd misses a key that one transaction deleted and put again at this revision.
                let latest = history.rows(from: self.revision).prefix { $0.main == self.revision }
                keepsAny = history.at(self.revision) != nil && !latest.contains(where: \.isTombstone)
                return !keepsAny
            }
        }
        // Where a compaction at the hashed revision would leave nothing, all that the last one left counts.
        let keptAt = keepsAny ? self.revision : self.compacted
        var hash = name
        try rows(RowID.start(of: self.revision + 1)) { (key, value) throws(StoreError) in
            guard let id = RowID(key) else { throw .damaged(.key, [UInt8](bytesOf: key), "is no revision") }
            if id.main <= self.compacted {
                if id.isTombstone, id.main == self.compacted { return true }
                guard let fields = RowFields(value) else {
                    throw .damaged(.key, id.bytes, "has a value that is not a KeyValue")
                }
                guard self.index[Key(fields.key)]?.at(keptAt) == id else { return true }
            }
            hash = CRC32C.checksum(value, continuing: CRC32C.checksum(key, continuing: hash))
            return true
        }
        return HashKVResponse(header: self.header, hash: hash, compactRevision: self.compacted, hashRevision: self.revision)
    }
}
