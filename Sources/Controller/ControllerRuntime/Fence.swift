public import EtcdWire

/// Proof of a term of leadership. Every write compares the election key with it. So a late write of a deposed leader fails: the
/// key is gone, or was created again.
public struct Fence: Sendable, Hashable {
    /// The election key.
    public var key: String
    /// The revision that created the key in this term.
    public var createRevision: Int64

    public init(key: String, createRevision: Int64) {
        self.key = key
        self.createRevision = createRevision
    }

    /// Holds as long as the term lasts.
    public var compare: Compare { .createRevision(of: Array(self.key.utf8), .equal, self.createRevision) }
}
