package import Backups
package import Platform
package import Resources

/// The result of one round of the background work for a hibernation or a standby cluster.
package struct SiteObservation: Sendable, Hashable {
    /// The status that the round worked for. The fields about the hibernation say nothing about any other.
    package var hibernation: HibernationStatus?
    package var startedAt: Timestamp
    /// The last committed entry of the stopped members, and one that has it.
    package var raftIndex: UInt64?
    package var member: String?
    package var keyHash: String?
    /// The paths of the cluster's stores that can restore that entry.
    package var completeStores: [String] = []
    /// Why the hibernation's step is not done; each without a full stop.
    package var obstacles: [String] = []
    /// The store of `spec.standby`, which is read after the cluster's own records were withdrawn.
    package var source: StoreHead?
    /// Nil for a cluster that never had `spec.standby`.
    package var stored: StoredSiteRecord?

    package init(for hibernation: HibernationStatus?, startedAt: Timestamp) {
        self.hibernation = hibernation
        self.startedAt = startedAt
    }
}

/// The site's own record in its stores.
package struct StoredSiteRecord: Sendable, Hashable {
    /// The status's record, and the stores, that this is the result for.
    package var wanted: SiteRecord?
    package var paths: [String]
    /// What the first store has; nil if it has none, or has failed.
    package var record: SiteRecord?
    /// By the store's path.
    package var failures: [String: String] = [:]
    /// The path of a store that has failed because it is the one in `spec.standby`, under another name.
    package var aliasOfSource: String?

    package init(wanted: SiteRecord?, paths: [String]) {
        self.wanted = wanted
        self.paths = paths
    }

    /// Why the first store could not be read or written.
    package var failure: String? { self.paths.first.flatMap { self.failures[$0] } }
    package var isRead: Bool { self.failure == nil }
    package var isWritten: Bool { self.wanted != nil && self.record == self.wanted }
}

/// The latest point of a backup store, by its listing and time marks.
package struct StoreHead: Sendable, Hashable {
    package var path: String
    /// Why the store cannot be read. Nothing else is known then.
    package var failure: String?
    /// The cluster's snapshots, oldest first.
    package var snapshots: [SnapshotManifest] = []
    /// Why a restore of the latest point would be refused.
    package var refusal: String?
    package var time: Timestamp?
    /// How much longer than usual an idle source may take to write its next time mark.
    package var idleAllowance = Duration.zero
    /// The recipient IDs that the latest point needs an identity for, and the cluster has none.
    package var missingIdentities: [String] = []
    /// A cluster that has archived WAL after the latest point, and has no snapshot yet, as after a promotion or a restore.
    package var newTimelineID: String?
    /// Set only if the latest point is the one that it names.
    package var record: HibernationRecord?
    /// The other site's record, and its file name. An active site reads nothing else of a standby's store.
    package var site: SiteRecord?
    package var siteFile: String?
    /// While the store cannot be read, the record that it had before. It is only for reports, and holds nothing up.
    package var lastSite: SiteRecord?
    /// When the latest point was last seen to advance while this site ran as `ownClusterID`, by this site's clock.
    package var advancedAt: Timestamp?
    package var ownClusterID: String?
    /// When the latest point was last planned, and the records and manifests that the store had then. Until the next plan, the
    /// replica moves ``time`` on.
    package var plannedAt: Timestamp?
    package var files: [BackupFile] = []
    /// The WAL files of that plan. Nil for any store but a standby's source.
    package var archive: SourceWALListing?
    /// Whether the refusal is for a file of the WAL archive after ``time``, which in a replicated bucket may only be late.
    package var isCutShort = false

    package init(path: String) {
        self.path = path
    }

    /// Why a promotion from the store would be refused, unless that may only be lag.
    func lastingRefusal(at now: Timestamp, maxLag: Duration) -> String? {
        self.isCutShort && self.lag(at: now).map { $0 <= maxLag + self.idleAllowance } == true ? nil : self.refusal
    }

    /// The age of the oldest write that the store may lack.
    package func lag(at now: Timestamp) -> Duration? { self.record != nil ? .zero : self.time.map { max(.zero, now - $0) } }
}

extension ClusterPaths {
    /// The paths of the first store and the copies.
    package var storePaths: [String] { [self.backups.path] + self.copies.map(\.store.path) }
}

extension EtcdCluster {
    /// Whether it has a ``SiteRecord``. One that an earlier cluster has left in its store must not go on describing that one.
    package func recordsRole(in observed: ObservedCluster) -> Bool {
        self.spec.standby != nil || self.status.site != nil
            || self.spec.external == nil && observed.snapshots?.siteClusters.contains(self.metadata.name) == true
    }
}
