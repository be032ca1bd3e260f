package import EtcdWire

extension Store {
    /// Writes the next revision from the watch events that another cluster reported for it. The rows, and so HashKV, are the
    /// same as there. Permissions and alarms do not apply, because that cluster has accepted the write.
    ///
    /// A watch reports no grant or revocation, so a lease is created with its first key and removed with its last.
    ///
    /// - Parameters:
    ///   - leases: The leases of the events.
    ///   - compactRevision: History that the cluster had compacted before this revision.
    /// - Throws: A fatal error if the events do not continue this store's history. The store must not be committed then.
    package mutating func replay(_ events: [WatchEvent], leases: [LeaseRecord], compactRevision: Int64) throws(StoreError) {
        let mismatch = StoreError.fatal("the next archived revision does not continue revision \(self.revision)")
        guard !events.isEmpty, compactRevision <= self.revision else { throw mismatch }
        if compactRevision > max(0, self.compactRevision) { _ = try self.compact(CompactionRequest(revision: compactRevision)) }
        for lease in leases where self.leases.read(lease.id, { _ in true }) == nil {
            _ = try self.leaseGrant(LeaseGrantRequest(ttl: lease.ttl, id: lease.id), uptime: .zero)
        }
        var detached: [Int64] = []
        for event in events {
            let (kv, key) = (event.kv, Key(event.kv.key))
            let previous = self.index.read(key) { $0.current } ?? nil
            if let lease = previous?.lease, lease != 0, lease != kv.lease { detached.append(lease) }
            if event.type == .put {
                _ = try self.putWithinWrite(PutRequest(key: kv.key, value: kv.value, lease: kv.lease))
                guard self.written.last?.kv == kv else { throw mismatch }
            } else {
                guard previous != nil, kv.modRevision == self.revision + 1 else { throw mismatch }
                try self.delete(key)
            }
        }
        try self.endWrite()
        for id in detached where self.leases.read(id, { $0.keys.isEmpty }) == true {
            _ = try self.leaseRevoke(LeaseRevokeRequest(id: id))
        }
    }
}
