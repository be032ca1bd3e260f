internal import Backups
internal import Platform
internal import WALArchive

/// Offers a reader the paths of a ``RestorePlanner``, best first.
///
/// The files of a path are checked as they are read. Damage goes into the catalog, which then offers another path, such
/// as an older snapshot and more of the archive. A path that ends short of its target is taken only if the input allows that.
final class CatalogSearch {

    /// The sources besides the backups, such as the data of surviving members.
    let files: [String]
    private let source: BackupSource
    private let input: HistoryInput
    let context: ReadContext
    private let divergences: [Divergence]
    private var reader: CatalogReader
    /// The paths that the last walk is done with, and why each was of no use if it failed.
    private var visited: [(path: RecoveryPath, error: RecoveryError?)] = []

    /// Opens the files of the paths.
    let disk: any Disk
    var archiveRoots: [String] { self.source.archiveRoots }

    /// The usable segments of a timeline, in order.
    func segments(of timeline: String) -> [SegmentSummary] { self.reader.catalog[timeline]?.ranges.flatMap(\.segments) ?? [] }

    /// Nil if the input has no backups, and none of its sources is a backup store.
    init?(_ input: HistoryInput, context: ReadContext, disk: any Disk, progress: ProgressReport?) throws(RecoveryError) {
        var (backups, others) = (input.backups, [String]())
        for path in input.paths {
            guard let store = try BackupSource(store: path, disk: disk) else {
                others.append(path)
                continue
            }
            if backups == nil { backups = store } else { backups?.merge(store) }
        }
        guard var source = backups else {
            guard input.options.timeline == nil else {
                throw RecoveryError(.refused, "", "only a backup store has timelines: name one, or leave out the timeline")
            }
            return nil
        }
        // Sources that were named determine the cluster.
        if input.backups == nil, !input.allowsForeignSources, let id = try Self.clusterID(of: others, disk) {
            guard !source.snapshots.contains(where: { $0.labels.externalClusterID == id }) else {
                throw RecoveryError.mixedArchives(others.joined(separator: ", "))
            }
            if source.snapshots.contains(where: { !$0.hasManifest }) {
                let members = try RestoreEvidence(others, disk: disk, progress: nil).knownMembers().map {
                    String($0, radix: 16)
                }
                for place in source.snapshots.indices
                where source.snapshots[place].contents.members.contains(where: members.contains) {
                    if !source.snapshots[place].hasManifest { source.snapshots[place].labels.clusterID = id }
                }
            }
            source.notes += source.snapshots.filter { $0.labels.clusterID != id }.map(Self.leftOut)
            source.snapshots.removeAll { $0.labels.clusterID != id }
            (source.currentClusterID, source.clusterIDs) = (id, [id])
        }
        // A spool continues a database, although neither names the cluster.
        if source.snapshots.isEmpty, source.currentClusterID == nil, input.backups == nil, !others.isEmpty {
            let ids =
                input.options.timeline.map { [$0] } ?? CatalogReader(source, disk: disk).catalog.timelines.map(\.clusterID)
            guard ids.count < 2 else {
                let list = ids.joined(separator: ", ")
                throw RecoveryError(
                    .refused, "", "the WAL archive has several timelines: \(list). Choose one with --timeline ID")
            }
            source.currentClusterID = ids.first
        }
        if let name = input.sourceClusterName, source.snapshots.isEmpty {
            // Only manifests have the name.
            source.notes.append("the store has no snapshot, so its WAL archive is not known to be that of \(name)")
        } else if let name = input.sourceClusterName {
            source.select(cluster: name)
        }
        // The newest backups of a shared store may be those of any of its clusters.
        guard source.clusterNames.count < 2 || source.currentClusterID != nil || input.options.timeline != nil else {
            throw RecoveryError(
                .refused, "",
                "the store has backups of several clusters: \(source.clusterNames.joined(separator: ", ")). Name "
                    + "one of their snapshots, or add --cluster NAME to restore-files or rehearse")
        }
        if source.currentClusterID == nil, input.options.timeline == nil { try source.requireOneNamespace(disk: disk) }
        source.skipsUnreadableFiles = input.options.allowsDamagedLog
        self.divergences = source.snapshots.divergences
        if !input.options.allowsDamagedLog {
            source.results.damagedSnapshots.merge(self.divergences.distrusted(among: source.snapshots)) { found, _ in found }
        }
        (self.files, self.source, self.input) = (others, source, input)
        self.context = context
        self.reader = CatalogReader(source, disk: disk, progress: progress)
        self.disk = self.reader.inventory.disk
        guard let timeline = input.options.timeline else { return }
        do { try TimelineChoice(self.reader.catalog).require(timeline) } catch { throw RecoveryError(error) }
    }

