internal import Backups
package import Domain
package import EtcdWire
internal import KubernetesStorage
package import Platform

/// Reads the history of a cluster's keys: the state at a point, the changes in a period, and the last deletion of a key.
/// Restores, verification, diffs and the recovery of keys and objects all read through it.
///
/// Every call blocks. Nothing is written but one database in the scratch directory, so a ``PastState`` is valid only until
/// the next call.
package final class HistoryReader {
    /// One change of a key.
    package struct Change {
        package var event: WatchEvent
        /// When the WAL archive saw it; nil if it was read from a database or from a member's WAL.
        package var time: Timestamp?
        /// Whether it only tells the state at the start of the period.
        package var precedesPeriod: Bool
        /// Its database can be read from this revision on, which may be later than the change.
        package var compactRevision: Int64 = 0
    }

    /// A snapshot of the running cluster, which is newer than the input.
    let live: PastState?
    private let input: HistoryInput
    /// Nil if the input has no backups. It is then a single part, which is opened once.
    private let catalog: CatalogSearch?
    private var onlyPart: HistoryPart?
    private let scratch: String
    private let disk: any Disk
    private let progress: ProgressReport?
    /// Where the results are incomplete: a sentence each.
    package private(set) var notes: [String] = []

    /// - Parameters:
    ///   - input: May have no sources if there is a live snapshot.
    ///   - scratch: A path that does not exist. The caller removes what is made beside it.
    package init(
        _ input: HistoryInput, liveSnapshot: String? = nil, scratch: String, disk: any Disk, progress: ProgressReport? = nil
    ) throws(RecoveryError) {
        self.live = try liveSnapshot.map { path throws(RecoveryError) in try PastState(path: path, disk: disk) }
        self.catalog = try CatalogSearch(input, disk: disk, progress: progress)
        self.input = input
        self.scratch = scratch
        self.disk = disk
        self.progress = progress
    }

    private var hasSources: Bool { self.catalog != nil || !self.input.sources.isEmpty }

    private func open(_ backups: ChosenBackups?) throws(RecoveryError) -> HistoryPart {
        if let onlyPart { return onlyPart }
        guard self.hasSources else { throw RecoveryError(.notFound, "", "there is nothing to restore from") }
        let part = try HistoryPart(
            self.input, backups: backups, scratch: self.scratch, disk: self.catalog?.disk ?? self.disk, progress: self.progress)
        try part.evidence.checkCluster(self.input, hasCatalogedSnapshot: backups?.path.snapshot != nil)
        try part.evidence.checkLogs()
        if backups == nil { self.onlyPart = part }
        return part
    }

    /// Visits the parts between snapshots until `shouldContinue` returns false. It is called again for a part if it throws,
    /// and the catalog has other files for that part.
    /// - Parameter period: Nil for all that a restore can reach.
    private func forEachPart(
        in period: CatalogSearch.Period?, newestFirst: Bool, shouldContinue: (HistoryPart) throws(RecoveryError) -> Bool
    ) throws(RecoveryError) {
        guard let catalog else {
            if self.hasSources { _ = try shouldContinue(try self.open(nil)) }
            return
        }
        self.notes += try catalog.forEachPath(in: period, newestFirst: newestFirst) { backups throws(RecoveryError) in
            try shouldContinue(try self.open(backups))
        }
    }

    // MARK: The state at a point

    /// From the live snapshot if its history has the point, and otherwise as a restore would make it.
    package func state(at target: RestoreTarget) throws(RecoveryError) -> PastState {
        if let live {
            if target == .latest { return live }
            if case .revision(let revision) = target, let state = live.at(revision) { return state }
            guard self.hasSources else {
                let range = "revision \(max(1, live.compactRevision)) to \(live.revision)"
                throw RecoveryError(.unreachable, "", "\(target) is not in the cluster's history, which goes from \(range)")
            }
        }
        let built = try self.build(target)
        self.notes += built.report.omitted
        if case .time(let time) = target,
            let known = built.report.time.map({ $0.quietUntil ?? $0.notAfter }) ?? built.report.writtenBy,
            time - known > .seconds(10)
        {
            self.notes.append("this is the state at \(known); the sources do not show what had changed by \(time)")
        }
        return built.state
    }

    /// The state that a member's files hold, even if they contradict each other. A store is read as by ``state(at:)``.
    /// - Parameter revision: Nil for the latest.
    func uncheckedState(at revision: Int64?) throws(RecoveryError) -> PastState {
        guard self.catalog == nil else { return try self.state(at: revision.map { .revision($0) } ?? .latest) }
        let part = try HistoryPart(self.input, backups: nil, scratch: self.scratch, disk: self.disk, progress: self.progress)
        guard let revision else {
            try part.checkDamage()
            return try part.replay(from: try part.bases(for: .latest)[0], to: .latest)
        }
        let newest = part.evidence.databases.max { ($0.index, $0.revision) < ($1.index, $1.revision) }
        if let state = newest.flatMap({ PastState($0, disk: self.disk).at(revision) }) { return state }
        let reached = try part.replay(from: try part.bases(for: .revision(revision))[0], to: .revision(revision))
        guard let state = reached.at(revision) else { throw part.refusal(of: .revision(revision), reached: reached.revision) }
        return state
    }

    /// Makes and checks a database that ends at the target.
    func build(_ target: RestoreTarget) throws(RecoveryError) -> BuiltState {
        if let table = try KineSource(
            self.catalog?.files ?? self.input.sources, beside: self.scratch, disk: self.disk, progress: self.progress)
        {
            return try self.build(target, from: table)
        }
        guard case .beforeDelete(let text) = target else { return try self.build(target, before: nil) }
        let (key, earlierNotes) = (KeyText.bytes(text), self.notes.count)
        guard let deletion = try self.lastDeletion(of: key, in: nil) else {
            let what =
                "the sources' history has no deletion of \(KeyText.printable(key)); a very recent one may not be archived yet"
            let error = RecoveryError(.unreachable, "", what)
            throw self.catalog?.explain(noDeletion: error, target) ?? error
        }
        var built = try self.build(target, before: deletion)
        built.report.target = .beforeDelete(KeyText.printable(key))
        built.report.explain("\(KeyText.printable(key)) was last deleted by revision \(deletion.revision)")
        for note in self.notes[earlierNotes...] where !built.report.omitted.contains(note) { built.report.omit(note) }
        return built
    }

    private func build(_ target: RestoreTarget, before deletion: Deletion?) throws(RecoveryError) -> BuiltState {
        let point = deletion.map { RestoreTarget.revision($0.revision - 1) } ?? target
        guard let catalog else { return try StateBuilder.build(point, from: try self.open(nil)) }
        return try catalog.read(to: point, askedFor: target, preferring: deletion?.timeline) {
            backups, point throws(RecoveryError) in
            try StateBuilder.build(point, from: try self.open(backups))
        }
    }

    private func build(_ target: RestoreTarget, from table: KineSource) throws(RecoveryError) -> BuiltState {
        defer { table.remove() }
        var input = self.input
        input.sources = input.sources.map { $0 == table.path ? table.database : $0 }
        do throws(RecoveryError) {
            var built = try HistoryReader(input, scratch: self.scratch, disk: self.disk, progress: self.progress).build(target)
            built.report = table.named(built.report)
            return built
        } catch {
            throw table.named(error)
        }
    }

    // MARK: The last deletion of a key

    /// The state just before the last deletion of a key began; nil if none is found.
    /// - Parameter start: Backups that end before this time are not searched.
    package func state(beforeDeleting key: [UInt8], since start: Timestamp?) throws(RecoveryError) -> PastState? {
        guard let deletion = try self.lastDeletion(of: key, in: .init(start: start)) else { return nil }
        let before = deletion.revision - 1
        if deletion.database.file == self.live?.file { return try self.state(at: .revision(before)) }
        var found = deletion.database.at(before)
        if found == nil {
            let built = try self.build(.beforeDelete(KeyText.printable(key)), before: deletion)
            self.notes += built.report.omitted
            found = built.state
        }
        found?.deletionTime = deletion.time
        return found
    }

    /// Searches the live snapshot, and then the parts from the newest on.
    /// - Parameters:
    ///   - period: Nil for all that a restore can reach.
    ///   - check: Sees what the live snapshot has of the key.
    func lastDeletion(
        of key: [UInt8], in period: CatalogSearch.Period?, check: (PastState.Trace) throws(RecoveryError) -> Void = { _ in }
    ) throws(RecoveryError) -> Deletion? {
        var earliest: Int64 = 0
        if let live {
            let trace = try live.trace(key)
            try check(trace)
            if let revision = trace.tracker.revision { return Deletion(revision: revision, database: live) }
            earliest = trace.earliestDeletion
        }
        var found: Deletion?
        // A restore replaces everything, so it does not rely on Kubernetes' use of leases.
        let isNeverLeased = period != nil && StorageKey(key)?.resource.isTransient == false
        try self.forEachPart(in: period, newestFirst: true) { part throws(RecoveryError) in
            found = try DeletionSearch(part: part, key: key, isNeverLeased: isNeverLeased).run(notBefore: &earliest)
            return found == nil
        }
        return found
    }

    // MARK: The changes in a period

    /// Visits the state at the start of a period, and then each change in it once, oldest first.
    package func forEachChange(
        in keys: KeyRange, from start: Timestamp?, to end: Timestamp?, _ visit: (Change) -> Void
    ) throws(RecoveryError) {
        var scan = ChangeScan(keys: keys, period: .init(start: start, end: end))
        try self.forEachPart(in: scan.period, newestFirst: false) { part throws(RecoveryError) in
            try scan.read(part, visit)
            return !scan.isFinished
        }
        if let live, !scan.isFinished { try scan.read(live, precedesPeriod: false, visit) }
        self.notes += scan.notes
    }
}
