internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

extension RuleContext {
    /// How long to wait before etcd is asked again for a change that it refused for now.
    private static var earlyPause: Duration { .milliseconds(500) }

    /// How often an action that waits for a pod is repeated all the same, which refreshes the reason in the status.
    private static var pendingPodPause: Duration { .seconds(15) }

    /// The members whose pods must start before the action can succeed.
    func pendingPods(of action: Action) -> [String] {
        let pending = self.input.observed.volumes?.pendingPods ?? []
        switch action {
        case .provision(let members, _, _): return members.filter { pending.contains($0) }
        case .start(let members): return members.map(\.name).filter { pending.contains($0) }
        default: return []
        }
    }

    /// A member whose pod runs is started without waiting for the others: the quorum may depend on it.
    private func waitsForPods(_ action: Action) -> Bool {
        let pending = self.pendingPods(of: action)
        if case .start(let members) = action, pending.count < members.count { return false }
        return !pending.isEmpty
    }

    /// Whether earlier attempts allow the action now.
    package func isDue(_ action: Action) -> Bool {
        self.memory.history[action].map { !$0.isSuspended && self.nextAttempt(after: $0) <= self.now } ?? true
    }

    private func nextAttempt(after entry: ActionHistory.Entry) -> Timestamp {
        guard entry.action.id.kind == .defragment, self.input.observed.alarms?.contains(where: { $0.alarm == .noSpace }) == true
        else { return entry.nextAttempt }
        return min(entry.nextAttempt, entry.endedAt + RetryPolicy.maxDefragmentationDelayDuringAlarm)
    }

    /// Whether the action did not help, and nothing has changed since. It stays suspended for as long as a rule asks.
    package mutating func isSuspended(_ action: Action) -> Bool {
        guard self.memory.history[action]?.isSuspended == true else { return false }
        self.markWanted(action)
        return true
    }

    /// Applies the action's ``RetryPolicy``, and reports earlier attempts in `status.blocked`.
    /// - Returns: The wait; nil if the action may be attempted now.
    mutating func retryDelay(of action: Action) -> RuleResult? {
        let (entry, failure) = (self.memory.history[action], self.memory.failures[action.retryID])
        if let entry, entry.isSuspended { return self.reportSuspension(of: action, entry) }
        if let failure, self.waitsForPods(action) {
            self.block(action.retryKey, failure.message, until: "the pod is running", since: failure.first, isTransient: true)
            return self.wait(until: failure.last + Self.pendingPodPause, "\(action.description) waits: \(failure.message).")
        }
        if let failure, failure.isTooEarly(at: self.now) {
            let outcome = action.id.kind == .provision || action.id.kind == .start ? "it succeeds" : "etcd accepts it"
            self.block(
                action.retryKey, failure.message, until: "\(outcome); it is retried twice a second", since: failure.first,
                isTransient: true)
            return self.wait(until: failure.last + Self.earlyPause, "\(action.description) waits: \(failure.message).")
        }
        let retry = entry.map(self.nextAttempt(after:)) ?? self.now
        if let message = failure?.message ?? entry?.failure {
            self.block(
                action.retryKey, message, until: "it succeeds; the next attempt is at \(retry)", since: failure?.first,
                isTransient: true)
            return self.wait(until: retry, "\(action.description) failed: \(message).")
        }
        // One observation may come too early to show the effect.
        if let entry, entry.ineffective > 1 {
            self.block(
                action.retryKey, "it succeeded, but had no effect", until: "it takes effect; the next attempt is at \(retry)",
                isTransient: true)
        }
        return self.wait(until: retry, "\(action.description) succeeded, but its effect is not visible yet.")
    }

    private func wait(until time: Timestamp, _ why: String) -> RuleResult? {
        time > self.now ? self.wait(why, for: time - self.now) : nil
    }

    private mutating func reportSuspension(of action: Action, _ entry: ActionHistory.Entry) -> RuleResult {
        let attempts = entry.ineffective == 1 ? "the last attempt" : "\(entry.ineffective) attempts"
        let reason = "\(attempts) did not help\(entry.failure.map { ": \($0)" } ?? "")"
        if !self.cluster.status.blocked.contains(where: { $0.action == action.retryKey && !$0.goesOnByItself }) {
            self.event("ActionSuspended", "\(action.description) is not repeated, because \(reason).", .warning)
        }
        let change = entry.circumstances?.sizes.isEmpty == false ? "a database's size" : "the membership"
        self.block(
            action.retryKey, reason,
            until: "the spec or \(change) changes; to retry now, \(self.cluster.howTo(.pause, "run ")) "
                + "and \(self.cluster.howTo(.resume))"
        )
        return self.wait("\(action.description) is suspended, because \(reason).", for: Self.steadyInterval)
    }
}
