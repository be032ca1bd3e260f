internal import Platform

/// Which of an external cluster's controllers writes its backups, and what the next one needs to continue them. It is part of
/// the ``StoreRecord``.
///
/// A lease whose owner the store no longer lists is void. It holds no time: a passive host measures on its own clock for how
/// long a renewal that it has requested does not come.
package struct WriterLease: Sendable, Hashable {
    /// How much of the cluster a controller can read.
    package enum Access: Int, Sendable, Hashable, Comparable {
        case unreachable, withoutQuorum, quorum

        package static func < (left: Access, right: Access) -> Bool { left.rawValue < right.rawValue }
    }

    /// A revision of the cluster, and its place in the Raft log.
    package struct Position: Sendable, Hashable {
        var revision: Int64
        var raftIndex: UInt64
        var raftTerm: UInt64

        package init(revision: Int64, raftIndex: UInt64, raftTerm: UInt64) {
            self.revision = revision
            self.raftIndex = raftIndex
            self.raftTerm = raftTerm
        }

        /// False if the cluster was restored in between.
        func continues(_ earlier: Position) -> Bool {
            self.revision >= earlier.revision && self.history.discontinuity(since: earlier.history) == nil
        }

        private var history: HistoryPosition {
            HistoryPosition(revision: self.revision, raftIndex: self.raftIndex, raftTerm: self.raftTerm)
        }
    }

    /// The owner in `.owners.json`. All controllers of the cluster write under its uid, and each takeover raises its term.
    package var owner: StoreWriter
    /// The uid of the writer's own `EtcdCluster` object; empty if it is not known.
    package var holder: String
    /// The name of the writer's host.
    package var host: String
    package var access = Access.unreachable
    /// Counts the writer's writes.
    var renewals: UInt64 = 0
    /// For how many more steps the writer must renew. Passive hosts and commands raise it, and each renewal lowers it.
    var requestedRenewals = 0
    /// Whether the writer has shut down, so that a passive host need not wait.
    package internal(set) var isReleased = false
    /// False if the store has no conditional writes: two passive hosts could then both win.
    package internal(set) var supportsFailover = true

    /// The etcd cluster ID, the current timeline and an unaccepted rollback, all hexadecimal.
    package var clusterID: String?
    package var timelineID: String?
    package var rollbackID: String?
    /// The last position that is known to belong to that timeline. It is up to an hour old unless renewals are requested.
    package var position: Position?
    /// The voters, as etcd's `--initial-cluster`.
    package var members = ""
    /// The age public keys that new backups are encrypted for.
    package var recipients: [String] = []

    /// The value of `spec.backup.supersedes` that gives the store to another cluster. It is valid for this term only, so one
    /// that stays in a spec does not approve the next takeover.
    package var takeoverToken: String { "\(self.owner.uid)-\(self.owner.term)" }

    package init(owner: StoreWriter, holder: String, host: String) {
        self.owner = owner
        self.holder = holder
        self.host = host
    }
}

// MARK: Encoding

extension WriterLease {
    /// The lease of a cluster; nil if there is none, or it is damaged. Blocks.
    /// - Parameter cluster: `NAMESPACE/NAME`, or the name alone.
    package static func read(of cluster: String, in files: any BackupFiles) throws(BackupError) -> WriterLease? {
        try StoreRecord.read(of: cluster, in: files).lease
    }

    init?(_ node: Node) {
        guard let cluster = node["cluster"]?.string, let uid = node["uid"]?.string,
            let term = node["term"]?.int, (0..<1 << 62).contains(term), let holder = node["holder"]?.string
        else { return nil }
        self.init(
            owner: StoreWriter(cluster: cluster, uid: uid, term: Int64(term)), holder: holder, host: node["host"]?.string ?? "")
        self.access = Access(rawValue: Int(clamping: node["access"]?.int ?? 0)) ?? .unreachable
        self.renewals = UInt64(clamping: node["renewals"]?.int ?? 0)
        self.requestedRenewals = max(0, Int(clamping: node["requestedRenewals"]?.int ?? 0))
        self.isReleased = node["released"]?.bool ?? false
        self.supportsFailover = node["failover"]?.bool ?? false
        func id(_ key: String) -> String? { node[key]?.string.flatMap { UInt64($0, radix: 16) == nil ? nil : $0 } }
        self.clusterID = id("clusterID")
        self.timelineID = id("timelineID")
        self.rollbackID = id("rollbackID")
        if let revision = node["revision"]?.int, let index = node["raftIndex"]?.int, let raftTerm = node["raftTerm"]?.int {
            self.position = Position(
                revision: Int64(clamping: revision), raftIndex: UInt64(clamping: index), raftTerm: UInt64(clamping: raftTerm))
        }
        self.members = node["members"]?.string ?? ""
        self.recipients = node["recipients"]?.sequence?.compactMap(\.string) ?? []
    }

    var node: Node {
        var fields = Mapping()
        fields["cluster"] = .string(self.owner.cluster)
        fields["uid"] = .string(self.owner.uid)
        fields["term"] = .int(self.owner.term)
        fields["holder"] = .string(self.holder)
        fields["host"] = .string(self.host)
        fields["access"] = .int(self.access.rawValue)
        fields["renewals"] = .int(self.renewals)
        fields["requestedRenewals"] = .int(self.requestedRenewals)
        fields["released"] = .bool(self.isReleased)
        fields["failover"] = .bool(self.supportsFailover)
        fields["clusterID"] = self.clusterID.map { .string($0) }
        fields["timelineID"] = self.timelineID.map { .string($0) }
        fields["rollbackID"] = self.rollbackID.map { .string($0) }
        fields["revision"] = self.position.map { .int($0.revision) }
        fields["raftIndex"] = self.position.map { .int($0.raftIndex) }
        fields["raftTerm"] = self.position.map { .int($0.raftTerm) }
        fields["members"] = .string(self.members)
        fields["recipients"] = .sequence(self.recipients.map { .string($0) })
        return .mapping(fields)
    }
}
