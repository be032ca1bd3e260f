internal import Domain
internal import Platform

extension EtcdClusterSpec: Fielded {
    package static var blank: EtcdClusterSpec { EtcdClusterSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "replicas", &self.replicas, .integer(1...9),
            "How many members the cluster is to have; an odd number tolerates the most failures.")
        list.warning("replicas", message: self.replicas % 2 == 0 ? evenReplicas(self.replicas) : nil)
        list.field("engine", &self.engine, .object, "The programs that members run.")
        list.field(
            "runtime", &self.runtime, .object,
            "Where members run: in pods, on machines with agents, or as processes of the controller's machine.")
        list.field("storage", &self.storage, .object, "How much data each member may store.")
        list.field("options", &self.options, .object, "Options of etcd itself; each is applied by a rolling restart.")
        list.field(
            "tls", &self.tls, .object, "TLS for clients and between members; {} has the controller issue the certificates.")
        list.field(
            "auth", &self.auth, .object,
            "When given, etcd requires every client to log in, and the controller logs in as root; otherwise users are up to "
                + "you."
        )
        list.field(
            "backup", &self.backup, .object, "When snapshots are taken, and where they are kept; none are taken when left out.")
        list.field("maintenance", &self.maintenance, .object, "When old revisions are given up, and freed space is returned.")
        list.field("recovery", &self.recovery, .object, "What is done when members or the quorum are lost.")
        list.field(
            "bootstrap", &self.bootstrap, .object,
            "What the cluster begins with: a snapshot, when it is first created, or a running cluster.")
        list.field("paused", &self.paused, .bool, "While true, the controller watches and changes nothing.")
        list.field(
            "deletionPolicy", &self.deletionPolicy, .choice,
            "What becomes of the members' data when the cluster is deleted: Retain keeps it, and SnapshotThenDelete takes a "
                + "last snapshot.")
        list.rule(
            "runtime", "tls",
            message: self.runtime.hosts != nil && self.tls == nil
                ? "members on several machines need TLS: add tls: {} to the spec" : nil)
        list.warning(
            "runtime", "tls",
            message: self.runtime.kubernetes != nil && self.tls == nil
                ? "every pod that reaches the members can read and write their keys: add tls: {} to the spec" : nil)
        list.warning(
            "auth", "tls",
            message: self.auth != nil && self.tls == nil
                ? "passwords travel in clear text: add tls: {} to the spec" : nil)
        list.rule("auth", "runtime", message: self.misplacedPassword)
        list.rule("bootstrap", "runtime", message: self.misplacedFiles)
        list.warning("runtime", "storage", message: self.smallClaim)
        list.warning(
            "backup", "runtime",
            message: self.runtime.kubernetes != nil && self.backup.map { !$0.store.isInBucket } ?? false
                ? "a controller that runs in a pod loses its directories with it: keep snapshots in a bucket, store.s3" : nil)
        list.warning(
            "recovery",
            message: self.recovery.quorumLossMode == .automatic && self.backup == nil
                ? "quorumLoss.mode is Automatic, and without spec.backup there is nothing to recover from" : nil)
    }
}

extension EtcdClusterSpec {
    /// Who makes a cluster on Kubernetes has no right to the operator's files, and would see what is in them as a password.
    fileprivate var misplacedPassword: String? {
        guard self.runtime.kubernetes != nil, self.auth?.rootPasswordFile != nil else { return nil }
        return "on Kubernetes the password is in a Secret of the cluster's namespace: rootPasswordSecret: {name: ...}"
    }

    /// The same holds for what an adopted cluster is shown: whoever names its endpoints would receive it.
    fileprivate var misplacedFiles: String? {
        guard self.runtime.kubernetes != nil, let adopt = self.bootstrap?.adopt else { return nil }
        guard adopt.client != nil || adopt.authority != nil || adopt.passwordFile != nil else { return nil }
        return
            "on Kubernetes a spec cannot name the operator's files: in bootstrap.adopt give clientSecret, authoritySecret and "
            + "passwordSecret in place of client, authority and passwordFile"
    }

    /// Defragmentation writes the database anew beside the old one, and a disk that is full stops the member.
    fileprivate var smallClaim: String? {
        guard let size = self.runtime.kubernetes?.storage.size, size / 2 < self.storage.quota else { return nil }
        let quota = StorageSpec.text(self.storage.quota)
        return "claims of \(StorageSpec.text(size)) are soon full: a database of \(quota), which storage.quota allows, needs "
            + "twice that, and its log some more"
    }
}

