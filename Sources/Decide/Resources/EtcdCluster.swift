package import Platform

/// A cluster as its owner wants it, and as it was last seen.
package struct EtcdCluster: Resource, Hashable {
    package static let kind = "EtcdCluster"
    package static let plural = "etcdclusters"
    package static let shortName = "ec"

    package var metadata: ObjectMeta
    package var spec: EtcdClusterSpec
    package var status = EtcdClusterStatus()
    /// This host's own spec while `spec` is the one of ``effective``. It is not part of the document.
    @Indirect var declaredSpec: EtcdClusterSpec? = nil

    package init(metadata: ObjectMeta, spec: EtcdClusterSpec) {
        self.metadata = metadata
        self.spec = spec
    }
}

/// What the owner wants.
package struct EtcdClusterSpec: Sendable, Hashable, DefaultFielded {
    /// Desired member count, 1 to 9.
    package var replicas: Int = 3
    package var engine = Engine()
    @Indirect package var runtime = RuntimeSpec()
    package var storage = StorageSpec()
    package var options = EtcdOptions()
    /// Nil for the default: TLS for a new cluster on a network address, else plaintext.
    @Indirect package var tls: TLSSpec?
    /// Nil where the controller leaves etcd's users alone.
    @Indirect package var auth: AuthSpec?
    @Indirect package var backup: BackupSpec?
    package var maintenance = MaintenanceSpec()
    package var recovery = RecoverySpec()
    @Indirect package var bootstrap: BootstrapSpec?
    /// Nil if the controller runs the members.
    @Indirect package var external: ExternalSpec?
    package var paused = false
    /// Whether the members are to be stopped, with their data kept.
    package var hibernated = false
    @Indirect package var standby: StandbySpec?
    package var deletionPolicy: DeletionPolicy = .retain

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "replicas", &self.replicas, .integer(1...9),
            "The number of members. An odd number gives the best fault tolerance.")
        list.warning("replicas", message: self.replicas % 2 == 0 ? evenReplicas(self.replicas) : nil)
        list.field("engine", &self.engine, .object, "The etcd implementation that members run.")
        list.field(
            "runtime", &self.runtime, .object,
            "Where members run: in pods, on hosts with agents, or as processes on the controller's host.")
        list.field("storage", &self.storage, .object, "Storage limits of each member.")
        list.field("options", &self.options, .object, "Options of etcd. A change causes a rolling restart.")
        list.field(
            "tls", &self.tls, .object.refusingOff("to admit plaintext clients, write tls: {allowClearText: true}"),
            "TLS for clients and peers. With {}, the controller issues the certificates. That is the default for a new "
                + "cluster, unless it is on loopback.")
        list.field(
            "auth", &self.auth, .object,
            "Enables etcd's authentication, and has the controller authenticate as root. Without it, you manage "
                + "users yourself."
        )
        list.field(
            "backup", &self.backup, .object,
            "Backups: with a store alone, snapshots, the WAL archive and daily verification. Without it, there are none.")
        list.field("maintenance", &self.maintenance, .object, "When to compact and defragment.")
        list.field("recovery", &self.recovery, .object, "What to do when a member or quorum is lost.")
        list.field(
            "bootstrap", &self.bootstrap, .object,
            "The cluster's initial data: a backup to restore at creation, or a running cluster to adopt.")
        list.field(
            "external", &self.external, .object,
            "A cluster that something else runs, which is backed up and monitored through its client API.")
        list.field("paused", &self.paused, .bool, "While true, the controller observes the cluster and changes nothing.")
        list.field(
            "hibernated", &self.hibernated, .bool,
            "While true, the members are stopped. Their data is kept, and the WAL archive gets their last writes.",
            isOmitted: !self.hibernated)
        list.field(
            "standby", &self.standby, .object,
            "The other site's backups. A new cluster follows them without members, until a restore promotes it.")
        list.rule(
            "standby", "backup",
            message: self.standby != nil && self.backup == nil ? "a standby needs a store of its own: add spec.backup" : nil)
        list.field(
            "deletionPolicy", &self.deletionPolicy, .choice,
            "What happens to the members' data when the cluster is deleted. Retain keeps it, Delete removes it, and "
                + "SnapshotThenDelete removes it after a final snapshot.")
        self.checkExternal(&list)
        list.rule(
            "runtime", "tls",
            message: self.runtime.hosts != nil && self.tls == nil && self.bootstrap?.adopt != nil
                ? "members on several hosts require TLS: add tls: {}, or tls: {allowClearText: true} for plaintext clients"
                : nil)
        list.warning(
            "auth", "tls",
            message: self.auth != nil && self.tls == nil && !self.listensOnNetwork
                ? "passwords are sent in plaintext: add tls: {} to the spec" : nil)
        list.rule("auth", "runtime", message: self.misplacedPassword ?? self.misplacedJWT)
        list.rule(
            "backup", "runtime",
            message: self.runtime.kubernetes != nil && self.backup?.heartbeat?.urlFile != nil
                ? "on Kubernetes, put the heartbeat's URL in a Secret: heartbeat.urlSecret: {name: ...}" : nil)
        list.rule("bootstrap", "runtime", message: self.misplacedFiles)
        list.rule(
            "bootstrap", "backup",
            message: self.bootstrap?.mode != nil && self.backup == nil
                ? "mode Auto restores from the cluster's backup store: add spec.backup, or remove mode" : nil)
        list.warning("runtime", "storage", message: self.smallClaim)
        list.warning(
            "backup", "runtime",
            message: self.runtime.kubernetes != nil && self.backup.map { !$0.store.isInBucket } ?? false
                ? "a directory is lost with the operator's pod, unless it is on a persistent volume: prefer a "
                    + "bucket, store.s3" : nil)
        list.warning(
            "recovery",
            message: self.recovery.quorumLossMode == .automatic && self.backup == nil
                ? "quorumLoss.mode is Automatic, but without spec.backup there is nothing to restore from" : nil)
    }
}