    private static func clusterID(of paths: [String], _ disk: any Disk) throws(RecoveryError) -> String? {
        for path in paths {
            guard let log = try RecoverySource.open(path, disk: disk).log else { continue }
            if let id = LogIdentity.clusterID(ofLog: log, disk) { return String(id, radix: 16) }
        }
        return nil
    }

    private static func leftOut(_ snapshot: SnapshotManifest) -> String {
        let reason = snapshot.hasManifest ? "belongs to another cluster" : "has no manifest and may belong to another cluster"
        return "\((try? snapshot.path) ?? snapshot.uri) \(reason), and is skipped"
    }

    /// Calls `work` with each path of a plan until it returns a value. The plan is made again whenever reading shows damage.
    /// - Parameters:
    ///   - target: If a path does not reach it, the next one is tried. Nil to read whole paths, each of which must succeed.
    ///   - bases: No snapshot is read while one of them remains. One that yields no value is left out of the next plan.
    private func walk<Value>(
        to target: RestoreTarget?, bases: WarmBases = WarmBases(), snapshots: SnapshotReading = .hash,
        isListed: (RecoveryPath) -> Bool, _ plan: (RestorePlanner, _ done: Set<String>) -> RecoveryPath?,
        _ work: (RecoveryPath, RestoreBase) throws(RecoveryError) -> Value?
    ) throws(RecoveryError) -> Value? {
        self.visited = []
        func next(in catalog: BackupCatalog) -> RecoveryPath? {
            plan(self.planner(catalog), Set(self.visited.map(\.path.extent)))
        }
        var bases = bases
        func removeBases(through base: RestoreBase) throws(RecoveryError) {
            bases.remove(through: base)
            if bases.isEmpty { self.context.replicaHandover?.close() }
            try self.context.cancellation?.check()
        }
        let isByTime = if case .time = target { true } else { false }
        while let path = try self.reader.verifiedPath(
            snapshots: self.input.skipsHashCheck || !bases.isEmpty ? .skip : snapshots, readsTimes: isByTime,
            isListed: { bases.isEmpty && isListed($0) }, next)
        {
            if let error = self.reader.missingIdentity(along: path) {
                // The data of surviving members may be enough without the backups.
                guard !self.files.isEmpty else { throw error }
                self.visited.append((path, error))
                continue
            }
            let unreadable = self.unreadableFile(lowering: path, to: target)
            let base: RestoreBase =
                if let target, unreadable == nil { bases.choose(for: target, along: path) } else { .snapshot }
            guard base.isWarm || bases.isEmpty else {
                // The snapshot is needed, and reading it may change the plan.
                try removeBases(through: base)
                continue
            }
            if let unreadable { throw unreadable }
            var failure: RecoveryError?
            do throws(RecoveryError) {
                if let value = try work(path, base) { return value }
            } catch {
                if error.needsReplay { throw error }
                if error.needsVerification, try self.reader.verify(path.lineage.flatMap(\.segments)) { continue }
                if let snapshot = path.firstSnapshot, error.file == (try snapshot.path), [.damaged, .disk].contains(error.code)
                {
                    try self.reader.reject(snapshot, error)
                    continue
                }
                // A warm base may be damaged in any way. If the cause is in the backups, the next plan fails too.
                let canContinue = base.isWarm ? !error.isStoreAway : target != nil && error.code == .unreachable
                guard canContinue else { throw error }
                failure = error
            }
            if base.isWarm { try removeBases(through: base) } else { self.visited.append((path, failure)) }
        }
        return nil
    }

