/// A deliberate bug in backups, retention, ownership or restores, which shows that a test of the whole binary finds such
/// faults. A binary that was built with `QUORATE_PLANTED=yes` takes one from the environment variable `PLANTED_BUG`.
@usableFromInline
package enum PlantedBackupBug: String, Sendable, CaseIterable {
    /// Retention removes a pinned snapshot.
    case retentionIgnoresPins
    /// `keepLast` keeps one snapshot fewer, but at least one.
    case retentionKeepsTooFew
    /// A shortened retention policy applies at once.
    case retentionSkipsGracePeriod
    /// After a restore, the earlier timeline's WAL archive is removed although its snapshots are kept.
    case retentionRemovesEarlierWAL
    /// Retention counts and removes the snapshots of predecessors, and of other clusters in the first store.
    case retentionIgnoresOwner
    /// The recovery window of the backup store includes WAL that only the spool has.
    case windowIncludesSpool
    /// A copy gets only the first upload of each WAL archive, and is reported as up to date.
    case copySkipsWAL
    /// A new cluster with `bootstrap.mode: Auto` starts empty although its store has its backups.
    case autoStartsEmpty
    /// A store or copy that has lost all its files is used as a new one.
    case writesToReplacedStore
    /// The election refuses the external cluster that a recorded restore has produced, so it gets no backups.
    case restoredClusterNotBackedUp
    /// An external cluster that a restore has replaced takes the store back if it runs again.
    case replacedClusterReclaimsStore
    /// A restore to a revision ends one revision earlier, and reports the requested one.
    case restoreStopsEarly
    /// A restore to a time includes the writes of the next three seconds.
    case restoreByTimeOvershoots
    /// The replay of Raft entries in a restore ignores the deletions in transactions.
    case replayDropsDeletions
    /// An approved `EtcdRestore` that has already run does so again when it is created again.
    case restoreRunsAgain
    /// A standby is promoted without `--fenced` although its source is not hibernated.
    case promotesWithoutFence
    /// The heartbeat is sent although a finding is a failure.
    case heartbeatIgnoresFindings
}

/// Whether this process has the bug. Constantly false in an ordinary build, so the compiler drops what it guards.
@inlinable @inline(__always)
package func planted(_ bug: PlantedBackupBug) -> Bool {
    #if QUORATE_PLANTED_BUGS
        unsafe PlantedBackupBug.chosen == bug
    #else
        false
    #endif
}

#if QUORATE_PLANTED_BUGS
    extension PlantedBackupBug {
        // Written before anything runs that reads it.
        @usableFromInline nonisolated(unsafe) static var chosen: PlantedBackupBug?

        /// Gives this process the bug. Call it before any command runs.
        package func plant() { unsafe Self.chosen = self }
    }
#endif
