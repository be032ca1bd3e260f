internal import BackupAccess
internal import Backups
internal import ClusterState
internal import ControllerRuntime
internal import Platform
internal import Resources

extension SiteWorker {
    /// How often a record that was written is looked at again, and one that could not be written is tried again.
    private static var recheckInterval: (written: Duration, failed: Duration) { (.seconds(600), .seconds(10)) }

    /// Writes the site's record to its first store, and then to the copies. Without a record in the status, it only reads.
    /// - Parameter isAwaited: Whether a rule is waiting for the result.
    func storeRecord(
        of cluster: EtcdCluster, _ paths: ClusterPaths, after last: StoredSiteRecord?, isAwaited: Bool
    ) async -> StoredSiteRecord {
        let (status, now) = (cluster.status, self.stores.clock.now())
        if let last, last.wanted == status.site, last.paths == paths.storePaths, now >= last.checkedAt {
            let interval = Self.recheckInterval
            if now - last.checkedAt < (last.failures.isEmpty ? interval.written : isAwaited ? .zero : interval.failed) {
                return last
            }
        }
        var result = StoredSiteRecord(wanted: status.site, paths: paths.storePaths, checkedAt: now)
        for (store, owner) in Self.ownStores(paths) {
            let isFirst = store == paths.backups
            // The first store is what a site resumes from, so no copy may be ahead of it.
            guard isFirst || result.isWritten else { break }
            do {
                try Task.checkCancellation()
                let stored = try await blocking { () -> SiteRecord? in
                    let (files, metadata) = (try self.stores.files(of: store), cluster.metadata)
                    guard let record = status.site else {
                        let name = SiteRecordFile.name(of: metadata.name)
                        return try SiteRecordFile.read(name, in: files, namespace: metadata.namespace)
                    }
                    return try SiteRecordFile.write(record, of: metadata, to: files) {
                        // Only a site with a cluster has claimed its stores, by which an empty mount point is recognized.
                        guard status.clusterID != nil, status.standby == nil, record.role != .promoting else { return }
                        try owner.boundWriter.requireOwnership(of: files, isClaimRequired: true)
                    }
                }
                if isFirst { result.record = stored }
            } catch {
                result.failures[store.path] = "\(error)"
            }
        }
        return result
    }

    /// Reads the other site's record, and then the latest point of its store if that is needed. In this order, the point is at
    /// least as new as a handover.
    /// - Parameter last: The result of the last round.
    func readSource(
        _ store: BackupLocation, of cluster: EtcdCluster, _ paths: ClusterPaths, _ observed: ObservedCluster,
        after last: StoreHead?
    ) async -> StoreHead {
        let last = last?.path == store.path ? last : nil
        var head = StoreHead(path: store.path)
        let found: (name: String, record: SiteRecord)?
        do {
            found = try await blocking {
                let files = try self.stores.files(of: store)
                let own = SiteRecordFile.name(of: cluster.metadata.name)
                let known = last?.siteFile ?? own
                if let record = try SiteRecordFile.read(known, in: files) { return (known, record) }
                guard let name = try? SiteRecordFile.find(for: cluster.metadata.name, in: files), name != known else {
                    return nil
                }
                return try SiteRecordFile.read(name, in: files).map { (name, $0) }
            }
        } catch {
            head.failure = "\(error)"
            return head
        }
        if cluster.status.standby != nil || found?.record.role != .standby {
            head = await self.readHead(of: store, paths, identityIDs: observed.identityIDs ?? []).head
        }
        // A store may be shared with other clusters.
        if let found, head.snapshots.last.map({ SiteRecordFile.name(of: $0.labels.cluster) == found.name }) != false {
            (head.siteFile, head.site) = found
        }
        head.ownClusterID = cluster.status.standby == nil ? cluster.status.clusterID : nil
        if let last, head.ownClusterID != nil, last.ownClusterID == head.ownClusterID {
            let hasAdvanced = last.time.flatMap { before in head.time.map { $0 > before } } ?? false
            head.advancedAt = hasAdvanced ? self.stores.clock.now() : last.advancedAt
        }
        return head
    }
}
