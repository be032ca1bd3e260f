package import Backups
internal import Codecs
internal import KubernetesStorage
package import Platform
package import WALArchive

/// The keys of a running cluster that were there at a moment and are missing now. They come back as they were; nothing that is
/// there is touched.
///
/// A snapshot of the cluster as it is now says what is missing, and often has the moment in its history. Where that was
/// compacted, backups and the archived log lead back. Every call blocks; memory grows with the number of keys in the range.
package struct Undeletion: Sendable {
    package struct Question: Sendable, Hashable {
        package var keys: KeyRange
        /// The last one here means the state of the backups alone, without the archive.
        package var target: RestoreTarget
        /// Brings back keys whose lease has ended, too, without a lease.
        package var takesEndedLeases = false
        /// Leaves keys away that a later revision deleted; nil for none.
        package var deletedUntil: Int64?
        /// Which backup was named, if one was: an approval is for this one alone.
        package var source = ""
        /// See ``ReadContext/replicaDirectory``.
        package var replicaDirectory: String?
        /// See ``HistoryInput/recentKeyLists``.
        package var recentKeyLists: [KeyList] = []

        package init(_ keys: KeyRange, at target: RestoreTarget) {
            self.keys = keys
            self.target = target
        }
    }

    /// Returns the state at the point in time with at least the selected keys, which may be outside the range.
    package typealias EarlierState = (KeySelection) throws(RecoveryError) -> PastState
    /// Looks at a result while its sources can still be read.
    package typealias Examination = (Undeletion, EarlierState) throws(RecoveryError) -> Void

    /// A key that was there at the moment.
    package struct Key: Sendable, Hashable {
        package var key: [UInt8]
        /// Bytes of its value.
        package var size: Int
        /// The revision that wrote it.
        package var revision: Int64
        /// The revision that deleted it; nil where that was compacted.
        package var deletedAt: Int64?
        /// The lease that it hangs on again; 0 for none.
        package var lease: Int64
        /// Whether it hung on a lease that has ended.
        package var hadEndedLease: Bool
        fileprivate var state: KeyState
    }

    /// What comes back, by key.
    package private(set) var missing: [Key] = []
    /// Missing keys that must not be written, with the reason for each.
    package private(set) var heldBack: [(key: Key, reason: String)] = []
    /// Stay away, because their lease has ended.
    package private(set) var ended: [Key] = []
    /// Stay away, because a later revision deleted them than was asked for.
    package private(set) var deletedLater: [Key] = []
    /// Were deleted and written again since, with another value, and stay as they are.
    package private(set) var writtenAgain: [Key] = []
    /// How many keys were changed since, without having been deleted, and how many are new: they stay as they are.
    package private(set) var changed = 0
    package private(set) var new = 0
    /// Keys of the range that are missing and were not there at the moment either, and the revision that deleted the last of
    /// them: an earlier moment brings them back.
    package private(set) var deletedBefore: (count: Int, last: Int64) = (0, 0)
    /// The revision of the moment, and how it was found: a sentence each.
    package let revision: Int64
    package let reasons: [String]
    /// The revision at which the cluster was looked at.
    package let seenRevision: Int64
    private let question: Question
    /// The cluster knows no deletions up to here.
    private let compactRevision: Int64
    private let diff: Diff

    /// How many keys the range had at ``seenRevision``.
    package var existingCount: Int { self.diff.existingCount }

    /// Looks for the moment in the history that the cluster itself has.
    /// - Parameter snapshot: The cluster as it is now.
    /// - Returns: Nil where its history does not go back so far, or does not know the moment.
    package static func fromHistory(
        _ question: Question, of snapshot: String, disk: any Disk, progress: ProgressReport? = nil,
        examine: Examination = { _, _ in }
    ) throws(RecoveryError) -> Undeletion? {
        let history = try HistoryReader(HistoryInput(), liveSnapshot: snapshot, scratch: "", disk: disk)
        let now = try history.state(at: .latest)
        let revision: Int64
        var reasons: [String] = []
        switch question.target {
        case .latest, .time: return nil
        case .revision(let wanted):
            guard wanted <= now.revision else {
                throw RecoveryError(
                    .unreachable, "", "revision \(wanted) does not exist yet: the cluster is at \(now.revision)")
            }
            revision = wanted
        case .beforeDelete(let text):
            let deletion = try history.lastDeletion(ofKeyOrPrefix: KeyText.bytes(text)) { trace throws(RecoveryError) in
                guard let key = trace.terminatingKey else { return }
                throw RecoveryError(
                    .refused, "",
                    "\(KeyText.printable(key)) is a Kubernetes object that is still being deleted, and --prefix does not "
                        + "overwrite keys. Use `quorate objects undelete`")
            }
            guard let deletion else { return nil }
            revision = deletion.revision - 1
            reasons = [deletion.explanation]
        }
        guard let old = now.at(revision) else { return nil }
        let found = try Undeletion(question, from: old, to: now, reasons, progress: progress)
        try examine(found) { _ in old }
        return found
    }

    /// Restores the moment in a directory from backups and logs, and compares the cluster with it.
    /// - Parameters:
    ///   - snapshot: The cluster as it is now.
    ///   - sources: As a restore takes them, with `backups`.
    ///   - scratch: Made, and the caller's to remove once nothing is brought back any more.
    package static func fromBackups(
        _ question: Question, of snapshot: String, sources: [String], backups: BackupSource? = nil, scratch: String,
        disk: any Disk, progress: ProgressReport? = nil, examine: Examination = { _, _ in }
    ) throws(RecoveryError) -> Undeletion {
        let now = PastState(try .open(snapshot, disk: disk), disk: disk)
        var input = HistoryInput(sources, backups: backups)
        input.toleratesHiddenDeletions = true
        input.recentKeyLists = question.recentKeyLists
        let context = ReadContext(replicaDirectory: question.replicaDirectory)
        let history = try HistoryReader(input, context: context, scratch: scratch, disk: disk, progress: progress)
        func state(at revision: Int64, of keys: KeySelection) throws(RecoveryError) -> PastState {
            try history.withReplayFallback { () throws(RecoveryError) in try history.state(at: .revision(revision), of: keys) }
        }
        let range = KeySelection.matching { question.keys.contains($0) }
        // A key that existed at the limit and is missing now was deleted later, also if its tombstone is compacted.
        var survivors: Set<[UInt8]> = []
        if let until = question.deletedUntil, until < now.compactRevision {
            survivors = Set(try state(at: until, of: range).rows(where: range.contains).keys)
        }
        let (old, reasons) = try history.explainedState(at: question.target, of: range)
        let found = try Undeletion(question, from: old, to: now, reasons, survivors: survivors, progress: progress)
        try examine(found) { keys throws(RecoveryError) in old.isPartial ? try state(at: old.revision, of: keys) : old }
        return found
    }

    /// - Parameter survivors: Keys that are known to have existed at ``Question/deletedUntil``.
    private init(
        _ question: Question, from old: PastState, to now: PastState, _ reasons: [String], survivors: Set<[UInt8]> = [],
        progress: ProgressReport?
    ) throws(RecoveryError) {
        self.question = question
        self.compactRevision = now.compactRevision
        let diff = try Diff(from: old, to: now, keys: question.keys, progress: progress)
        self.diff = diff
        self.revision = old.revision
        self.seenRevision = now.revision
        self.reasons = reasons
        for change in diff.changes { self.add(change, question, isSurvivor: survivors.contains(change.key)) }
        let gone = diff.deletedBefore.filter { $0 <= old.revision }
        self.deletedBefore = (gone.count, gone.max() ?? 0)
    }

    private mutating func add(_ change: Diff.Change, _ question: Question, isSurvivor: Bool) {
        guard let state = change.from else {
            self.new += 1
            return
        }
        let fate = self.diff.fate(of: change)
        let key = Key(
            key: change.key, size: state.size, revision: state.modRevision, deletedAt: change.deletedAt,
            lease: fate == .comesBack ? state.lease : 0, hadEndedLease: fate == .leaseEnded, state: state)
        switch fate {
        case .staysNew: break
        case .staysChanged:
            if let now = change.to, now.createRevision != state.createRevision {
                self.writtenAgain.append(key)
            } else {
                self.changed += 1
            }
        case .comesBack, .leaseEnded:
            if let until = question.deletedUntil, isSurvivor || change.deletedAt ?? self.revision + 1 > until {
                self.deletedLater.append(key)
            } else if fate == .leaseEnded, !question.takesEndedLeases {
                self.ended.append(key)
            } else {
                self.missing.append(key)
            }
        }
    }

    /// Moves keys from ``missing`` to ``heldBack``.
    /// - Parameter reasons: By key.
    package mutating func holdBack(_ reasons: [[UInt8]: String]) {
        self.heldBack += self.missing.compactMap { key in reasons[key.key].map { (key: key, reason: $0) } }
        self.missing.removeAll { reasons[$0.key] != nil }
    }

    // MARK: Approval

    /// Names what would be written, for an approval: `MOMENT-SEEN-QUESTION-WRITES`, the last two as hashes.
    package var list: String {
        "\(self.revision)-\(self.seenRevision)-\(self.questionHash)-\(self.writesHash)"
    }

    /// Whether nothing would be written but what a list had that was made before: all of it, or less, since some keys were
    /// written again, or came back, meanwhile.
    package func isPart(of list: String) -> Bool {
        let parts = list.split(separator: "-")
        guard parts.count == 4, parts[2] == self.questionHash else { return false }
        if parts[3] == self.writesHash { return true }
        // What is missing since before the list was made was on it.
        guard parts[0] == "\(self.revision)", let seen = Int64(parts[1]) else { return false }
        return self.missing.allSatisfy { ($0.deletedAt ?? self.compactRevision) <= seen }
    }

    private var questionHash: String {
        let keys = self.question.keys
        let flags = "\(self.question.takesEndedLeases) \(self.question.deletedUntil ?? 0) \(keys.end == nil)"
        let parts = [keys.start, keys.end ?? [], Array(flags.utf8), Array(self.question.source.utf8)]
        // An approval does not cover a key that its preview held back.
        return Self.hash(parts + self.heldBack.map(\.key.key))
    }

    private var writesHash: String {
        Self.hash(
            self.missing.lazy.map { key in
                let words = [UInt64(key.size), UInt64(bitPattern: key.lease)] + key.state.digest
                return words.flatMap(ClusterIdentity.bigEndian) + key.key
            })
    }

    private static func hash(_ parts: some Sequence<[UInt8]>) -> String {
        var hash = SHA256()
        for part in parts { hash.update(ClusterIdentity.bigEndian(UInt64(part.count)) + part) }
        return hexadecimal(hash.finalize().prefix(4).reduce(0) { $0 << 8 | UInt64($1) })
    }

    /// The missing keys in the order of writing. Those of one group should share a transaction.
    package func families() throws(RecoveryError) -> [[Key]] {
        try self.diff.families(self.missing.map(\.state)).map { $0.map { self.missing[$0] } }
    }

    /// Reads the values of some of the keys.
    package func values(of keys: some Sequence<Key>) throws(RecoveryError) -> [[UInt8]] {
        try self.diff.values(keys.map(\.state))
    }
}
