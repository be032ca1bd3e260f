public import Backups
public import ClusterAPI
public import EtcdWire
public import Platform
public import Runtimes

/// A cluster as it was found just now: what runs, what each member answered, what etcd's own member list says, and which
/// snapshots are whole. Nothing in it is remembered.
public struct ObservedCluster: Sendable, Hashable {
    /// Every member that has a place on the machine, sorted by name.
    public var processes: [MemberProcess] = []
    /// The machines that members can be placed on; empty where all are on the controller's.
    public var hosts: [Host] = []
    /// Directories where members of this cluster would be, and which are not known to be its own: a sentence each.
    public var strangers: [String] = []
    /// Names that no new member may get, beside those of the members that are there.
    public var takenNames: Set<String> = []
    /// What was moved aside of its members; nil when that is not known.
    public var removed: RemovedListing?
    /// See ``RuntimeReader/volumes(of:)``.
    public var volumes: VolumeSight?
    /// Every running member, sorted by name, with its answer.
    public var probes: [MemberProbe] = []
    /// The member list as the leader gave it; nil when there is no leader or it did not answer.
    public var membership: ObservedMembership?
    /// What the leader says to a controller that is none of its users: it tells it how it is, and refuses changes.
    public var userRefusal: String?
    /// Whether authentication is enabled. Nil where no leader said so, and where it makes no difference: members are asked
    /// where the spec has `auth`.
    public var isAuthEnabled: Bool?
    /// Nil where the spec has no `auth`, or nobody looked.
    public var root: RootObservation?
    /// The cluster that `spec.bootstrap.adopt` names; nil where the spec names none.
    public var adopted: AdoptedObservation?
    /// Members of etcd that run where this cluster's would, and are in nobody's care; looked for where the spec adopts a
    /// cluster in place.
    public var found: [FoundProcess] = []
    /// The alarms that are raised; nil when they are not known.
    public var alarms: [AlarmMember]?
    /// The last comparison of members' data; nil where there was none yet.
    public var comparison: DataComparison?
    /// Nil when the cluster has no backup store, or it could not be read.
    public var snapshots: SnapshotListing?
    /// The state of the log's archive; nil when the spec asks for none.
    public var archive: ArchiveObservation?
    /// The segments of the cluster's WAL archives in the backup store.
    public var archives = ArchiveListing()
    /// The proof of a snapshot that was begun last.
    public var proof = ProofObservation.unseen
    /// The cluster's certificate authorities, oldest first; nil when they are not known.
    public var authorities: [AuthorityStatus]? = []
    /// Why they are not.
    public var authorityFailure: String?
    /// When certificates that the spec names end, by file.
    public var certificateFiles: [String: Timestamp] = [:]
    /// Why the processes are not known. Then nothing may be concluded from their absence.
    public var runtimeFailure: String?
    /// Why the snapshots are not known.
    public var backupFailure: String?
    /// What is wrong with the backup store. ``snapshots`` may be known all the same, from before.
    public var storeTrouble: StoreTrouble?
    /// What members' metrics said last, by the member's name. They are asked every 15 seconds, and no turn waits for them:
    /// their time tells how old they are.
    public var figures: [String: MemberFigures] = [:]

    public init() {}
}

/// The segments of a cluster's WAL archives, as the backup store last listed them.
public struct ArchiveListing: Sendable, Hashable {
    public var segments: [SegmentSummary] = []
    /// Whether they were listed after the last change to the snapshots. Retention waits for that.
    public var isCurrent = true
    /// Why the last attempt to list them failed.
    public var failure: String?

    public init() {}
}

/// Why a backup store cannot be read, and since when.
public struct StoreTrouble: Sendable, Hashable {
    public var error: BackupError
    /// Nil where nobody remembers.
    public var since: Timestamp?
    /// When the store last said what it has.
    public var listedAt: Timestamp?
    /// When the store was asked that gave this answer; nil where that was just now.
    public var askedAt: Timestamp?

