package import EtcdWire
internal import Platform
package import Resources
package import Runtimes

/// Why a member that responds does not report its status.
package enum MemberRefusal: Hashable {
    /// They do not accept each other's certificates.
    case certificates(String)
    /// etcd's users are on, and the controller is none.
    case user(String)
    /// Another cluster answers at its port.
    case stranger(String)

    /// For people.
    package var message: String {
        switch self {
        case .certificates(let message), .user(let message), .stranger(let message): message
        }
    }
}

/// All that is known about one member: its place, its entry in etcd's list, its answer.
/// A class, because rules filter and copy members all the time. It does not change once its ``ClusterView`` is built.
package final class MemberView: Hashable {
    package let name: String
    /// Nil when it has no place on the machine.
    package let process: MemberProcess?
    /// Nil when etcd's list does not hold it, or is not known.
    package let entry: Member?
    /// Nil when it did not answer.
    package private(set) var response: StatusResponse?
    package let refusal: MemberRefusal?
    /// See ``MemberProbe/reachesQuorum``.
    package let reachesQuorum: Bool
    /// See ``MemberProbe/walModified``.
    let walModified: Timestamp?
    /// Its part of the last status.
    package let previous: MemberStatus?
    /// Whether it is a member of an adopted cluster that is to leave: it has no process of ours.
    package private(set) var isAdopted = false
    /// What such a member answered; nil where it was not asked.
    package private(set) var adopted: AdoptedMember?
    /// Whether it has data and appears while etcd's list is unknown, although the last status did not have it.
    fileprivate var isLeftBehind = false
    /// For a member of an external cluster: the client URL that was called, or an empty string if it has none.
    package let externalEndpoint: String?

    package let isRunning: Bool
    /// Its machine does not answer: nothing can be done there, and nothing follows from what is not seen.
    package let isUnreachable: Bool

    fileprivate init(
        name: String, process: MemberProcess? = nil, entry: Member?, response: StatusResponse?, refusal: MemberRefusal? = nil,
        reachesQuorum: Bool = false, walModified: Timestamp? = nil, previous: MemberStatus?, externalEndpoint: String? = nil
    ) {
        self.name = name
        self.process = process
        self.entry = entry
        self.response = response
        self.refusal = refusal
        self.reachesQuorum = reachesQuorum
        self.walModified = walModified
        self.previous = previous
        self.externalEndpoint = externalEndpoint
        self.isRunning = process?.pid != nil
        self.isUnreachable = process?.isUnreachable ?? false
    }

    package static func == (left: MemberView, right: MemberView) -> Bool { left === right }
    package func hash(into hasher: inout Hasher) { hasher.combine(self.name) }

    /// Whether something else runs it.
    package var isUnmanaged: Bool { self.isAdopted || self.externalEndpoint != nil }
    package var endpoint: String? {
        self.process?.place.clientURL ?? (self.adopted?.endpoint ?? self.externalEndpoint).flatMap { $0.isEmpty ? nil : $0 }
    }
    package var isLearner: Bool { self.entry?.isLearner ?? (self.response?.isLearner ?? (self.previous?.state == .learner)) }
    /// It follows a leader, and in the role that etcd's list gives it.
    package var isHealthy: Bool { self.namesLeader && !self.missesPromotion }
    /// Whether it is a voter that still takes itself for a learner. A learner never campaigns, so it goes on naming its leader
    /// for as long as it is cut off.
    package var missesPromotion: Bool { self.entry?.isLearner == false && self.response?.isLearner == true }
    fileprivate var namesLeader: Bool {
        (self.isRunning || self.isUnmanaged) && ((self.response?.leader ?? 0) != 0 || self.reachesQuorum)
    }
    /// Whether it is a voter that requires a login, and reached no quorum to check one.
    package var isLoginUnavailable: Bool {
        if case .user = self.refusal { !self.reachesQuorum && !self.isLearner } else { false }
    }
    /// It follows a leader, or refuses to say.
    package var mayFollow: Bool { self.refusal != nil || (self.response?.leader ?? 0) != 0 }
    /// It was to go when it was last seen, and no list says otherwise: a member of the cluster that a restore replaced, say.
    package var isFormer: Bool { self.entry == nil && (self.previous?.state == .removing || self.isLeftBehind) }
    /// Whether it is unreachable, and may be running all the same. One that stopped and lost its data cannot.
    package var mayRunUnobserved: Bool { self.isUnreachable && (self.isRunning || !self.isLost) }
    /// Its data is gone, and a restart does not bring it back.
    package var isLost: Bool {
        guard let process = self.process else { return !self.isUnmanaged }
        return process.data == .lost
    }

    package var id: UInt64? {
        if let id = self.entry?.id { return id }
        if let id = self.response?.header.memberID, id != 0 { return id }
        return self.previous.flatMap { UInt64($0.id, radix: 16) }
    }
}

