package import Platform

/// A part of a history, by time or by revision. Each bound is included, and nil if it is open.
package struct HistoryPeriod: Sendable, Hashable {
    package var start: Timestamp?
    package var end: Timestamp?
    package var firstRevision: Int64?
    package var lastRevision: Int64?

    package init(start: Timestamp? = nil, end: Timestamp? = nil, firstRevision: Int64? = nil, lastRevision: Int64? = nil) {
        self.start = start
        self.end = end
        self.firstRevision = firstRevision
        self.lastRevision = lastRevision
    }

    /// Whether a change is known to be before the period.
    func follows(revision: Int64, time: Timestamp?) -> Bool {
        if let firstRevision { return revision < firstRevision }
        guard let start, let time else { return false }
        return time < start
    }

    /// Whether a snapshot is known to have nothing of the period.
    func follows(snapshotAt revision: Int64, time: Timestamp?) -> Bool {
        if let firstRevision { return revision < firstRevision }
        guard let start, let time else { return false }
        return time <= start
    }
}

/// The keys that a ``PastState`` must have.
package enum KeySelection {
    /// If each of these was changed since the last snapshot, that need not be read.
    case keys(Set<[UInt8]>)
    case matching(([UInt8]) -> Bool)

    package func contains(_ key: [UInt8]) -> Bool {
        switch self {
        case .keys(let keys): keys.contains(key)
        case .matching(let isWanted): isWanted(key)
        }
    }
}
