/// A mistake that a run of a member, or of the controller, makes on purpose, so that it is known to be found. In no build
/// that is not made for that: `scripts/checks/planted`.
@usableFromInline
package enum PlantedBug: String, Sendable, Hashable, CaseIterable {
    // Consensus
    case votesTwice, votesForShorterLogs, commitsWithoutMajority, replacesWhatItHas
    case readsUnconfirmed, readsBeforeItsTerm, acknowledgesMoreThanItHas
    // The disk
    case answersBeforeSync, writesLate, forgetsHardState, forgetsVote, sendsOldDatabase, appliedIndexLate
    // The order of writes on other threads
    case appliesBeforeSync, logsSnapshotBeforeSync, logsOlderSnapshot, installsDuringSync, reusesUnsyncedPages
    case overwritesDurableMeta, leadsBeforeVoteIsDurable
    // Slow disks
    case pausesLeasesOnSlowDisk, transfersToEquallySlowMember
    // The member
    case readsLocally, repeatsRequestIDs, ignoresInputWhileApplying, runsTimersBeforeInput
    // The store
    case compactsTooMuch, membersDiffer, forgetsDeletions, deletesWithoutPrevious
    // The cache of the key index
    case ignoresIndexStamp, keepsIndexCacheAfterCompaction
    // Watches
    case watchSkipsOnResume, watchRepeatsOnResume, tellsProgressEarly, watchesLostWithSnapshot
    // The controller
    case disarmsWrongMember
}

/// Whether this process makes a mistake. Constantly false but for `scripts/checks/planted`: the compiler drops what it guards.
@inlinable @inline(__always)
package func planted(_ bug: PlantedBug) -> Bool {
    #if QUORATE_PLANTED_BUGS
        unsafe PlantedBug.chosen == bug
    #else
        false
    #endif
}

#if QUORATE_PLANTED_BUGS
    extension PlantedBug {
        // Written before anything runs that reads it.
        @usableFromInline nonisolated(unsafe) static var chosen: PlantedBug?

        /// Has this process make the mistake. To be called before any member or controller runs.
        package func plant() { unsafe Self.chosen = self }
    }
#endif
