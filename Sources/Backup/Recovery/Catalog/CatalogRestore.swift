internal import Backups
internal import Domain
internal import Platform
internal import WALArchive

/// Restores from backups along the path that the catalog offers.
///
/// The files of a path are checked as they are read. Damage goes into the catalog, which then offers another path, such
/// as an older snapshot and more of the archive. A path that ends short of its target is taken only if the request allows that.
struct CatalogRestore {
    /// Runs a request whose files are chosen.
    typealias Work<Value> = (RestoreRequest, any Disk) throws(RecoveryError) -> Value

    private let source: BackupSource
    /// Its sources are those besides the backups, such as the data of surviving members.
    private let request: RestoreRequest
    private var reader: CatalogReader
    /// What the search for a deletion could not read. The restore that follows it reports this.
    private var searchWarning: String?
    /// The external timeline in which that search found the deletion. Another may have a different revision of the same number.
    private var timelineOfDeletion: String?
    /// The timeline that has the target revision, where a rollback has left that in doubt.
    private var timelineOfTarget: String?
    private let distrusted: DistrustedBackups
    /// Chooses among the catalog's paths, and orders them.
    private var select: ([RecoveryPath]) -> [RecoveryPath] = { $0 }

    /// Nil if the request has no backups, and none of its sources is a backup store.
    init?(_ request: RestoreRequest, disk: any Disk, progress: ProgressReport?) throws(RecoveryError) {
        var (backups, others) = (request.backups, [String]())
        for path in request.sources {
            guard let store = try BackupSource(store: path, disk: disk) else {
                others.append(path)
                continue
            }
            if backups == nil { backups = store } else { backups?.merge(store) }
        }
        guard var source = backups else {
            guard request.timeline == nil else {
                throw RecoveryError(.refused, "", "only a backup store has timelines: name one, or leave out the timeline")
            }
            return nil
        }
        // Sources that were named determine the cluster.
        if request.backups == nil, !request.allowsForeignSources, let id = try Self.clusterID(of: others, disk) {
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
        if let name = request.sourceClusterName { source.select(cluster: name) }
        // The newest backups of a shared store may be those of any of its clusters.
        guard source.clusterNames.count < 2 || source.currentClusterID != nil || request.timeline != nil else {
            throw RecoveryError(
                .refused, "",
                "the store has backups of several clusters: \(source.clusterNames.joined(separator: ", ")). Name "
                    + "one of their snapshots, or add --cluster NAME to restore-files or rehearse")
        }
        source.skipsUnreadableFiles = request.allowsDamagedLog
        self.distrusted = DistrustedBackups(source.snapshots)
        if !request.allowsDamagedLog {
            source.results.damagedSnapshots.merge(self.distrusted.skippedSnapshots) { found, _ in found }
        }
        var request = request
        (request.sources, request.backups) = (others, nil)
        self.source = source
        self.request = request
        self.reader = CatalogReader(source, disk: disk, progress: progress)
        if let timeline = request.timeline { try TimelineChoice(self.reader.catalog).require(timeline) }
    }

    private static func clusterID(of paths: [String], _ disk: any Disk) throws(RecoveryError) -> String? {
        for path in paths {
            guard let log = try RecoverySource.open(path, disk: disk).log else { continue }
            if let id = LogIdentity.clusterID(ofLog: log, disk) { return String(id, radix: 16) }
        }
        return nil
    }

    private static func leftOut(_ snapshot: SnapshotManifest) -> String {
        "\((try? snapshot.path) ?? snapshot.uri) belongs to another cluster, and is skipped"
    }

    /// - Parameter findDeletion: Returns the revision that deleted the key of a request last.
    mutating func run<Value>(_ work: Work<Value>, findDeletion: Work<Int64>) throws(RecoveryError) -> Value {
        if self.request.timeline == nil, self.source.currentClusterID == nil {
            self.timelineOfTarget = try TimelineChoice(self.reader.catalog).preferred(for: self.request.target)
        }
        guard case .beforeDelete = self.request.target else {
            return try self.attempt(self.request.target, deletedAt: nil, restoresState: true, work)
        }
        let deleted = try self.attempt(self.request.target, deletedAt: nil, findDeletion)
        return try self.attempt(.revision(deleted - 1), deletedAt: deleted, restoresState: true, work)
    }

    /// Runs work on the path from each snapshot to the next, for those that overlap a period.
    /// - Returns: The gaps at the ends of those paths, and what could not be read: a sentence each.
    mutating func forEachPath(
        from start: Timestamp?, to end: Timestamp?, newestFirst: Bool, shouldContinue: Work<Bool>
    ) throws(RecoveryError) -> [String] {
        let target = self.request.target
        guard self.request.sources.isEmpty else {
            throw RecoveryError(.refused, "", "give either a backup store or a member's files, not both")
        }
        if let unreadable = self.reader.unreadableRoots.first { throw RecoveryError(unreadable) }
        var visited: Set<String> = []
        let (timeline, limits) = self.timeline(from: start, to: end)
        // A search from the newest path is limited only if it runs out of paths.
        var gaps = newestFirst ? [] : limits
        while true {
            self.timelineOfDeletion = timeline
            self.select = { [visited] all in
                let paths = all.filter { path in
                    (timeline ?? path.clusterID) == path.clusterID && end.map { path.starts(by: $0) } != false
                }
                let count = start.flatMap { start in paths.firstIndex { $0.starts(by: start) } }.map { $0 + 1 } ?? paths.count
                let rest = paths.prefix(count).filter { !visited.contains($0.base) }
                return Array(newestFirst ? rest.prefix(1) : rest.suffix(1))
            }
            guard !self.paths(to: target).isEmpty else {
                if let unreadable = self.reader.unreadableSnapshot { gaps.append("\(unreadable)") }
                return gaps + (newestFirst ? limits : []) + (visited.isEmpty ? ["no backup covers this period"] : [])
            }
            let isWanted = try self.attempt(target, deletedAt: nil, shouldContinue)
            // The attempt has verified files, so this may be another path than before it.
            self.timelineOfDeletion = timeline
            guard let path = self.paths(to: target).first else { return gaps }
            visited.insert(path.base)
            gaps += self.distrusted.warnings(along: path, to: target).filter { !gaps.contains($0) }
            if let gap = path.gap, !path.segments.isEmpty || gap.cause != .notArchived { gaps.append(gap.message) }
            guard isWanted else { return gaps }
        }
    }

    /// The timeline at the end of a period, and a note if the period begins in an earlier one. The ID is nil for an external
    /// cluster, whose history continues across timelines.
    private func timeline(from start: Timestamp?, to end: Timestamp?) -> (id: String?, notes: [String]) {
        let (catalog, current) = (self.reader.catalog, self.source.currentClusterID)
        if let chosen = self.request.timeline { return (chosen, []) }
        guard catalog.usableSnapshots.last?.labels.externalClusterID == nil else { return (nil, []) }
        let atEnd = end.flatMap { catalog.paths(to: .time($0), preferring: current).first?.clusterID }
        let id = atEnd ?? current ?? catalog.paths(to: .latest).first?.clusterID
        guard let earlier = catalog.timelines.prefix(while: { $0.clusterID != id }).last,
            let last = earlier.windows.last?.upperBound ?? earlier.snapshots.last.map(earlier.time), start ?? last <= last
        else { return (id, []) }
        let note =
            "the history from before the cluster's restore was not read. List it with --until \(last), and select a point in it by time"
        return (id, [note])
    }

    /// Tries the paths to a target in their order.
    /// - Parameter restoresState: False for a search through the changes, which only warns of a distrusted archive.
    private mutating func attempt<Value>(
        _ target: RestoreTarget, deletedAt: Int64?, restoresState: Bool = false, _ work: Work<Value>
    ) throws(RecoveryError) -> Value {
        var failed: [(path: RecoveryPath, error: RecoveryError)] = []
        while let path = self.paths(to: target).first(where: { path in !failed.contains { $0.path == path } }) {
            if let error = self.reader.missingIdentity(along: path) {
                // The data of surviving members may be enough without the backups.
                guard !self.request.sources.isEmpty else { throw error }
                failed.append((path, error))
                continue
            }
            if try self.reader.dateSnapshots(of: path) { continue }
            // Only reading shows where the last segment ends. The replay checks the other segments, so that the WAL is
            // downloaded once. If the last one is damaged, the recovery window ends in the one before it.
            var ends = path
            ends.segments = Array(path.segments[(path.segments.lastIndex { $0.damage == nil && !$0.lacksTimes } ?? 0)...])
            if try self.reader.verify(ends, checksHash: !self.request.skipsHashCheck) { continue }
            if let error = self.unreadableFile(lowering: path, to: target) { throw error }
            if restoresState, !self.request.allowsDamagedLog {
                try self.distrusted.requireTrustedArchive(along: path, to: target)
            }
            var request = try self.request(along: path, to: target)
            request.chosen?.missingIdentity = failed.map(\.error).first { $0.code == .needsIdentity }
            request.deletedAt = deletedAt
            // The entries that are lost may hold a later deletion than any that the search can find.
            if case .beforeDelete = target, let gap = path.gap, gap.cause == .damagedArchive, self.request.sources.isEmpty,
                !self.request.allowsDamagedLog
            {
                guard self.request.toleratesHiddenDeletions else { throw RecoveryError(gap) }
                self.searchWarning = "\(gap.message); the key may have been deleted again after that"
            }
            if let warning = self.searchWarning { request.chosen?.losses.append(warning) }
            do throws(RecoveryError) {
                let value = try work(request, self.reader.inventory.disk)
                if path.snapshot?.labels.externalClusterID != nil { self.timelineOfDeletion = path.clusterID }
                return value
            } catch {
                if error.needsVerification, try self.reader.verify(path.segments) { continue }
                if let snapshot = path.snapshot, error.file == (try snapshot.path), [.damaged, .disk].contains(error.code) {
                    try self.reader.reject(snapshot, error)
                    continue
                }
                guard error.code == .unreachable else { throw error }
                failed.append((path, error))
            }
        }
        if let unreadable = self.reader.unreadableSnapshot { throw unreadable.withRemedyForUnreadable }
        guard let (path, error) = failed.first else { throw self.nothing(reaches: target) }
        if let unreadable = self.reader.unreadableRoots.first { throw RecoveryError(unreadable) }
        if case .beforeDelete = target, error.code == .unreachable,
            let earlier = failed.first(where: { $0.path.clusterID != path.clusterID })?.path,
            earlier.snapshot?.labels.externalClusterID != nil
        {
            let hint = ". It may also be in the gap after revision \(earlier.lastEntry): try --to-revision \(earlier.lastEntry)"
            throw RecoveryError(.unreachable, error.file, error.what + hint)
        }
        guard case .revision = target, error.code != .needsIdentity, let gap = path.gap, gap.cause != .damagedSnapshot else {
            throw error
        }
        guard self.request.allowsDamagedLog else { throw RecoveryError(gap) }
        return try work(try self.request(along: path, to: .latest), self.reader.inventory.disk)
    }

    /// The error of a file that could not be read, if the path may end earlier because of it. Nil if the user accepts that.
    private func unreadableFile(lowering path: RecoveryPath, to target: RestoreTarget) -> RecoveryError? {
        guard !self.request.allowsDamagedLog else { return nil }
        // A replay that does not reach its revision fails by itself.
        if case .revision = target { return nil }
        if let error = self.reader.unreadableSnapshot, path.gap != nil { return error.withRemedyForUnreadable }
        guard let error = self.reader.unreadableRoots.first, self.source.replaysArchive, self.request.sources.isEmpty,
            path.segments.isEmpty || path.gap != nil
        else { return nil }
        return RecoveryError(error).withRemedyForUnreadable
    }

    private func paths(to target: RestoreTarget) -> [RecoveryPath] {
        let (catalog, current) = (self.reader.catalog, self.source.currentClusterID)
        let chosen = self.request.timeline
        let all = catalog.paths(to: target, preferring: chosen ?? self.timelineOfDeletion ?? self.timelineOfTarget ?? current)
        var paths = self.select(all.filter { chosen ?? $0.clusterID == $0.clusterID })
        if target == .latest, !self.source.replaysArchive {
            let newest = catalog[chosen ?? current]?.snapshots.last ?? (chosen == nil ? catalog.usableSnapshots.last : nil)
            paths = catalog.timelines.filter { $0.clusterID == newest?.labels.clusterID }.map { timeline in
                var path = timeline.path(from: timeline.snapshots.last)
                (path.segments, path.isSnapshotAlone) = ([], true)
                if path.gap?.cause != .damagedSnapshot { path.gap = nil }
                return path
            }
        }
        guard !self.request.sources.isEmpty, chosen == nil || chosen == current else { return paths }
        // The other sources may bridge a gap of the archive, or need no snapshot at all.
        let own = paths.filter { current == nil || $0.clusterID == current }
        let ranges = catalog[current]?.ranges ?? []
        let bridged = own.filter { $0.gap != nil }.map { path in
            var longer = path
            longer.segments += ranges.filter { $0.after > path.lastEntry }.flatMap(\.segments)
            return longer
        }
        var alone = RecoveryPath(clusterID: current ?? "")
        alone.segments = ranges.last?.segments ?? []
        let rest = [alone, RecoveryPath(clusterID: current ?? "")]
        // An earlier timeline is an answer only to a target that lies in it.
        return own.isEmpty && !paths.isEmpty && target != .latest ? paths + rest : bridged + own + rest
    }

    private func request(along path: RecoveryPath, to target: RestoreTarget) throws(RecoveryError) -> RestoreRequest {
        var request = self.request
        let catalog = self.reader.catalog
        if case .beforeDelete = request.target {} else { request.target = target }
        if let current = self.source.currentClusterID, path.clusterID != current { request.sources = [] }
        var chosen = ChosenBackups(path: path, notes: self.notes(along: path))
        if case .revision = target { chosen.path.gap = nil }
        if case .beforeDelete = target { chosen.path.gap = nil }
        chosen.lastKnownEntry = catalog[path.clusterID]?.lastKnownEntry ?? 0
        chosen.acceptsGap =
            request.allowsDamagedLog || self.source.skipsDamagedSnapshots && path.gap?.cause == .damagedSnapshot
        if target == .latest, !self.source.replaysArchive, let note = self.unreplayed(after: path) { chosen.losses = [note] }
        if let notice = TimelineChoice(catalog).notice(restoring: path.clusterID) {
            if notice.isLoss, request.timeline == nil {
                chosen.losses.append(notice.text)
            } else {
                chosen.notes.append(notice.text)
            }
        }
        chosen.losses += self.distrusted.warnings(along: path, to: target)
        request.chosen = chosen
        if let release = path.snapshot?.labels.etcdVersion, !request.overridesRecordedRelease {
            request.sourceReleases.append(release)
        }
        // The new cluster continues above every revision of every timeline, also if an old one is restored.
        request.lastSeen = ([request.lastSeen] + catalog.timelines.map(\.highestRevision)).max() ?? 0
        return request
    }

    /// Says what the archive holds beyond a snapshot that is restored alone.
    private func unreplayed(after path: RecoveryPath) -> String? {
        guard let timeline = self.reader.catalog[path.clusterID],
            let range = timeline.ranges.last(where: { $0.last > max(path.lastEntry, $0.after) })
        else { return nil }
        let until = range.segments.compactMap { $0.times?.upperBound }.max().map { ", up to \($0)," } ?? ""
        return "the WAL archive has later entries\(until) that are not restored"
    }

    private func notes(along path: RecoveryPath) -> [String] {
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
                guard self.request.target == .latest, self.request.timeline == nil,
                    self.source.currentClusterID != path.clusterID
                else { continue }
                notes += timelines[(place + 1)...].filter(\.snapshots.isEmpty).map {
                    "the later cluster \($0.clusterID) has no usable snapshot, so what was written to it is lost"
                }
            } else {
                notes += timeline.snapshots.filter { !$0.hasManifest }.map(Self.leftOut)
                notes += self.sameRevision(in: timeline).map { [$0] } ?? []
            }
        }
        return notes
    }

    /// Warns that a timeline besides the chosen one has the target revision, as after an owner's restore without a bump.
    private func sameRevision(in timeline: Timeline) -> String? {
        guard case .revision(let revision) = self.request.target, let first = timeline.snapshots.first,
            first.labels.externalClusterID != nil, first.lastEntry <= revision, revision <= timeline.lastKnownEntry
        else { return nil }
        let end = timeline.windows.last?.upperBound ?? (timeline.snapshots.last ?? first).labels.takenAt
        return "the timeline from \(first.labels.takenAt) to \(end) also has a revision \(revision), whose data differs if the "
            + "cluster was restored in between. To restore from that timeline, add --timeline \(timeline.clusterID)"
    }

    /// Why the catalog has no path to a target.
    private func nothing(reaches target: RestoreTarget) -> RecoveryError {
        if let error = self.reader.firstError { return error }
        if let unreadable = self.reader.unreadableRoots.first { return RecoveryError(unreadable) }
        let chosen = self.request.timeline
        let timelines = self.reader.catalog.timelines.filter { chosen ?? $0.clusterID == $0.clusterID }
        let snapshots = self.reader.catalog.usableSnapshots.filter { chosen ?? $0.labels.clusterID == $0.labels.clusterID }
        guard let oldest = snapshots.first else {
            let damaged = self.reader.results.damagedSnapshots.min { $0.key < $1.key }.map { "; \($0.key): \($0.value)" } ?? ""
            return RecoveryError(.notFound, "", "there is no usable snapshot to restore from\(damaged)")
        }
        if case .revision(let revision) = target {
            let lowest = snapshots.map { max($0.contents.compactRevision, 1) }.min() ?? 1
            return RecoveryError(
                .unreachable, "", "revision \(revision) was compacted: the oldest restorable revision is \(lowest)")
        }
        let windows = timelines.flatMap(\.windows).map { "\($0.lowerBound.rfc3339) to \($0.upperBound)" }
        let offered =
            windows.isEmpty
            ? "the oldest snapshot is from \(oldest.labels.takenAt)"
            : "the recovery window is \(windows.joined(separator: ", and "))"
        return RecoveryError(.unreachable, "", "no backup can restore \(target); \(offered)")
    }
}

extension RecoveryPath {
    /// Identifies the path while verification changes what is known of its segments.
    fileprivate var base: String { self.snapshot?.uri ?? self.clusterID }

    fileprivate func starts(by time: Timestamp) -> Bool { self.snapshotTime.map { $0 <= time } ?? true }
}

/// The backups that the catalog chose for a request.
struct ChosenBackups: Sendable, Hashable {
    var path: RecoveryPath
    /// For the report: a sentence each.
    var notes: [String] = []
    var losses: [String] = []
    /// See ``Timeline/lastKnownEntry``.
    var lastKnownEntry: UInt64 = 0
    /// Whether the restore may end at the path's gap.
    var acceptsGap = false
    /// Why a better path was not taken. The restore must then reach ``lastKnownEntry`` without it.
    var missingIdentity: RecoveryError?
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

    /// Refuses a restore that would end at a gap.
    init(_ gap: Timeline.Gap) {
        self.init(
            .damaged, "",
            "\(gap.message). To restore everything before that, and lose what follows, add --allow-damaged-log "
                + "(in a spec: allowDamagedLog: true)")
    }
}
