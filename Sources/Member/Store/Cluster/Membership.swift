internal import EtcdWire

/// Who is in the cluster, who was, and what all of them can do.
struct Membership: Sendable {
    var members = SortedMap<UInt64, ClusterMember>()
    /// Ids that were members; they never come back.
    var removed = SortedMap<UInt64, Void>()
    /// Such as `3.5.0`.
    var clusterVersion: String?
    var downgrade: DowngradeInfo?
    /// What this member's rows are of, such as `3.6.0`; nil up to 3.5.
    var storageVersion: String?
    /// Who votes and who learns.
    var confState = ConfState()

    var all: [ClusterMember] {
        var all: [ClusterMember] = []
        self.members.forEach { _, member in
            all.append(member)
            return true
        }
        return all
    }

    /// Whether the cluster's version is known and not older than another.
    func isAtLeast(_ major: Int, _ minor: Int) -> Bool {
        let parts = (self.clusterVersion ?? "").split(separator: ".").map { Int($0) }
        guard parts.count >= 2, let ours = parts[0], let ourMinor = parts[1] else { return false }
        return (ours, ourMinor) >= (major, minor)
    }

    /// Whether a change still makes sense now that it is its turn. The context of an addition or an update has been read.
    func check(_ change: ConfChange, _ context: ChangeContext?, maximumLearners: Int) throws(StoreError) {
        guard change.nodeID != 0, self.removed[change.nodeID] == nil else { throw .memberNotFound }
        let known = self.members[change.nodeID]
        switch change.kind {
        case .addNode, .addLearnerNode:
            if context?.isPromotion == true {
                guard let known else { throw .memberNotFound }
                guard known.isLearner else { throw .memberNotLearner }
                return
            }
            guard known == nil else { throw .memberExists }
            try self.checkURLs(of: context?.member)
            guard context?.member.isLearner == true else { return }
            guard self.all.count(where: \.isLearner) < maximumLearners else { throw .tooManyLearners }
        case .removeNode:
            guard known != nil else { throw .memberNotFound }
        case .updateNode:
            guard known != nil else { throw .memberNotFound }
            try self.checkURLs(of: context?.member)
        }
        // Raft goes on with no such configuration: nothing could be committed or read any more.
        guard !self.configured(change).voters.isEmpty else { throw .notEnoughStarted }
    }

    /// Whether a change that has had its turn was made, as far as it matters to who votes and who learns now.
    func hasMade(_ change: ConfChange, _ context: ChangeContext?) -> Bool {
        let id = change.nodeID
        switch change.kind {
        case .addNode, .addLearnerNode:
            let isKnown = self.confState.voters.contains(id) || self.confState.learners.contains(id)
            return self.members[id] != nil && context?.isPromotion == isKnown
        case .removeNode: return self.removed[id] != nil
        case .updateNode: return false
        }
    }

    /// Makes a change that was checked.
    mutating func make(_ change: ConfChange, _ context: ChangeContext?) {
        self.confState = self.configured(change)
        let known = self.members[change.nodeID]
        switch (change.kind, context) {
        case (.addNode, let context?), (.addLearnerNode, let context?):
            guard context.isPromotion else { return self.members.set(change.nodeID, context.member) }
            guard var known else { return }
            known.isLearner = false
            self.members.set(change.nodeID, known)
        case (.updateNode, let context?):
            guard var known else { return }
            // Who asks says nothing of its role. Releases before 3.5.31 and 3.6.12 take that for a promotion.
            known.peerURLs = context.member.peerURLs
            self.members.set(change.nodeID, known)
        default:
            self.members.remove(change.nodeID)
            self.removed.set(change.nodeID, ())
        }
    }

    /// Takes what a member says of itself. One that is gone stays gone.
    mutating func take(_ announcement: MemberAnnouncement) {
        guard var member = self.members[announcement.id] else { return }
        member.name = announcement.name
        member.clientURLs = announcement.clientURLs
        self.members.set(member.id, member)
    }

    private func checkURLs(of member: ClusterMember?) throws(StoreError) {
        guard let member else { return }
        for other in self.all where other.id != member.id {
            guard !other.peerURLs.contains(where: { member.peerURLs.contains($0) }) else { throw .peerURLExists }
        }
    }

    /// Raft's own part of a change: who votes and who learns from now on.
    func configured(_ change: ConfChange) -> ConfState {
        let id = change.nodeID
        var state = self.confState
        var (voters, learners) = (state.voters, state.learners)
        switch change.kind {
        case .addNode:
            learners.removeAll { $0 == id }
            if !voters.contains(id) { voters.append(id) }
        case .addLearnerNode:
            voters.removeAll { $0 == id }
            if !learners.contains(id) { learners.append(id) }
        case .removeNode:
            voters.removeAll { $0 == id }
            learners.removeAll { $0 == id }
        case .updateNode: break
        }
        state.voters = voters.sorted()
        state.learners = learners.sorted()
        return state
    }
}

/// The member that a change adds, promotes or updates.
struct ChangeContext: Sendable {
    var member: ClusterMember
    var isPromotion: Bool

    init(json: [UInt8]) throws(StoreError) {
        self.member = try ClusterMember(json: json)
        self.isPromotion = try JSONObject(json, "a change of members").bool("isPromote") ?? false
    }
}

/// A member's name and client URLs, as it tells them to the cluster when it starts.
struct MemberAnnouncement: Sendable {
    var id: UInt64
    var name: String
    var clientURLs: [String]

    /// As releases from 3.6 on write it.
    init(_ request: ClusterMemberAttrSetRequest) {
        self.id = request.memberID
        self.name = request.memberAttributes?.name ?? ""
        self.clientURLs = request.memberAttributes?.clientURLs ?? []
    }

    /// As releases up to 3.5 write it: `PUT /0/members/ID/attributes` of the older store. Nil for any other request.
    init?(_ request: V2Request) throws(StoreError) {
        let parts = request.path.split(separator: "/", omittingEmptySubsequences: false)
        guard request.isPlainPut, parts.count == 5, parts[...2] == ["", "0", "members"], parts[4] == "attributes",
            let id = UInt64(parts[3], radix: 16)
        else { return nil }
        let attributes = try JSONObject(Array(request.value.utf8), "the attributes of member \(parts[3])")
        self.id = id
        self.name = attributes.string("name") ?? ""
        self.clientURLs = attributes.strings("clientURLs") ?? []
    }
}

extension V2Request {
    /// Whether it sets a value whatever stood there.
    var isPlainPut: Bool {
        self.method == "PUT" && self.prevExist == nil && self.prevIndex == 0 && self.prevValue.isEmpty
    }
}