/// A cluster put together from an observation and the last status. It never changes, so derived values are cached.
package final class ClusterView {
    /// Every member of etcd's list (when known; of the last status when not), and every place; sorted by name.
    package let members: [MemberView]
    /// Whether the leader's member list is known.
    package let membershipKnown: Bool
    package let clusterID: UInt64?
    /// The name of the member that leads, when it answers.
    package private(set) var leader: String?
    /// Places on machines that do not answer, of members that are none any more. They are cleared once the machine is back.
    package private(set) var abandoned: [String] = []
    /// For an external cluster, whether a linearizable read succeeded. The controller may reach only one of its members.
    private var hasProvenQuorum: Bool?

    package convenience init(_ input: DecisionInput) {
        if input.cluster.mode.runsMembers { self.init(managed: input.withAdopted) } else { self.init(external: input) }
    }

    private init(external input: DecisionInput) {
        let (observed, previous) = (input.observed, input.cluster.status.members)
        // The probes are those of the member list, in its order. Without a list, they are those of the last status.
        let members = observed.probes.enumerated().map { place, probe in
            MemberView(
                name: probe.name, entry: observed.membership?.members.dropFirst(place).first, response: probe.status,
                refusal: probe.refusal, previous: previous.first { $0.name == probe.name },
                externalEndpoint: probe.endpoint ?? "")
        }
        self.members = members.sorted { $0.name.naturallyPrecedes($1.name) }
        self.membershipKnown = observed.membership != nil
        self.clusterID = observed.membership?.clusterID
        self.hasProvenQuorum = observed.external?.revision != nil && observed.membership != nil
        let leaderID = members.compactMap(\.response).filter { $0.leader != 0 }.max { $0.raftTerm < $1.raftTerm }?.leader
        self.leader = members.first { $0.id != nil && $0.id == leaderID }?.name
    }

    private init(managed input: DecisionInput) {
        let observed = input.observed
        let previous = input.cluster.status.members
        // A status that was recovered from a record may be older than the members, until one of them has been seen to serve.
        let hasLastList =
            observed.membership == nil && input.cluster.status.clusterID != nil
            && previous.contains { $0.raftTerm > 0 && ($0.state == .ready || $0.state == .unhealthy) }
        var members: [MemberView] = []
        for process in observed.processes {
            let place = process.place
            let probe = observed.probes.first { $0.name == place.name }
            let known = previous.first { $0.name == place.name }
            let isUnlisted = hasLastList && known == nil && place.name != input.cluster.status.operation?.member
            let isOfOtherCluster = probe?.status.map {
                String($0.header.clusterID, radix: 16) != input.cluster.status.clusterID
            }
            let isStranger =
                probe?.status?.isStranger(at: known, of: input.cluster.status.clusterID, observed.membership) == true
                || isOfOtherCluster == true && (isUnlisted || hasLastList && known?.state == .removing)
            let response = isStranger ? nil : probe?.status
            let entry = observed.membership?.entry(of: place, response: response, previous: known)
            if process.isUnreachable, entry == nil, input.leavesAlone(place.name) {
                self.abandoned.append(place.name)
                continue
            }
            members.append(
                MemberView(
                    name: place.name, process: process, entry: entry, response: response,
                    refusal: isStranger ? .stranger(ClusterView.foreignClusterMessage(probe, place)) : probe?.refusal,
                    reachesQuorum: !isStranger && probe?.reachesQuorum == true, walModified: probe?.walModified,
                    previous: known))
            // The status leaves out an abandoned place. Counted and started, those of an old majority would be a second cluster.
            members.last?.isLeftBehind = isUnlisted && response == nil && process.data == .present
        }
        if let membership = observed.membership {
            let placed = Set(members.compactMap { $0.entry?.id })
            for entry in membership.members where !placed.contains(entry.id) {
                let id = String(entry.id, radix: 16)
                let known = previous.first { $0.id == id }
                var name = known?.name ?? (entry.name.isEmpty ? "member-\(id)" : entry.name)
                // Members of an adopted cluster may share a name.
                if input.adoption != nil, members.contains(where: { $0.name == name }) { name = "member-\(id)" }
                let member = MemberView(name: name, process: nil, entry: entry, response: nil, previous: known)
                member.follow(input.adoption, observed.adopted?.members.first { $0.entry.id == entry.id })
                members.append(member)
            }
        } else {
            let placed = Set(members.map(\.name))
            for member in previous where !placed.contains(member.name) && !member.id.isEmpty {
                let view = MemberView(name: member.name, process: nil, entry: nil, response: nil, previous: member)
                let seen = observed.adopted?.members.first { String($0.entry.id, radix: 16) == member.id }
                view.follow(input.adoption, seen)
                members.append(view)
            }
        }
        self.members = members.sorted { $0.name.naturallyPrecedes($1.name) }
        self.membershipKnown = observed.membership != nil
        self.clusterID = observed.membership?.clusterID
        self.leader =
            self.members.first { view in
                guard let response = view.response, response.leader != 0, !self.isForeign(view) else { return false }
                return response.leader == response.header.memberID
            }?.name
    }

    private static func foreignClusterMessage(_ probe: MemberProbe?, _ place: MemberLocation) -> String {
        let id = String(probe?.status?.header.clusterID ?? 0, radix: 16)
        return "another cluster (\(id)) responds on its port, \(place.clientURL)"
    }

    /// Whether a member answers for another cluster: the one before a restore, whose machine was away then.
    package func isForeign(_ member: MemberView) -> Bool {
        guard let own = self.clusterID, let id = member.response?.header.clusterID else { return false }
        return id != 0 && id != own
    }

    package subscript(name: String) -> MemberView? {
        self.members.first { $0.name == name }
    }

    /// The members that vote: from etcd's list when known; else those the last status knew, or whose data is there.
    package private(set) lazy var voters: [MemberView] = {
        if self.membershipKnown {
            return self.members.filter { $0.entry != nil && !$0.isLearner }
        }
        return self.members.filter { member in
            guard !member.isLearner else { return false }
            return !(member.previous?.id ?? "").isEmpty || member.process?.data == .present && !member.isFormer
        }
    }()

    package private(set) lazy var learners: [MemberView] = self.members.filter { $0.entry != nil && $0.isLearner }

    /// Members of etcd's list.
    package private(set) lazy var listed: [MemberView] = self.members.filter { $0.entry != nil }

    package static func quorum(of voters: Int) -> Int {
        voters / 2 + 1
    }

    /// The leader answers, gave its member list, and a majority of voters follows it.
    package private(set) lazy var isQuorate: Bool = {
        if let hasProvenQuorum = self.hasProvenQuorum { return hasProvenQuorum }
        guard self.membershipKnown, let leader = self.leader.flatMap({ self[$0] }), let leaderID = leader.response?.leader
        else {
            return false
        }
        let voters = self.voters
        // A new voter learns of its promotion a moment after the leader, and is part of the quorum meanwhile.
        let following = voters.filter { $0.namesLeader && $0.response?.leader == leaderID }
        return following.count >= ClusterView.quorum(of: voters.count)
    }()

    /// Whether there is a quorum, even one that refuses the controller or is partly out of its reach.
    package var isServing: Bool { self.isQuorate || self.voters.contains { $0.reachesQuorum } }
    /// Whether a voter that accepts the controller reaches a quorum, while the controller lacks the leader or a majority.
    package var isServingOutOfReach: Bool { !self.isQuorate && self.voters.contains { $0.reachesQuorum && $0.response != nil } }
    /// Whether no member's process has TLS settings.
    package private(set) lazy var isPlaintext: Bool = self.members.allSatisfy { $0.process?.security == nil }
    private(set) lazy var reportedDiffering: [MemberView] = self.voters.filter { $0.wasDiffering }
    /// The largest quota in bytes that a member runs with, or last ran with.
    private(set) lazy var largestQuota: Int64? = {
        let tunings = self.members.compactMap { $0.process?.tuning ?? $0.process?.lastTuning }
        return tunings.map { $0.quota }.max()
    }()

    /// How many more voters may fail before quorum is lost; negative when it is lost.
    package var tolerance: Int {
        let voters = self.voters
        return voters.filter(\.isHealthy).count - Self.quorum(of: voters.count)
    }

    /// The endpoints to send a cluster-wide call to: the leader first, then healthy voters.
    package var endpoints: [String] {
        let healthy = self.voters.filter(\.isHealthy)
        let leader = healthy.filter { $0.name == self.leader }
        return (leader + healthy.filter { $0.name != self.leader }).compactMap(\.endpoint)
    }

    /// The highest store revision that any member answered with, except one whose data is known to differ.
    package private(set) lazy var revision: Int64 =
        self.members.filter { !$0.wasDiffering }.compactMap { $0.response?.header.revision }.max() ?? 0
}

