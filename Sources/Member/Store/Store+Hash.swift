package import EtcdWire
internal import Platform

extension Store {
    /// The hash of the keys at a revision; see ``KeyHasher``.
    package func hashKV(_ request: HashKVRequest) throws(StoreError) -> HashKVResponse {
        try self.keyHasher(request).hash { (end, visit) throws(StoreError) in
            try self.backend.forEach(in: .key, from: [], to: end, visit)
        }
    }

    /// The same, to be worked out elsewhere.
    package func keyHasher(_ request: HashKVRequest) throws(StoreError) -> KeyHasher {
        let revision = request.revision == 0 ? self.revision : request.revision
        guard revision < 0 || revision >= self.compactRevision else { throw .compacted }
        guard revision <= self.revision else { throw .futureRevision }
        return KeyHasher(header: self.header, index: self.index, compacted: self.compactRevision, revision: revision)
    }

    /// CRC-32C over all rows of all buckets, their names included, but for how far the log is applied and which release the
    /// rows are of: what etcd's `Hash` gives. Members of one release agree on it when they have applied and compacted the same.
    package func hash() throws(StoreError) -> UInt32 {
        var hash: UInt32 = 0
        for bucket in Bucket.allCases.sorted(by: { $0.rawValue < $1.rawValue }) {
            hash = CRC32C.checksum(Array(bucket.rawValue.utf8), continuing: hash)
            try self.backend.forEach(in: bucket, from: [], to: nil) { (key, value) throws(StoreError) in
                if bucket == .meta {
                    let name = [UInt8](bytesOf: key)
                    if [Meta.consistentIndex, Meta.term, Meta.storageVersion].contains(name) { return true }
                }
                hash = CRC32C.checksum(value, continuing: CRC32C.checksum(key, continuing: hash))
                return true
            }
        }
        return hash
    }
}
