public import Resources

extension DrillScenario {
    /// What happens, in a sentence or two.
    public var explanation: String {
        switch self {
        case .scaleUp: "The spec asks for two more members. They join as learners, catch up, and are promoted."
        case .scaleDown: "The spec asks for two fewer members, down to one. The leader hands over before it goes."
        case .memberLoss:
            "All members are killed at once, as when their machine loses power; then each in turn, the leader first. The "
                + "controller starts them again."
        case .leaderLoss: "The leader is killed without warning. The others elect a new one."
        case .diskLoss: "The leader is killed and its disk is lost. The controller replaces it."
        case .quorumLoss:
            "Enough members to cost the quorum lose their disks at once; the leader keeps its disk. The cluster is restored "
                + "from what is left, as after quorate restore --approve."
        case .restore: "Somebody deletes keys by mistake. The cluster goes back to the moment before that."
        case .fullDisk: "Writes fill a member's database up to its quota (NOSPACE). The controller makes room."
        case .slowDisk: "The leader stands still for 200 ms, again and again for 10 s, as with a disk that syncs slowly."
        case .upgrade: "The spec names the other engine: Etcd instead of Native, or back. Members change one at a time."
        case .defragment: "Databases with much free space are defragmented, one member at a time, the leader last."
        }
    }

    /// Whether it can be held on the cluster itself: a cluster of three or more loses neither data nor quorum by it.
    public var isSafeLive: Bool {
        switch self {
        case .scaleUp, .memberLoss, .leaderLoss: true
        case .scaleDown, .diskLoss, .quorumLoss, .restore, .fullDisk, .slowDisk, .upgrade, .defragment: false
        }
    }

    /// Whether writes are refused for as long as the cluster recovers.
    public var refusesWrites: Bool { [.memberLoss, .quorumLoss, .restore, .fullDisk].contains(self) }
}
