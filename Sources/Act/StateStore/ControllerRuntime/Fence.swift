package import EtcdWire

/// Proof of a term of leadership. Every write compares the election key with it. So a late write of a deposed leader fails: the
/// key is gone, or was created again.
package struct Fence: Sendable, Hashable {
    /// The election key.
    package var key: String
    /// The revision that created the key in this term.
    package var createRevision: Int64

    package init(key: String, createRevision: Int64) {
        self.key = key
        self.createRevision = createRevision
    }

    /// Holds as long as the term lasts.
    package var compare: Compare { .createRevision(of: Array(self.key.utf8), .equal, self.createRevision) }
}
