package import EtcdWire

/// The members as the log has them. etcd up to 3.5 starts from these, and so hides what is wrong with the rows in its database.
///
/// Once a member has a row, etcd 3.5.1 to 3.5.19 never change it: who was a learner stays one, and neither new peer URLs nor a
/// name and client URLs come to it (`unsafeSaveMemberToBackend` in etcd's `server/etcdserver/api/membership/store.go`). A later
/// release that gets its database from such a leader has the same rows.
extension V2Membership {
    /// The members after the log's entries that follow this tree.
    ///
    /// - Parameters:
    ///   - entries: All of them are committed. Those that are not about members are passed over.
    ///   - rows: What a database says that has applied the same entries. What the log tells of no member is taken from there.
    /// - Throws: Where an entry changes members and makes no sense.
    package func current(after entries: some Sequence<RaftEntry>, rows: V2Membership) throws(StoreError) -> V2Membership {
        var membership = Membership(self)
        for entry in entries {
            // What cannot be read at all is for others to complain of.
            guard let content = try? EntryContent(entry) else { continue }
            switch content {
            case .confChange(let change): try membership.repeatChange(change, rows)
            case .v2(let request):
                if let announcement = try MemberAnnouncement(request) { membership.take(announcement) }
            case .request(let request):
                if case .clusterMemberAttrSet(let attributes) = request.operation {
                    membership.take(MemberAnnouncement(attributes))
                }
            default: break
            }
        }
        let members = membership.all.map { member in
            guard member.name.isEmpty, member.clientURLs.isEmpty,
                let row = rows.members.first(where: { $0.id == member.id })
            else { return member }
            var member = member
            member.name = row.name
            member.clientURLs = row.clientURLs
            return member
        }
        // There is no cluster without members: such a log does not tell.
        guard !members.isEmpty else { return rows }
        var removed = Set(rows.removed).subtracting(members.map(\.id))
        membership.removed.forEach { id, _ in
            removed.insert(id)
            return true
        }
        return V2Membership(members: members, removed: removed.sorted(), clusterVersion: rows.clusterVersion)
    }

    /// Ids of members that are in one of the two alone, or have another role or other peer URLs there, ascending.
    package func differences(from other: V2Membership) -> [UInt64] {
        Set(self.members.map(\.id) + other.members.map(\.id)).sorted().filter { id in
            let (one, two) = (self.members.first { $0.id == id }, other.members.first { $0.id == id })
            return one?.isLearner != two?.isLearner || one?.peerURLs.sorted() != two?.peerURLs.sorted()
        }
    }
}

extension Membership {
    fileprivate init(_ tree: V2Membership) {
        for member in tree.members { self.members.set(member.id, member) }
        for id in tree.removed { self.removed.set(id, ()) }
        self.confState = ConfState(
            voters: tree.members.filter { !$0.isLearner }.map(\.id), learners: tree.members.filter(\.isLearner).map(\.id))
    }

    /// Makes a change again that had its turn. One that was refused then is refused now.
    fileprivate mutating func repeatChange(_ change: ConfChange, _ rows: V2Membership) throws(StoreError) {
        let context = try Store.context(of: change)
        do throws(StoreError) {
            try self.check(change, context, maximumLearners: 1)
        } catch {
            if error.isFatal { throw error }
            // How many learners a cluster may have is a setting of its members. Whom they took has a row.
            let id = change.nodeID
            guard error == .tooManyLearners, rows.removed.contains(id) || rows.members.contains(where: { $0.id == id }) else {
                return
            }
        }
        self.make(change, context)
    }
}

extension Store {
    /// Brings the members' rows to what the log says of them.
    ///
    /// - Parameters:
    ///   - tree: The members at some entry.
    ///   - entries: Those after it. They count as far as they are applied.
    /// - Returns: Members whose row was missing or too many, or had another role or other peer URLs.
    package mutating func restoreMembers(
        _ tree: V2Membership, then entries: [RaftEntry]
    ) throws(StoreError) -> [UInt64] {
        let (rows, applied) = (self.v2Membership(), self.appliedIndex)
        let current = try tree.current(after: entries.lazy.filter { $0.index <= applied }, rows: rows)
        guard current != rows else { return [] }
        var membership = self.membership
        membership.members = SortedMap()
        membership.removed = SortedMap()
        for member in current.members { membership.members.set(member.id, member) }
        for id in current.removed { membership.removed.set(id, ()) }
        self.membership = membership
        for id in rows.removed where membership.removed[id] == nil {
            try self.backend.remove(ClusterMember.key(of: id), in: .membersRemoved)
        }
        let changed = Set(current.members).symmetricDifference(rows.members).map(\.id)
        let removed = Set(current.removed).subtracting(rows.removed)
        for id in removed.union(changed).sorted() { try self.writeRow(of: id) }
        return current.differences(from: rows)
    }
}
