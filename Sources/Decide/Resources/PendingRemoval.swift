package import Platform

/// The backups in one store that a changed retention policy will remove when its grace period ends.
package struct PendingRemoval: Sendable, Hashable {
    /// Lists the IDs of the changes whose grace period is to end now. An ID is never used again, so it can stay in Git.
    package static let approvalAnnotation = "requests.quorate.dev/apply-retention"
    /// In ``BackupRow/keptBy``: the snapshot, or the WAL after it, is pending removal.
    package static let keptBy = "gracePeriod"
    package static let gracePeriod = Duration.seconds(24 * 3600)

    /// The name of the copy; nil for the first store.
    package var copy: String?
    /// What has changed, as a clause.
    package var cause: String
    /// Nil until the store has recorded the change.
    package var id: String?
    /// When the grace period ends. The earlier policy may remove some of the backups before that.
    package var deadline: Timestamp?
    package var snapshotCount = 0
    /// Where point-in-time recovery will begin; nil if that does not change.
    package var walBefore: Timestamp?

    package init(copy: String?, cause: String) {
        self.copy = copy
        self.cause = cause
    }

    package static func approvals(in metadata: ObjectMeta) -> Set<String> {
        Set((metadata.annotations[Self.approvalAnnotation] ?? "").split { $0.isWhitespace || $0 == "," }.map(String.init))
    }

    /// What is removed, when and why, as a sentence.
    package var message: String {
        let count = self.snapshotCount
        let backups =
            (count == 0 ? [] : ["\(count) snapshot\(count == 1 ? "" : "s")"])
            + [self.walBefore].compactMap { $0.map { "any WAL before \($0)" } }
        let store = self.copy.map { "the copy \($0)" } ?? "the backup store"
        let time = self.deadline.map { "by \($0)" } ?? "24 hours after it has recorded the change"
        return "Retention will remove \(backups.joined(separator: " and ")) from \(store) \(time), because \(self.cause)."
    }

    /// What the user can do about pending removals, as sentences.
    package static func remedy(cluster name: String) -> String {
        self.remedy(cluster: EtcdCluster(metadata: ObjectMeta(name: name), spec: EtcdClusterSpec()))
    }

    /// The same for a status, whose reader may have only kubectl.
    package static func remedy(cluster: EtcdCluster) -> String {
        "To keep them, lengthen the retention or pin them. To remove them now, \(cluster.howTo(.applyRetention, "run: "))"
    }
}

extension PendingRemoval: Fielded {
    package static var blank: PendingRemoval { PendingRemoval(copy: nil, cause: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("copy", &self.copy, .text, "The name of the copy. Absent for the first store.")
        list.field("id", &self.id, .text, "The ID of the change, which an approval names.")
        list.field("cause", &self.cause, .text, "The change of policy that causes the removal.")
        list.field("deadline", &self.deadline, .timestamp, "When the grace period ends.")
        list.field("snapshotCount", &self.snapshotCount, .integer, "The number of snapshots that will be removed.")
        list.field("walBefore", &self.walBefore, .timestamp, "The WAL before this time will be removed.")
    }
}

/// A ``PendingRemoval`` with its snapshots, for plans and reports. A cluster's status has no room for those.
package struct PendingRemovalReport: Sendable, Hashable {
    package var summary: PendingRemoval
    /// Oldest first.
    package var snapshots: [BackupRow]

    package init(_ summary: PendingRemoval, snapshots: [BackupRow]) {
        self.summary = summary
        self.snapshots = snapshots
    }
}

extension PendingRemovalReport: Fielded {
    package static var blank: PendingRemovalReport { PendingRemovalReport(.blank, snapshots: []) }

    package mutating func fields(_ list: inout Fields) {
        self.summary.fields(&list)
        list.field("snapshots", &self.snapshots, .list(of: .object), "")
    }
}

extension Retention {
    /// The rules as a spec has them, such as `{keepLast: 10, window: 14d}`.
    package var summary: String {
        let document = self.written
        let rules = ["keepLast", "hourly", "daily", "weekly", "monthly", "yearly", "window"].compactMap { name -> String? in
            let value = document[name]?.int.map { "\($0)" } ?? document[name]?.string ?? "0"
            return value == "0" ? nil : "\(name): \(value)"
        }
        return "{\((rules + (self.walOnlyInWindow ? ["walOnlyInWindow: true"] : [])).joined(separator: ", "))}"
    }
}
