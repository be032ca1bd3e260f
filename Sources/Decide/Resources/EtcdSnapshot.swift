package import Platform

/// One backup, made by a schedule or by hand.
package struct EtcdSnapshot: Resource, Hashable {
    package static let kind = "EtcdSnapshot"
    package static let plural = "etcdsnapshots"
    package static let shortName = "es"

    package var metadata: ObjectMeta
    package var spec: EtcdSnapshotSpec
    package var status = EtcdSnapshotStatus()

    package init(metadata: ObjectMeta, spec: EtcdSnapshotSpec) {
        self.metadata = metadata
        self.spec = spec
    }
}

/// An order to take a snapshot of a cluster.
package struct EtcdSnapshotSpec: Sendable, Hashable {
    /// The cluster's name.
    package var clusterRef: String
    /// When it ends, unless it has begun. See ``Order/end``.
    package var expires: Timestamp?

    package init(clusterRef: String) {
        self.clusterRef = clusterRef
    }
}

/// How far an ordered snapshot has come.
package enum SnapshotPhase: String, Sendable, Hashable, CaseIterable {
    case pending = "Pending"
    case inProgress = "InProgress"
    case succeeded = "Succeeded"
    case failed = "Failed"
}

/// What came of an ordered snapshot.
package struct EtcdSnapshotStatus: Sendable, Hashable {
    package var phase: SnapshotPhase = .pending
    package var artifact: SnapshotArtifact?
    /// Why it failed, for programs; empty while it has not, but for ``refusedByStore`` and ``snapshotMissing``.
    package var reason = ""
    package var message = ""
    package var completedAt: Timestamp?

    /// The reason of one that waits for a store which will refuse it until a person does what the message says.
    package static let refusedByStore = "RefusedByStore"
    /// The reason of one that has succeeded, while its file is not in the store although Quorate has not removed it.
    package static let snapshotMissing = "SnapshotMissing"

    package init() {}
}
