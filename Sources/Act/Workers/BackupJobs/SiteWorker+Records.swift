internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import StateStore

private struct AliasOfSource: Error, CustomStringConvertible {
    let store: String
    let source: String

    var description: String {
        "\(self.store) is the store in spec.standby, \(self.source), under another name. Give each site a volume or a bucket "
            + "of its own"
    }
}

extension SiteWorker {
    /// Writes the site's record to its first store, and then to the copies. Without a record in the status, it only reads.
    func store(_ wanted: StoredSiteRecord, of cluster: EtcdCluster, _ paths: ClusterPaths) async -> StoredSiteRecord {
        let status = cluster.status
        var result = wanted
        var permitted = status.site == nil ? nil : paths.standbySource
        if let path = permitted?.path, await self.stores.refusal(toRead: path, as: .standby, for: cluster) != nil {
            permitted = nil
        }
        let source = permitted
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
                        if status.clusterID != nil, status.standby == nil, record.role != .promoting {
                            try owner.boundWriter.requireOwnership(of: files, isClaimRequired: true)
                        }
                        if let source { try self.requireSeparation(of: files, from: source, for: record, of: metadata) }
                    }
                }
                if isFirst { result.record = stored }
            } catch {
                result.failures[store.path] = "\(error)"
                if error is AliasOfSource { result.aliasOfSource = store.path }
            }
        }
        return result
    }

    /// Keeps a site's first record from replacing the other site's, in a store that is the source under a second name. A source
    /// that cannot be read does not delay a record: it may be lost. Blocks.
    private func requireSeparation(
        of files: any BackupFiles, from source: BackupLocation, for record: SiteRecord, of cluster: ObjectMeta
    ) throws {
        guard try SiteRecordFile.read(SiteRecordFile.name(of: cluster.name), in: files)?.id != record.id else { return }
        let isSame = try files.probe(by: cluster.uid, at: self.stores.clock.now()) { name, token in
            (try? self.stores.files(of: source).readIfPresent(name, limit: token.count)) == token
        }
        if isSame { throw AliasOfSource(store: files.uri, source: source.path) }
    }

    /// Reads the other site's record, and then the latest point of its store if that is needed. In this order, the point is at
    /// least as new as a handover.
    /// - Parameters:
    ///   - last: The result of the last round.
    ///   - isAwaited: Whether a rule needs the latest point as it is now.
    func readSource(
        _ store: BackupLocation, of cluster: EtcdCluster, _ paths: ClusterPaths, _ observed: ObservedCluster,
        after last: StoreHead?, isAwaited: Bool
    ) async -> StoreHead {
        let (last, now) = (last?.path == store.path ? last : nil, self.stores.clock.now())
        var head = StoreHead(path: store.path)
        head.failure = await self.stores.refusal(toRead: store.path, as: .standby, for: cluster)?.message
        guard head.failure == nil else { return head }
        let found: (name: String, record: SiteRecord)?
        var listed: [BackupFile] = []
        do {
            if cluster.status.standby != nil, let maxLag = cluster.spec.standby?.maxLag {
                listed = try await blocking { try self.stores.files(of: store).entries("").filter(Self.affectsPlan) }
                if !isAwaited, let last, last.files == listed,
                    var followed = last.following(observed.replica, at: now, maxLag: maxLag)
                {
                    followed.archive = try? await self.updated(last.archive, in: store, at: now)
                    if followed.archive?.names == last.archive?.names { return followed }
                }
            }
            found = try await blocking {
                // Without its store, the other site would seem never to have been promoted. A standby needs its backups anyway.
                if cluster.status.standby == nil { try paths.directory(of: store)?.requirePresence(on: self.stores.disk) }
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
        (head.plannedAt, head.files) = (now, listed)
        // If this listing fails, the next round makes it, and then plans again.
        if cluster.status.standby != nil, let archive = try? await self.updated(head.archive, in: store, at: now) {
            head.archive = archive
        }
        head.ownClusterID = cluster.status.standby == nil ? cluster.status.clusterID : nil
        if let last, head.ownClusterID != nil, last.ownClusterID == head.ownClusterID {
            let hasAdvanced = last.time.flatMap { before in head.time.map { $0 > before } } ?? false
            head.advancedAt = hasAdvanced ? self.stores.clock.now() : last.advancedAt
        }
        return head
    }

    /// Lists the WAL files again if the last listing is a minute old.
    private func updated(
        _ last: SourceWALListing?, in store: BackupLocation, at now: Timestamp
    ) async throws -> SourceWALListing? {
        guard let last, last.listedAt.map({ now - $0 >= .seconds(60) }) ?? true else { return last }
        return try await blocking { try last.updated(from: self.stores.files(of: store), at: now) }
    }

    private static func affectsPlan(_ file: BackupFile) -> Bool {
        !file.name.hasPrefix(".")
            || [SnapshotListing.sitePrefix, HibernationRecord.prefix].contains(where: file.name.hasPrefix)
    }
}

extension StoreHead {
    /// The head as far as the replica has read since, which costs no request. Nil if a plan is due: soon while something is
    /// wrong, and before the lag is reported, because the replica may be what lags.
    fileprivate func following(_ replica: ReplicaStatus?, at now: Timestamp, maxLag: Duration) -> StoreHead? {
        guard let plannedAt, plannedAt <= now, self.failure == nil, self.missingIdentities.isEmpty else { return nil }
        var head = self
        // The replica may have read a piece before the store lost it.
        if !self.isCutShort, let replica, replica.timelineID == self.snapshots.last?.labels.clusterID,
            let time = replica.sourceTime, time > self.time ?? time
        {
            (head.time, head.idleAllowance) = (time, .zero)
        }
        let isLate = head.lag(at: now).map { $0 > maxLag / 2 + head.idleAllowance } ?? true
        let awaitsLastWrite = self.site?.role == .handedOver && self.site?.handover?.end != nil && self.record == nil
        let isWell = !isLate && !awaitsLastWrite && self.refusal == nil && self.newTimelineID == nil
        return now - plannedAt < (isWell ? .seconds(1800) : min(.seconds(60), maxLag / 10)) ? head : nil
    }
}
