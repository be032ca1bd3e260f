/// What is known of the elections that a member stood for since it was started. It is for people: nothing is decided by it.
public struct ElectionHistory: Sendable, Hashable {
    /// How often it asked for votes. A vote that is only tried first, and the one that follows it, count once.
    public package(set) var begun: UInt64 = 0
    /// Whether the last one was asked for by the leader, which hands over.
    public package(set) var isTransfer = false
    /// For how many ticks it had waited for a leader before the last one, where nobody asked for it.
    public package(set) var ticks = 0
    /// How often a majority refused.
    public package(set) var lost: UInt64 = 0
    /// Who refused when that last happened.
    public package(set) var refusedBy: [UInt64] = []

    public init() {}
}
