package import EtcdWire

extension Store {
    /// The members, by id.
    package var members: [ClusterMember] { self.membership.all }

    /// Ids that were members and never come back, ascending.
    package var removedMembers: [UInt64] {
        var ids: [UInt64] = []
        self.membership.removed.forEach { id, _ in
            ids.append(id)
            return true
        }
        return ids
    }

    /// The version that all members have at least, such as `3.5.0`; nil until they have agreed on one.
    package var clusterVersion: String? { self.membership.clusterVersion }
    package var downgrade: DowngradeInfo? { self.membership.downgrade }
    /// The release whose rows this member has, as its row says: such as `3.6.0`. Up to 3.5 there is no such row.
    package var storageVersion: String? { self.membership.storageVersion }
    /// Who votes and who learns.
    package var confState: ConfState { self.membership.confState }

    /// Members and version as a `.snap` file carries them.
    package func v2Membership() -> V2Membership {
        V2Membership(members: self.members, removed: self.removedMembers, clusterVersion: self.clusterVersion)
    }

    mutating func loadMembership() throws(StoreError) {
        var membership = Membership()
        try self.backend.forEach(in: .members, from: [], to: nil) { (key, value) throws(StoreError) in
            let member = try ClusterMember(json: [UInt8](bytesOf: value))
            let name = [UInt8](bytesOf: key)
            guard name == ClusterMember.key(of: member.id) else { throw .damaged(.members, name, "holds another member") }
            membership.members.set(member.id, member)
            return true
        }
        try self.backend.forEach(in: .membersRemoved, from: [], to: nil) { (key, _) throws(StoreError) in
            let name = [UInt8](bytesOf: key)
            guard let id = UInt64(String(decoding: name, as: UTF8.self), radix: 16) else {
                throw .damaged(.membersRemoved, name, "is not a member's id")
            }
            membership.removed.set(id, ())
            return true
        }
        if let version = try self.backend.value(ClusterKey.version, in: .cluster) {
            membership.clusterVersion = String(decoding: version, as: UTF8.self)
        }
        if let downgrade = try self.backend.value(ClusterKey.downgrade, in: .cluster) {
            membership.downgrade = try DowngradeInfo(json: downgrade)
        }
        if let version = try self.backend.value(Meta.storageVersion, in: .meta) {
            membership.storageVersion = String(decoding: version, as: UTF8.self)
        }
        if let state = try self.backend.value(Meta.confState, in: .meta) {
            membership.confState = try ConfState(json: state)
        } else {
            // Before 3.5 it was written nowhere but beside the log.
            let members = membership.all
            membership.confState = ConfState(
                voters: members.filter { !$0.isLearner }.map(\.id), learners: members.filter(\.isLearner).map(\.id))
        }
        self.membership = membership
    }

    /// Works out who votes and who learns from what the log says: the configuration at some index, and the entries after it.
    /// Of the changes that are applied already, only those count that were made and not refused.
    ///
    /// What the database says may be wrong: `etcdutl snapshot restore` up to 3.5 leaves the configuration of the cluster
    /// before in it.
    package mutating func restore(_ state: ConfState, then entries: [RaftEntry]) throws(StoreError) {
        self.membership.confState = state
        for entry in entries where entry.kind == .confChange && entry.index <= self.appliedIndex {
            let change: ConfChange
            do throws(WireError) { change = try ConfChange(decoding: entry.data) } catch {
                throw .fatal("the log entry at index \(entry.index) makes no sense: \(error)")
            }
            guard self.membership.hasMade(change, try Self.context(of: change)) else { continue }
            self.membership.confState = self.membership.configured(change)
        }
    }

    // MARK: Entries

    static func context(of change: ConfChange) throws(StoreError) -> ChangeContext? {
        change.kind == .removeNode ? nil : try ChangeContext(json: change.context)
    }

    /// Applies a change of members. One that makes no sense any more when its turn comes changes nothing.
    mutating func apply(_ change: ConfChange) throws(StoreError) -> [ClusterMember] {
        let context = try Self.context(of: change)
        if let context, context.member.id != change.nodeID {
            throw .fatal("the log entry at index \(self.appliedIndex) changes member \(change.nodeID) and speaks of another")
        }
        try self.membership.check(change, context, maximumLearners: self.options.maximumLearners)
        self.membership.make(change, context)
        try self.writeRow(of: change.nodeID)
        return self.members
    }

    /// What members say of themselves and of the cluster's version, as releases from 3.6 on write it.
    mutating func applyToCluster(_ operation: InternalRaftRequest.Operation) throws(StoreError) -> ApplyResponse {
        switch operation {
        case .clusterVersionSet(let request):
            try self.setClusterVersion(request.ver)
        case .clusterMemberAttrSet(let request):
            try self.apply(MemberAnnouncement(request))
        case .downgradeInfoSet(let request):
            let info = DowngradeInfo(targetVersion: request.enabled ? request.ver : "", isEnabled: request.enabled)
            try self.backend.put(ClusterKey.downgrade, info.json(), in: .cluster)
            self.membership.downgrade = info
        default: throw .unknownRequest
        }
        return .nothing
    }

    /// The same as releases up to 3.5 write it: as requests of the older store. All else in that store is none of ours.
    mutating func apply(_ request: V2Request) throws(StoreError) -> ApplyResponse {
        if request.path == "/0/version", request.isPlainPut {
            try self.setClusterVersion(request.value)
        } else if let announcement = try MemberAnnouncement(request) {
            try self.apply(announcement)
        }
        return .nothing
    }

    /// One that is gone stays gone.
    private mutating func apply(_ announcement: MemberAnnouncement) throws(StoreError) {
        guard self.membership.members[announcement.id] != nil else { return }
        self.membership.take(announcement)
        try self.writeRow(of: announcement.id)
    }

    private mutating func setClusterVersion(_ version: String) throws(StoreError) {
        try self.backend.put(ClusterKey.version, Array(version.utf8), in: .cluster)
        self.membership.clusterVersion = version
    }

    /// Makes this member's rows those of another release: nil for 3.5. The row is all that differs. It is no part of what
    /// members share, and no entry changes it.
    package mutating func migrate(to storageVersion: String?) throws(StoreError) {
        if let storageVersion {
            try self.backend.put(Meta.storageVersion, Array(storageVersion.utf8), in: .meta)
        } else {
            try self.backend.remove(Meta.storageVersion, in: .meta)
        }
        self.membership.storageVersion = storageVersion
    }

    /// Brings a member's row to what is known of it.
    mutating func writeRow(of id: UInt64) throws(StoreError) {
        let key = ClusterMember.key(of: id)
        if let member = self.membership.members[id] {
            try self.backend.put(key, member.json(), in: .members)
            return
        }
        try self.backend.remove(key, in: .members)
        if self.membership.removed[id] != nil { try self.backend.put(key, Array("removed".utf8), in: .membersRemoved) }
    }
}

/// The keys of the bucket `cluster`.
private enum ClusterKey {
    static let version = Array("clusterVersion".utf8)
    static let downgrade = Array("downgrade".utf8)
}
