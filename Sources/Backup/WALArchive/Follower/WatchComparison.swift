internal import EtcdWire
internal import Platform

/// Decides when to watch a managed cluster and from which revision, and compares the events with the archived entries. Pure.
struct WatchComparison {
    enum State: Equatable {
        /// The archive is behind the member's WAL. Nothing is watched or compared.
        case catchingUp
        /// The archive receives every new entry. A linearizable read must supply the revision to start after.
        case needsRevision
        /// The revisions after `start` are compared. The next watch begins at `next`.
        case comparing(start: Int64, next: Int64)
    }

    /// How many watches are skipped while the WAL is idle. They never stop, since a member that reports nothing new may lag.
    private static let idleSkips = 30
    /// How many new entries are worth a watch before its regular time. They stay in memory until then.
    private static let batchSize: UInt64 = 64
    private static let batchBytes = 1 << 20
    /// How many watches wait for no batch after a compaction has overtaken one. The cluster may keep very little history.
    private static let promptWatchesAfterCompaction = 600

    private(set) var state = State.catchingUp
    private var agreement = WatchAgreement()
    /// The revision at which the running watch is complete.
    private var goal: Int64 = 0
    /// The events of a revision whose last fragment is still to come.
    private var fragments: [WatchEvent] = []
    /// The newest known entry when the last watch began, and how many more watches are skipped unless another entry follows.
    private var lastWatch: (index: UInt64, skips: Int) = (0, 0)
    /// The size of the entries that were archived since the last watch began.
    private var newBytes = 0
    private var promptWatches = 0

    mutating func archiveCaughtUp() {
        if self.state == .catchingUp { self.state = .needsRevision }
    }

    /// Starts comparing after a revision, if one is needed.
    mutating func begin(after revision: Int64) {
        if self.state == .needsRevision { self.state = .comparing(start: revision, next: revision + 1) }
    }

    /// Skips the revisions that no watch has delivered.
    mutating func restart() {
        self.agreement = WatchAgreement()
        if self.state != .catchingUp { self.state = .needsRevision }
    }

    /// Forgets all events, because the archive or its cluster was replaced.
    mutating func reset() {
        self.agreement = WatchAgreement()
        self.state = .catchingUp
    }

    /// Whether the next watch should start before its regular time.
    func isWatchDue(newestEntry: UInt64) -> Bool {
        guard case .comparing = self.state else { return self.state == .needsRevision }
        guard newestEntry > self.lastWatch.index else { return false }
        return self.promptWatches > 0 || self.newBytes >= Self.batchBytes
            || newestEntry - self.lastWatch.index >= Self.batchSize
    }

    /// Lets the next watch run even if the WAL is idle, because a reader waits for a revision.
    mutating func stopSkipping() { self.lastWatch.skips = 0 }

    /// - Returns: The revision to watch from, 0 to read the current revision first, or nil to do nothing now.
    mutating func nextWatch(newestEntry: UInt64) -> Int64? {
        guard self.state != .catchingUp else { return nil }
        let revision: Int64 = if case .comparing(_, let next) = self.state { next } else { 0 }
        if revision > 0, self.lastWatch.index == newestEntry, self.lastWatch.skips > 0 {
            self.lastWatch.skips -= 1
            return nil
        }
        self.lastWatch = (newestEntry, 0)
        self.newBytes = 0
        self.promptWatches = max(0, self.promptWatches - 1)
        return revision
    }

    /// - Returns: Whether to end the watch: it has sent all that there was when it began, or is of no use any more.
    mutating func receive(_ response: WatchResponse, at time: Timestamp) -> Bool {
        // The history was compacted, or authentication was enabled.
        if response.canceled { self.restart() }
        if response.compactRevision > 0 { self.promptWatches = Self.promptWatchesAfterCompaction }
        guard case .comparing(let start, var next) = self.state else { return true }
        if response.created {
            self.goal = response.header.revision
            if next > self.goal { self.lastWatch.skips = Self.idleSkips }
        } else {
            self.fragments += response.events
            guard !response.fragment else { return false }
            self.agreement.add(self.fragments, at: time)
            if let last = self.fragments.last { next = last.kv.modRevision + 1 }
            self.state = .comparing(start: start, next: next)
        }
        self.fragments = []
        return next > self.goal
    }

    /// Compares newly archived entries with the events.
    /// - Returns: The events of each revision that both have, and the entry that made it.
    mutating func match(
        _ entries: [RaftEntry], completeUntil: Timestamp?
    ) throws(WatchAgreement.Disagreement) -> [(events: [WatchEvent], entry: UInt64)] {
        guard self.state != .catchingUp else { return [] }
        self.newBytes += entries.reduce(0) { $0 + $1.data.count }
        var matches: [(events: [WatchEvent], entry: UInt64)] = []
        try self.agreement.add(entries, completeUntil: completeUntil) { matches.append(($0, $1)) }
        return matches
    }

    /// Whether a revision has been or will be compared.
    func covers(_ revision: Int64) -> Bool {
        if case .comparing(let start, _) = self.state { start < revision } else { false }
    }
}
