internal import EtcdWire
internal import KubernetesStorage
package import Platform

/// The last deletion of a key, or of any key of a range.
package struct Deletion {
    var key: [UInt8]
    /// The revision at which it began.
    package var revision: Int64
    /// The database in which it was found. It has the state before the deletion, unless that is compacted.
    var database: PastState?
    /// The same database as the result of a restore from these backups, if it ends just before the deletion.
    var built: (state: BuiltState, backups: ChosenBackups)?
    /// When the WAL archive saw it.
    var time: Timestamp?
    /// The timeline of the backups in which it was found. Another may have a different revision of the same number.
    var timeline: String?
    /// Whether it is the first of a burst of deletions under a prefix.
    var beginsBurst = false

    var explanation: String {
        self.beginsBurst
            ? "the last burst of deletions under the prefix began with \(KeyText.printable(self.key)), at revision \(self.revision)"
            : "\(KeyText.printable(self.key)) was last deleted by revision \(self.revision)"
    }
}

/// Follows the versions of some keys, and finds where the last of their deletions began.
struct DeletionTrace {
    private var trackers: [[UInt8]: DeletionTracker] = [:]
    private var leased: Set<[UInt8]> = []
    private(set) var last: Deletion?
    /// The create revision of the last object that was seen terminating. An earlier deletion is not the last one.
    private(set) var earliestDeletion: Int64 = 0

    init() {}

    /// Reads the versions that a database has.
    init(of keys: KeyRange, in database: PastState, decryption: ValueDecryption? = nil) throws(RecoveryError) {
        try database.forEachVersion(in: keys) { event in
            let change = HistoryReader.Change(event)
            self.addStored(decryption?(change) ?? change)
        }
        self.last?.database = database
    }

    /// Adds a version from a database, in which the earlier ones may be compacted.
    mutating func addStored(_ change: HistoryReader.Change) {
        self.add(change, followsGap: self.trackers[change.key] == nil)
        if change.kind == .terminating { self.earliestDeletion = max(self.earliestDeletion, change.event.kv.createRevision) }
    }

    /// Whether the last version of any key has a lease. Changes from key lists have none.
    var isLeased: Bool { !self.leased.isEmpty }

    /// A key whose last version is an object that is being deleted.
    var terminatingKey: [UInt8]? { self.trackers.filter(\.value.isTerminating).keys.min { $0.lexicographicallyPrecedes($1) } }

    /// The changes of each key must be added in order.
    mutating func add(_ change: HistoryReader.Change, followsGap: Bool = false) {
        var tracker = self.trackers[change.key] ?? DeletionTracker(key: change.key)
        tracker.add(change.kind, at: change.revision, followsGap: followsGap)
        self.trackers[change.key] = tracker
        if change.event.kv.lease == 0 { self.leased.remove(change.key) } else { self.leased.insert(change.key) }
        guard tracker.revision == change.revision, change.revision > self.last?.revision ?? 0 else { return }
        self.last = Deletion(key: change.key, revision: change.revision, time: change.time)
    }
}

/// How closely deletions must follow each other to count as one burst.
package enum BurstLimit {
    private static let maxPause = Duration.seconds(5)
    /// Where there are no times.
    private static let maxRevisions: Int64 = 100

    package static func joins(
        _ earlier: (revision: Int64, time: Timestamp?), _ later: (revision: Int64, time: Timestamp?)
    ) -> Bool {
        if let start = earlier.time, let end = later.time { return end - start <= Self.maxPause }
        return later.revision - earlier.revision <= Self.maxRevisions
    }
}
