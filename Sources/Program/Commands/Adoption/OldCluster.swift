internal import EtcdWire
internal import Platform
internal import Runtimes

/// A cluster of etcd that is in no controller's care, as a look at it found it.
struct OldCluster: Sendable, Hashable {
    var clusterID: UInt64
    /// By name, those that never started last.
    var members: [OldMember]
    var alarms: [AlarmMember] = []
    /// Whether etcd asks everybody for a user.
    var hasUsers = false
    var revision: Int64 = 0
    /// The greatest `--quota-backend-bytes` that a member tells of; nil where none does.
    var quota: Int64?
    var tenants = Tenants()
    /// Whether a member serves keys through the v2 API.
    var hasV2Keys = false
    /// The ID of the member at the first given endpoint that responds.
    var firstMemberID: UInt64?

    /// Hexadecimal, as etcdctl prints it.
    var id: String { String(self.clusterID, radix: 16) }
    var voters: [OldMember] { self.members.filter { !$0.entry.isLearner } }
    var quorum: Int { self.voters.count / 2 + 1 }
    /// How many members may fail with quorum kept; below zero there is none.
    var tolerance: Int { self.voters.count { $0.answers } - self.quorum }
    var leader: OldMember? {
        self.members.first { $0.status.map { $0.leader != 0 && $0.leader == $0.header.memberID } ?? false }
    }
    /// Bytes of the greatest database file.
    var size: Int64 { self.members.compactMap { $0.status?.dbSize }.max() ?? 0 }

    /// The releases of its members, such as 3.5.1, the lowest first.
    var versions: [String] {
        Set(self.members.compactMap { $0.status?.version }.filter { !$0.isEmpty }).sorted {
            (Self.level(of: $0), $0) < (Self.level(of: $1), $1)
        }
    }

    /// The lowest release, which decides what the cluster can do.
    var release: EtcdLevel { Self.level(of: self.versions.first ?? "") }

    /// A version that cannot be parsed counts as the oldest.
    static func level(of version: String) -> EtcdLevel { EtcdLevel(version) ?? EtcdLevel(0, 0) }
}

/// A member of such a cluster.
struct OldMember: Sendable, Hashable {
    /// As the member list has it.
    var entry: Member
    /// Where it answered; nil where it did not.
    var endpoint: String?
    var status: StatusResponse?
    /// Why it did not answer.
    var failure: String?
    /// Its process, where that runs on this machine.
    var process: FoundProcess?
    /// Who is connected to its client port, by address; known of members of this machine alone.
    var clients: [String] = []

    var answers: Bool { self.status != nil }
    /// Its name; its id where it never started.
    var name: String { self.entry.name.isEmpty ? String(self.entry.id, radix: 16) : self.entry.name }
    var role: String {
        if self.entry.isLearner { return "Learner" }
        guard let status else { return "-" }
        return status.leader == status.header.memberID ? "Leader" : "Follower"
    }
}

/// What the keys in it say about who lives on it.
struct Tenants: Sendable, Hashable {
    /// Pods in which kubeadm runs etcd.
    var staticPods: [String] = []
    /// The addresses of Kubernetes' API servers.
    var apiServers: [String] = []
    /// Whether k3s or RKE2 keeps it: their servers run etcd themselves.
    var isOfK3s = false
}
