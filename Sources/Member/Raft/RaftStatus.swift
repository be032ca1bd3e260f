package import EtcdWire

/// A member's view of itself and, if it leads, of the others.
package struct RaftStatus: Sendable, Hashable {
    package var id: UInt64
    package var hardState: HardState
    /// 0 for no one.
    package var leader: UInt64
    package var role: Role
    package var applied: UInt64
    /// To whom the leader is handing over; 0 for no one.
    package var leadTransferee: UInt64
    package var confState: ConfState
    /// Sorted by id. Empty unless the member leads.
    package var progress: [Progress]

    /// What a member is in its term.
    package enum Role: String, Sendable, Hashable {
        case follower, preCandidate, candidate, leader
    }

    /// How far a member has come, as its leader sees it.
    package struct Progress: Sendable, Hashable {
        package var id: UInt64
        package var match: UInt64
        package var next: UInt64
        package var state: State
        package var isLearner: Bool
        var isPaused: Bool
        /// 0 for none.
        var pendingSnapshot: UInt64
        package var isRecentlyActive: Bool
        /// Appends not yet acknowledged.
        var inflight: Int
        var inflightIsFull: Bool

        /// How a leader sends to a member.
        package enum State: String, Sendable, Hashable {
            case probe, replicate, snapshot
        }
    }
}

extension RaftNode {
    package var status: RaftStatus {
        RaftStatus(
            id: self.id, hardState: self.hardState, leader: self.leader, role: self.role, applied: self.log.applied,
            leadTransferee: self.leadTransferee, confState: self.tracker.configuration,
            progress: self.role == .leader ? self.tracker.members.map(\.status) : [])
    }
}

extension Progress {
    var status: RaftStatus.Progress {
        RaftStatus.Progress(
            id: self.id, match: self.match, next: self.next, state: self.state, isLearner: self.isLearner,
            isPaused: self.isPaused, pendingSnapshot: self.pendingSnapshot, isRecentlyActive: self.isRecentlyActive,
            inflight: self.inflights.count, inflightIsFull: self.inflights.isFull)
    }
}
