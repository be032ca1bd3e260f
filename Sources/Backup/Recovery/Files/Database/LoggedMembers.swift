internal import EtcdWire
internal import Platform
internal import Store

/// Who was in the cluster, as a member's `.snap` files and its log say. The rows in its database may be behind them, see
/// ``V2Membership/current(after:rows:)``.
struct LoggedMembers {
    /// Those that are about members, in the order of the log.
    private(set) var entries: [RaftEntry] = []

    init() {}

    /// Takes an entry of the log as it comes. What a later leader wrote replaces what stood there.
    mutating func add(_ entry: RaftEntry, isAboutMembers: Bool) {
        while let last = self.entries.last, last.index >= entry.index { self.entries.removeLast() }
        if isAboutMembers { self.entries.append(entry) }
    }

    /// Reads a WAL, and collects its entries about members.
    static func read(_ log: String, disk: any Disk) throws(RecoveryError) -> (members: LoggedMembers, facts: LogFacts) {
        var members = LoggedMembers()
        let facts = try LogWalk.run(log, disk: disk, progress: nil) { entry, _, _ in
            members.add(entry, isAboutMembers: (try? EntryContent(entry))?.isAboutMembers ?? false)
        }
        return (members, facts)
    }

    /// The members after the entry at `index`.
    /// - Parameter rows: What the database says that has applied the entries up to there.
    /// - Returns: Nil where neither a `.snap` file nor the log's beginning goes on up to there.
    func members(at index: UInt64, _ snaps: [SnapFacts], _ log: LogFacts?, rows: V2Membership) -> V2Membership? {
        var start = (index: 0 as UInt64, tree: V2Membership())
        if let snap = snaps.last(where: { $0.index <= index && $0.tree != nil }), let tree = snap.tree {
            start = (snap.index, tree)
        }
        if start.index < index {
            guard let stretch = log?.stretches.last, stretch.firstIndex <= start.index + 1, stretch.lastIndex >= index else {
                return nil
            }
        }
        let since = self.entries.lazy.filter { $0.index > start.index && $0.index <= index }
        // An entry that makes no sense is a finding of its own.
        return try? start.tree.current(after: since, rows: rows)
    }
}

extension EntryContent {
    /// Whether it changes who is a member, or what is known of one.
    var isAboutMembers: Bool {
        switch self {
        case .confChange, .v2: true
        case .request(let request): if case .clusterMemberAttrSet = request.operation { true } else { false }
        default: false
        }
    }
}

extension DatabaseFacts {
    /// Members and former ones as the rows have them.
    private var membership: V2Membership {
        let members = self.members.map { row in
            ClusterMember(
                id: row.id, peerURLs: row.peerURLs, isLearner: row.isLearner, name: row.name, clientURLs: row.clientURLs)
        }
        return V2Membership(members: members, removed: self.removedMembers, clusterVersion: self.clusterVersion)
    }

    /// Puts the members right that the rows have as they once were.
    ///
    /// - Parameter logged: The members by the log, given those by the rows; nil where there is none. Then at least `confState`,
    ///   which every release keeps, tells who votes.
    mutating func correctMembers(_ logged: (V2Membership) -> V2Membership?) {
        // Before 3.5 the rows may be ahead of the index: it counts no changes of members.
        guard self.confState != nil else { return }
        let (rows, cause) = (self.membership, "as etcd 3.5.1 to 3.5.19 can leave them")
        if let current = logged(rows) {
            self.members = current.members.map(MemberRecord.init)
            self.removedMembers = current.removed
            let changed = current.differences(from: rows)
            guard !changed.isEmpty else { return }
            let names = changed.map { hexadecimal($0) }.joined(separator: ", ")
            self.note("the member rows are behind the WAL, \(cause): \(names) are shown as the WAL has them")
            return
        }
        let voters = Set(self.confState?.voters ?? [])
        let promoted = self.members.indices.filter { self.members[$0].isLearner && voters.contains(self.members[$0].id) }
        guard !promoted.isEmpty else { return }
        for place in promoted { self.members[place].isLearner = false }
        let names = promoted.map { hexadecimal(self.members[$0].id) }.joined(separator: ", ")
        self.note(
            "the member rows are outdated, \(cause): \(names) are learners there, but voters in confState, which "
                + "takes precedence. Names and URLs may be outdated too; only the member's .snap files and WAL have the "
                + "current ones")
    }

    private mutating func note(_ what: String) {
        self.findings.append(Finding(self.path, at: 0, what, isDamage: false))
    }
}

extension DatabaseSummary {
    /// Puts right who was a member and who no longer, see ``DatabaseFacts/correctMembers(_:)``.
    mutating func correctMembers(_ logged: LoggedMembers, _ snaps: [SnapFacts], _ log: LogFacts) {
        guard self.term > 0 else { return }
        let rows = V2Membership(members: self.members.map { ClusterMember(id: $0, peerURLs: []) }, removed: self.removedMembers)
        guard let current = logged.members(at: self.index, snaps, log, rows: rows) else { return }
        self.members = current.members.map(\.id)
        self.removedMembers = current.removed
    }
}

extension MemberRecord {
    init(_ member: ClusterMember) {
        self.init(
            id: member.id, name: member.name, peerURLs: member.peerURLs, clientURLs: member.clientURLs,
            isLearner: member.isLearner)
    }
}
