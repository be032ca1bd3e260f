internal import Backups
package import Platform
internal import Resources

/// The recent attempts at each action, from which its ``RetryPolicy`` derives when it may be repeated.
package struct ActionHistory: Sendable, Hashable {
    /// Consecutive attempts at one action, under the same circumstances.
    package struct Entry: Sendable, Hashable {
        /// The last attempt.
        package var action: Action
        package var endedAt: Timestamp
        /// When a rule last asked for the action.
        var wantedAt: Timestamp
        /// The error of the last attempt; nil if it succeeded.
        package var failure: String?
        package var attempts = 0
        /// The attempts that were carried out. If the action is asked for again, none of them helped.
        package var ineffective = 0
        /// As first observed after the last attempt, so that they include its own effects.
        var circumstances: Circumstances?

        var policy: RetryPolicy {
            self.action.destinationCopy == nil ? RetryPolicy(for: self.action.id.kind) : .fallbackSnapshot
        }

        package var isSuspended: Bool { self.ineffective >= self.policy.maxIneffective ?? .max }

        var nextAttempt: Timestamp {
            guard self.failure == nil else { return self.endedAt + self.policy.afterFailure.longestDelay(after: self.attempts) }
            return self.endedAt + self.policy.afterSuccess.longestDelay(after: self.ineffective)
        }
    }

    /// By ``Action/historyID``.
    package var entries: [ActionID: Entry] = [:]

    /// The earlier attempts that count against an action. Failures also count against a variant of it, such as a compaction
    /// at a later revision.
    package subscript(action: Action) -> Entry? {
        guard var entry = self.entries[action.historyID] else { return nil }
        if action.repeats(entry.action) { return entry }
        entry.ineffective = 0
        return entry.failure == nil ? nil : entry
    }

    /// - Parameter error: Nil if the attempt succeeded.
    mutating func record(_ action: Action, error: ActionError?, at now: Timestamp) {
        var entry = self[action] ?? Entry(action: action, endedAt: now, wantedAt: now)
        entry.action = action
        entry.endedAt = now
        entry.wantedAt = now
        entry.failure = error?.message
        entry.circumstances = nil
        entry.attempts += 1
        // A restart whose second half failed has stopped the member all the same.
        if error == nil || action.id.kind == .restart && error?.reason == .startFailed { entry.ineffective += 1 }
        self.entries[action.historyID] = entry
    }

    /// Forgets a successful snapshot once the backup store lists it. Until then, the next one counts as its repetition.
    mutating func forgetSnapshot(ifListedIn listing: SnapshotListing?, ofCopy copy: String? = nil) {
        let id = ActionID(.takeSnapshot, copy.map { [$0] } ?? [])
        guard let entry = self.entries[id], entry.failure == nil, let listing else { return }
        if listing.snapshots.contains(where: { entry.action.id.subjects.contains($0.name) }) { self.entries[id] = nil }
    }

    /// Forgets the attempts whose circumstances have changed, so that their actions may be repeated at once.
    mutating func update(_ current: (Entry) -> Circumstances) {
        self.entries = self.entries.compactMapValues { entry in
            var updated = entry
            let circumstances = current(entry)
            if let before = entry.circumstances, before.differ(from: circumstances) { return nil }
            updated.circumstances = entry.circumstances?.completed(with: circumstances) ?? circumstances
            return updated
        }
    }
}

extension Action {
    fileprivate var destinationCopy: String? {
        if case .takeSnapshot(_, let labels, _) = self { labels.destinationCopy } else { nil }
    }

    /// The key under which attempts are counted. Snapshots and learners get a new name when they are tried again.
    var historyID: ActionID {
        if let copy = self.destinationCopy { return ActionID(.takeSnapshot, [copy]) }
        let id = self.retryID
        return id.kind == .takeSnapshot || id.kind == .addLearner ? ActionID(id.kind) : id
    }

    /// Whether it asks for the same result as an earlier action with the same ``historyID``.
    fileprivate func repeats(_ earlier: Action) -> Bool {
        switch (self, earlier) {
        case (.restart(let new, _, _), .restart(let old, _, _)): new == old
        case (.proveSnapshot(_, _, let new), .proveSnapshot(_, _, let old)): new == old
        case (.addLearner, _), (.takeSnapshot, _): true
        default: self.id == earlier.id
        }
    }
}
