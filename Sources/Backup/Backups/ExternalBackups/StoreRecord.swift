internal import Platform

/// What a store's `.owners.json` says about one external cluster: which cluster is current, which controller writes its
/// backups, and the restores that led to it. Every function that takes files blocks.
package struct StoreRecord: Sendable, Hashable {
    /// How a running cluster relates to the one whose backups the store has.
    package enum Standing: Sendable, Hashable {
        /// The store does not say whose backups it has.
        case unclaimed
        case current
        /// A pending restore has produced it, so it becomes the current cluster.
        case restored
        /// A restore has replaced it.
        case replaced
        /// It has the current cluster's data, from a restore that this store does not know or that was abandoned.
        case copy
        case foreign
    }

    /// How many restores are kept. The record is read before every upload.
    private static let maxRestores = 16

    /// Nil until a controller of this version has written to the store.
    package internal(set) var storeID: String?
    /// The only cluster that may write. If an earlier version wrote the store, only its cluster ID is known.
    package internal(set) var current: ClusterFingerprint?
    package internal(set) var lease: WriterLease?
    /// Oldest first.
    package internal(set) var restores: [RecordedRestore] = []
    /// The hosts that stand by, or did so recently.
    package internal(set) var passiveHosts: [PassiveHost] = []
    /// Of the hosts that cannot stand by.
    var reports: [HostReport] = []

    package init(current: ClusterFingerprint? = nil, lease: WriterLease? = nil, restores: [RecordedRestore] = []) {
        self.current = current
        self.lease = lease
        self.restores = restores
    }

    package var pendingRestore: RecordedRestore? { self.restores.last { $0.state == .pending } }

    package func standing(of cluster: ClusterFingerprint) -> Standing {
        let id = cluster.clusterID
        if self.current?.matches(cluster) == true { return .current }
        // A restore may go back to before the current CAs or UID.
        if self.pendingRestore?.clusterID == id { return .restored }
        guard let origin = self.current?.origin(comparedWith: cluster) else { return .unclaimed }
        if origin == .different { return .foreign }
        if self.restores.contains(where: { $0.replacedClusterID == id }) { return .replaced }
        return origin == .same || self.restores.contains { $0.clusterID == id } ? .copy : .foreign
    }

    /// Records the cluster that the writer sees. If that is not the current one, it becomes the next in the lineage.
    mutating func makeCurrent(_ seen: ClusterFingerprint, on host: String) {
        if self.current?.matches(seen.ignoringAuthorities) == true {
            self.current?.merge(seen)
            return
        }
        if let current, self.pendingRestore?.clusterID != seen.clusterID {
            self.append(RecordedRestore(clusterID: seen.clusterID, replacedClusterID: current.clusterID, host: host))
        }
        if self.pendingRestore?.clusterID == seen.clusterID { self.endPendingRestore(as: .completed) }
        self.current = seen
    }

    mutating func endPendingRestore(as state: RecordedRestore.State) {
        for index in self.restores.indices where self.restores[index].state == .pending { self.restores[index].state = state }
    }

    private mutating func append(_ restore: RecordedRestore) {
        self.endPendingRestore(as: .abandoned)
        self.restores = Array((self.restores + [restore]).suffix(Self.maxRestores))
    }
}

// MARK: Reading and writing

extension StoreRecord {
    /// The record is empty if the file is missing or damaged.
    /// - Parameter cluster: `NAMESPACE/NAME`, or the name alone.
    package static func read(of cluster: String, in files: any BackupFiles) throws(BackupError) -> StoreRecord {
        try StoreRecord(of: cluster, in: try StoreOwners(reading: files), files)
    }

    /// Adds a restore to the lineage by compare-and-swap. Does nothing if it is the pending or the current one already.
    /// - Parameter seen: The record on which the decision to restore was based.
    /// - Throws: ``BackupError/Code/conflict`` if another restore was recorded since. Read again, and join that one.
    package static func record(
        _ restore: RecordedRestore, of cluster: String, after seen: StoreRecord, in files: any BackupFiles
    ) throws(BackupError) {
        try StoreOwners.update(in: files) { (owners) throws(BackupError) in
            var record = try StoreRecord(of: cluster, in: owners, files)
            if record.current?.clusterID == restore.clusterID { return false }
            if let pending = record.pendingRestore, pending.clusterID == restore.clusterID,
                pending.replacesRunningCluster || !restore.replacesRunningCluster
            {
                return false
            }
            if let last = record.restores.last, last.clusterID != seen.restores.last?.clusterID {
                throw BackupError(.conflict, "\(last.host) has begun another restore meanwhile, to cluster \(last.clusterID)")
            }
            var restore = restore
            restore.replacedClusterID = restore.replacedClusterID ?? record.current?.clusterID
            record.append(restore)
            record.store(of: cluster, in: &owners)
            return true
        }
    }

