/// Which snapshots to keep. A snapshot stays when any rule keeps it. The newest always stays, so that there is something to
/// restore from. Hours, days, weeks, months and years are in UTC; weeks are those of ISO 8601.
package struct Retention: Sendable, Hashable {
    /// The newest this many.
    package var keepLast: Int
    /// The newest of each of the last this many hours that have one.
    package var hourly: Int
    /// The newest of each of the last this many days that have one.
    package var daily: Int
    /// The same of weeks, months and years.
    package var weekly: Int
    package var monthly: Int
    package var yearly: Int
    /// Those that are needed to restore every point of this last period.
    package var window: Duration?
    /// Whether snapshots from before the ``window`` are kept without the WAL after them.
    package var walOnlyInWindow = false
    /// The rules also count the snapshots without those of the default schedule. These are the window of that second count, and
    /// whether it keeps the WAL too. No spec has them: they are set for a cluster that is older than that schedule.
    package var requestedWindow: Duration?
    package var keepsRequestedWAL = false

    /// A negative count means zero.
    package init(
        keepLast: Int = 10, hourly: Int = 0, daily: Int = 0, weekly: Int = 0, monthly: Int = 0, yearly: Int = 0
    ) {
        self.keepLast = keepLast
        self.hourly = hourly
        self.daily = daily
        self.weekly = weekly
        self.monthly = monthly
        self.yearly = yearly
    }
}