/// `spec.engine`: which program members run, etcd or ours.
package struct Engine: Sendable, Hashable, DefaultFielded {
    /// Nil when the spec names none. Then a new cluster gets ``standard``, and an existing one keeps its own.
    package var type: EngineType?
    /// The etcd API and disk level to keep: `3.4` to `3.7`, or an exact `3.5.1`. The native engine has 3.5 to 3.7.
    package var version = "3.5"
    /// Where to look for the engine's programs before `PATH`.
    package var binaryDirectory: String?

    /// The engine of new clusters whose spec names none.
    package static let standard = EngineType.native

    package var kind: EngineType { self.type ?? Self.standard }

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "type", &self.type, .choice,
            "Native, which is Quorate's own implementation, or Etcd. The default is \(Engine.standard.rawValue) "
                + "for a new cluster, and Etcd for an adopted one; an existing cluster keeps its engine."
        )
        list.field(
            "version", &self.version, .engineVersion,
            "The etcd version: 3.4 to 3.7, optionally with a patch number. The native engine supports 3.5 to 3.7.")
        list.rule(
            "version", "type",
            message: self.type == .native && !Engine.nativeVersions.contains(self.version)
                ? "the native engine supports etcd 3.5 to 3.7: set version to \"3.5\", \"3.6\" or \"3.7\", omit "
                    + "it, or use type: Etcd"
                : nil)
        list.field(
            "binaryDirectory", &self.binaryDirectory, .path,
            "The directory to search first for the engine's binary, etcd or quorate.")
    }
}

/// `spec.runtime`: where members run.
package struct RuntimeSpec: Sendable, Hashable, DefaultFielded {
    package var process = ProcessRuntimeSpec()
    /// Members on machines that joined; nil for processes of the controller's machine.
    package var hosts: HostsSpec?
    /// Members in pods; nil elsewhere.
    package var kubernetes: KubernetesRuntimeSpec?
    /// Nil for any free ports.
    package var ports: MemberPorts?

    package var kind: RuntimeKind { self.kubernetes != nil ? .pods : self.hosts != nil ? .hosts : .processes }

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "process", &self.process, .object, "Run members as processes on the controller's host.",
            isOmitted: self.kubernetes != nil && self.process == ProcessRuntimeSpec())
        list.field(
            "hosts", &self.hosts, .object,
            "Run members on hosts that joined with quorate agent, one on each. {} selects all hosts.")
        list.field(
            "kubernetes", &self.kubernetes, .object, "Run each member in a pod. {} uses the defaults.")
        list.rule(
            "kubernetes", "hosts",
            message: self.kubernetes != nil && self.hosts != nil
                ? "members run either in pods or on hosts: remove hosts or kubernetes" : nil)
        list.field(
            "ports", &self.ports, .object, "The members' ports. {} means 2379 and 2380; if omitted, free ports are chosen.")
        list.rule(
            "ports", "kubernetes",
            message: self.ports != nil && self.kubernetes != nil
                ? "members in pods always use 2379 and 2380: remove ports" : nil)
    }
}

