package import Platform

/// One restore of a cluster from a backup.
package struct EtcdRestore: Resource, Hashable {
    package static let kind = "EtcdRestore"
    package static let plural = "etcdrestores"
    package static let shortName = "er"

    package var metadata: ObjectMeta
    package var spec: EtcdRestoreSpec
    package var status = EtcdRestoreStatus()

    package init(metadata: ObjectMeta, spec: EtcdRestoreSpec) {
        self.metadata = metadata
        self.spec = spec
    }
}

/// An order to restore a cluster.
package struct EtcdRestoreSpec: Sendable, Hashable {
    /// The cluster's name.
    package var clusterRef: String
    package var source = RestoreSource()
    /// Whether a person approved it. Nothing is done before.
    package var approved = false
    /// When it ends, unless it has begun. See ``Order/end``.
    package var expires: Timestamp?
    /// Whether the spec has `target: {latest: true}`. ``source`` is the same without a target, so that both have one fingerprint.
    package var namesLatest = false

    package init(clusterRef: String) {
        self.clusterRef = clusterRef
    }

    /// The source, in which `latest` is spelt as `endOfArchive` where that differs from a request without a target.
    package var requestedSource: RestoreSource {
        var source = self.source
        if self.namesLatest, source.isLatestOfOwnStore, !source.isPromotion, !source.isFenced { source.isEndOfArchive = true }
        return source
    }
}

/// How far a restore has come.
package enum RestorePhase: String, Sendable, Hashable, CaseIterable {
    case pending = "Pending"
    case awaitingApproval = "AwaitingApproval"
    case verifying = "Verifying"
    case stopping = "Stopping"
    case movingAside = "MovingAside"
    case restoring = "Restoring"
    case starting = "Starting"
    case growing = "Growing"
    case succeeded = "Succeeded"
    case failed = "Failed"
}

/// What a restore plans, or what came of it.
package struct EtcdRestoreStatus: Sendable, Hashable {
    package var phase: RestorePhase = .pending
    /// Why it failed, for programs; empty while it has not.
    package var reason = ""
    package var message = ""
    /// When it ends, unless it has begun, where the spec does not say: anew once it was shown, and once it was approved.
    package var expires: Timestamp?
    /// What was shown is carried out only while this holds; nil where nothing was shown.
    package var basis: RestoreBasis?
    /// For a request that was approved without a plan and names no source: whether the cluster had quorum when it was accepted.
    package var hadQuorum: Bool?
    package var report: RestoreResult?
    package var startedAt: Timestamp?
    package var completedAt: Timestamp?

    package init() {}
}

/// How a cluster stood when a plan of its restore was shown.
package struct RestoreBasis: Sendable, Hashable {
    /// The cluster that the restore would replace, hexadecimal; empty where there was none.
    package var clusterID: String
    /// Whether it had quorum. What is written while it has is part of what the plan says is lost.
    package var isQuorate: Bool
    /// Without quorum: the members whose data was there, which is brought back as well.
    package var survivors: [String]
    /// Identifies the source and target that the plan was computed from. Nil in the plans of earlier versions.
    package var specHash: String?
    /// The request's `metadata.generation` when the plan was computed. Nil in the plans of earlier versions.
    package var generation: Int64?
    /// The timeline of a standby's source, with its last entry if it was hibernated.
    package var sourceEnd: String?

    package init(clusterID: String, isQuorate: Bool, survivors: [String]) {
        self.clusterID = clusterID
        self.isQuorate = isQuorate
        self.survivors = survivors
    }
}

/// What a restore brought back, and what it could not.
package struct RestoreResult: Sendable, Hashable {
    /// The snapshot that it begins with; nil where only the members' surviving data is restored.
    package var artifact: SnapshotArtifact?
    package var target: RestoreTarget = .latest
    /// What the target means, in words; empty for the latest.
    package var resolved = ""
    /// The revision that is brought back; 0 until it is known.
    package var revision: Int64 = 0
    /// The recovery point: a time by which that revision had been written. Nil if no source records one.
    package var writtenBy: Timestamp?
    /// When the restored revision was current, and what proves it: a sentence each.
    package var timing: [String] = []
    /// Whether the data comes from the warm replica. The artifact is then read only if that data is lost.
    package var usesReplica = false
    /// Whether a serving cluster keeps every acknowledged write. A plan's revision is then only how far the backups reach.
    package var keepsAllWrites = false
    /// The highest revision the controller had seen before the loss; 0 when it had seen none.
    package var lastSeenRevision: Int64
    /// The revisions that may be lost, first and last; nil when none can be named.
    package var possiblyLost: ClosedRange<Int64>?
    /// In words.
    package var summary: String
    /// Where the old data was moved to.
    package var movedAside: [String]
    /// Which source had which part, and what is lost: a sentence each.
    package var sources: [String] = []
    /// The revision that the new cluster continues from, above any that a client may have seen; 0 until it is known.
    package var startRevision: Int64 = 0

    package init(
        artifact: SnapshotArtifact?, lastSeenRevision: Int64, possiblyLost: ClosedRange<Int64>?, summary: String,
        movedAside: [String]
    ) {
        self.artifact = artifact
        self.lastSeenRevision = lastSeenRevision
        self.possiblyLost = possiblyLost
        self.summary = summary
        self.movedAside = movedAside
    }
}
