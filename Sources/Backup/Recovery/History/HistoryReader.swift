package import Backups
package import EtcdWire
package import KubernetesStorage
package import Platform

/// Reads the history of a cluster's keys: the state at a point, the changes in a period, and the last deletion of a key.
/// Restores, verification, diffs and the recovery of keys and objects all read through it.
///
/// Every call blocks. A replay overwrites the database of the one before it, so a ``PastState`` is valid only until another
/// revision's state or a deletion is asked for.
package final class HistoryReader {
    /// One change of a key.
    package struct Change {
        /// Lacks its value and lease while it has a ``location``; see ``HistoryReader/addingValues(to:)``.
        package var event: WatchEvent
        package var kind: KeyChangeKind
        /// Bytes of the value.
        package var size: Int
        /// The value as it is stored, if ``event`` has it decrypted.
        package var encryptedValue: [UInt8]?
        /// Where the WAL archive has the value, if that was not read.
        var location: (timeline: String, entry: UInt64)?
        /// When the WAL archive saw it; nil if it was read from a database or from a member's WAL.
        package var time: Timestamp?
        /// Whether it only tells the state at the start of the period.
        package var precedesPeriod = false
        /// Its database can be read from this revision on, which may be later than the change.
        package var compactRevision: Int64 = 0

        package var hasValue: Bool { self.location == nil }
        package var key: [UInt8] { self.event.kv.key }
        package var revision: Int64 { self.event.kv.modRevision }
    }

    /// The history from one snapshot to the next, or all that a member's files have.
    enum Part {
        case listed(ListedPath)
        case files(HistoryPart)

        var path: RecoveryPath? {
            switch self {
            case .listed(let listed): listed.path
            case .files(let part): part.backups?.path
            }
        }
    }

    /// A snapshot of the running cluster, which is newer than the input.
    let live: PastState?
    /// Nil unless the input is a backup store alone.
    var keyLists: KeyListReader?
    let input: HistoryInput
    private let context: ReadContext
    /// Nil if the input has no backups. It is then a single part, which is opened once.
    private let catalog: CatalogSearch?
    private var onlyPart: HistoryPart?
    private let scratch: String
    private let disk: any Disk
    private let progress: ProgressReport?
    /// The result of the last replay, which may have earlier revisions too.
    private var lastState: PastState?
    private var partialStateCount = 0
    /// The timeline that revisions refer to: that of the last period or deletion that was read.
    private var timeline: String?
    /// See ``ChangeScan/unreadStart``.
    private var unreadStart: (path: RecoveryPath, keys: KeyRange)?
    /// The revisions that may be in the last period that was read, and that no source has.
    package private(set) var missingRevisions: [ClosedRange<Int64>] = []
    /// Where the results are incomplete: a sentence each.
    package var notes: [String] = []

    /// - Parameters:
    ///   - input: May have no sources if there is a live snapshot.
    ///   - scratch: A path that does not exist. The caller removes what is made beside it.
    package init(
        _ input: HistoryInput, context: ReadContext = ReadContext(), liveSnapshot: String? = nil, scratch: String,
        disk: any Disk, progress: ProgressReport? = nil
    ) throws(RecoveryError) {
        self.live = try liveSnapshot.map { path throws(RecoveryError) in try PastState(path: path, disk: disk) }
        self.catalog = try CatalogSearch(input, context: context, disk: disk, progress: progress)
        self.input = input
        self.context = context
        self.scratch = scratch
        self.disk = disk
        self.progress = progress
        if let catalog, catalog.files.isEmpty, !input.ignoresKeyLists {
            self.keyLists = KeyListReader(catalog, input, disk: disk, progress: progress)
        }
    }

    private var hasSources: Bool { self.catalog != nil || !self.input.sources.isEmpty }

    private func open(_ backups: ChosenBackups?) throws(RecoveryError) -> HistoryPart {
        if let onlyPart { return onlyPart }
        guard self.hasSources || self.context.base != nil else {
            throw RecoveryError(.notFound, "", "there is nothing to restore from")
        }
        var input = self.input
        if backups == nil,
            let table = try KineSource(input.paths, beside: "\(self.scratch).table", disk: self.disk, progress: self.progress)
        {
            input.sources = [.path(table.database)]
            self.notes += table.notes
        }
        let part = try HistoryPart(
            input, context: self.context, backups: backups, scratch: self.scratch, disk: self.catalog?.disk ?? self.disk,
            progress: self.progress)
        try part.evidence.checkCluster(input, hasCatalogedSnapshot: backups?.path.hasDatabase == true)
        if !input.options.allowsDamagedLog { try part.evidence.checkLogs() }
        try part.checkSnapshotsFollowRestore()
        if backups == nil { self.onlyPart = part }
        return part
    }

    /// Visits the parts between snapshots until `shouldContinue` returns false. It is called again for a part if it throws,
    /// and the catalog has other files for that part.
    /// - Parameters:
    ///   - period: Nil for all that a restore can reach.
    ///   - isEnough: Whether the key lists of a part can stand in for its files.
    func forEachPart(
        in period: HistoryPeriod?, newestFirst: Bool, isEnough: (ListedPath) -> Bool,
        _ shouldContinue: (Part) throws(RecoveryError) -> Bool
    ) throws(RecoveryError) {
        guard let catalog else {
            if self.hasSources { _ = try shouldContinue(.files(try self.open(nil))) }
            return
        }
        func lists(along path: RecoveryPath) -> ListedPath? {
            guard let listed = self.keyLists?.lists(along: path), isEnough(listed) else { return nil }
            return listed
        }
        let notes = try catalog.forEachPath(in: period, newestFirst: newestFirst, isListed: { lists(along: $0) != nil }) {
            backups throws(RecoveryError) in
            if let listed = lists(along: backups.path) { return try shouldContinue(.listed(listed)) }
            return try shouldContinue(.files(try self.open(backups)))
        }
        self.notes += notes
    }

    // MARK: The state at a point

    /// From the live snapshot if its history has the point, and otherwise as a restore would make it.
    /// - Parameter keys: Nil for all. Otherwise the state may lack other keys, and needs no replay where there are key lists.
    package func state(at target: RestoreTarget, of keys: KeySelection? = nil) throws(RecoveryError) -> PastState {
        var state = try self.storedState(at: target, of: keys)
        state.decryption = self.input.decryption
        return state
    }

    private func storedState(at target: RestoreTarget, of keys: KeySelection?) throws(RecoveryError) -> PastState {
        var timeline: String?
        if case .revision(let revision) = target {
            if let state = self.live?.at(revision) ?? self.lastState?.at(revision) { return state }
            timeline = self.timeline
        }
        if let live {
            if target == .latest { return live }
            guard self.hasSources else {
                let range = "revision \(max(1, live.compactRevision)) to \(live.revision)"
                if case .time = target {
                    throw RecoveryError(
                        .unreachable, "", "the cluster's history has no times. It goes from \(range): give a revision instead")
                }
                throw RecoveryError(.unreachable, "", "\(target) is not in the cluster's history, which goes from \(range)")
            }
        }
        guard let catalog, let keys else { return self.accept(try self.build(target), for: target) }
        func isListed(_ path: RecoveryPath) -> Bool { self.keyLists?.lists(along: path)?.revision(at: target) != nil }
        return try catalog.read(to: target, askedFor: target, preferring: timeline, bases: self.warmBases, isListed: isListed) {
            backups, point throws(RecoveryError) -> PastState? in
            guard !backups.base.isWarm, let keyLists = self.keyLists, let listed = keyLists.lists(along: backups.path),
                let revision = listed.revision(at: point)
            else {
                self.lastState = nil
                return try self.build(point, from: backups).map { self.accept($0, for: target) }
            }
            self.notes += backups.losses
            self.partialStateCount += 1
            let file = "\(self.scratch).keys-\(self.partialStateCount)"
            return try keyLists.state(of: keys, at: revision, along: listed, in: file, disk: self.disk)
        }
    }

    private func accept(_ built: BuiltState, for target: RestoreTarget) -> PastState {
        self.notes += built.report.omitted
        if case .time(let time) = target,
            let known = built.report.time.map({ $0.quietUntil ?? $0.notAfter }) ?? built.report.writtenBy,
            time - known > .seconds(10)
        {
            self.notes.append("this is the state at \(known); the sources do not show what had changed by \(time)")
        }
        // A time may have selected another timeline than revisions refer to.
        if case .revision = target { self.lastState = built.state }
        return built.state
    }

    /// The state that a member's files hold, even if they contradict each other. A store is read as by ``state(at:)``.
    /// - Parameter revision: Nil for the latest.
    func uncheckedState(at revision: Int64?) throws(RecoveryError) -> PastState {
        guard self.catalog == nil else { return try self.state(at: revision.map { .revision($0) } ?? .latest) }
        let part = try HistoryPart(
            self.input, context: self.context, backups: nil, scratch: self.scratch, disk: self.disk, progress: self.progress)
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
        self.lastState = nil
        if let table = try KineSource(
            self.catalog?.files ?? self.input.paths, beside: self.scratch, disk: self.disk, progress: self.progress)
        {
            return try self.build(target, from: table)
        }
        guard case .beforeDelete(let text) = target else { return try self.build(target, before: nil) }
        let (key, earlierNotes) = (KeyText.bytes(text), self.notes.count)
        let deletion = try self.requireDeletion(of: key, for: target, builds: true)
        var built = try self.build(target, before: deletion)
        built.report.target = .beforeDelete(KeyText.printable(key))
        built.report.explain(deletion.explanation)
        for note in self.notes[earlierNotes...] where !built.report.omitted.contains(note) { built.report.omit(note) }
        return built
    }

    /// The state at a target, with sentences that say how it was found. If the search for a deletion has replayed a store's
    /// WAL, its database is used.
    /// - Parameter keys: The state before a deletion may lack all others; see ``PastState/isPartial``.
    func explainedState(
        at target: RestoreTarget, of keys: KeySelection
    ) throws(RecoveryError) -> (state: PastState, reasons: [String]) {
        // Only a catalog's snapshots are verified when they are opened.
        guard case .beforeDelete(let text) = target, self.catalog?.files.isEmpty == true else {
            let built = try self.build(target)
            let report = built.report
            let sources = report.parts.map { "\($0.file): \($0.what)" } + report.omitted
            return (built.state, [report.meaning].compactMap(\.self) + (report.time?.sentences ?? []) + sources)
        }
        let earlierNotes = self.notes.count
        let deletion = try self.requireDeletion(of: KeyText.bytes(text), for: target, builds: false)
        let state = try self.withReplayFallback { () throws(RecoveryError) in
            try self.state(beforeEarliestOf: [deletion], of: keys)
        }
        var reasons = [deletion.explanation]
        for note in self.notes[earlierNotes...] where !reasons.contains(note) { reasons.append(note) }
        return (state, reasons)
    }

    private func requireDeletion(of key: [UInt8], for target: RestoreTarget, builds: Bool) throws(RecoveryError) -> Deletion {
        let found = try self.withReplayFallback { () throws(RecoveryError) in
            try self.lastDeletion(ofKeyOrPrefix: key, builds: builds)
        }
        guard let deletion = found else {
            let what =
                "the backups have no deletion of \(KeyText.printable(key)); a very recent one may not be archived yet"
            let error = RecoveryError(.unreachable, "", what)
            throw self.catalog?.explain(noDeletion: error, target) ?? error
        }
        return deletion
    }

    private func build(_ target: RestoreTarget, before deletion: Deletion?) throws(RecoveryError) -> BuiltState {
        let point = deletion.map { RestoreTarget.revision($0.revision - 1) } ?? target
        guard let catalog else { return try StateBuilder.build(point, from: try self.open(nil)) }
        // A surviving member's database is usually newer than the snapshot, which then need not be copied.
        let writer = catalog.files.isEmpty ? try DataDirectoryWriter(self.scratch, disk: catalog.disk) : nil
        // What the search has built is the result, unless the plan for its revision differs.
        var searched = deletion?.built
        let placement = searched == nil ? writer.map(SnapshotPlacement.init) : nil
        do throws(RecoveryError) {
            return try catalog.read(
                to: point, askedFor: target, preferring: deletion?.timeline,
                bases: searched == nil ? self.warmBases : WarmBases(), snapshots: placement.map { .place($0) } ?? .hash
            ) { backups, point throws(RecoveryError) -> BuiltState? in
                guard let (built, used) = searched.take(), backups.restoresSame(as: used) else {
                    return try self.build(point, from: backups)
                }
                if backups.path.rebuiltBase != nil { RebuiltDatabase.remove(beside: self.scratch, disk: self.disk) }
                return built
            }
        } catch {
            try? writer?.abandon()
            throw error
        }
    }

    /// Builds from the planned base; nil if that is a preview or replica which does not lead to the point.
    private func build(_ point: RestoreTarget, from backups: ChosenBackups) throws(RecoveryError) -> BuiltState? {
        defer { if backups.path.rebuiltBase != nil { RebuiltDatabase.remove(beside: self.scratch, disk: self.disk) } }
        let part = try self.open(backups)
        return try backups.base.isWarm ? StateBuilder.buildWarm(point, from: part) : StateBuilder.build(point, from: part)
    }

    private var warmBases: WarmBases { WarmBases(self.input, self.context, disk: self.disk) }

    /// Nil if the warm replica cannot answer. The search without it then reports any problem of the backups.
    private func searchReplica(_ search: DeletionSearch) -> Deletion? {
        guard search.decryption == nil, let replica = self.warmBases.replica, let backups = try? self.catalog?.newestPath()
        else { return nil }
        return try? search.find(in: replica, and: try self.open(backups))
    }

    private func build(_ target: RestoreTarget, from table: KineSource) throws(RecoveryError) -> BuiltState {
        defer { table.remove() }
        var input = self.input
        input.sources = input.sources.map { $0.path == table.path ? .path(table.database) : $0 }
        do throws(RecoveryError) {
            var built = try HistoryReader(
                input, context: self.context, scratch: self.scratch, disk: self.disk, progress: self.progress
            ).build(target)
            built.report = table.alias.named(built.report)
            built.report.notes = table.notes + built.report.notes
            return built
        } catch {
            throw table.alias.named(error)
        }
    }

    // MARK: The last deletion of a key

    /// Nil if none is found.
    /// - Parameter start: Backups that end before this time are not searched.
    package func lastDeletion(of key: [UInt8], since start: Timestamp?) throws(RecoveryError) -> Deletion? {
        let isNeverLeased = StorageKey(key)?.resource.isTransient == false
        return try self.run(DeletionSearch(keys: KeyRange(key: key), isNeverLeased: isNeverLeased), in: .init(start: start)) {
            _ in
        }
    }

    /// The state just before the first of some deletions began.
    /// - Parameter deletions: At least one, in the order in which they were found.
    package func state(beforeEarliestOf deletions: [Deletion], of keys: KeySelection) throws(RecoveryError) -> PastState {
        var deletion = deletions.reduce(deletions[0]) { $1.revision <= $0.revision ? $1 : $0 }
        // A later search may have overwritten its database.
        if deletion.key != deletions.last?.key { deletion.database = nil }
        self.timeline = deletion.timeline
        let before = deletion.revision - 1
        var state =
            if let found = deletion.database?.at(before) { found } else { try self.state(at: .revision(before), of: keys) }
        state.deletionTime = deletion.time
        state.decryption = self.input.decryption
        return state
    }

    /// Searches all that a restore can reach. If a key that ends with a slash was never deleted, it is taken for a prefix, and
    /// the result is the first deletion of the last burst under it.
    /// - Parameters:
    ///   - builds: See ``DeletionSearch/builds``.
    ///   - check: Sees what the live snapshot has of the keys.
    func lastDeletion(
        ofKeyOrPrefix key: [UInt8], builds: Bool = false, check: (DeletionTrace) throws(RecoveryError) -> Void = { _ in }
    ) throws(RecoveryError) -> Deletion? {
        // A restore replaces everything, so it does not rely on Kubernetes' use of leases.
        let search = DeletionSearch(keys: KeyRange(key: key), isNeverLeased: false, builds: builds)
        if let found = try self.run(search, in: nil, check) { return found }
        guard key.last == UInt8(ascii: "/"),
            let last = try self.run(DeletionSearch(keys: KeyRange(prefix: key), isNeverLeased: false), in: nil, check)
        else { return nil }
        for length: Int64 in [1000, 100_000] {
            let period = HistoryPeriod(firstRevision: max(1, last.revision - length), lastRevision: last.revision)
            var steps: [Deletion] = []
            // Without times, any other write under the prefix separates two bursts.
            var undatedWrite: Int64 = 0
            try self.forEachChange(in: KeyRange(prefix: key), during: period) { change in
                guard !change.precedesPeriod else { return }
                guard change.kind.isDeletion else {
                    if change.time == nil, change.revision < last.revision { undatedWrite = max(undatedWrite, change.revision) }
                    return
                }
                steps.append(Deletion(key: change.key, revision: change.revision, time: change.time, timeline: last.timeline))
            }
            steps.sort { $0.revision > $1.revision }
            var first = steps.first ?? last
            for step in steps {
                guard step.revision >= undatedWrite, BurstLimit.joins((step.revision, step.time), (first.revision, first.time))
                else { break }
                first = step
            }
            first.beginsBurst = true
            if last.revision <= length || last.revision - first.revision < length / 2 { return first }
        }
        throw RecoveryError(
            .refused, "", "keys under \(KeyText.printable(key)) are deleted all the time; give one key, a time or a revision")
    }

    /// Searches the live snapshot, and then the parts from the newest on.
    private func run(
        _ initial: DeletionSearch, in period: HistoryPeriod?, _ check: (DeletionTrace) throws(RecoveryError) -> Void
    ) throws(RecoveryError) -> Deletion? {
        var search = initial
        if self.input.decrypts(search.keys) { search.decryption = self.input.decryption }
        if let live {
            let trace = try DeletionTrace(of: search.keys, in: live, decryption: search.decryption)
            try check(trace)
            if let found = trace.last { return found }
            search.earliest = trace.earliestDeletion
        }
        self.lastState = nil
        // A search within a period must also tell when the deletion was.
        if let found = self.searchReplica(search),
            period == nil || found.time != nil && period?.follows(revision: found.revision, time: found.time) == false
        {
            return found
        }
        var found: Deletion?
        try self.forEachPart(in: period, newestFirst: true, isEnough: \.isComplete) { part throws(RecoveryError) in
            found = try search.run(in: part, lists: self.keyLists)
            return found == nil
        }
        if let found { return found }
        return try search.run(in: nil, lists: self.keyLists)
    }

    // MARK: The changes in a period

    /// Visits each change in a period once, those of each key oldest first. Earlier versions may precede them; see
    /// ``forEachVersionAtStart(_:)``.
    /// - Parameter substitute: For a caller that needs no complete answer. Its history is read in place of a replay of backups.
    /// - Returns: False if the cluster was rolled back in the period, so that its revisions are ambiguous.
    @discardableResult
    package func forEachChange(
        in keys: KeyRange, during period: HistoryPeriod, substitute: PastState? = nil, _ body: (Change) -> Void
    ) throws(RecoveryError) -> Bool {
        let decryption = self.input.decryption
        func visit(_ change: Change) { body(decryption?(change) ?? change) }
        var scan = ChangeScan(keys: keys, period: period)
        let endsAtGap = self.catalog?.makeGapTest() ?? { _ in false }
        func isEnough(_ listed: ListedPath) -> Bool { listed.covers(period, endsAtGap: endsAtGap(listed.path)) }
        try self.forEachPart(in: period, newestFirst: false, isEnough: isEnough) { part throws(RecoveryError) in
            switch part {
            case .listed(let listed): if let lists = self.keyLists { try scan.read(listed, from: lists, visit) }
            case .files(var files):
                if let substitute, files.backups != nil {
                    try scan.read(substitute, time: nil, visit)
                    return false
                }
                // A database of its own leaves the last state valid.
                files.writer = try DataDirectoryWriter("\(self.scratch).changes", disk: files.disk)
                defer { try? files.writer.abandon() }
                try scan.read(files, endsAtGap: part.path.map(endsAtGap) ?? false, visit)
            }
            return !scan.isFinished
        }
        if let live, !scan.isFinished { try scan.read(live, time: nil, visit) }
        self.notes += scan.notes
        self.missingRevisions = scan.missingRevisions
        self.timeline = scan.timeline
        self.unreadStart = scan.unreadStart.map { ($0, keys) }
        return !scan.hasGoneBack
    }

    /// Visits the versions in the snapshot before the last period, unless ``forEachChange(in:during:_:)`` has. They are older
    /// than all that it visited. This may download the snapshot.
    package func forEachVersionAtStart(_ visit: (Change) -> Void) throws(RecoveryError) {
        guard let (path, keys) = self.unreadStart, let snapshot = try self.keyLists?.snapshot(of: path) else { return }
        try snapshot.forEachVersion(in: keys) { event in
            var change = Change(event)
            change.precedesPeriod = true
            change.compactRevision = snapshot.compactRevision
            visit(self.input.decryption?(change) ?? change)
        }
    }
}

extension HistoryReader.Change {
    init(_ event: WatchEvent) {
        self.init(event: event, kind: KeyChangeKind(event), size: event.kv.value.count)
    }
}