extension DecisionInput {
    /// Whether nothing can be done about a silent member that no list has. A pod can be told to end, wherever it is: only one
    /// that is being added, or is older than a restore, is left alone.
    fileprivate func leavesAlone(_ member: String) -> Bool {
        let operation = self.cluster.status.operation
        if operation?.type == .restore { return true }
        guard self.observed.membership != nil else { return false }
        let isAddition = operation?.type == .scaleUp && operation?.member == member
        return isAddition || !self.cluster.spec.runtime.kind.capabilities.reschedulesMembers
    }

    var adoption: AdoptionStatus? { self.cluster.status.activeAdoption }

    /// With what the old members of a cluster that is being adopted say of it, where none of ours leads.
    var withAdopted: DecisionInput {
        var input = self
        let status = self.cluster.status
        // The members that were last seen go on without this cluster.
        if status.clusterID == nil, status.adoption?.withdrawnAt != nil { input.cluster.status.members = [] }
        guard self.adoption != nil, self.observed.membership == nil, let membership = self.observed.adopted?.membership,
            String(membership.clusterID, radix: 16) == status.clusterID
        else { return input }
        input.observed.membership = membership
        input.observed.alarms = self.observed.alarms ?? self.observed.adopted?.alarms
        return input
    }
}

extension MemberProbe {
    fileprivate var refusal: MemberRefusal? {
        guard self.isRefusal, let failure = self.failure else { return nil }
        return self.needsUser ? .user(failure) : .certificates(failure)
    }
}

