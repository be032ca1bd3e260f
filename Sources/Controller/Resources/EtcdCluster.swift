public import Domain

/// A cluster as its owner wants it, and as it was last seen.
public struct EtcdCluster: Resource, Hashable {
    public static let kind = "EtcdCluster"
    public static let plural = "etcdclusters"
    public static let shortName = "ec"

    public var metadata: ObjectMeta
    public var spec: EtcdClusterSpec
    public var status = EtcdClusterStatus()
    /// This host's own spec while `spec` is the one of ``effective``. It is not part of the document.
    @Indirect var declaredSpec: EtcdClusterSpec? = nil

    public init(metadata: ObjectMeta, spec: EtcdClusterSpec) {
        self.metadata = metadata
        self.spec = spec
    }
}

/// What the owner wants.
public struct EtcdClusterSpec: Sendable, Hashable {
    /// Desired member count, 1 to 9.
    public var replicas: Int = 3
    public var engine = Engine()
    public var runtime: RuntimeSpec {
        get { self.storedRuntime }
        set { self.storedRuntime = newValue }
    }
    public var storage = StorageSpec()
    public var options = EtcdOptions()
    /// Nil for clear text.
    public var tls: TLSSpec? {
        get { self.storedTLS }
        set { self.storedTLS = newValue }
    }
    /// Nil where the controller leaves etcd's users alone.
    public var auth: AuthSpec? {
        get { self.storedAuth }
        set { self.storedAuth = newValue }
    }
    public var backup: BackupSpec? {
        get { self.storedBackup }
        set { self.storedBackup = newValue }
    }
    public var maintenance = MaintenanceSpec()
    public var recovery = RecoverySpec()
    public var bootstrap: BootstrapSpec? {
        get { self.storedBootstrap }
        set { self.storedBootstrap = newValue }
    }
    /// Nil if the controller runs the members.
    @Indirect package var external: ExternalSpec?
    public var paused = false
    /// Whether the members are to be stopped, with their data kept.
    package var hibernated = false
    @Indirect package var standby: StandbySpec?
    public var deletionPolicy: DeletionPolicy = .retain

    @Indirect private var storedRuntime = RuntimeSpec()
    @Indirect private var storedTLS: TLSSpec?
    @Indirect private var storedAuth: AuthSpec?
    @Indirect private var storedBackup: BackupSpec?
    @Indirect private var storedBootstrap: BootstrapSpec?

    public init() {}
}

/// `spec.engine`: which program members run, etcd or ours.
public struct Engine: Sendable, Hashable {
    /// Nil when the spec names none. Then a new cluster gets ``standard``, and an existing one keeps its own.
    public var type: EngineType?
    /// The etcd API and disk level to keep: `3.4` to `3.7`, or an exact `3.5.1`. The native engine has 3.5 to 3.7.
    public var version = "3.5"
    /// Where to look for the engine's programs before `PATH`.
    public var binaryDirectory: String?

    /// The engine of new clusters whose spec names none.
    public static let standard = EngineType.native

    public var kind: EngineType { self.type ?? Self.standard }

    public init() {}
}

/// `spec.runtime`: where members run.
public struct RuntimeSpec: Sendable, Hashable {
    public var process = ProcessRuntimeSpec()
    /// Members on machines that joined; nil for processes of the controller's machine.
    public var hosts: HostsSpec?
    /// Members in pods; nil elsewhere.
    public var kubernetes: KubernetesRuntimeSpec?
    /// Nil for any free ports.
    public var ports: MemberPorts?

    public var kind: RuntimeKind { self.kubernetes != nil ? .pods : self.hosts != nil ? .hosts : .processes }

    public init() {}
}

/// Members on machines with agents, one on each.
public struct HostsSpec: Sendable, Hashable {
    /// Which machines; empty for all that joined.
    public var names: [String] = []
    /// The label whose values members are spread over.
    public var spreadBy = "zone"

    public init() {}
}

