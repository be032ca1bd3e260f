package import Platform

/// A spec field that decides what is deleted. A value that would delete more takes effect only after a delay, so that a mistaken
/// edit can be reverted.
package struct DelayedSetting<Value: Sendable & Hashable>: Sendable, Hashable {
    /// The value that the controller acts on.
    package var inForce: Value?
    /// The spec's value, while it waits.
    package var pending: Value?
    /// When the pending value takes effect.
    package var pendingUntil: Timestamp?

    package init(_ inForce: Value? = nil) { self.inForce = inForce }

    /// Follows the spec. Each new value waits for the whole delay.
    /// - Parameter delay: Zero for a value that may take effect at once.
    package mutating func follow(_ wanted: Value?, after delay: Duration, now: Timestamp) {
        // The clock may have been set back.
        let until = min((self.pending == wanted ? self.pendingUntil : nil) ?? now + delay, now + delay)
        guard wanted != self.inForce, until > now else { return self = Self(wanted) }
        self.pending = wanted
        self.pendingUntil = until
    }

    /// - Parameter path: The spec field, for the descriptions.
    mutating func fields(_ list: inout Fields, _ name: String, _ format: Format<Value>, of path: String) {
        list.field(name, &self.inForce, format, "The value of \(path) that last took effect.")
        list.field("\(name)Pending", &self.pending, format, "A value of \(path) that would delete more, and is delayed.")
        list.field("\(name)PendingUntil", &self.pendingUntil, .timestamp, "When that value takes effect.")
    }
}