    public init(_ error: BackupError, since: Timestamp? = nil, listedAt: Timestamp? = nil, askedAt: Timestamp? = nil) {
        self.error = error
        self.since = since
        self.listedAt = listedAt
        self.askedAt = askedAt
    }
}

/// The state of the archive of a cluster's log.
public struct ArchiveObservation: Sendable, Hashable {
    /// The entry that the archive begins after, and its last.
    public var base: LogPosition
    public var position: LogPosition
    /// The cluster that the archive is of, hexadecimal.
    public var clusterID: String
    /// When the archive began.
    public var openedAt: Timestamp
    /// Until then nothing that was committed is missing.
    public var completeUntil: Timestamp?
    /// The last entry of the oldest kept snapshot, and when it is first proven to have been there.
    public var proof: TimeMark?
    /// Why a new archive was begun after an earlier one. Entries between the two are missing.
    public var began: String?
    /// Why archiving is interrupted now.
    public var failure: String?
    /// What the watch stream reported and the archive lacks.
    public var disagreement: String?
    /// Since when the first entry waits that this machine has and the archive lacks; nil where there is none.
    public var lacksSince: Timestamp?
    /// Where the archive is in a bucket: what this machine has of the log. Restores read both.
    public var spool: SpooledLog?
    /// What was archived, and is gone.
    public var loss: LostLog?

    public init(base: LogPosition, position: LogPosition, clusterID: String, openedAt: Timestamp) {
        self.base = base
        self.position = position
        self.clusterID = clusterID
        self.openedAt = openedAt
    }
}

/// A part of an archive that is gone from the backup store, and from this machine too.
public struct LostLog: Sendable, Hashable {
    /// A sentence without its full stop.
    public var message: String
    public var foundAt: Timestamp

    public init(message: String, foundAt: Timestamp) {
        self.message = message
        self.foundAt = foundAt
    }
}

/// How far the log of a cluster is archived on this machine.
public struct SpooledLog: Sendable, Hashable {
    /// Hexadecimal.
    public var clusterID: String
    public var position: LogPosition
    /// Until then nothing that was committed is missing.
    public var completeUntil: Timestamp?

    public init(clusterID: String, position: LogPosition, completeUntil: Timestamp?) {
        self.clusterID = clusterID
        self.position = position
        self.completeUntil = completeUntil
    }
}

/// What one running member answered to one status call.
public struct MemberProbe: Sendable, Hashable {
    public var name: String
    /// Nil when it did not answer in time.
    public var status: StatusResponse?
    public var failure: String?
    /// The newest authority, when this member was seen to work with it: it let in a client with a certificate by it and, if its
    /// own is by it already, was believed by one that knows no other.
    public var provenAuthority: String?
    /// Whether it runs, and refuses the controller: they do not accept each other's certificates, or it wants a user.
    public var isRefusal = false
    /// Whether it refuses because etcd's users are on, and the controller is none.
    public var needsUser = false
    /// Whether it was seen to reach a quorum all the same; see ``LiveHands``.
    public var reachesQuorum = false

    public init(name: String, status: StatusResponse?, failure: String? = nil) {
        self.name = name
        self.status = status
        self.failure = failure
    }
}

extension EtcdCluster {
    /// The cluster whose leader counts; nil for any, and 0 for none. After a restore, members of the cluster before may come
    /// back with their machines: they have a leader too, and of a later term.
    func expectedClusterID(_ probes: [MemberProbe]) -> UInt64? {
        if let id = self.status.clusterID { return UInt64(id, radix: 16) }
        guard case .restore(let restoration)? = self.status.operation.flatMap({ Operation($0) })?.change else { return nil }
        return probes.first { $0.name == restoration.member }?.status?.header.clusterID ?? 0
    }
}

/// etcd's own member list, as the leader gave it.
public struct ObservedMembership: Sendable, Hashable {
    public var clusterID: UInt64
    /// Sorted by id.
    public var members: [Member]

