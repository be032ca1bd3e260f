package import Platform

/// `spec.standby`: the other site of a cluster, known only by its backups.
package struct StandbySpec: Sendable, Hashable, DefaultFielded {
    /// The other site's backup store, or a copy of it. It is only read.
    package var store = BackupStoreSpec()
    /// An idle source uploads a time mark about once a minute.
    package var maxLag: Duration = .seconds(300)

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field("store", &self.store, .object, "The other site's backup store, or a copy of it. It is only read.", .required)
        list.rule("store", message: self.store == BackupStoreSpec() ? "give directory or s3" : nil)
        list.field(
            "maxLag", &self.maxLag, .duration(.seconds(1)...(.seconds(604_800)), wholeMilliseconds: true),
            "How far the standby may lag behind its source before a condition reports it.")
    }
}

/// The state of a cluster that starts no member until a restore promotes it. It outlasts `spec.standby`, so that no edit of
/// the spec promotes the cluster.
package struct StandbyStatus: Sendable, Hashable, DefaultFielded {
    /// The entry of `status.blocked` while a promotion waits for the source's store, which is then read without delay.
    package static let sourceCheck = "CheckSource"

    package var source = ""
    /// The newest timeline in that store, and its last time mark by the source's clock.
    package var timelineID: String?
    package var sourceTime: Timestamp?
    package var lagSeconds: Int64?
    /// Whether the source is hibernated, and its store has its last write.
    package var isSourceHibernated = false
    /// What a promotion would lack now: a sentence each.
    package var missing: [String] = []

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field("source", &self.source, .text, "The path or URI of the store that the standby reads.")
        list.field("timelineID", &self.timelineID, .text, "The newest timeline in that store.")
        list.field("sourceTime", &self.sourceTime, .timestamp, "The latest point in that store, by the source's clock.")
        list.field("lagSeconds", &self.lagSeconds, .integer, "The age of sourceTime, or 0 if the source is hibernated.")
        list.field(
            "sourceHibernated", &self.isSourceHibernated, .bool,
            "Whether the source is hibernated, and the store has its last write.")
        list.field("missing", &self.missing, .list(of: .text), "What a promotion would lack now.")
    }
}

/// The progress of a hibernation, from before the first member stops until members may start again.
package struct HibernationStatus: Sendable, Hashable, Fielded {
    package enum Step: String, Sendable, CaseIterable {
        case stopping = "Stopping"
        case archiving = "Archiving"
        case hibernated = "Hibernated"
        case waking = "Waking"
    }

    package var step: Step
    package var since: Timestamp
    /// The last committed entry, and a member whose WAL has it. Nil until they were read, and without a WAL archive.
    package var raftIndex: UInt64?
    package var member: String?
    /// Of that member's live keys, with which a standby compares the data that it promotes.
    package var keyHash: String?
    /// The paths of the stores that may have a hibernation record. A store is listed here before its record is written.
    package var stores: [String] = []

    package init(_ step: Step, since: Timestamp) {
        self.step = step
        self.since = since
    }

    /// Whether the backup store and all copies were found to have the last write.
    package var isArchived: Bool { self.step == .hibernated && self.raftIndex != nil }

    package static var blank: HibernationStatus { HibernationStatus(.stopping, since: Timestamp(seconds: 0)) }

    package mutating func fields(_ list: inout Fields) {
        list.field("step", &self.step, .choice(unknown: .stopping), "Stopping, Archiving, Hibernated or Waking.")
        list.field("since", &self.since, .timestamp, "When the hibernation began.", .required)
        list.field("raftIndex", &self.raftIndex, .integer, "The index of the last committed Raft entry.")
        list.field("member", &self.member, .text, "The member from whose WAL the last entries are archived.")
        list.field("keyHash", &self.keyHash, .text, "A hash of that member's keys, as REVISION/COMPACTREVISION/HASH.")
        list.field("stores", &self.stores, .list(of: .text), "The backup stores in which the hibernation is recorded.")
    }
}

extension EtcdCluster {
    /// Whether drains must leave the local volumes of a hibernated cluster alone, because its store may lack the last
    /// writes. A directory store does not count: it is on the operator's volume, which the same drains may take away. Pausing the
    /// cluster accepts the risk.
    package var holdsOnlyCopyWhileHibernated: Bool {
        guard let hibernation = self.status.hibernation, self.status.standby == nil, !self.spec.paused else { return false }
        guard hibernation.isArchived, let backup = self.spec.backup, backup.archive != nil else { return true }
        return !backup.store.isInBucket
    }
}

extension EtcdClusterStatus {
    /// Whether no member is meant to run, because the cluster is hibernated or a standby cluster.
    package var isDormant: Bool { (self.hibernation != nil || self.standby != nil) && self.operation?.type != .restore }
}