    /// Runs work on the first path that reaches a target.
    /// - Parameters:
    ///   - asked: What the user asked for, if the target is the revision before a deletion. Otherwise the target again.
    ///   - timeline: The timeline that has the target, if that is known.
    ///   - isListed: Whether the work needs only the key lists of a path.
    ///   - work: Gets the latest point instead of a revision beyond a gap, if the input allows that loss. Returns nil if a
    ///     warm base does not lead to the target.
    func read<Value>(
        to target: RestoreTarget, askedFor asked: RestoreTarget, preferring timeline: String?,
        bases: WarmBases, snapshots: SnapshotReading = .hash, isListed: (RecoveryPath) -> Bool = { _ in false },
        work: (ChosenBackups, RestoreTarget) throws(RecoveryError) -> Value?
    ) throws(RecoveryError) -> Value {
        // An open replica holds the index of all keys in memory, so it is closed as soon as it cannot be used.
        if bases.replica == nil { self.context.replicaHandover?.close() }
        defer { self.context.replicaHandover?.close() }
        func prepare(_ path: RecoveryPath, from base: RestoreBase, to target: RestoreTarget) -> ChosenBackups {
            var chosen = self.choose(path, to: target, askedFor: asked)
            chosen.base = base
            guard let uri = path.snapshot?.uri else {
                if case .place(let placement) = snapshots { placement.uri = nil }
                return chosen
            }
            if self.reader.hashed.contains(uri) { chosen.snapshotState = .hashed }
            switch base.isWarm ? .skip : snapshots {
            case .hash: break
            case .skip: chosen.snapshotState = .skipped
            case .place(let placement): if placement.uri.take() == uri { chosen.snapshotState = .placed }
            }
            return chosen
        }
        var refusal: RestoreRefusal?
        let value = try self.walk(to: target, bases: bases, snapshots: snapshots, isListed: isListed) {
            planner, done in
            let plan = planner.plan(to: target, askedFor: asked, preferring: timeline) { done.contains($0.extent) }
            refusal = plan.refusal
            return refusal?.reason == .rolledBack ? nil : plan.path
        } _: { path, base throws(RecoveryError) -> Value? in
            // Other sources may bridge a gap, so the replay throws that refusal if it ends there.
            if let refusal, refusal != path.gapRefusal { throw RecoveryError(refusal) }
            return try work(prepare(path, from: base, to: target), target)
        }
        if let value { return value }
        if let refusal, refusal.reason == .rolledBack { throw RecoveryError(refusal) }
        if let error = self.storeFailure(target) { throw error }
        let (path, error) = (self.visited[0].path, self.visited[0].error ?? self.nothing(reaches: target))
        guard case .revision = target, error.code != .needsIdentity, let gap = path.gap, gap.cause != .damagedSnapshot else {
            throw error
        }
        guard self.input.options.allowsDamagedLog else { throw RecoveryError(gap.refusal) }
        guard asked == target, let value = try work(prepare(path, from: .snapshot, to: .latest), .latest) else { throw error }
        return value
    }

    /// The newest path of the history, without reading its snapshot; nil if there is none, or it is not trusted.
    func newestPath() throws(RecoveryError) -> ChosenBackups? {
        let path = try self.walk(to: nil, snapshots: .skip, isListed: { _ in false }) { planner, done in
            guard done.isEmpty, let path = planner.history(preferring: nil).first, planner.trusts(path) else { return nil }
            return path
        } _: { path, _ throws(RecoveryError) -> RecoveryPath? in
            path
        }
        var chosen = path.map { self.choose($0, to: nil, askedFor: nil) }
        chosen?.snapshotState = .skipped
        return chosen
    }

    /// Runs work on the path from each snapshot to the next, until it returns false.
    /// - Parameters:
    ///   - period: The paths must overlap it. Nil for all that a restore can reach.
    ///   - newestFirst: For the search of a deletion.
    /// - Returns: The gaps at the ends of those paths, and what could not be read: a sentence each.
    func forEachPath(
        in period: HistoryPeriod?, newestFirst: Bool, isListed: (RecoveryPath) -> Bool,
        shouldContinue: (ChosenBackups) throws(RecoveryError) -> Bool
    ) throws(RecoveryError) -> [String] {
        if period != nil {
            guard self.files.isEmpty else {
                throw RecoveryError(.refused, "", "give either a backup store or a member's files, not both")
            }
            if let unreadable = self.reader.unreadableRoots.first { throw RecoveryError(unreadable) }
        }
        let (timelines, limits) = period.map { self.timelines(of: $0, isSearch: newestFirst) } ?? ([], [])
        let refusesDamage = period == nil && !self.input.toleratesHiddenDeletions && !self.input.options.allowsDamagedLog
        var notes: [String] = []
        let isStopped = try self.walk(to: nil, isListed: isListed) { planner, done in
            let paths = planner.history(preferring: timelines.last).filter { path in
                (timelines.isEmpty || timelines.contains(path.clusterID)) && period?.end.map(path.starts(by:)) != false
            }
            let first =
                paths.firstIndex { period?.follows(snapshotAt: $0.startRevision, time: $0.snapshotTime) == true } ?? paths.count
            let remaining = paths.prefix(first + 1).filter { !done.contains($0.extent) }
            return newestFirst ? remaining.first : remaining.last
        } _: { path, _ throws(RecoveryError) -> Bool? in
            // Members' files may bridge the gap. Otherwise the lost entries may hold a later deletion than any that is found.
            let gap = self.files.isEmpty ? path.gap : nil
            if let gap, [.damagedArchive, .coldArchive].contains(gap.cause), refusesDamage { throw RecoveryError(gap.refusal) }
            let isWanted = try shouldContinue(self.choose(path, to: nil, askedFor: nil))
            notes += self.divergences.warnings(along: path, to: .latest).filter { !notes.contains($0) }
            if let gap, !path.segments.isEmpty || gap.cause != .notArchived {
                notes.append(gap.message + (newestFirst ? "; the key may have been deleted again after that" : ""))
            }
            return isWanted ? nil : true
        }
        // A search from the newest path is limited only if it runs out of paths.
        guard isStopped == nil else { return newestFirst ? notes : limits + notes }
        if let unreadable = self.reader.unreadableSnapshot { notes.append("\(unreadable)") }
        if let notice = self.reader.catalog.coldStorageNotice { notes.append(notice) }
        return limits + notes + (self.visited.isEmpty ? ["no backup covers this period"] : [])
    }