    public init(clusterID: UInt64, members: [Member]) {
        self.clusterID = clusterID
        self.members = members
    }
}

/// What users asked for beside the spec: the objects of this cluster that are not finished, oldest first.
public struct Requests: Sendable, Hashable {
    public var snapshots: [EtcdSnapshot] = []
    public var restores: [EtcdRestore] = []

    public init() {}

    /// Of all objects, those that concern a cluster and are not finished.
    public init(of cluster: EtcdCluster, snapshots: some Sequence<EtcdSnapshot>, restores: some Sequence<EtcdRestore>) {
        let key = cluster.storeKey
        self.snapshots = snapshots.filter { $0.waitingCluster == key }
        self.restores = restores.filter { $0.waitingCluster == key }
    }
}

extension EtcdSnapshot {
    /// The key of the cluster that has this to do; nil once it is finished, or was deleted before it began.
    var waitingCluster: String? {
        guard self.status.phase == .pending || self.status.phase == .inProgress else { return nil }
        if self.status.phase == .pending, self.metadata.deletionTimestamp != nil { return nil }
        return ObjectKey.key(plural: EtcdCluster.plural, namespace: self.metadata.namespace, name: self.spec.clusterRef)
    }
}

extension EtcdRestore {
    /// The key of the cluster that has this to do; nil once it is finished, or was deleted before it began.
    var waitingCluster: String? {
        guard self.status.phase != .succeeded, self.status.phase != .failed else { return nil }
        let hasBegun = self.status.phase != .pending && self.status.phase != .awaitingApproval
        if !hasBegun, self.metadata.deletionTimestamp != nil { return nil }
        return ObjectKey.key(plural: EtcdCluster.plural, namespace: self.metadata.namespace, name: self.spec.clusterRef)
    }
}

/// What the controller remembers between two turns. It may lose all of it without harm.
public struct ClusterMemory: Sendable, Hashable {
    /// Revisions with the time they were seen, oldest first, about one a minute; what periodic compaction works from.
    public var samples: [RevisionSample] = []
    /// How often in a row a learner was close enough to be promoted.
    public var caughtUp: [String: Int] = [:]
    /// Members that were started, how often in a row, and when last.
    public var restarts: [String: Attempt] = [:]
    /// How often in a row a place was seen that is not in the member list.
    public var strays: [String: Int] = [:]
    /// What last failed, by kind of action.
    public var failures: [String: Failure] = [:]
    /// Actions that succeeded, by description, until a turn no longer asks for them. One that is asked for again had no effect.
    public var successes: [String: Attempt] = [:]
    /// When the status was last written.
    public var lastStatusWrite: Timestamp?
    /// The last compaction that was carried out, until the status holds it.
    public var compaction: RevisionSample?
    public var shrinkage: Shrinkage?
    public var defragmented: [String: Timestamp] = [:]
    /// Whether a database was built for a restore, and has not been used or removed.
    public var hasStagedData = false
    /// The last snapshot that was read whole and found good, until the status holds its time.
    public var verification: Verification?
    /// Restores whose data was looked for before they expired.
    public var attended: Set<String> = []
    /// What restore targets were resolved to, by the restore that asked.
    public var resolved: [String: TargetAnswer] = [:]
    /// The highest revision seen of the present cluster: the status is written less often than revisions pass.
    public var revision: Int64 = 0
    public var data = DataCheck()
    /// When troubles were first looked for.
    var troublesSince: Timestamp?
    /// Where data was moved to, until the operation's details hold it.
    public var movedAside: [String] = []
    public var absences = Absences()
    /// Members whose processes ended, until it is known how.
    public var vanished: Set<String> = []
    /// Whether it was told of members that their machines or pods do not answer. The status is written too seldom for that.
    public var toldUnseen: [String: Bool] = [:]
    /// By the member's name, of those that are in the cluster.
    public var figures: [String: FigureHistory] = [:]
    /// When the uptime began by the clock as it was last seen. See ``follow(now:uptime:)``.
    var clockOrigin: Timestamp?