private func evenReplicas(_ count: Int) -> String {
    "an even number of members tolerates no more failures than \(count - 1) do"
}

extension Engine: Fielded {
    package static var blank: Engine { Engine() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "type", &self.type, .choice,
            "Which engine members run: Native, which is quorate itself, or Etcd. When left out: \(Engine.standard.rawValue) "
                + "for a new cluster; an existing one keeps its engine."
        )
        list.field(
            "version", &self.version, .engineVersion,
            "The etcd API and disk level to keep: 3.4 to 3.7, or with a patch. The native engine has 3.5 to 3.7.")
        list.rule(
            "version", "type",
            message: self.type == .native && !Engine.nativeVersions.contains(self.version)
                ? "the native engine keeps the API and disk of etcd 3.5 to 3.7: give version \"3.5\", \"3.6\", \"3.7\" or "
                    + "none, or type: Etcd"
                : nil)
        list.field(
            "binaryDirectory", &self.binaryDirectory, .path, "Where the engine's program is looked for first: etcd or quorate.")
    }
}

extension RuntimeSpec: Fielded {
    package static var blank: RuntimeSpec { RuntimeSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "process", &self.process, .object, "Members are processes of the controller's machine.",
            isOmitted: self.kubernetes != nil && self.process == ProcessRuntimeSpec())
        list.field(
            "hosts", &self.hosts, .object, "Members are on machines that joined with quorate agent, one on each; {} for any.")
        list.field(
            "kubernetes", &self.kubernetes, .object, "Members are in pods, one in each; {} for all defaults.")
        list.rule(
            "kubernetes", "hosts",
            message: self.kubernetes != nil && self.hosts != nil
                ? "members are either in pods or on hosts: remove hosts, or kubernetes" : nil)
        list.field("ports", &self.ports, .object, "The members' ports; {} for 2379 and 2380, and any free ones when left out.")
        list.rule(
            "ports", "kubernetes",
            message: self.ports != nil && self.kubernetes != nil
                ? "members in pods always use 2379 and 2380: remove ports" : nil)
    }
}

extension MemberPorts: Fielded {
    static var blank: MemberPorts { MemberPorts() }

    mutating func fields(_ list: inout Fields) {
        let further = "each further member on the same host adds \(Self.step)."
        list.field("client", &self.client, .integer(1...64_000), "The port for clients; \(further)")
        list.field("peer", &self.peer, .integer(1...64_000), "The port for other members; \(further)")
        list.rule(
            "peer", "client",
            message: (self.peer - self.client).isMultiple(of: Self.step)
                ? "peer and client must differ, and not by a multiple of \(Self.step)" : nil)
    }
}

extension HostsSpec: Fielded {
    package static var blank: HostsSpec { HostsSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field("names", &self.names, .list(of: .text), "Which machines; all that joined when left out.")
        list.field(
            "spreadBy", &self.spreadBy, .text,
            "The label of machines whose values members are spread over, so that no zone has "
                + "a majority where that can be avoided.")
    }
}

extension ProcessRuntimeSpec: Fielded {
    package static var blank: ProcessRuntimeSpec { ProcessRuntimeSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field("host", &self.host, .host, "The address that members listen on and advertise.")
        list.field(
            "dataDirectory", &self.dataDirectory, .path, "Where members keep their data; ./data/NAME when left out.")
    }
}

extension StorageSpec: Fielded {
    package static var blank: StorageSpec { StorageSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field("quota", &self.quota, .quantity(1...Int64.max), "Largest size of a member's database.")
        // What was stored before this was checked still opens.
        let isNew = list.reading.origin == .file
        list.rule("quota", message: isNew ? self.refusal : nil)
        list.warning(
            "quota", message: self.quota > 8 << 30 ? "etcd warns above 8Gi: members start and recover slowly" : nil)
        list.warning(
            "quota",
            message: self.refusal == nil && self.quota < Self.leastSensible
                ? "is soon full, and the cluster read-only: give at least \(Self.text(Self.leastSensible))"
                : nil)
    }
}

