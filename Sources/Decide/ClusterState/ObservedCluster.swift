package import Backups
package import EtcdWire
package import Platform
package import Resources
package import Runtimes

/// A cluster as it was found just now: what runs, what each member answered, what etcd's own member list says, and which
/// snapshots are whole. Nothing in it is remembered.
package struct ObservedCluster: Sendable, Hashable {
    /// Every member that has a place on the machine, sorted by name.
    package var processes: [MemberProcess] = []
    /// The machines that members can be placed on; empty where all are on the controller's.
    package var hosts: [Host] = []
    /// Directories where members of this cluster would be, and which are not known to be its own: a sentence each.
    package var strangers: [String] = []
    /// Nil unless the cluster is yet to be created.
    @Indirect package var earlierMembers: EarlierMembers?
    /// Names that no new member may get, beside those of the members that are there.
    package var takenNames: Set<String> = []
    /// What was moved aside of its members; nil when that is not known.
    package var removed: RemovedListing?
    /// See ``RuntimeReader/volumes(of:)``.
    @Indirect package var volumes: VolumeObservation?
    /// Every running member, sorted by name, with its answer.
    package var probes: [MemberProbe] = []
    /// The member list as the leader gave it; nil when there is no leader or it did not answer.
    package var membership: ObservedMembership?
    /// What the leader says to a controller that is none of its users: it tells it how it is, and refuses changes.
    package var userRefusal: String?
    /// Whether authentication is enabled. Nil where no leader said so, and where it makes no difference: members are asked
    /// where the spec has `auth`.
    package var isAuthEnabled: Bool?
    /// Whether a member has the keys of a kube-apiserver. Nil if the first backup depends on that, and no member has said it;
    /// false where it makes no difference.
    package var holdsKubernetesData: Bool? = false
    /// Nil where the spec has no `auth`, or nobody looked.
    package var root: RootObservation?
    /// The cluster that `spec.bootstrap.adopt` names; nil where the spec names none.
    package var adopted: AdoptedObservation?
    /// Nil unless the spec has `external`.
    @Indirect package var external: ExternalObservation?
    /// Members of etcd that run where this cluster's would, and are in nobody's care; looked for where the spec adopts a
    /// cluster in place.
    package var found: [FoundProcess] = []
    /// The alarms that are raised; nil when they are not known.
    package var alarms: [AlarmMember]?
    /// The last comparison of members' data; nil where there was none yet.
    package var comparison: DataComparison?
    /// Whether voters of different engines or releases have the same data. Nil if all are alike, and in a plan.
    package var migration: MigrationResult?
    /// Why members cannot be restarted with the engine of the spec. Only a plan looks: a restart checks it by itself.
    package var engineRefusal: String?
    /// Nil when the cluster has no backup store, or it could not be read.
    package var snapshots: SnapshotListing?
    /// The state of the log's archive; nil when the spec asks for none.
    @Indirect package var archive: ArchiveObservation?
    /// The WAL that the archive can read; nil if no member has one, or the cluster is external or not archived.
    @Indirect package var memberWAL: MemberWAL?
    /// The segments of the cluster's WAL archives in the backup store.
    package var archives = ArchiveListing()
    /// Whether this controller is restoring from the backup store, for this cluster or another. Retention waits for that.
    package var isBackupStoreHeld = false
    /// The names of the files that previews and restores have staged on the controller's disk; none in a plan.
    package var stagedFiles: [String] = []
    /// One for each of `spec.backup.copies`; none in a plan.
    package var copies: [CopyObservation] = []
    /// Nil unless `bootstrap.mode: Auto` has found no backups of the cluster's own, and may start it empty.
    @Indirect package var orphanSearch: OrphanSearch?
    /// Nil unless this controller keeps a warm replica.
    package var replica: ReplicaStatus?
    /// Nil unless the cluster is hibernated or has `spec.standby`, and in a plan.
    @Indirect package var site: SiteObservation?
    /// Why the last request of the heartbeat failed. It never has the URL.
    package var heartbeatFailure: String?
    /// Whether the identities of `spec.backup.encryption` can be read, and match none of its recipients.
    package var hasIdentityMismatch = false
    /// The recipient IDs of those identities; nil if there are none, or they cannot be read.
    package var identityIDs: Set<String>?
    /// The cluster's certificate authorities, oldest first; nil when they are not known.
    package var authorities: [AuthorityStatus]? = []
    /// Why they are not.
    package var authorityFailure: String?
    /// When certificates that the spec names end, by file.
    package var certificateFiles: [String: Timestamp] = [:]
    /// The certificates that clients must have renewed, the first to expire first; nil if they could not be read.
    package var clientCertificates: [IssuedClientCertificate]? = []
    /// Why the processes are not known. Then nothing may be concluded from their absence.
    package var runtimeFailure: String?
    /// Why the snapshots are not known.
    package var backupFailure: String?
    /// What is wrong with the backup store. ``snapshots`` may be known all the same, from before.
    package var storeTrouble: BackupStoreProblem?
    /// What members' metrics said last, by the member's name. They are asked every 15 seconds, and no turn waits for them:
    /// their time tells how old they are.
    package var metrics: [String: MemberMetrics] = [:]

    package init() {}

    /// Whether the cluster may write to its store, and has a snapshot there. Only that shows that the store is this cluster's.
    package var ownsUsedStore: Bool { self.snapshots.map { $0.conflict == nil && !$0.snapshots.isEmpty } ?? false }
}