/// Members on machines with agents, one on each.
package struct HostsSpec: Sendable, Hashable, DefaultFielded {
    /// Which machines; empty for all that joined.
    package var names: [String] = []
    /// The label whose values members are spread over.
    package var spreadBy = "zone"

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field("names", &self.names, .list(of: .text), "The names of the hosts to use. The default is all joined hosts.")
        list.field(
            "spreadBy", &self.spreadBy, .text,
            "The host label to spread members over, so that no zone has a majority if that can be avoided.")
    }
}

/// Members as processes of this machine.
package struct ProcessRuntimeSpec: Sendable, Hashable, DefaultFielded {
    /// The address members listen on and advertise.
    package var host = "127.0.0.1"
    /// Where the cluster's members keep their data; `./data/NAME` when nil.
    package var dataDirectory: String?

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field("host", &self.host, .host, "The address that members listen on and advertise.")
        list.field(
            "dataDirectory", &self.dataDirectory, .path, "The directory for the members' data. The default is ./data/NAME.")
    }
}

/// `spec.storage`: how much a member's database may hold.
package struct StorageSpec: Sendable, Hashable, DefaultFielded {
    /// `--quota-backend-bytes`, in bytes.
    package var quota: Int64 = 2 << 30

    package init() {}

    /// The least quota that makes sense: one request may have 1.5 MiB, and a database becomes smaller only when it is
    /// defragmented.
    static let leastSensible: Int64 = 16 << 20

    /// Why the quota cannot be meant: no database would take a second write.
    package var refusal: String? {
        guard self.quota < 1 << 20 else { return nil }
        // `512Ki` is taken for `512Mi`, and a small number for one that lacks its unit.
        let number = self.quota > 8192 ? self.quota >> 10 : self.quota
        let meant = self.quota <= 64 ? "\(number)Gi" : "\(max(16, number))Mi"
        return "is only \(self.quota) bytes; did you mean \(meant)? Use at least \(Self.text(Self.leastSensible))"
    }

    /// The least quota that leaves a tenth free above a database of so many bytes. Below that the NOSPACE alarm stays.
    package static func leastQuota(forDatabaseOf bytes: Int64) -> Int64 {
        // What a member says of itself may be any number.
        let bytes = min(max(bytes, 0), 1 << 60)
        return ((bytes / 9 * 10) >> 20 + 1) << 20
    }

    /// A number of bytes as specs have it: `2Gi`
    package static func text(_ bytes: Int64) -> String { quantityText(bytes) }

    package mutating func fields(_ list: inout Fields) {
        list.field("quota", &self.quota, .quantity(1...Int64.max), "The maximum size of a member's database.")
        // What was stored before this was checked still opens.
        let isNew = list.reading.origin == .file
        list.rule("quota", message: isNew ? self.refusal : nil)
        list.warning(
            "quota", message: self.quota > 8 << 30 ? "etcd warns above 8Gi: members start and recover slowly" : nil)
        list.warning(
            "quota",
            message: self.refusal == nil && self.quota < Self.leastSensible
                ? "is too small, and would soon make the cluster read-only: use at least "
                    + "\(Self.text(Self.leastSensible))"
                : nil)
    }
}

