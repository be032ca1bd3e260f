internal import Backups
internal import Platform

/// Delays the first entries after an outage until the cluster has reported its current commit index.
///
/// Their time mark begins a recovery window, so it must cover all that was committed by then. The entries do not show that. For
/// example, after a power cut a WAL has entry 90, which was acknowledged, and the commit index 89. Or the controller reads up to
/// entry 90, and is then suspended while the cluster reaches 500.
struct CommitReportWait {
    /// The age up to which a report counts as current.
    static let maxReportAge = TimeRun.maxInterval / 2
    /// A cluster without a leader reports nothing, and its entries must still be backed up.
    static let timeout = Duration.seconds(30)

    /// When entries were first delayed. Only a current report clears it, so the timeout is spent once while there is none.
    private var since: Timestamp?
    private var lastRound: Timestamp?
    /// Whether a second outage has restarted the timeout. That happens only once, so that slow rounds still archive.
    private var isRestarted = false

    /// Whether a round must leave its entries to a later one. Called in every round.
    /// - Parameter beginsWindow: Whether the round has entries whose time mark would begin a recovery window.
    mutating func delaysEntries(beginsWindow: Bool, report: LogArchiver.Commit?, now: Timestamp) -> Bool {
        let pause = now - (exchange(&self.lastRound, with: now) ?? now)
        // A report from the future was made before the clock was set back.
        if let report, max(now, report.time) - min(now, report.time) <= Self.maxReportAge {
            self = CommitReportWait()
            return false
        }
        if let since, pause > TimeRun.maxInterval, now - pause - since < Self.timeout, !self.isRestarted {
            self.since = nil
            self.isRestarted = true
        }
        guard beginsWindow else { return false }
        let since = self.since ?? now
        self.since = since
        return (.zero..<Self.timeout).contains(now - since)
    }
}
