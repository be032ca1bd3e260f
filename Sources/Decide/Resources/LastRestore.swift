package import Platform

/// What is remembered of the last restore of a cluster, to take it back.
package struct LastRestore: Sendable, Hashable {
    /// The restore's name, by which the data that it moved aside is found; empty where the spec asked for it.
    package var name: String
    /// The revision that the cluster went on from. Whatever is later was written since.
    package var startRevision: Int64
    /// The label of the data that was moved aside, if this restore replaced an unfinished one that had moved it.
    package var movedAsideAs: String?
    /// The ID of the etcd cluster whose snapshot was restored, hexadecimal; nil if it is not known.
    package var sourceClusterID: String?
    /// The uid of the earlier cluster that `spec.bootstrap.mode` restored. This cluster inherits its snapshots.
    package var predecessorUID: String?
    /// Of this restore and earlier ones.
    package var skippedBackups: [SkippedBackups] = []

    package init(name: String, startRevision: Int64) {
        self.name = name
        self.startRevision = startRevision
    }
}

extension LastRestore: Fielded {
    package static var blank: LastRestore { LastRestore(name: "", startRevision: 0) }

    package mutating func fields(_ list: inout Fields) {
        list.field("name", &self.name, .text, "The name of the restore. Empty for spec.bootstrap.restore.")
        list.field("startRevision", &self.startRevision, .integer, "The revision from which the cluster continued.")
        list.field("movedAsideAs", &self.movedAsideAs, .text, "The unfinished restore that had moved the old data aside.")
        list.field("sourceClusterID", &self.sourceClusterID, .text, "The ID of the etcd cluster whose snapshot was restored.")
        list.field("predecessorUID", &self.predecessorUID, .text, "The uid of the cluster whose backups were inherited.")
        list.field(
            "skippedBackups", &self.skippedBackups, .list(of: .object),
            "Backups that a restore could not read, and that have or may have later writes.",
            isOmitted: self.skippedBackups.isEmpty)
    }
}

/// The backups of a cluster that was restored while its backup store did not respond.
package struct SkippedBackups: Sendable, Hashable {
    /// The replaced etcd cluster, hexadecimal.
    package var clusterID: String
    /// Where the restored data ended: its revision, and its last entry that is known to have been committed.
    package var revision: Int64
    package var lastEntry: Int64
    /// Nil until the store has responded, and was found to go further.
    package var keptUntil: Timestamp?

    package init(clusterID: String, revision: Int64, lastEntry: Int64) {
        self.clusterID = clusterID
        self.revision = revision
        self.lastEntry = lastEntry
    }
}

extension SkippedBackups: Fielded {
    package static var blank: SkippedBackups { SkippedBackups(clusterID: "", revision: 0, lastEntry: 0) }

    package mutating func fields(_ list: inout Fields) {
        list.field("clusterID", &self.clusterID, .text, "The ID of the etcd cluster that was replaced.")
        list.field("revision", &self.revision, .integer, "The revision that was restored.")
        list.field("lastEntry", &self.lastEntry, .integer, "The last restored Raft entry that is known to be committed.")
        list.field(
            "keptUntil", &self.keptUntil, .timestamp, "Until when retention spares them, once they are found to go further.")
    }
}
