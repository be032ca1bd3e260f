package import Resources

extension DrillScenario {
    /// What happens, in a sentence or two.
    package var explanation: String {
        switch self {
        case .scaleUp: "The cluster is scaled up by two members. They join as learners, catch up, and are promoted."
        case .scaleDown:
            "The cluster is scaled down by two members, to at least one. The leader transfers leadership before it "
                + "is removed."
        case .memberLoss:
            "All members are killed at once, as in a power failure, and then each in turn, the leader first. The "
                + "controller restarts them."
        case .leaderLoss: "The leader is killed without warning. The others elect a new one."
        case .diskLoss: "The leader is killed and its disk is lost. The controller replaces it."
        case .quorumLoss:
            "A majority of the members lose their disks at once; the leader keeps its disk. The cluster is "
                + "restored from what remains, as with quorate restore --approve."
        case .restore: "Keys are deleted by mistake. The cluster is restored to the point in time before that."
        case .fullDisk: "Writes fill a member's database up to its quota (NOSPACE). The controller frees space."
        case .slowDisk: "The leader is paused for 200 ms, repeatedly for 10 s, as with a disk that syncs slowly."
        case .upgrade: "The engine is changed from Native to Etcd, or back. Members are restarted one at a time."
        case .defragment: "Databases with much free space are defragmented, one member at a time, the leader last."
        case .promotion: "The cluster is hibernated and a standby is promoted. The same procedure then switches back."
        }
    }

    /// Whether it can be held on the cluster itself: a cluster of three or more loses neither data nor quorum by it.
    /// A scale-down is safe only after a scale-up; see ``EtcdDrillSpec/liveSteps``.
    package var isSafeLive: Bool {
        switch self {
        case .scaleUp, .memberLoss, .leaderLoss: true
        case .scaleDown, .diskLoss, .quorumLoss, .restore, .fullDisk, .slowDisk, .upgrade, .defragment, .promotion: false
        }
    }

    /// Whether writes are refused for as long as the cluster recovers.
    var refusesWrites: Bool { [.memberLoss, .quorumLoss, .restore, .fullDisk, .promotion].contains(self) }
}
