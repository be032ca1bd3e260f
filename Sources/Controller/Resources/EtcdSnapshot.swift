public import Platform

/// One backup, made by a schedule or by hand.
public struct EtcdSnapshot: Resource, Hashable {
    public static let kind = "EtcdSnapshot"
    public static let plural = "etcdsnapshots"
    public static let shortName = "es"

    public var metadata: ObjectMeta
    public var spec: EtcdSnapshotSpec
    public var status = EtcdSnapshotStatus()

    public init(metadata: ObjectMeta, spec: EtcdSnapshotSpec) {
        self.metadata = metadata
        self.spec = spec
    }
}

/// An order to take a snapshot of a cluster.
public struct EtcdSnapshotSpec: Sendable, Hashable {
    /// The cluster's name.
    public var clusterRef: String
    /// When it ends, unless it has begun. See ``Order/end``.
    public var expires: Timestamp?

    public init(clusterRef: String) {
        self.clusterRef = clusterRef
    }
}

/// How far an ordered snapshot has come.
public enum SnapshotPhase: String, Sendable, Hashable, CaseIterable {
    case pending = "Pending"
    case inProgress = "InProgress"
    case succeeded = "Succeeded"
    case failed = "Failed"
}

/// What came of an ordered snapshot.
public struct EtcdSnapshotStatus: Sendable, Hashable {
    public var phase: SnapshotPhase = .pending
    public var artifact: SnapshotArtifact?
    /// Why it failed, for programs; empty while it has not, but for ``refusedByStore`` and ``snapshotMissing``.
    public var reason = ""
    public var message = ""
    public var completedAt: Timestamp?

    /// The reason of one that waits for a store which will refuse it until a person does what the message says.
    public static let refusedByStore = "RefusedByStore"
    /// The reason of one that has succeeded, while its file is not in the store although Quorate has not removed it.
    package static let snapshotMissing = "SnapshotMissing"

    public init() {}
}