extension EtcdOptions: Fielded {
    package static var blank: EtcdOptions { EtcdOptions() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "heartbeatInterval", &self.heartbeatInterval, .duration(.milliseconds(1)...(.seconds(10)), wholeMilliseconds: true),
            "How often the leader tells its followers that it is there.")
        list.field(
            "electionTimeout", &self.electionTimeout, .duration(.milliseconds(5)...(.seconds(50)), wholeMilliseconds: true),
            "How long a follower waits for the leader before it stands for election.")
        let least = self.heartbeatInterval * 5
        list.rule(
            "electionTimeout", "heartbeatInterval",
            message: self.electionTimeout < least
                ? "electionTimeout must be at least 5 times heartbeatInterval, \(least.text)" : nil)
        list.field(
            "snapshotCount", &self.snapshotCount, .integer(1...1_000_000_000),
            "Applied log entries after which etcd writes a snapshot of its own.")
        list.field(
            "maxRequestBytes", &self.maxRequestBytes, .quantity(1024...50 << 20), "The largest request; 1536Ki when left out.")
        list.field(
            "maxTxnOps", &self.maxTxnOps, .integer(1...1_000_000), "The most operations in a transaction; 128 when left out.")
        list.field(
            "watchProgressNotifyInterval", &self.watchProgressNotifyInterval,
            .duration(.milliseconds(100)...(.seconds(86_400)), wholeMilliseconds: true),
            "How often idle watches get a progress notification, if they ask for it; 10m when left out.")
        let flag = Format<String>.text { text in
            guard let argument = ExtraArgument(text) else { return "must be one flag, as --name or --name=value" }
            return argument.refusal
        }
        list.field(
            "extraArgs", &self.extraArgs, .list(of: flag), "Further flags of etcd, each as --name or --name=value.",
            isOmitted: self.extraArgs.isEmpty)
    }
}

extension BackupSpec: Fielded {
    package static var blank: BackupSpec { BackupSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field("store", &self.store, .object, "Where snapshots are kept.")
        list.field(
            "supersedes", &self.supersedes, .text,
            "The uid of an earlier cluster of this name with backups in the store. This cluster may then start empty and take "
                + "over the store; the earlier backups are kept.")
        list.field(
            "sharedWith", &self.sharedWith, .list(of: .objectName),
            "On Kubernetes, other namespaces that may restore these backups.", isOmitted: self.sharedWith.isEmpty)
        list.field(
            "schedule", &self.schedule, .cron, "When snapshots are taken: cron, five fields; on demand only when left out.")
        list.field("timeZone", &self.timeZone, .timeZone, "The schedule's time zone, an IANA name; UTC when left out.")
        list.field("suspend", &self.suspend, .bool, "While true, no scheduled snapshots are taken.")
        list.field("archive", &self.archive, .object, "When given, the log is archived as it grows.")
        list.field("verification", &self.verification, .object, "When given, snapshots are proven by restoring them.")
        list.field("retention", &self.retention, .object, "Which snapshots are kept. The last good one always is.")
        let isScheduled = self.schedule != nil || self.verification != nil
        list.warning("timeZone", message: self.timeZone != nil && !isScheduled ? "has no effect without schedule" : nil)
    }
}

extension ArchiveSpec: Fielded {
    package static var blank: ArchiveSpec { ArchiveSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "maxLag", &self.maxLag, .duration(.milliseconds(500)...(.seconds(3600)), wholeMilliseconds: true),
            "How far the archive may lag behind the cluster before a condition reports it.")
    }
}

extension BackupStoreSpec: Fielded {
    package static var blank: BackupStoreSpec { BackupStoreSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "directory", &self.directory, .object, "A directory of the controller's machine; ./backups/NAME when left out.")
        list.field("s3", &self.s3, .object, "A bucket that speaks S3, in place of a directory.")
        list.rule(
            "s3", "directory",
            message: self.s3 != nil && self.directory != nil
                ? "snapshots are kept in one place: remove directory, or s3" : nil)
    }
}

extension DirectoryStoreSpec: Fielded {
    package static var blank: DirectoryStoreSpec { DirectoryStoreSpec(path: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("path", &self.path, .path, "The directory. A relative path starts where the controller did.", .required)
    }
}

extension Retention: Fielded {
    static var blank: Retention { Retention() }

