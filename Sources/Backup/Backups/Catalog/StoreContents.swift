package import Platform

/// What is known about one segment of a WAL archive. A segment that is missing has a summary too, without entries.
package struct SegmentSummary: Sendable, Hashable {
    /// Why entries of a segment cannot be read.
    package struct Damage: Sendable, Hashable {
        /// The cause, without the name of the file.
        package var reason: String
        /// The last entry that the segment is known to have held. Nil if nothing records how many entries are lost.
        package var lostThrough: UInt64?

        package init(_ reason: String, lostThrough: UInt64?) {
            self.reason = reason
            self.lostThrough = lostThrough
        }
    }

    /// The path of the archive's directory, and the name of the segment's file in it.
    package var directory: String
    package var name: String
    /// The id of the etcd cluster that wrote the entries, hexadecimal.
    package var clusterID: String
    /// The entry before its first, and the last entry that can be read.
    package var after: UInt64
    package var last: UInt64
    /// The entry before the first of the next segment in its directory; nil for the last.
    package var end: UInt64?
    /// What follows `last`, if that is not the next segment or the end of the archive.
    package var damage: Damage?
    /// The time marks of its readable entries; empty if it has none, or they were not read.
    package var runs: [TimeRun] = []
    /// From the earliest to the latest of them, whether or not the clock was right.
    package var times: ClosedRange<Timestamp>? {
        get { self.runs.map(\.first.time).min().map { $0...(self.runs.map(\.last.time).max() ?? $0) } }
        set { self.runs = newValue.map { [TimeRun(through: self.last, $0)] } ?? [] }
    }
    /// Whether time marks are lost, so that entries after `times` can be restored by revision but not by time.
    package var lacksTimes = false
    /// Whether it has no runs although its time marks were read, because none of them is confirmed.
    package var hasOnlyUnconfirmedTimes = false
    /// Whether the store marks it as having an outage or a jump of the clock.
    package var hasTimeJump = false
    /// When the last entry of each snapshot in this segment was first seen, by the entry's index.
    package var seenAt: [UInt64: Timestamp] = [:]
    /// Whether every record was read and checked. Otherwise the summary comes from file names and time marks.
    package var isVerified = false
    /// The IDs of the recipients that it is encrypted for, if they were looked up.
    package var recipientIDs: [String] = []
    /// The recipients of each piece, if it exists only in pieces. They differ after a change of keys.
    package var pieceRecipientIDs: Set<[String]> = []
    /// Whether it is compressed or encrypted, and was left out when recipients were looked up.
    package var hasUnknownRecipients = false
    /// Whether the store has some of it in plaintext, although it has recipients.
    package var hasPlaintextPieces = false
    /// The ``BackupFile/coldStorageClass`` of the segment or of its time marks.
    package var coldStorageClass: String?
    /// The record of the restore that its entries follow. Only the first segment of a timeline can have one.
    package var origin: StoredOrigin?

    package init(directory: String, name: String, clusterID: String, after: UInt64, last: UInt64) {
        self.directory = directory
        self.name = name
        self.clusterID = clusterID
        self.after = after
        self.last = last
    }

    package var path: String { "\(self.directory)/\(self.name)" }
}

/// The files of a backup store that restores use.
package struct StoreContents: Sendable, Hashable {
    /// Oldest first, as ``SnapshotListing`` orders them.
    package var snapshots: [SnapshotManifest]
    /// In any order. A segment appears once for each place that has a copy.
    package var segments: [SegmentSummary]
    /// The names that the store has a pin for, whether or not their snapshots exist.
    package var pinned: Set<String> = []

    package init(snapshots: [SnapshotManifest], segments: [SegmentSummary] = []) {
        self.snapshots = snapshots
        self.segments = segments
    }
}

/// Damage that reading the files has found, and that a listing does not show.
package struct VerificationResults: Sendable, Hashable {
    /// Why each damaged snapshot cannot be restored, by the snapshot's name.
    package var damagedSnapshots: [String: String]
    /// Each replaces the unverified summary of the same file.
    package var damagedSegments: [SegmentSummary]

    package init(damagedSnapshots: [String: String] = [:], damagedSegments: [SegmentSummary] = []) {
        self.damagedSnapshots = damagedSnapshots
        self.damagedSegments = damagedSegments
    }
}
