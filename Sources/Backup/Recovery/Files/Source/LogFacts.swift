package import EtcdFiles
package import EtcdWire
package import Platform

/// Entries of one term that follow one another.
package struct TermRun: Sendable, Hashable {
    package var term: UInt64
    package var first: UInt64
    package var last: UInt64

}

/// Entries that follow one another without a gap: all of a sound log, and what lies between damage and damage of another.
package struct LogStretch: Sendable, Hashable {
    /// Oldest first.
    package var runs: [TermRun] = []
    /// The first and last of the log's segments that hold them.
    package var segments: ClosedRange<Int>
    /// Committed up to here, as far as was written until then.
    package var commit: UInt64 = 0
    /// What follows the last entry and may have been acknowledged; nil where nothing does.
    package var damage: Finding?

    package var firstIndex: UInt64 { self.runs.first?.first ?? 0 }
    package var lastIndex: UInt64 { self.runs.last?.last ?? 0 }
    var lastTerm: UInt64 { self.runs.last?.term ?? 0 }

    package func term(at index: UInt64) -> UInt64? { self.runs.first { $0.first <= index && index <= $0.last }?.term }
}

/// One segment of a log.
package struct SegmentFacts: Sendable, Hashable {
    package var name: SegmentName
    package var path: String
    /// Bytes of the file, and of the records in it.
    package var fileSize: Int64
    package var usedBytes: Int64 = 0
    /// When it was last written to: no entry in it came later.
    package var modified: Timestamp
    package var entries: Int64 = 0
    /// The lowest and highest index among its entries; 0 where it has none.
    package var firstIndex: UInt64 = 0
    package var lastIndex: UInt64 = 0
}

/// What is in a log, put together as a member would on its start: what a later leader wrote replaces what stood there.
package struct LogFacts: Sendable, Hashable {
    package var directory: String
    /// Whose log it is.
    package var metadata: WALMetadata?
    package var segments: [SegmentFacts] = []
    /// The last hard state: term, vote, and commit index as far as it was written.
    package var state = HardState()
    package var snapshots: [WALSnapshot] = []
    /// The entries, oldest first. More than one where something is damaged or missing, or a leader's snapshot skipped entries.
    package var stretches: [LogStretch] = []
    /// Entries that a later leader's replaced.
    package var replaced: Int64 = 0
    package var end: LogEnd = .clean
    package var findings: [Finding] = []
    /// Nil if it has no entries but changes of members.
    var origin: LogOrigin?

    /// The entries of the last stretch.
    package var runs: [TermRun] { self.stretches.last?.runs ?? [] }
    /// Of the first and last entry; 0 where there is none.
    package var firstIndex: UInt64 { self.runs.first?.first ?? 0 }
    package var lastIndex: UInt64 { self.runs.last?.last ?? 0 }
    var lastTerm: UInt64 { self.runs.last?.term ?? 0 }
    package var isSound: Bool { !self.findings.contains(where: \.isDamage) }

    /// Whether it is a managed cluster's WAL archive, which belongs to no member.
    var isArchive: Bool { self.metadata?.nodeID == 0 }

    /// The term of an entry; nil where it is not in the log.
    package func term(at index: UInt64) -> UInt64? { self.stretches.last?.term(at: index) }

}
