/// Why a member did not take a proposal or a message. Nothing has changed by it.
package struct RaftRefusal: Error, Hashable, CustomStringConvertible {
    package var reason: Reason

    package init(_ reason: Reason) {
        self.reason = reason
    }

    package var description: String {
        switch self.reason {
        case .noLeader: "proposal dropped: no leader is known; try again after an election"
        case .forwardingDisabled: "proposal dropped: this member does not lead, and forwards no proposals"
        case .transferring: "proposal dropped: the leader is handing over; try again"
        case .tooMuchUncommitted: "proposal dropped: too much is not committed yet; try again later"
        case .removed: "proposal dropped: the leader is no longer a member"
        case .localMessage: "message refused: of a kind that members do not send each other"
        case .unknownPeer: "message refused: an answer from outside the cluster"
        case .lostLog(let commit, let last):
            "the leader says that this member has had the entries up to \(commit), but its log ends at \(last)"
        case .impossible(let what): "message refused: \(what)"
        }
    }

    /// Whether the same proposal may be taken later.
    package var isTransient: Bool {
        switch self.reason {
        case .noLeader, .transferring, .tooMuchUncommitted: true
        default: false
        }
    }

    /// Why, in a word.
    package enum Reason: Sendable, Hashable {
        case noLeader, forwardingDisabled, transferring, tooMuchUncommitted, removed
        case localMessage, unknownPeer
        /// The leader has had an answer for an entry, `commit`, that is not in the log any more.
        case lostLog(commit: UInt64, last: UInt64)
        /// Content that no member sends.
        case impossible(String)
    }
}
