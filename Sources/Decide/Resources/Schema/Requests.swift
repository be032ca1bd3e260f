internal import Platform

extension EtcdSnapshotSpec: Fielded {
    package static var blank: EtcdSnapshotSpec { EtcdSnapshotSpec(clusterRef: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("clusterRef", &self.clusterRef, .label, "The name of the cluster, in the same namespace.", .required)
        list.field("expires", &self.expires, .timestamp, expiryNote)
    }
}

/// Of `spec.expires`.
private let expiryNote = "The request fails if it has not started by this time. The default is ten minutes after its creation."

extension EtcdSnapshotStatus: DefaultFielded {
    package mutating func fields(_ list: inout Fields) {
        list.field("phase", &self.phase, .choice(unknown: .pending), "Pending, InProgress, Succeeded or Failed.")
        list.field("artifact", &self.artifact, .object, "The snapshot, once it is complete.")
        list.field("reason", &self.reason, .text, orderReasonNote, isOmitted: self.reason.isEmpty)
        list.field("message", &self.message, .text, "A description of the state, and what to do about it.")
        list.field("completedAt", &self.completedAt, .timestamp, "When the request succeeded or failed.")
    }
}

extension EtcdRestoreSpec: Fielded {
    package static var blank: EtcdRestoreSpec { EtcdRestoreSpec(clusterRef: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("clusterRef", &self.clusterRef, .label, "The name of the cluster, in the same namespace.", .required)
        self.source.fields(&list, namesLatest: &self.namesLatest)
        list.field(
            "undo", &self.source.isUndo, .bool,
            "Restore the data that the last restore moved aside. Cannot be combined with from or target.",
            isOmitted: !self.source.isUndo)
        list.rule(
            "undo", "from", "target",
            message: self.source.isUndo
                && (self.source.from != nil || self.source.target != .latest || self.source.isEndOfArchive)
                ? "undo restores all the data that the last restore moved aside: remove from and target" : nil)
        list.rule(
            "undo", "timeline",
            message: self.source.isUndo && self.source.options.timeline != nil ? "undo reads no backups: remove timeline" : nil)
        list.unsupported("mode", instead: "the cluster is restored in place; for a new one use spec.bootstrap.restore")
        list.field(
            "promote", &self.source.isPromotion, .bool, "Promotes a standby. The request fails on any other cluster.",
            isOmitted: !self.source.isPromotion)
        list.field(
            "fenced", &self.source.isFenced, .bool,
            "Confirms that no client can write to a standby's source, or to a majority of members that cannot be stopped.",
            isOmitted: !self.source.isFenced)
        list.field("approved", &self.approved, .bool, "Nothing is restored until this is true.")
        list.field("expires", &self.expires, .timestamp, expiryNote)
    }
}

extension EtcdRestoreStatus: DefaultFielded {
    package mutating func fields(_ list: inout Fields) {
        // A phase that this program does not know is an error: a restore must not begin anew by mistake.
        list.field("phase", &self.phase, .choice, "The phase of the restore.")
        list.field("reason", &self.reason, .text, orderReasonNote, isOmitted: self.reason.isEmpty)
        list.field("message", &self.message, .text, "A description of the state, and what to do about it.")
        list.field(
            "expires", &self.expires, .timestamp, "When the plan expires, unless it has started. spec.expires takes precedence."
        )
        list.field("basis", &self.basis, .object, "The spec and the cluster state that the plan was computed from.")
        list.field(
            "hadQuorum", &self.hadQuorum, .bool,
            "Whether the cluster had quorum when a request that was approved without a plan was accepted.")
        list.field("report", &self.report, .object, "What was restored, and what could not be.")
        list.field("startedAt", &self.startedAt, .timestamp, "When the restore started.")
        list.field("completedAt", &self.completedAt, .timestamp, "When the request succeeded or failed.")
    }
}

/// Of `status.reason`.
private let orderReasonNote = "Why it failed, in CamelCase, such as Paused, Expired, Withdrawn or Outdated."

extension RestoreBasis: Fielded {
    package static var blank: RestoreBasis { RestoreBasis(clusterID: "", isQuorate: false, survivors: []) }

    package mutating func fields(_ list: inout Fields) {
        list.field("clusterID", &self.clusterID, .text, "The cluster that would be replaced.")
        list.field("quorate", &self.isQuorate, .bool, "Whether the cluster had quorum.")
        list.field(
            "survivors", &self.survivors, .list(of: .text),
            "The members whose data was available, if the cluster had no quorum."
        )
        list.field(
            "sourceEnd", &self.sourceEnd, .text, "The cluster ID of a standby's source, and its last entry if hibernated.")
        list.field("specHash", &self.specHash, .text, "Identifies the source and target that the plan was computed from.")
        list.field("generation", &self.generation, .integer, "The metadata.generation that the plan was computed from.")
    }
}

extension RestoreResult: Fielded {
    package static var blank: RestoreResult {
        RestoreResult(artifact: nil, lastSeenRevision: 0, possiblyLost: nil, summary: "", movedAside: [])
    }

    package mutating func fields(_ list: inout Fields) {
        list.field("artifact", &self.artifact, .object, "The snapshot that the restore starts from, if any.")
        list.field("target", &self.target, .target, "The target that was requested.")
        list.field("resolved", &self.resolved, .text, "A description of what the target resolved to.")
        list.field("revision", &self.revision, .integer, "The revision that is restored. 0 until it is known.")
        list.field(
            "writtenBy", &self.writtenBy, .timestamp, "The recovery point: that revision was written at or before this time.")
        list.field("timing", &self.timing, .list(of: .text), "When that revision was written, and the evidence for it.")
        list.field(
            "usesReplica", &self.usesReplica, .bool, "Whether the data comes from the warm replica instead of the snapshot.",
            isOmitted: !self.usesReplica)
        list.field(
            "keepsAllWrites", &self.keepsAllWrites, .bool, "Whether every write until the old members stop is restored.",
            isOmitted: !self.keepsAllWrites)
        list.field("lastSeenRevision", &self.lastSeenRevision, .integer, "The highest revision observed before the loss.")
        list.field("possiblyLost", &self.possiblyLost, .revisions, "The revisions that may be lost.")
        list.field("summary", &self.summary, .text, "A description of what is restored and what may be lost.")
        list.field("movedAside", &self.movedAside, .list(of: .text), "Where the replaced data was moved to.")
        list.field("sources", &self.sources, .list(of: .text), "Which data came from which source, and what is lost.")
        list.field("startRevision", &self.startRevision, .integer, "The revision from which the new cluster continues.")
    }
}

extension Format where Value == ClosedRange<Int64> {
    fileprivate static var revisions: Format {
        Format<RevisionFields>.object.mapped {
            // The rule below was kept, or this would not be asked.
            $0.first...max($0.first, $0.last)
        } from: {
            RevisionFields(first: $0.lowerBound, last: $0.upperBound)
        }
    }
}

private struct RevisionFields: DefaultFielded {
    var first: Int64 = 0
    var last: Int64 = 0

    mutating func fields(_ list: inout Fields) {
        list.field("first", &self.first, .integer, "The first revision that may be lost.", .required)
        list.field("last", &self.last, .integer, "The last revision that may be lost.", .required)
        list.rule("last", "first", message: self.first > self.last ? "last must not be before first" : nil)
    }
}
