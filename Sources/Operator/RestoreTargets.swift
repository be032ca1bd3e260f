internal import ClusterAPI
public import Domain
internal import Platform

/// The moment that a restore asks for, and the data to reach it from.
public struct TargetQuestion: Sendable, Hashable {
    /// The restore that asks; empty for a cluster that is to be made.
    public var asker: String
    public var target: RestoreTarget
    /// The snapshots to choose among, by URI.
    public var snapshots: [String]
    /// The cluster that they are of, hexadecimal: its archived log is read with them.
    public var clusterID: String
    /// What is left of a cluster that lost its quorum: directories of its logs; its members' data where there is no snapshot.
    public var logs: [String]
    /// The snapshot that was named, if one was.
    public var from: String?
    /// Members' places that a restore moved aside, which are all that is read; else empty.
    public var aside: [String] = []

    public init(
        asker: String, target: RestoreTarget, snapshots: [String], clusterID: String, logs: [String] = [], from: String? = nil
    ) {
        self.asker = asker
        self.target = target
        self.snapshots = snapshots
        self.clusterID = clusterID
        self.logs = logs
        self.from = from
    }

    /// Identifies the question, while snapshots come and go.
    public var key: String {
        let from = self.from.map { ", from \($0)" } ?? ""
        if !self.aside.isEmpty { return "\(self.target)\(from)" }
        return "\(self.target) of cluster \(self.clusterID)\(self.logs.isEmpty ? "" : ", with what is left of it")\(from)"
    }
}

/// The answer to a question.
public struct TargetAnswer: Sendable, Hashable {
    /// See ``TargetQuestion/key``.
    public var key: String
    public var resolved: ResolvedTarget
}

/// What a target means, found by trying it on a copy.
public struct ResolvedTarget: Sendable, Hashable {
    public var revision: Int64
    /// The URI of the snapshot to begin with; nil where the log alone has everything.
    public var snapshot: String?
    /// One sentence.
    public var words: String
    /// When the revision was current, and what proves it: a sentence each.
    public var timing: [String]
    /// Which source has which part, and what is left out: a sentence each.
    public var sources: [String]
    /// Whether authentication is enabled in what is brought back.
    public var isAuthEnabled = false

    public init(revision: Int64, snapshot: String?, words: String, timing: [String] = [], sources: [String] = []) {
        self.revision = revision
        self.snapshot = snapshot
        self.words = words
        self.timing = timing
        self.sources = sources
    }
}
