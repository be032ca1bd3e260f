/// What is known of the elections that a member stood for since it was started. It is for people: nothing is decided by it.
package struct ElectionHistory: Sendable, Hashable {
    /// How often it asked for votes. A vote that is only tried first, and the one that follows it, count once.
    package var begun: UInt64 = 0
    /// Whether the last one was asked for by the leader, which hands over.
    package var isTransfer = false
    /// For how many ticks it had waited for a leader before the last one, where nobody asked for it.
    package var ticks = 0
    /// How often a majority refused.
    package var lost: UInt64 = 0
    /// Who refused when that last happened.
    package var refusedBy: [UInt64] = []

    package init() {}
}