/// Members as processes of this machine.
public struct ProcessRuntimeSpec: Sendable, Hashable {
    /// The address members listen on and advertise.
    public var host = "127.0.0.1"
    /// Where the cluster's members keep their data; `./data/NAME` when nil.
    public var dataDirectory: String?

    public init() {}
}

/// `spec.storage`: how much a member's database may hold.
public struct StorageSpec: Sendable, Hashable {
    /// `--quota-backend-bytes`, in bytes.
    public var quota: Int64 = 2 << 30

    public init() {}

    /// The least quota that makes sense: one request may have 1.5 MiB, and a database becomes smaller only when it is
    /// defragmented.
    static let leastSensible: Int64 = 16 << 20

    /// Why the quota cannot be meant: no database would take a second write.
    public var refusal: String? {
        guard self.quota < 1 << 20 else { return nil }
        // `512Ki` is taken for `512Mi`, and a small number for one that lacks its unit.
        let number = self.quota > 8192 ? self.quota >> 10 : self.quota
        let meant = self.quota <= 64 ? "\(number)Gi" : "\(max(16, number))Mi"
        return "is only \(self.quota) bytes; did you mean \(meant)? Use at least \(Self.text(Self.leastSensible))"
    }

    /// The least quota that leaves a tenth free above a database of so many bytes. Below that the NOSPACE alarm stays.
    public static func leastQuota(forDatabaseOf bytes: Int64) -> Int64 {
        // What a member says of itself may be any number.
        let bytes = min(max(bytes, 0), 1 << 60)
        return ((bytes / 9 * 10) >> 20 + 1) << 20
    }

    /// A number of bytes as specs have it: `2Gi`
    public static func text(_ bytes: Int64) -> String { quantityText(bytes) }
}

/// etcd's own options; every one is applied by a rolling restart.
public struct EtcdOptions: Sendable, Hashable {
    public var heartbeatInterval: Duration = .milliseconds(100)
    public var electionTimeout: Duration = .seconds(1)
    public var snapshotCount: Int = 10_000
    /// Nil leaves etcd's default: 1.5 MiB, 128 operations and 10 minutes.
    public var maxRequestBytes: Int64?
    public var maxTxnOps: Int?
    public var watchProgressNotifyInterval: Duration?
    /// Further flags of etcd; see ``ExtraArgument``.
    public var extraArgs: [String] = []

    public init() {}
}

/// `spec.backup`: when snapshots are taken, where they go, and how long they stay.
public struct BackupSpec: Sendable, Hashable {
    public var store = BackupStoreSpec()
    /// The uid of another cluster of this name whose store this one may take over. It names one cluster, so that a value left
    /// in the spec does not approve an empty start after the next loss.
    public var supersedes: String?
    /// On Kubernetes: the other namespaces that may restore from this store.
    public var sharedWith: [String] = []
    /// Cron, five fields.
    public var schedule: String?
    /// An IANA zone name; UTC when nil.
    public var timeZone: String?
    public var suspend = false
    /// The continuous archive of the log; nil for none.
    public var archive: ArchiveSpec?
    /// How snapshots are proven; nil for not at all.
    public var verification: VerificationSpec?
    public var retention = Retention()
    /// Nil for none.
    public var compression: BackupCompression?
    public var encryption: BackupEncryptionSpec?
    package var copies: [BackupCopySpec] = []
    package var heartbeat: HeartbeatSpec?
    package var replica: ReplicaSpec?

    public init() {}
}

/// Whether the log is archived between snapshots.
public struct ArchiveSpec: Sendable, Hashable {
    /// How far the archive may be behind the cluster.
    public var maxLag: Duration = .seconds(5)
    /// How many bytes of WAL may wait on the controller's host to be uploaded.
    package var spoolLimit: Int64 = 2 << 30

    public init() {}
}

/// `spec.backup.store`: where backups go.
public struct BackupStoreSpec: Sendable, Hashable {
    /// A directory of this machine; `./backups/NAME` when nil.
    public var directory: DirectoryStoreSpec?
    /// A bucket in place of a directory.
    public var s3: S3StoreSpec?