    /// Tells a copy which cluster is current, so that a restore from it can check that. A copy has no lease.
    package static func copyLineage(
        of cluster: String, from source: any BackupFiles, to copy: any BackupFiles
    ) throws(BackupError) {
        let original = try self.read(of: cluster, in: source)
        guard let current = original.current else { return }
        try StoreOwners.update(in: copy) { owners in
            guard owners.externalClusters[FileName(cluster).leaf]?["current"].flatMap({ ClusterFingerprint($0) }) != current
            else {
                return false
            }
            StoreRecord(current: current, restores: original.restores).store(of: cluster, in: &owners)
            return true
        }
    }

    init(of cluster: String, in owners: StoreOwners, _ files: any BackupFiles) throws(BackupError) {
        let name = FileName(cluster).leaf
        let node = owners.externalClusters[name]
        self.init(
            current: node?["current"].flatMap { ClusterFingerprint($0) }, lease: node?["lease"].flatMap { WriterLease($0) },
            restores: node?["restores"]?.sequence?.compactMap { RecordedRestore($0) } ?? [])
        self.storeID = owners.storeID
        self.passiveHosts = node?["standbys"]?.sequence?.prefix(PassiveHost.maxCount).compactMap { PassiveHost($0) } ?? []
        let reports = owners.externalClusters[Self.reportsKey(of: name)]?.sequence ?? []
        self.reports = reports.prefix(PassiveHost.maxCount).compactMap { HostReport($0) }
        if self.lease == nil, let lease = try Self.earlierLease(of: name, in: owners, files) {
            self.lease = lease
            self.current = lease.clusterID.map { ClusterFingerprint(clusterID: $0) }
        }
    }

    /// The lease that earlier versions kept in `.lease.NAME.json`, unless the term has passed it. It becomes part of the record
    /// when that is next stored.
    private static func earlierLease(
        of name: String, in owners: StoreOwners, _ files: any BackupFiles
    ) throws(BackupError) -> WriterLease? {
        guard let bytes = try files.readIfPresent(".lease.\(name).json", limit: 1 << 16),
            var lease = (try? Node.read(json: bytes)).flatMap({ WriterLease($0) }),
            lease.owner.term >= owners[lease.owner.uid]?.term ?? 0
        else { return nil }
        // Its holder was to renew it without being asked.
        lease.requestedRenewals = 1
        return lease
    }

    func store(of cluster: String, in owners: inout StoreOwners) {
        var fields = Mapping()
        fields["current"] = self.current?.node
        fields["lease"] = self.lease?.node
        if !self.passiveHosts.isEmpty { fields["standbys"] = .sequence(self.passiveHosts.map(\.node)) }
        fields["restores"] = .sequence(self.restores.map(\.node))
        let name = FileName(cluster).leaf
        owners.externalClusters[name] = .mapping(fields)
        owners.externalClusters[Self.reportsKey(of: name)] =
            self.reports.isEmpty ? nil : Node.sequence(self.reports.map(\.node))
    }

    /// The reports stand beside the cluster's entry, because a writer of version 0.1.0 drops what it does not know in there.
    private static func reportsKey(of name: String) -> String { "\(name)/reports" }
}

// MARK: Whether the writer is alive

extension StoreRecord {
    /// What a command has found out about the current cluster's writer.
    package enum WriterLiveness: Sendable, Hashable {
        /// It has renewed this lease, whose `access` says whether its cluster has a quorum.
        case alive(WriterLease)
        /// There is none, it has shut down, or it did not respond for ``WriterElection/leaseDuration``.
        case stopped
        /// It renews only on request, and none could be made without writing.
        case unknown
    }

    /// Waits for the writer to renew its lease: about 10 s if it is alive, and 30 s if it was lost.
    /// - Parameters:
    ///   - mayWrite: Whether to request a renewal in the record. False for a preview.
    ///   - sleep: Blocks for that long.
    package static func writerLiveness(
        of cluster: String, in files: any BackupFiles, mayWrite: Bool, sleep: (Duration) -> Void
    ) throws(BackupError) -> WriterLiveness {
        var record = StoreRecord()
        try StoreOwners.update(in: files) { (owners) throws(BackupError) in
            record = try StoreRecord(of: cluster, in: owners, files)
            guard mayWrite, let lease = record.lease, !lease.isReleased, lease.requestedRenewals == 0 else { return false }
            record.lease?.requestedRenewals = 1
            record.store(of: cluster, in: &owners)
            return true
        }
        guard let first = record.lease, !first.isReleased else { return .stopped }
        guard first.requestedRenewals > 0 else { return .unknown }
        for _ in 0..<WriterElection.leaseDuration.components.seconds {
            sleep(.seconds(1))
            if let lease = try self.read(of: cluster, in: files).lease, lease.renewals != first.renewals {
                return .alive(lease)
            }
        }
        return .stopped
    }
}
