public import Domain

/// `spec.backup`: when snapshots are taken, where they go, and how long they stay.
public struct BackupSpec: Sendable, Hashable, DefaultFielded {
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

    package mutating func fields(_ list: inout Fields) {
        list.field("store", &self.store, .object, "Where backups are stored.")
        list.field(
            "supersedes", &self.supersedes, .text,
            "The uid of an earlier cluster whose backups are in the way. This cluster may then start empty and take over the "
                + "store; the earlier backups are kept. For an external cluster, the value that BackupReady names.")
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

/// Whether the log is archived between snapshots.
public struct ArchiveSpec: Sendable, Hashable, DefaultFielded {
    /// How far the archive may be behind the cluster.
    public var maxLag: Duration = .seconds(5)
    /// How many bytes of WAL may wait on the controller's host to be uploaded.
    package var spoolLimit: Int64 = 2 << 30

    public init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "maxLag", &self.maxLag, .duration(.milliseconds(500)...(.seconds(3600)), wholeMilliseconds: true),
            "How far the WAL archive may lag behind the cluster before a condition reports it.")
        list.field(
            "spoolLimit", &self.spoolLimit, .quantity((64 << 20)...Int64.max),
            "How much WAL may wait on the controller's host to be uploaded. At this size, archiving pauses.")
    }
}

/// `spec.backup.store`: where backups go.
public struct BackupStoreSpec: Sendable, Hashable, DefaultFielded {
    /// A directory of this machine; `./backups/NAME` when nil.
    public var directory: DirectoryStoreSpec?
    /// A bucket in place of a directory.
    public var s3: S3StoreSpec?

    public var isInBucket: Bool { self.s3 != nil }

    public init() {}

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

/// A backup store in a directory of the controller's machine.
public struct DirectoryStoreSpec: Sendable, Hashable, Fielded {
    public var path: String

    public init(path: String) {
        self.path = path
    }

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
