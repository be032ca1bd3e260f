public import ClusterState

extension ClusterMemory {
    /// Actions that succeeded, and are still remembered. Setting it can only remove them.
    @available(*, deprecated, message: "status.blocked reports the actions that had no effect")
    public var successes: [ActionID: Attempt] {
        get {
            let entries = self.history.entries.values.filter { $0.failure == nil }
            let pairs = entries.map { ($0.action.id, Attempt(count: $0.ineffective, last: $0.endedAt)) }
            return Dictionary(pairs) { first, _ in first }
        }
        set {
            self.history.entries = self.history.entries.filter { $1.failure != nil || newValue[$1.action.id] != nil }
        }
    }
}