extension ObservedMembership {
    /// The entry of the member at a place: the one with the id that the member reports, or last had. The peer URL identifies
    /// only a member that never answered, since it may change.
    package func entry(of place: MemberLocation, response: StatusResponse?, previous: MemberStatus?) -> Member? {
        if let id = response?.header.clusterID, id != 0, id != self.clusterID { return nil }
        let said = response.flatMap { $0.header.clusterID == self.clusterID ? $0.header.memberID : nil }
        let known = previous.flatMap { UInt64($0.id, radix: 16) }
        return self.members.first { $0.id == said } ?? self.members.first { $0.id == known }
            ?? self.members.first { $0.peerURLs.contains { $0.address == place.peerURL.address } }
    }
}

extension MemberView {
    /// Takes over what an old member of an adopted cluster answered.
    /// - Parameter adoption: Nil where none is under way.
    fileprivate func follow(_ adoption: AdoptionStatus?, _ seen: AdoptedMember?) {
        let id = self.entry.map { String($0.id, radix: 16) } ?? self.previous?.id
        guard let former = adoption?.members.first(where: { $0.id == id }), former.removedAt == nil else { return }
        self.isAdopted = true
        self.adopted = seen
        // At an address such as localhost another member may answer.
        if let status = seen?.status, String(status.header.memberID, radix: 16) == former.id { self.response = status }
    }

    /// Whether the status says so of this very member, and not of an earlier one of its name.
    package var wasDiffering: Bool {
        guard let previous = self.previous, previous.hasDifferentData, let id = self.id else { return false }
        return previous.id == String(id, radix: 16)
    }
}
