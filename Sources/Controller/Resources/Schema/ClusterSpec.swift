internal import Domain
internal import Platform

extension EtcdClusterSpec: Fielded {
    package static var blank: EtcdClusterSpec { EtcdClusterSpec() }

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
            "tls", &self.tls, .object, "TLS for clients and peers. With {}, the controller issues the certificates.")
        list.field(
            "auth", &self.auth, .object,
            "Enables etcd's authentication, and has the controller authenticate as root. Without it, you manage "
                + "users yourself."
        )
        list.field(
            "backup", &self.backup, .object,
            "The snapshot schedule, WAL archive and backup store. Without it, no snapshots are scheduled.")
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
            message: self.runtime.hosts != nil && self.tls == nil && self.external == nil
                ? "members on several hosts require TLS: add tls: {} to the spec" : nil)
        list.warning(
            "runtime", "tls",
            message: self.runtime.kubernetes != nil && self.tls == nil && self.external == nil
                ? "any pod that can reach the members can read and write their keys: add tls: {} to the spec" : nil)
        list.warning(
            "auth", "tls",
            message: self.auth != nil && self.tls == nil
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

extension Engine: Fielded {
    package static var blank: Engine { Engine() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "type", &self.type, .choice,
            "Native, which is Quorate's own implementation, or Etcd. The default is \(Engine.standard.rawValue) "
                + "for a new cluster; an existing cluster keeps its engine."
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

extension RuntimeSpec: Fielded {
    package static var blank: RuntimeSpec { RuntimeSpec() }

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

extension HostsSpec: Fielded {
    package static var blank: HostsSpec { HostsSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field("names", &self.names, .list(of: .text), "The names of the hosts to use. The default is all joined hosts.")
        list.field(
            "spreadBy", &self.spreadBy, .text,
            "The host label to spread members over, so that no zone has a majority if that can be avoided.")
    }
}

extension ProcessRuntimeSpec: Fielded {
    package static var blank: ProcessRuntimeSpec { ProcessRuntimeSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field("host", &self.host, .host, "The address that members listen on and advertise.")
        list.field(
            "dataDirectory", &self.dataDirectory, .path, "The directory for the members' data. The default is ./data/NAME.")
    }
}

extension StorageSpec: Fielded {
    package static var blank: StorageSpec { StorageSpec() }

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

extension EtcdOptions: Fielded {
    package static var blank: EtcdOptions { EtcdOptions() }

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

extension BackupSpec: Fielded {
    package static var blank: BackupSpec { BackupSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field("store", &self.store, .object, "Where backups are stored.")
        list.field(
            "supersedes", &self.supersedes, .text,
            "The uid of an earlier cluster of this name with backups in the store. This cluster may then start empty and take "
                + "over the store; the earlier backups are kept. For an external cluster, the value that BackupReady names.")
        list.field(
            "sharedWith", &self.sharedWith, .list(of: .objectName),
            "On Kubernetes, other namespaces that may restore these backups.", isOmitted: self.sharedWith.isEmpty)
        list.field(
            "schedule", &self.schedule, .cron,
            "The snapshot schedule, as five cron fields. Runs start after a fixed delay of under 5 minutes, which differs "
                + "between clusters. If omitted, snapshots are taken only on request.")
        list.field("timeZone", &self.timeZone, .timeZone, "The IANA time zone of the schedule. The default is UTC.")
        list.field("suspend", &self.suspend, .bool, "While true, no scheduled snapshots are taken.")
        list.field("archive", &self.archive, .object, "Enables the WAL archive, for point-in-time recovery.")
        list.field(
            "verification", &self.verification, .object, "Enables scheduled verification of snapshots, by restoring them.")
        list.field("retention", &self.retention, .object, "Which snapshots are kept. The last intact one is always kept.")
        list.field("compression", &self.compression, .choice, "Compresses new snapshots and WAL segments. Off if omitted.")
        list.field("encryption", &self.encryption, .object, "Encrypts new snapshots and WAL segments with age.")
        list.field(
            "copies", &self.copies, .list(of: .object), "Further stores that the backups are copied to.",
            isOmitted: self.copies.isEmpty)
        list.rule("copies", message: self.copiesRefusal)
        list.field(
            "replica", &self.replica, .object,
            "Keeps a warm replica in plaintext on the controller's disk, for fast restores and continuous verification.")
        list.warning("replica", message: self.replica != nil && self.archive == nil ? "has no effect without archive" : nil)
        list.field("heartbeat", &self.heartbeat, .object, "A URL that is requested only while backups are good.")
        let isScheduled = self.schedule != nil || self.verification != nil
        list.warning("timeZone", message: self.timeZone != nil && !isScheduled ? "has no effect without schedule" : nil)
    }
}

extension ArchiveSpec: Fielded {
    package static var blank: ArchiveSpec { ArchiveSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "maxLag", &self.maxLag, .duration(.milliseconds(500)...(.seconds(3600)), wholeMilliseconds: true),
            "How far the WAL archive may lag behind the cluster before a condition reports it.")
        list.field(
            "spoolLimit", &self.spoolLimit, .quantity((64 << 20)...Int64.max),
            "How much WAL may wait on the controller's host to be uploaded. At this size, archiving pauses.")
    }
}

extension BackupStoreSpec: Fielded {
    package static var blank: BackupStoreSpec { BackupStoreSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "directory", &self.directory, .object, "A directory on the controller's host. The default is ./backups/NAME.")
        list.field("s3", &self.s3, .object, "An S3-compatible bucket, instead of a directory.")
        list.rule(
            "s3", "directory",
            message: self.s3 != nil && self.directory != nil
                ? "a cluster has one backup store: remove directory or s3" : nil)
    }
}

extension DirectoryStoreSpec: Fielded {
    package static var blank: DirectoryStoreSpec { DirectoryStoreSpec(path: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "path", &self.path, .path, "The directory. A relative path is resolved against the controller's working directory.",
            .required)
    }
}

extension Retention: Fielded {
    package static var blank: Retention { Retention() }

    package mutating func fields(_ list: inout Fields) {
        list.field("keepLast", &self.keepLast, .integer(1...100_000), "The number of newest snapshots to keep.")
        list.field(
            "hourly", &self.hourly, .integer(0...100_000),
            "Keep the newest snapshot of this many hours. Hours without a snapshot do not count.")
        list.field(
            "daily", &self.daily, .integer(0...100_000),
            "Keep the newest snapshot of this many days. Days without a snapshot do not count.")
        list.field(
            "weekly", &self.weekly, .integer(0...100_000),
            "Keep the newest snapshot of this many ISO weeks. Weeks without a snapshot do not count.")
        list.field(
            "monthly", &self.monthly, .integer(0...100_000),
            "Keep the newest snapshot of this many months. Months without a snapshot do not count.")
        list.field(
            "yearly", &self.yearly, .integer(0...100_000),
            "Keep the newest snapshot of this many years. Years without a snapshot do not count.")
        list.field(
            "window", &self.window, .days(.seconds(60)...longest),
            "Keep the snapshots and the WAL that restore every point of this last period, such as 14d.")
        list.field(
            "walOnlyInWindow", &self.walOnlyInWindow, .bool,
            "Remove the WAL before the window. Older snapshots then have no point-in-time recovery.",
            isOmitted: !self.walOnlyInWindow)
        list.rule(
            "walOnlyInWindow", "window",
            message: self.walOnlyInWindow && self.window == nil ? "needs a window, such as 14d" : nil)
    }
}

extension RecoverySpec: Fielded {
    package static var blank: RecoverySpec { RecoverySpec() }

    package mutating func fields(_ list: inout Fields) {
        list.group("quorumLoss", "What to do when more members are permanently lost than the cluster tolerates.") { list in
            list.field(
                "mode", &self.quorumLossMode, .choice,
                "Manual does nothing, Approve plans a restore and waits for approval, and Automatic restores the cluster.")
            list.field(
                "waitFor", &self.quorumLossWaitFor, .duration(.seconds(1)...longest),
                "How long quorum must be lost before a recovery is planned.")
        }
        list.group("memberLoss", "What to do when a single member is lost.") { list in
            list.field(
                "replaceAfter", &self.memberLossReplaceAfter, .duration(.seconds(1)...longest),
                "How long a member must be down before it is replaced.")
        }
        list.field(
            "keepRemoved", &self.keepRemoved, .days(.seconds(3600)...longest),
            "How long to keep data that was moved aside to removed/. The default is forever. What the last restore "
                + "moved aside is always kept.")
    }
}

/// Ten years. Longer than anyone means, and short enough to be added to any time.
let longest = Duration.seconds(87_600 * 3_600)

extension BootstrapSpec: Fielded {
    package static var blank: BootstrapSpec { BootstrapSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "mode", &self.mode, .choice,
            "Auto starts a new cluster with retained data, else with the latest point in its backup store, else empty.")
        list.field("restore", &self.restore, .object, "The backup that the cluster is created from. It is restored only once.")
        list.field(
            "adopt", &self.adopt, .object,
            "A running etcd cluster to adopt, by replacing its members one at a time without downtime.")
        list.rule(
            "adopt", "restore",
            message: self.adopt != nil && self.restore != nil
                ? "a cluster starts either from a backup or from a running cluster: remove restore or adopt" : nil)
        list.rule(
            "adopt", "mode",
            message: self.adopt != nil && self.mode != nil
                ? "an adopted cluster already has its data: set mode when the adoption is complete, instead of adopt" : nil)
    }
}

extension RestoreSource: Fielded {
    package static var blank: RestoreSource { RestoreSource() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "from", &self.from, .source,
            "The name of an EtcdSnapshot in the same namespace; or a snapshot, or a backup store with its WAL archive, as a "
                + "path or a file:// or s3:// URI. The default is the cluster's own backup store.")
        var target = SourceTargetFields(target: TargetFields(self))
        list.field("target", &target, .object, "The point in time to restore. Set one of its fields; the default is latest.")
        self.target = target.target.targets.first ?? .latest
        self.isEndOfArchive = target.target.endOfArchive == true
        list.rule(
            "target", "from",
            message: self.isEndOfArchive && self.from != nil
                ? "endOfArchive reads the cluster's own store; with a store in from, latest already restores all of it" : nil)
        list.field(
            "timeline", &self.timeline, .clusterID,
            "The ID of the timeline to restore from. Required if the backups have a rollback that was not accepted.")
        list.field(
            "allowDamagedLog", &self.allowsDamagedLog, .bool,
            "Restore up to damage in a WAL or a gap in the WAL archive, and lose later writes. Otherwise such a "
                + "restore is refused.",
            isOmitted: !self.allowsDamagedLog)
        list.field("requestID", &self.requestID, .text, "Any text. Change it to run a restore that has already run.")
    }
}

extension Format where Value == RestoreTarget {
    static var target: Format {
        Format<TargetFields>.object.mapped {
            // The rule below was kept, or this would not be asked.
            $0.targets.first ?? .latest
        } from: {
            TargetFields($0)
        }
    }
}

/// The target of a restore's source, which can also be the end of the archive.
private struct SourceTargetFields: Fielded {
    var target: TargetFields

    static var blank: Self { Self(target: .blank) }

    mutating func fields(_ list: inout Fields) { self.target.fields(&list, offersEndOfArchive: true) }
}

private struct TargetFields: Fielded {
    var latest: Bool?
    var endOfArchive: Bool?
    var revision: Int64?
    var time: Timestamp?
    var beforeDelete: String?

    static var blank: TargetFields { TargetFields(nil) }

    init(_ source: RestoreSource) {
        self.init(source.isEndOfArchive ? nil : source.target)
        if source.isEndOfArchive { self.endOfArchive = true }
    }

    init(_ target: RestoreTarget?) {
        switch target {
        case nil: break
        case .latest: self.latest = true
        case .revision(let revision): self.revision = revision
        case .time(let time): self.time = time
        case .beforeDelete(let key): self.beforeDelete = key
        }
    }

    var targets: [RestoreTarget] {
        let latest: RestoreTarget? = self.latest == true ? .latest : nil
        return [
            latest, self.endOfArchive == true ? .latest : nil, self.revision.map { .revision($0) }, self.time.map { .time($0) },
            self.beforeDelete.map { .beforeDelete($0) },
        ].compactMap(\.self)
    }

    mutating func fields(_ list: inout Fields) { self.fields(&list, offersEndOfArchive: false) }

    mutating func fields(_ list: inout Fields, offersEndOfArchive: Bool) {
        list.field("latest", &self.latest, .bool, "The newest snapshot alone, or everything that remains after a quorum loss.")
        if offersEndOfArchive {
            list.field("endOfArchive", &self.endOfArchive, .bool, "The newest snapshot, and all of the WAL archive after it.")
        }
        list.field("revision", &self.revision, .integer(1...Int64.max), "Everything up to and including this revision.")
        list.field(
            "time", &self.time, .timestamp, "The last transaction known to have been written at or before this time.")
        list.field(
            "beforeDelete", &self.beforeDelete, .text { $0.isEmpty ? "is not a key" : nil },
            "Everything before the last deletion of this key. Write unprintable bytes as \\xNN.")
        list.unsupported("marker", instead: "give a revision, a time or beforeDelete")
        list.rule("latest", message: self.latest == false ? "must be true; for another target, set that field instead" : nil)
        list.rule("endOfArchive", message: self.endOfArchive == false ? "must be true, or be left out" : nil)
        let isNone = list.isEmpty
        list.rule(
            "latest", "endOfArchive", "revision", "time", "beforeDelete",
            message: self.targets.count > 1 || isNone
                ? "give exactly one of latest: true, \(offersEndOfArchive ? "endOfArchive: true, " : "")revision, time, beforeDelete"
                : nil)
    }
}