    public var isInBucket: Bool { self.s3 != nil }

    public init() {}
}

/// A backup store in a directory of the controller's machine.
public struct DirectoryStoreSpec: Sendable, Hashable {
    public var path: String

    public init(path: String) {
        self.path = path
    }
}

/// `spec.maintenance`: compaction and defragmentation.
public struct MaintenanceSpec: Sendable, Hashable {
    public var compaction: CompactionSpec?
    public var defragmentation: DefragmentationSpec?

    public init() {}
}

/// How much history is kept.
public enum CompactionSpec: Sendable, Hashable {
    /// Keep the history of the last `retention`.
    case periodic(retention: Duration)
    /// Keep the last this many revisions.
    case revision(retention: Int64)
}

/// When members' databases are rewritten without their free pages.
public struct DefragmentationSpec: Sendable, Hashable {
    /// Cron, five fields; whenever the thresholds are passed when nil.
    public var schedule: String?
    public var timeZone: String?
    /// The share of the file not in use from which a member is defragmented, in percent.
    public var minFragmentation = 45
    /// Bytes to be won from which a member is defragmented.
    public var minReclaim: Int64 = 100 << 20

    public init() {}
}

/// `spec.recovery`: what the controller does about lost members and lost quorum.
public struct RecoverySpec: Sendable, Hashable {
    public enum Mode: String, Sendable, Hashable, CaseIterable {
        case manual = "Manual"
        case approve = "Approve"
        case automatic = "Automatic"
    }

    public var quorumLossMode: Mode = .approve
    /// How long quorum must have been lost before recovery is planned.
    public var quorumLossWaitFor: Duration = .seconds(60)
    /// How long a member must have been dead before it is replaced.
    public var memberLossReplaceAfter: Duration = .seconds(300)
    /// How long data that was moved aside is kept; for ever when nil.
    public var keepRemoved: Duration?

    public init() {}
}

/// What a cluster begins with.
public struct BootstrapSpec: Sendable, Hashable {
    /// Read only when the cluster is first created.
    public var restore: RestoreSource?
    /// Read until no member of the adopted cluster is left.
    public var adopt: AdoptSpec?
    package var mode: BootstrapMode?

    public init() {}
}

/// How a new cluster finds its data where no request names it.
package enum BootstrapMode: String, Sendable, Hashable, CaseIterable {
    /// Retained data, else the latest point in the backup store, else nothing.
    case auto = "Auto"
}

/// Where a restore takes its data from, and up to which moment.
public struct RestoreSource: Sendable, Hashable {
    /// A URI (`file:///…`, `s3://…`) or a path; the best snapshot of the cluster's backup store for the target when nil.
    public var from: String?
    public var target: RestoreTarget
    /// Whether to bring back what the last restore moved aside. It stands in an ``EtcdRestore`` alone, without the others.
    public var isUndo = false
    /// Whether to restore up to damage in a WAL, or up to a gap in the WAL archive. Otherwise such a restore is refused.
    public var allowsDamagedLog = false
    /// The ID of the only timeline of the backups to restore from; nil to let the target decide.
    package var timeline: String?
    /// Whether to restore everything in the cluster's own store. With quorum, the target `latest` is its newest snapshot alone.
    package var isEndOfArchive = false
    /// Makes a request differ from an otherwise equal one that has already run.
    package var requestID: String?
    /// The user's confirmation that a standby's source accepts no more writes. Only an ``EtcdRestore`` has it.
    package var isFenced = false

    public init(from: String? = nil, target: RestoreTarget = .latest) {
        self.from = from
        self.target = target
    }

    /// What the last restore moved aside.
    public static var undo: RestoreSource {
        var source = RestoreSource()
        source.isUndo = true
        return source
    }
}

/// What becomes of a cluster's data when the cluster is deleted.
public enum DeletionPolicy: String, Sendable, Hashable, CaseIterable {
    case retain = "Retain"
    case snapshotThenDelete = "SnapshotThenDelete"
    case delete = "Delete"
}