    public init() {}

    public struct RevisionSample: Sendable, Hashable {
        public var time: Timestamp
        public var revision: Int64

        public init(time: Timestamp, revision: Int64) {
            self.time = time
            self.revision = revision
        }
    }

    /// How far the members are with removing the rows of a compaction.
    public struct Shrinkage: Sendable, Hashable {
        /// That of the compaction.
        public var revision: Int64
        /// When a database was last seen to hold less than before.
        public var since: Timestamp
        /// The least bytes in use that were seen, by member.
        public var sizes: [String: Int64] = [:]
    }

    public struct Verification: Sendable, Hashable {
        /// The snapshot's.
        public var uri: String
        public var time: Timestamp

        public init(uri: String, time: Timestamp) {
            self.uri = uri
            self.time = time
        }
    }

    public struct Attempt: Sendable, Hashable {
        public var count: Int
        public var last: Timestamp

        public init(count: Int, last: Timestamp) {
            self.count = count
            self.last = last
        }
    }

    public struct Failure: Sendable, Hashable {
        /// One word in CamelCase.
        public var reason: String
        public var message: String
        public var first: Timestamp
        public var last: Timestamp
        public var count: Int

        public init(reason: String, message: String, first: Timestamp, last: Timestamp, count: Int) {
            self.reason = reason
            self.message = message
            self.first = first
            self.last = last
            self.count = count
        }

        /// Whether etcd refused it only for now. After half a minute it counts as a failure like any other.
        func isTooEarly(at now: Timestamp) -> Bool {
            self.reason == ActionError.tooEarly && now - self.first < .seconds(30)
        }

        /// Whether it is not worth another try. A backup store that is away gets ten minutes to come back.
        func isFinal(at now: Timestamp) -> Bool {
            self.count >= 3 && (self.reason != ActionError.storeAway || now - self.first >= .seconds(600))
        }
    }

    /// Records the result of an action that succeeded.
    mutating func record(_ outcome: Outcome, of action: Action, at now: Timestamp) {
        self.failures[action.retryKey] = nil
        self.successes[action.description] = Attempt(
            count: (self.successes[action.description]?.count ?? 0) + 1, last: now)
        switch (action, outcome) {
        case (.start(let members), _):
            for member in members {
                self.restarts[member.name] = Attempt(count: (self.restarts[member.name]?.count ?? 0) + 1, last: now)
            }
        case (.restart(let member, _, _), _): self.restarts[member.name] = Attempt(count: 1, last: now)
        case (.compact(let revision, _), _): self.compaction = RevisionSample(time: now, revision: revision)
        case (.defragment(let member, _), _): self.defragmented[member] = now
        case (.takeSnapshot(_, let labels, _), .snapshot(let manifest)) where manifest.labels.takenAt == labels.takenAt:
            // Its hash and its pages were checked before it was listed. One that was there already was not looked at again.
            self.verification = Verification(uri: manifest.uri, time: now)
        case (.resolveTarget(let question), .resolved(let resolution)):
            self.resolved[question.asker] = TargetAnswer(key: question.key, resolution: resolution, time: now)
            guard case .restorable(let resolved) = resolution else { break }
            if question.stagesData { self.hasStagedData = true }
            if let snapshot = resolved.snapshot { self.verification = Verification(uri: snapshot.uri, time: now) }
        case (.restore, _), (.discardStagedData, _): self.hasStagedData = false
        case (.retire, .movedAside(let path?)): self.movedAside.append(path)
        default: break
        }
    }

    /// Records a failure.
    mutating func record(_ error: ActionError, of action: Action, at now: Timestamp) {
        let before = self.failures[action.retryKey]
        self.failures[action.retryKey] = Failure(
            reason: error.reason, message: error.message, first: before?.first ?? now, last: now,
            count: (before?.count ?? 0) + 1)
    }
}