/// The segments of a cluster's WAL archives, as the backup store last listed them.
package struct ArchiveListing: Sendable, Hashable {
    package var segments: [SegmentSummary] = []
    /// Whether they were listed after the last change to the snapshots. Retention waits for that.
    package var isCurrent = true
    /// Why the last attempt to list them failed.
    package var failure: String?

    package init() {}
}

/// Why a backup store cannot be read, and since when.
package struct BackupStoreProblem: Sendable, Hashable {
    package var error: BackupError
    /// Nil where nobody remembers.
    package var since: Timestamp?
    /// When the store last said what it has.
    package var listedAt: Timestamp?
    /// When the store was asked that gave this answer; nil where that was just now.
    package var askedAt: Timestamp?

    package init(_ error: BackupError, since: Timestamp? = nil, listedAt: Timestamp? = nil, askedAt: Timestamp? = nil) {
        self.error = error
        self.since = since
        self.listedAt = listedAt
        self.askedAt = askedAt
    }
}

/// What one running member answered to one status call.
package struct MemberProbe: Sendable, Hashable {
    package var name: String
    /// The client URL that was called. A member that has a process may leave it out.
    package var endpoint: String?
    /// Nil when it did not answer in time.
    package var status: StatusResponse?
    package var failure: String?
    /// The newest authority, when this member was seen to work with it: it let in a client with a certificate by it and, if its
    /// own is by it already, was believed by one that knows no other.
    package var provenAuthority: String?
    /// Whether it runs, and refuses the controller: they do not accept each other's certificates, or it wants a user.
    package var isRefusal = false
    /// Whether it refuses because etcd's users are on, and the controller is none.
    package var needsUser = false
    /// Whether a linearizable read through it was confirmed by a quorum. One is tried only if it refuses the controller, or if
    /// the controller does not reach the leader and a majority.
    package var reachesQuorum = false
    /// Whether it names a leader, but its log stands still behind the others', and a linearizable read through it timed out.
    package var isStalled = false
    /// When its WAL was last written, by its host's clock. Read only if it does not respond, and no quorum was seen.
    package var walModified: Timestamp?
    /// Whether the controller's credentials are at fault. A member without a quorum cannot check a password, so it refuses the
    /// right one too.
    package var rejectsCredentials: Bool { self.needsUser && self.reachesQuorum }

    package init(name: String, status: StatusResponse?, failure: String? = nil) {
        self.name = name
        self.status = status
        self.failure = failure
    }
}

/// etcd's own member list, as the leader gave it.
package struct ObservedMembership: Sendable, Hashable {
    package var clusterID: UInt64
    /// Sorted by id.
    package var members: [Member]

    package init(clusterID: UInt64, members: [Member]) {
        self.clusterID = clusterID
        self.members = members
    }
}

/// What users asked for beside the spec: the objects of this cluster that are not finished, oldest first.
package struct Requests: Sendable, Hashable {
    package var snapshots: [EtcdSnapshot] = []
    package var restores: [EtcdRestore] = []
    /// The snapshots that a restore or `spec.bootstrap.restore` names in `from`, by name. They may be another cluster's.
    package var namedSnapshots: [String: EtcdSnapshotStatus] = [:]
    /// The finished requests that name a snapshot in a store.
    package var storedSnapshots: [EtcdSnapshot] = []

    package init() {}

    /// Of all objects, those that concern a cluster and are not finished.
    package init(of cluster: EtcdCluster, snapshots: some Sequence<EtcdSnapshot>, restores: some Sequence<EtcdRestore>) {
        let key = ObjectKey.key(plural: EtcdCluster.plural, namespace: cluster.metadata.namespace, name: cluster.metadata.name)
        let followed = snapshots.filter { $0.followingCluster == key }
        self.snapshots = followed.filter { $0.status.phase != .succeeded }
        self.storedSnapshots = followed.filter { $0.status.phase == .succeeded }
        self.restores = restores.filter { $0.waitingCluster == key }
    }

    /// Fills in ``namedSnapshots``.
    /// - Parameter find: Returns the snapshot that is stored under a key.
    package func withNamedSnapshots(of cluster: EtcdCluster, find: (String) -> EtcdSnapshot?) -> Requests {
        var requests = self
        let names = self.restores.map(\.spec.source.snapshotName) + [cluster.spec.bootstrap?.restore?.snapshotName]
        for case let name? in names {
            let key = ObjectKey.key(plural: EtcdSnapshot.plural, namespace: cluster.metadata.namespace, name: name)
            requests.namedSnapshots[name] = find(key)?.status
        }
        return requests
    }
}

extension EtcdSnapshot {
    /// The key of the cluster that has this to do, or has its snapshot; nil once it has failed, its snapshot was removed, or it was
    /// deleted while it was not in progress.
    package var followingCluster: String? {
        guard self.status.phase != .failed, self.status.phase != .succeeded || self.status.artifact != nil else { return nil }
        if self.status.phase != .inProgress, self.metadata.deletionTimestamp != nil { return nil }
        return ObjectKey.key(plural: EtcdCluster.plural, namespace: self.metadata.namespace, name: self.spec.clusterRef)
    }
}

extension EtcdRestore {
    /// The key of the cluster that has this to do; nil once it is finished, or was deleted before it began.
    package var waitingCluster: String? {
        guard self.status.phase != .succeeded, self.status.phase != .failed else { return nil }
        let hasBegun = self.status.phase != .pending && self.status.phase != .awaitingApproval
        if !hasBegun, self.metadata.deletionTimestamp != nil { return nil }
        return ObjectKey.key(plural: EtcdCluster.plural, namespace: self.metadata.namespace, name: self.spec.clusterRef)
    }
}
