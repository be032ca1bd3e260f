package import Platform

/// A place in a replicated log.
package struct LogPosition: Sendable, Hashable {
    package var index: UInt64
    package var term: UInt64

    package init(index: UInt64, term: UInt64) {
        self.index = index
        self.term = term
    }
}

/// The state of the archive of a cluster's log.
package struct ArchiveObservation: Sendable, Hashable {
    /// The entry that the archive begins after, and its last.
    package var base: LogPosition
    package var position: LogPosition
    /// The cluster that the archive is of, hexadecimal.
    package var clusterID: String
    /// When the archive began.
    package var openedAt: Timestamp
    /// Until then nothing that was committed is missing.
    package var completeUntil: Timestamp?
    /// The first time mark since the last outage or jump of the clock. The store may not have it yet.
    package var runStart: TimeMark?
    /// Why a new archive was begun after an earlier one. Entries between the two are missing.
    package var began: String?
    /// Why archiving is interrupted now.
    package var failure: String?
    /// The path that cannot be accessed because its host is unreachable, if that is the cause of ``failure``.
    package var unreachablePath: String?
    /// Whether the cause of ``failure`` is that the spool has reached its limit, or its volume's reserve.
    package var isSpoolFull = false
    /// Whether ``failure`` can concern only the store, because the spool is being written.
    package var isSpooling = false
    /// When archiving was last paused for that reason. Stays set after it has resumed.
    package var pausedAt: Timestamp?
    /// What the watch stream reported and the archive lacks.
    package var disagreement: String?
    /// The revision that ``disagreement`` is about. A snapshot at or after it makes up for it.
    package var disagreementRevision = Int64.max
    /// Since when the first entry waits that this machine has and the archive lacks; nil where there is none.
    package var lacksSince: Timestamp?
    /// The time of the last confirmed mark that the store has; nil if that is not known. An idle archive is complete until
    /// later, which only this controller knows until it has uploaded the next mark.
    package var markedUntil: Timestamp?
    /// What the spool has. The controller's restores read it as well as the store.
    package var spool: SpooledLog?
    /// What was archived, and is gone.
    package var loss: LostLog?
    /// How many uncompressed bytes of WAL a restore would replay on the newest snapshot; nil if that is not known.
    package var bytesSinceSnapshot: Int64?
    /// Whether the spool still lacks entries that were held back after an outage, for a leader to report its commit index.
    package var hasDelayedEntries = false
    /// Rises whenever files in the store are found to have changed, or were repaired. An earlier listing is then out of date.
    package var storeChanges = 0
    /// The paths of the files in the store that no longer have the size that they were written with.
    package var resizedFiles: Set<String> = []
    package var timelineEnd: TimelineEnd?
    /// Nil for a managed cluster, and until a member of an external one has responded.
    package var sources: ArchiveSources?

    package init(base: LogPosition, position: LogPosition, clusterID: String, openedAt: Timestamp) {
        self.base = base
        self.position = position
        self.clusterID = clusterID
        self.openedAt = openedAt
    }
}

/// A part of an archive that is gone from the backup store, and from this machine too.
package struct LostLog: Sendable, Hashable {
    /// A sentence without its full stop.
    package var message: String
    package var foundAt: Timestamp

    package init(message: String, foundAt: Timestamp) {
        self.message = message
        self.foundAt = foundAt
    }
}

/// How far the log of a cluster is archived on this machine.
package struct SpooledLog: Sendable, Hashable {
    /// Hexadecimal.
    package var clusterID: String
    package var position: LogPosition
    /// Until then nothing that was committed is missing.
    package var completeUntil: Timestamp?
    /// Nil while the spool may not be uploaded, or ends elsewhere than at ``position``.
    package var end: SpoolEnd?
    /// See ``ArchiveObservation/runStart``.
    package var runStart: TimeMark?
    /// The index of the entry before the first one of the spool's newest archive.
    package var base: UInt64

    package init(clusterID: String, position: LogPosition, completeUntil: Timestamp?, base: UInt64 = 0) {
        self.base = base
        self.clusterID = clusterID
        self.position = position
        self.completeUntil = completeUntil
    }
}

/// How far the files of a spool are durable, and so may be uploaded.
package struct SpoolEnd: Sendable, Hashable {
    /// The spool's directory, and the names of the archive and the segment that are being written there.
    package var root: String
    package var archive: String
    package var segment: String
    /// The durable bytes of that segment, and of its time marks.
    package var logBytes: Int64
    package var timesBytes: Int64

    package init(root: String, archive: String, segment: String, logBytes: Int64, timesBytes: Int64) {
        self.root = root
        self.archive = archive
        self.segment = segment
        self.logBytes = logBytes
        self.timesBytes = timesBytes
    }
}

/// Why an external cluster's next revisions cannot be appended to a timeline. They need a new one, with its own snapshot.
package struct TimelineEnd: Error, Hashable {
    package var timelineID: UInt64
    /// A sentence without its full stop.
    package var message: String
    /// Whether the cluster is known not to have the archived history. False for a gap.
    package var isRollback: Bool

    package init(_ timelineID: UInt64, _ message: String, isRollback: Bool = false) {
        self.timelineID = timelineID
        self.message = message
        self.isRollback = isRollback
    }
}