    mutating func fields(_ list: inout Fields) {
        list.field("keepLast", &self.keepLast, .integer(1...100_000), "How many of the newest snapshots are kept.")
        list.field(
            "hourly", &self.hourly, .integer(0...100_000),
            "For how many hours the newest snapshot of each is kept; hours without one do not count.")
        list.field(
            "daily", &self.daily, .integer(0...100_000),
            "For how many days the newest snapshot of each is kept; days without one do not count.")
        list.field(
            "weekly", &self.weekly, .integer(0...100_000),
            "For how many ISO weeks the newest snapshot of each is kept; weeks without one do not count.")
        list.field(
            "monthly", &self.monthly, .integer(0...100_000),
            "For how many months the newest snapshot of each is kept; months without one do not count.")
        list.field(
            "yearly", &self.yearly, .integer(0...100_000),
            "For how many years the newest snapshot of each is kept; years without one do not count.")
    }
}

extension RecoverySpec: Fielded {
    package static var blank: RecoverySpec { RecoverySpec() }

    package mutating func fields(_ list: inout Fields) {
        list.group("quorumLoss", "What is done when more members are lost for good than the cluster tolerates.") { list in
            list.field(
                "mode", &self.quorumLossMode, .choice,
                "Manual leaves it alone, Approve plans a restore and waits for a person, Automatic carries it out.")
            list.field(
                "waitFor", &self.quorumLossWaitFor, .duration(.seconds(1)...longest),
                "How long the quorum must have been lost before recovery is planned.")
        }
        list.group("memberLoss", "What is done when a single member is lost.") { list in
            list.field(
                "replaceAfter", &self.memberLossReplaceAfter, .duration(.seconds(1)...longest),
                "How long a member must have been dead before it is replaced.")
        }
        list.field(
            "keepRemoved", &self.keepRemoved, .days(.seconds(3600)...longest),
            "How long data that was moved aside stays in removed/; for ever when left out. What the last restore moved aside "
                + "always stays.")
    }
}

/// Ten years. Longer than anyone means, and short enough to be added to any time.
let longest = Duration.seconds(87_600 * 3_600)

extension BootstrapSpec: Fielded {
    package static var blank: BootstrapSpec { BootstrapSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field("restore", &self.restore, .object, "The snapshot whose data the cluster begins with.")
        list.field(
            "adopt", &self.adopt, .object, "A running etcd cluster whose members are replaced one by one, without downtime.")
        list.rule(
            "adopt", "restore",
            message: self.adopt != nil && self.restore != nil
                ? "a cluster begins either with a snapshot or with a running cluster: remove restore, or adopt" : nil)
    }
}

extension RestoreSource: Fielded {
    package static var blank: RestoreSource { RestoreSource() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "from", &self.from, .source,
            "A snapshot, or a whole backup store with its WAL archive: a path, or a URI with file:/// or s3://. "
                + "When left out, the cluster's own backup store.")
        list.field("target", &self.target, .target, "The moment to bring back: one of its fields; latest when left out.")
        list.field(
            "allowDamagedLog", &self.allowsDamagedLog, .bool,
            "Restore up to damage in a WAL or a gap in the WAL archive, and lose what follows. Otherwise that is refused.",
            isOmitted: !self.allowsDamagedLog)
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

private struct TargetFields: Fielded {
    var latest: Bool?
    var revision: Int64?
    var time: Timestamp?
    var beforeDelete: String?

    static var blank: TargetFields { TargetFields(nil) }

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
            latest, self.revision.map { .revision($0) }, self.time.map { .time($0) },
            self.beforeDelete.map { .beforeDelete($0) },
        ].compactMap(\.self)
    }

    mutating func fields(_ list: inout Fields) {
        list.field("latest", &self.latest, .bool, "All of the snapshot; of a lost cluster, all that is left.")
        list.field("revision", &self.revision, .integer(1...Int64.max), "Everything up to and including this revision.")
        list.field(
            "time", &self.time, .timestamp, "The last transaction proven to be at this time or before, never one after.")
        list.field(
            "beforeDelete", &self.beforeDelete, .text { $0.isEmpty ? "is not a key" : nil },
            "Everything before this key was deleted last; bytes that are not printable as \\xNN.")
        list.unsupported("marker", instead: "name a revision, a time, or beforeDelete")
        list.rule("latest", message: self.latest == false ? "must be true; for another moment name that instead" : nil)
        let isNone = list.isEmpty
        list.rule(
            "latest", "revision", "time", "beforeDelete",
            message: self.targets.count > 1 || isNone
                ? "give exactly one of latest: true, revision, time, beforeDelete" : nil)
    }
}