/// etcd's own options; every one is applied by a rolling restart.
package struct EtcdOptions: Sendable, Hashable, DefaultFielded {
    package var heartbeatInterval: Duration = .milliseconds(100)
    package var electionTimeout: Duration = .seconds(1)
    package var snapshotCount: Int = 10_000
    /// Nil leaves etcd's default: 1.5 MiB, 128 operations and 10 minutes.
    package var maxRequestBytes: Int64?
    package var maxTxnOps: Int?
    package var watchProgressNotifyInterval: Duration?
    /// Further flags of etcd; see ``ExtraArgument``.
    package var extraArgs: [String] = []

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "heartbeatInterval", &self.heartbeatInterval, .duration(.milliseconds(1)...(.seconds(10)), wholeMilliseconds: true),
            "How often the leader sends heartbeats.")
        list.field(
            "electionTimeout", &self.electionTimeout, .duration(.milliseconds(5)...(.seconds(50)), wholeMilliseconds: true),
            "How long a follower waits for a heartbeat before it starts an election.")
        let least = self.heartbeatInterval * 5
        list.rule(
            "electionTimeout", "heartbeatInterval",
            message: self.electionTimeout < least
                ? "electionTimeout must be at least 5 times heartbeatInterval, \(least.text)" : nil)
        list.field(
            "snapshotCount", &self.snapshotCount, .integer(1...1_000_000_000),
            "The number of applied entries after which a member takes a Raft snapshot.")
        list.field(
            "maxRequestBytes", &self.maxRequestBytes, .quantity(1024...50 << 20),
            "The maximum size of a request. The default is 1536Ki.")
        list.field(
            "maxTxnOps", &self.maxTxnOps, .integer(1...1_000_000),
            "The maximum number of operations in a transaction. The default is 128.")
        list.field(
            "watchProgressNotifyInterval", &self.watchProgressNotifyInterval,
            .duration(.milliseconds(100)...(.seconds(86_400)), wholeMilliseconds: true),
            "How often idle watches get a progress notification, if they ask for it. The default is 10m.")
        let flag = Format<String>.text { text in
            guard let argument = ExtraArgument(text) else { return "must be one flag, as --name or --name=value" }
            return argument.refusal
        }
        list.field(
            "extraArgs", &self.extraArgs, .list(of: flag), "Additional etcd flags, each as --name or --name=value.",
            isOmitted: self.extraArgs.isEmpty)
    }
}

/// What becomes of a cluster's data when the cluster is deleted.
package enum DeletionPolicy: String, Sendable, Hashable, CaseIterable {
    case retain = "Retain"
    case snapshotThenDelete = "SnapshotThenDelete"
    case delete = "Delete"
}

extension EtcdClusterSpec {
    /// Who makes a cluster on Kubernetes has no right to the operator's files, and would see what is in them as a password.
    fileprivate var misplacedPassword: String? {
        guard self.runtime.kubernetes != nil, self.auth?.rootPasswordFile != nil else { return nil }
        return "on Kubernetes, put the password in a Secret in the cluster's namespace: rootPasswordSecret: {name: ...}"
    }

    fileprivate var misplacedJWT: String? {
        guard self.runtime.kubernetes == nil, self.auth?.jwt != nil else { return nil }
        return "jwt is for members in pods: elsewhere, add --auth-token=jwt,priv-key=FILE,... to spec.options.extraArgs"
    }

    /// The same holds for what an adopted cluster is shown: whoever names its endpoints would receive it.
    fileprivate var misplacedFiles: String? {
        guard self.runtime.kubernetes != nil, let adopt = self.bootstrap?.adopt else { return nil }
        guard adopt.client != nil || adopt.authority != nil || adopt.passwordFile != nil else { return nil }
        return
            "on Kubernetes, a spec cannot name the operator's files: in bootstrap.adopt, use clientSecret, "
            + "authoritySecret and passwordSecret instead of client, authority and passwordFile"
    }

    /// Defragmentation writes the database anew beside the old one, and a disk that is full stops the member.
    fileprivate var smallClaim: String? {
        guard let size = self.runtime.kubernetes?.storage.size, size / 2 < self.storage.quota else { return nil }
        let quota = StorageSpec.text(self.storage.quota)
        return "PVCs of \(StorageSpec.text(size)) are too small: storage.quota allows a database of \(quota), which "
            + "needs twice that, plus space for the WAL"
    }
}

private func evenReplicas(_ count: Int) -> String {
    "an even number of members tolerates no more failures than \(count - 1)"
}

extension MemberPorts: Fielded {
    package static var blank: MemberPorts { MemberPorts() }

    package mutating func fields(_ list: inout Fields) {
        let further = "each further member on the same host adds \(Self.step)."
        list.field("client", &self.client, .integer(1...64_000), "The client port; \(further)")
        list.field("peer", &self.peer, .integer(1...64_000), "The peer port; \(further)")
        list.rule(
            "peer", "client",
            message: (self.peer - self.client).isMultiple(of: Self.step)
                ? "peer and client must differ, and not by a multiple of \(Self.step)" : nil)
    }
}