    /// Returns a test of whether no WAL leads on from the end of a path. In an external cluster's archive, a gap also begins a
    /// new timeline. The test has its own copy of the catalog, because it runs while a walk changes the reader.
    func makeGapTest() -> (RecoveryPath) -> Bool {
        let catalog = self.reader.catalog
        return { path in
            guard path.gap == nil else { return true }
            guard path.unit.continuesInNextTimeline, catalog.timelines.last?.clusterID != path.clusterID else { return false }
            return catalog[path.clusterID]?.snapshots.last?.lastEntry == path.snapshot?.lastEntry
        }
    }

    /// Why the last walk may have missed a deletion that exists.
    func explain(noDeletion error: RecoveryError, _ target: RestoreTarget) -> RecoveryError {
        if let cause = self.storeFailure(target) ?? self.visited[0].error { return cause }
        guard let earlier = self.visited.first(where: { $0.path.clusterID != self.visited[0].path.clusterID })?.path,
            earlier.unit.continuesInNextTimeline
        else {
            guard self.reader.catalog.timelines.count > 1 else { return error }
            let hint =
                ". Only one timeline was searched: reach a deletion from before a restore with --to-time"
                + " (in a spec: target.time)"
            return RecoveryError(.unreachable, error.file, error.what + hint)
        }
        let hint =
            ". It may also be in the gap after revision \(earlier.lastEntry): try --to-revision \(earlier.lastEntry)"
            + " (in a spec: target.revision)"
        return RecoveryError(.unreachable, error.file, error.what + hint)
    }

    /// Why the last walk found nothing, if it had no path or could not read all of the store.
    private func storeFailure(_ target: RestoreTarget) -> RecoveryError? {
        if let unreadable = self.reader.unreadableSnapshot { return unreadable.withRemedyForUnreadable }
        return self.visited.isEmpty
            ? self.nothing(reaches: target) : self.reader.unreadableRoots.first.map { RecoveryError($0) }
    }

    /// The timelines that lead to the end of a period without a restore, oldest first, and a note if the period begins before
    /// them. Changes before a restore may have been undone by it, so they do not explain the later state.
    /// - Parameter isSearch: Whether only the last deletion of a key is wanted.
    /// - Returns: No timelines if all of them are to be read.
    private func timelines(of period: HistoryPeriod, isSearch: Bool) -> (ids: [String], notes: [String]) {
        let (catalog, current) = (self.reader.catalog, self.source.currentClusterID)
        if let chosen = self.input.options.timeline { return ([chosen], []) }
        let planner = RestorePlanner(catalog, current: current, divergences: [])
        let atEnd = period.end.flatMap { planner.plan(to: .time($0)).path?.clusterID }
        var ids = [atEnd ?? current ?? planner.plan(to: .latest).path?.clusterID].compactMap(\.self)
        if catalog.usableSnapshots.last?.labels.unit.continuesInNextTimeline == true {
            // An external cluster's history continues across gaps. A last revision says by itself which history is meant.
            guard !isSearch, period.lastRevision == nil, let abandoned = catalog.lastRollback()?.abandonedTimelines else {
                return ([], [])
            }
            let all = catalog.timelines.map(\.clusterID)
            let end = atEnd.flatMap(all.firstIndex) ?? all.count - 1
            ids = Array(all[(all[..<end].lastIndex(where: abandoned.contains).map { $0 + 1 } ?? 0)...end])
        }
        guard let earlier = catalog.timelines.prefix(while: { $0.clusterID != ids.first }).last,
            let last = earlier.windows.last?.upperBound ?? earlier.snapshots.last.map(earlier.time),
            period.start ?? last <= last
        else { return (ids, []) }
        let note =
            "the history from before the cluster's restore was not read. It ends at \(last). To read it, give a time up to "
            + "then: with --until in a list of changes, and with --to-time in a restore"
        return (ids, [note])
    }

