package import Backups
package import Platform

/// What to restore, from which sources, and into which cluster. The properties of its input and its options can be set
/// on it directly. Caches and cancellation are in a ``ReadContext``.
@dynamicMemberLookup
package struct RestoreRequest: Sendable, Hashable {
    package var input: HistoryInput
    /// The data directory to make: absent, or empty.
    package var dataDirectory: String
    package var target: RestoreTarget
    package var cluster: NewCluster
    /// The release of etcd that is to start on the directory. Nil leaves the versions of the sources, which older ones refuse.
    package var release: EtcdLevel?
    package var bump: RevisionBump.Request
    /// The highest revision that is known from elsewhere than the sources; 0 if none is.
    package var lastSeen: Int64 = 0
    /// Whether revisions up to the bump are marked as compacted, so that no watch resumes from an old one.
    package var marksCompacted: Bool

    package init(
        from paths: [String], to dataDirectory: String, target: RestoreTarget = .latest, cluster: NewCluster = NewCluster(),
        bump: RevisionBump.Request = .fromEvidence, marksCompacted: Bool? = nil, timeMarks: [TimeMark] = []
    ) {
        self.init(HistoryInput(paths), to: dataDirectory, target: target, cluster: cluster, bump: bump)
        self.input.timeMarks = timeMarks
        self.marksCompacted = marksCompacted ?? self.marksCompacted
    }

    package init(
        _ input: HistoryInput, to dataDirectory: String, target: RestoreTarget = .latest, cluster: NewCluster = NewCluster(),
        bump: RevisionBump.Request = .fromEvidence
    ) {
        self.input = input
        self.dataDirectory = dataDirectory
        self.target = target
        self.cluster = cluster
        self.bump = bump
        self.marksCompacted = bump != .by(0)
    }

    /// Whether no client can read the restored history, so that it is left out.
    var dropsHistory: Bool {
        if case .by(let amount) = self.bump, amount <= 0 { return false }
        return self.marksCompacted
    }

    package subscript<Value>(dynamicMember keyPath: WritableKeyPath<HistoryInput, Value>) -> Value {
        get { self.input[keyPath: keyPath] }
        set { self.input[keyPath: keyPath] = newValue }
    }

    package subscript<Value>(dynamicMember keyPath: WritableKeyPath<RecoveryOptions, Value>) -> Value {
        get { self.input.options[keyPath: keyPath] }
        set { self.input.options[keyPath: keyPath] = newValue }
    }
}
