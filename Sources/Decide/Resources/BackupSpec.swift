package import Platform

/// `spec.backup`: when snapshots are taken, where they go, and how long they stay.
package struct BackupSpec: Sendable, Hashable, DefaultFielded {
    package var store = BackupStoreSpec()
    /// The uid of another cluster of this name whose store this one may take over. It names one cluster, so that a value left
    /// in the spec does not approve an empty start after the next loss.
    package var supersedes: String?
    /// On Kubernetes: the other namespaces that may restore from this store.
    package var sharedWith: [String] = []
    /// An IANA zone name; UTC when nil.
    package var timeZone: String?
    package var suspend = false
    package var encryption: BackupEncryptionSpec?
    package var copies: [BackupCopySpec] = []
    package var heartbeat: HeartbeatSpec?
    package var replica: ReplicaSpec?
    package var disabled: Set<BackupPart> = []

    // As the spec has them. BackupDefaults.swift has the values in force.
    package var statedSchedule: String?
    package var statedArchive: ArchiveSpec?
    package var statedVerification: VerificationSpec?
    package var statedRetention = Retention()
    var statedCompression: BackupCompression?

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field("store", &self.store, .object, "Where backups are stored.")
        list.field(
            "supersedes", &self.supersedes, .text,
            "The uid of an earlier cluster whose backups are in the way. This cluster may then start empty and take over the "
                + "store; the earlier backups are kept. It takes effect once that cluster's sign of life has expired. For an "
                + "external cluster, the value that BackupReady names.")
        list.field(
            "sharedWith", &self.sharedWith, .list(of: .objectName),
            "On Kubernetes, other namespaces that may restore these backups.", isOmitted: self.sharedWith.isEmpty)
        list.field(
            "schedule", &self.statedSchedule, .cron.disabled(by: .schedule),
            "The snapshot schedule, as five cron fields. Runs start after a fixed delay of under 5 minutes, which differs "
                + "between clusters. The default is every six hours.")
        list.field("timeZone", &self.timeZone, .timeZone, "The IANA time zone of the schedule. The default is UTC.")
        list.field(
            "suspend", &self.suspend, .bool,
            "While true, no scheduled snapshots are taken. The WAL archive continues, with the snapshots that it needs.")
        list.field(
            "archive", &self.statedArchive, .object.disabled(by: .archive),
            "Settings of the WAL archive, for point-in-time recovery. It is on by default.")
        list.field(
            "verification", &self.statedVerification, .object.disabled(by: .verification),
            "When snapshots are verified, by restoring them. The default is daily.")
        list.field(
            "retention", &self.statedRetention, .object,
            "Which backups are kept. The default is every point of the last seven days, and the ten newest snapshots.")
        list.field(
            "compression", &self.statedCompression, .choice.disabled(by: .compression),
            "How new snapshots and WAL segments are compressed. The default is zstd.")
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
        self.disabledField(&list)
        let isScheduled = self.schedule != nil || self.verification != nil
        list.warning("timeZone", message: self.timeZone != nil && !isScheduled ? "has no effect without schedule" : nil)
    }

    private mutating func disabledField(_ list: inout Fields) {
        var parts = BackupPart.allCases.filter(self.disabled.contains)
        list.field(
            "disable", &parts, .list(of: .choice),
            "The defaults to turn off: schedule, archive, compression, verification, the retention's window, or the "
                + "requirement of encryption.", isOmitted: self.disabled.isEmpty)
        self.disabled = Set(parts)
        let stated: [(BackupPart, Bool)] = [
            (.schedule, self.statedSchedule != nil), (.archive, self.statedArchive != nil),
            (.compression, self.statedCompression != nil), (.verification, self.statedVerification != nil),
        ]
        for (part, isStated) in stated where isStated && self.disabled.contains(part) {
            list.warning(part.rawValue, message: "has no effect while disable lists it")
        }
    }
}

extension Format {
    fileprivate func disabled(by part: BackupPart) -> Format {
        self.refusingOff("to turn it off, write disable: [\(part.rawValue)] in spec.backup")
    }
}

/// Whether the log is archived between snapshots.
package struct ArchiveSpec: Sendable, Hashable, DefaultFielded {
    /// How far the archive may be behind the cluster.
    package var maxLag: Duration = .seconds(5)
    /// How many bytes of WAL may wait on the controller's host to be uploaded.
    package var spoolLimit: Int64 = 2 << 30

    package init() {}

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
package struct BackupStoreSpec: Sendable, Hashable, DefaultFielded {
    /// A directory of this machine; `./backups/NAME` when nil.
    package var directory: DirectoryStoreSpec?
    /// A bucket in place of a directory.
    package var s3: S3StoreSpec?

    package var isInBucket: Bool { self.s3 != nil }

    package init() {}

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
package struct DirectoryStoreSpec: Sendable, Hashable, Fielded {
    package var path: String

    package init(path: String) {
        self.path = path
    }

    package static var blank: DirectoryStoreSpec { DirectoryStoreSpec(path: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "path", &self.path, .path,
            "The directory. A relative path is resolved against the controller's working directory. Outside ./backups, it "
                + "must exist.",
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
            "Keep the snapshots and the WAL that restore every point of this last period. In the first store, the default is "
                + "7d unless keepLast is below 10 or daily is 7 or more.")
        list.field(
            "walOnlyInWindow", &self.walOnlyInWindow, .bool,
            "Remove the WAL before the window. Older snapshots then have no point-in-time recovery.",
            isOmitted: !self.walOnlyInWindow)
        list.rule(
            "walOnlyInWindow", "window",
            message: self.walOnlyInWindow && self.window == nil ? "needs a window, such as 14d" : nil)
    }
}