    /// The error of a file that could not be read, if the path may end earlier because of it. Nil if the user accepts that.
    private func unreadableFile(lowering path: RecoveryPath, to target: RestoreTarget?) -> RecoveryError? {
        guard !self.input.options.allowsDamagedLog else { return nil }
        // A replay that does not reach its revision fails by itself.
        if case .revision = target { return nil }
        if let error = self.reader.unreadableSnapshot, path.gap != nil { return error.withRemedyForUnreadable }
        guard let error = self.reader.unreadableRoots.first, self.source.replaysArchive, self.files.isEmpty,
            path.segments.isEmpty || path.gap != nil
        else { return nil }
        return RecoveryError(error).withRemedyForUnreadable
    }

    private func planner(_ catalog: BackupCatalog) -> RestorePlanner {
        var planner = RestorePlanner(
            catalog, current: self.source.currentClusterID, divergences: self.divergences, options: self.input.options)
        planner.replaysArchive = self.source.replaysArchive
        planner.hasOtherSources = !self.files.isEmpty || self.source.isStoreLeftOut && self.source.snapshots.isEmpty
        planner.skipsDamagedSnapshots = self.source.skipsDamagedSnapshots
        return planner
    }

    /// - Parameter target: Nil if the path is read for its history.
    private func choose(_ path: RecoveryPath, to target: RestoreTarget?, askedFor asked: RestoreTarget?) -> ChosenBackups {
        let catalog = self.reader.catalog
        var chosen = ChosenBackups(path: path, notes: self.notes(along: path, to: asked))
        if self.source.currentClusterID ?? path.clusterID == path.clusterID { chosen.files = self.files }
        chosen.lastKnownEntry = catalog[path.clusterID]?.lastKnownEntry ?? 0
        chosen.highestRevision = catalog.timelines.map(\.highestRevision).max() ?? 0
        chosen.missingIdentity = self.visited.compactMap(\.error).first { $0.code == .needsIdentity }
        if target == .latest, !self.source.replaysArchive, let note = self.unreplayed(after: path) { chosen.losses = [note] }
        if let notice = TimelineChoice(catalog).notice(restoring: path.clusterID) {
            if notice.isLoss, self.input.options.timeline == nil {
                chosen.losses.append(notice.text)
            } else {
                chosen.notes.append(notice.text)
            }
        }
        chosen.losses += self.divergences.warnings(along: path, to: target ?? .latest)
        return chosen
    }

    /// Says what the archive holds beyond a snapshot that is restored alone.
    private func unreplayed(after path: RecoveryPath) -> String? {
        guard let timeline = self.reader.catalog[path.clusterID],
            let range = timeline.ranges.last(where: { $0.last > max(path.lastEntry, $0.after) })
        else { return nil }
        let until = range.segments.compactMap { $0.times?.upperBound }.max().map { ", up to \($0)," } ?? ""
        return "the WAL archive has later entries\(until) that are not restored"
    }

    private func notes(along path: RecoveryPath, to target: RestoreTarget?) -> [String] {
        var notes = self.source.notes
        notes += self.reader.unreadableRoots.map { "a WAL archive could not be read, so only other copies were used: \($0)" }
        let timelines = self.reader.catalog.timelines
        for (place, timeline) in timelines.enumerated() {
            if timeline.clusterID == path.clusterID {
                let skipped = timeline.damagedSnapshots.filter {
                    $0.lastEntry >= path.snapshot?.lastEntry ?? 0
                }
                notes += skipped.map {
                    "the snapshot \($0.name) is skipped: \(self.reader.results.damagedSnapshots[$0.name] ?? "")"
                }
                guard target == .latest, self.input.options.timeline == nil,
                    self.source.currentClusterID != path.clusterID
                else { continue }
                notes += timelines[(place + 1)...].filter(\.snapshots.isEmpty).map {
                    "the later cluster \($0.clusterID) has no usable snapshot, so what was written to it is lost"
                }
            } else {
                notes += timeline.snapshots.filter { !$0.hasManifest }.map(Self.leftOut)
                notes += self.sameRevision(as: target, in: timeline).map { [$0] } ?? []
            }
        }
        return notes
    }

    /// Warns that a timeline besides the chosen one has the target revision, as after an owner's restore without a bump.
    private func sameRevision(as target: RestoreTarget?, in timeline: Timeline) -> String? {
        guard case .revision(let revision) = target, let first = timeline.snapshots.first,
            timeline.unit == .revisions, first.lastEntry <= revision, revision <= timeline.lastKnownEntry
        else { return nil }
        let end = timeline.windows.last?.upperBound ?? (timeline.snapshots.last ?? first).labels.takenAt
        return "the timeline from \(first.labels.takenAt) to \(end) also has a revision \(revision), whose data differs if the "
            + "cluster was restored in between. To restore from that timeline, add --timeline \(timeline.clusterID)"
            + " (in a spec: timeline)"
    }

    /// Why the catalog has no path to a target.
    private func nothing(reaches target: RestoreTarget) -> RecoveryError {
        if let error = self.reader.firstError { return error }
        if let unreadable = self.reader.unreadableRoots.first { return RecoveryError(unreadable) }
        return RecoveryError(self.planner(self.reader.catalog).nothing(reaches: target))
    }
}

extension RecoveryPath {
    /// Differs if a path starts or ends elsewhere, but not if more is known of the same files.
    fileprivate var extent: String {
        "\(self.firstSnapshot?.uri ?? "") \(self.clusterID) \(self.baseEntry) \(self.segments.count) "
            + "\(self.segments.last?.path ?? "") \(self.lastEntry)"
    }

    fileprivate func starts(by time: Timestamp) -> Bool { self.snapshotTime.map { $0 <= time } ?? true }
}

/// A path that the catalog chose, and what a reader must know about the rest of the store.
struct ChosenBackups {
    var path: RecoveryPath
    /// For the report: a sentence each.
    var notes: [String] = []
    var losses: [String] = []
    /// See ``Timeline/lastKnownEntry``.
    var lastKnownEntry: UInt64 = 0
    /// The highest revision of any timeline. A new cluster continues above it, also if an old timeline is restored.
    var highestRevision: Int64 = 0
    /// The other sources that belong to the path's timeline.
    var files: [String] = []
    /// Why a better path was not taken. The restore must then reach ``lastKnownEntry`` without it.
    var missingIdentity: RecoveryError?
    var snapshotState = SnapshotState.unverified
    var base = RestoreBase.snapshot
    /// The entry that the latest point ends with, if the path's segments go on after it.
    var endEntry: UInt64?

    /// Whether a restore from these has the same data and the same report as one from the others.
    func restoresSame(as other: ChosenBackups) -> Bool {
        self.path == other.path && self.notes == other.notes && self.losses == other.losses && self.files == other.files
            && (self.lastKnownEntry, self.highestRevision) == (other.lastKnownEntry, other.highestRevision)
            && self.endEntry == other.endEntry && self.missingIdentity == nil && other.missingIdentity == nil
    }
}

extension RecoveryError {
    /// The error of a backup that could not be read, with what to do about it.
    fileprivate var withRemedyForUnreadable: RecoveryError {
        var error = self
        error.what +=
            ". That does not show that the backup is damaged: fix the cause and try again. To restore without it, and lose "
            + "what only it holds, add --allow-damaged-log (in a spec: allowDamagedLog: true)"
        return error
    }

    /// Raft entries and revisions are numbered differently.
    static func mixedArchives(_ path: String) -> RecoveryError {
        RecoveryError(
            .refused, path,
            "a member's WAL cannot be combined with an external cluster's backup store. Restore from the store alone, or give "
                + "one of its snapshot files with the member's data")
    }

    init(_ refusal: RestoreRefusal) {
        switch refusal.reason {
        case .notFound: self.init(.notFound, "", refusal.message)
        case .unreachable: self.init(.unreachable, "", refusal.message)
        case .damaged: self.init(.damaged, "", refusal.message)
        case .rolledBack, .distrusted, .coldStorage: self.init(.refused, "", refusal.message)
        }
    }
}
