internal import Backups
internal import ClusterState
internal import Platform
internal import Recovery
internal import Resources
internal import Runtimes
internal import WALArchive

/// Builds the database that a ``TargetQuery`` asks for, in the work directory of ``StagedData``. Previews and restores use
/// the same code, so a plan and its result agree. Every call blocks, and changes no source.
struct RestoreBuilder {
    let places: ClusterPaths
    let staged: StagedData
    let disk: any Disk
    let progress: ProgressReport?
    /// Without a base or a replica, which depend on the query.
    var context = ReadContext()
    /// Why the cluster's first backup store is left out; nil if it is read.
    var storeOutage: String?

    /// The sources of a query, and what describes them if the catalog does not.
    private struct Sources {
        var all: [HistorySource]
        /// A data directory or kine's table that was named.
        var named: String?
        /// What to add to the report if backups next to the named snapshot are left out.
        var remedy = ""
        /// Whether the planner chooses the snapshot. The warm replica never stands in for one that was named.
        var isWholeStore = false
        var skipped: [SkippedSurvivor] = []
    }

    /// A complete database that has not been kept under its next name yet.
    struct Built {
        /// Nil if only an outline was built, which has no keys. The approval takes the replica instead.
        var database: String?
        var resolved: ResolvedTarget
        var survivors: SurvivorLogs
        /// Whether it is the result of the preview, for which nothing was read again.
        var isAsPreviewed = false
        /// The last entry that is known to have been committed; 0 for the result of the preview.
        var committedEntry: UInt64 = 0

        func requireDatabase() throws(RecoveryError) -> String {
            guard let database else { throw RecoveryError(.refused, "", "only a preview was built, which has no data") }
            return database
        }
    }

    /// The database of the approved preview, with the writes that have arrived since if the query asks for them.
    /// - Returns: Nil if the query has no such database.
    func continuePreview(of question: TargetQuery) throws -> Built? {
        guard var preview = question.reusablePreview, let kept = preview.kept, let path = try self.staged.path(of: kept.name)
        else { return nil }
        // A store that is back may have more.
        if preview.skippedStore != nil, self.storeOutage == nil { return nil }
        preview.kept = nil
        preview.isSnapshotRead = false
        let isCurrent =
            question.target != .latest
            || kept.lastSeen.revision == question.lastSeen.revision
                && kept.lastSeen.archivedIndex == question.lastSeen.archivedIndex
                && kept.survivors.matches(self.fingerprints(of: question.survivors))
        if isCurrent { return Built(database: path, resolved: preview, survivors: kept.survivors, isAsPreviewed: true) }
        guard question.isOpenEnded else { return nil }
        // A replay that fails leaves the file with later entries, so it must lose the name that the plan refers to.
        let base = try BuiltDatabase(path: path, timeline: preview.clusterID)
            .keep(at: "\(self.staged.workDirectory).preview", disk: self.disk)
        var built = try self.build(question, from: base)
        guard !built.resolved.isSnapshotRead else { return built }
        let added = built.resolved.sources.filter { !$0.hasPrefix(base.path) && !preview.sources.contains($0) }
        built.resolved.sources = preview.sources + added
        built.resolved.usesSurvivors = built.resolved.usesSurvivors || preview.usesSurvivors
        built.resolved.usesReplica = preview.usesReplica
        if preview.replayed == nil { built.resolved.replayed = nil }
        return built
    }

    /// - Parameter base: Is used instead of a snapshot, if it is on the path to the target.
    func build(_ question: TargetQuery, from base: BuiltDatabase? = nil) throws -> Built {
        if base == nil, let built = try self.buildFromReplicaAlone(question) { return built }
        if let storeOutage, question.from == nil { return try self.build(question, from: base, despite: storeOutage) }
        return try self.replay(question, from: base)
    }

    /// Whether the members use the key index of a build. etcd cannot.
    var startsFromIndex: Bool { self.places.cluster.engine.type == .native }

    /// Has the engine build the query's target from its sources.
    func replay(_ question: TargetQuery, from base: BuiltDatabase?, mayUseReplica: Bool = true) throws -> Built {
        // Taken first, so that a write during the build counts as a change.
        let fingerprints = self.fingerprints(of: question.survivors)
        let sources = try self.sources(of: question)
        var context = self.context
        context.base = base
        context.indexCachePath = self.staged.indexCache
        context.savesIndex = self.startsFromIndex || question.isOpenEnded
        if base == nil, mayUseReplica, sources.isWholeStore {
            context.replicaDirectory = self.places.replicaDirectory
            context.previewedEnd = question.previewedEnd
        } else {
            context.replicaHandover?.close()
        }
        var request = RestoreRequest(HistoryInput(sources: sources.all), to: self.staged.workDirectory, target: question.target)
        request.options = question.options
        request.sourceReleases = question.releases
        request.requiresDatabase = question.wasAdopted || sources.named != nil
        let (database, original) = try Restore.materialize(request, context: context, disk: self.disk, progress: self.progress)
        {
            database throws(RecoveryError) in try self.compare(database, withHandoverIn: question)
        }
        let skipped = sources.skipped + original.skippedSurvivors
        // The error may pass, and the survivor may have the rest.
        if let skipped = skipped.first, original.revision < question.plannedRevision ?? 0 {
            throw RecoveryError(.disk, skipped.path, skipped.cause)
        }
        let usesReplica = original.usesBuiltDatabase && base == nil
        var report = original
        // The plan names the replica, and not its temporary copy.
        if usesReplica, !report.parts.isEmpty { report.parts[0].file = self.places.replicaDirectory }
        let meaning =
            report.time == nil ? report.meaning.map { ": \($0)" } ?? "" : ", the last one known to be before that time"
        var resolved = ResolvedTarget(
            revision: report.revision, snapshot: try report.snapshot ?? sources.named.map { try self.manifest(of: $0, report) },
            meaning: "revision \(report.revision)\(meaning)")
        resolved.writtenBy = report.writtenBy
        resolved.highestRevision = report.highestRevision
        resolved.lastEntry = report.index
        resolved.replayed = report.replayed
        resolved.clusterID = report.clusterOfBackups ?? ""
        resolved.timing = report.time?.sentences ?? []
        resolved.sources = report.restored.sources
        resolved.omitted = report.omitted.map { $0 + sources.remedy } + sources.skipped.map(\.note)
        resolved.usesSurvivors =
            question.aside.isEmpty && report.parts.contains { part in question.survivors.contains(where: part.file.hasPrefix) }
        resolved.isAuthEnabled = report.isAuthEnabled
        resolved.sizeBytes = report.databaseBytes
        resolved.usesReplica = usesReplica
        resolved.isSnapshotRead = !report.usesBuiltDatabase
        let survivors = SurvivorLogs(
            fingerprints: skipped.isEmpty ? fingerprints : nil, hasMajority: report.hasMajority)
        return Built(
            database: report.isOutline ? nil : database.path, resolved: resolved, survivors: survivors,
            committedEntry: report.committedIndex)
    }

    private func compare(_ database: DatabaseFile, withHandoverIn question: TargetQuery) throws(RecoveryError) {
        guard let hash = question.sourceHash,
            let found = try KeyHash.ofLiveKeys(database.path, at: hash.revision, disk: self.disk),
            found.compactRevision == hash.compactRevision, found.hash != hash.hash
        else { return }
        throw RecoveryError(
            .damaged, question.from ?? "",
            "its keys at revision \(hash.revision) differ from those that the source has handed over. Wake the source, take a "
                + "snapshot, and hibernate it again. If the source is lost, --fenced promotes this data without the comparison")
    }

    /// See ``SurvivorLogs/fingerprints``.
    func fingerprints(of directories: [String]) -> [String]? {
        var all: [String] = []
        for log in directories.map({ "\($0)/member/wal" }) {
            guard let names = try? self.disk.list(log) else { return nil }
            var segments = ""
            for name in names where name.hasSuffix(".wal") {
                // Segments are preallocated, so only their times change. A write within the same tick of the file system's
                // clock would be hidden, so a time that is coarse or recent shows nothing.
                guard let file = try? self.disk.stat("\(log)/\(name)"),
                    !file.modified.nanoseconds.isMultiple(of: 1_000_000_000),
                    SystemClock().now() - file.modified > .milliseconds(100)
                else { return nil }
                segments += "\(name) \(file.size) \(file.modified.nanoseconds);"
            }
            all.append(segments)
        }
        return all.sorted()
    }

    private func sources(of question: TargetQuery) throws -> Sources {
        guard question.aside.isEmpty else {
            let members = try self.ofOneCluster(question.aside.map { "\($0)/data" } + question.survivors)
            return Sources(all: members.map { .survivor($0, isRequired: true) })
        }
        if let from = question.from { return try self.sources(named: try SnapshotLocation.parse(from).path, question.target) }
        var skipped: [SkippedSurvivor] = []
        let isRequired = question.requiresSurvivors
        let survivors = try self.survivors(question.survivors, of: question.clusterID, areRequired: isRequired, &skipped)
        var backups = self.backupSource(question.snapshots, current: question.clusterID)
        if question.clusterID.isEmpty, let survivor = survivors.first {
            backups = self.backupSource(question.snapshots, current: LogIdentity.clusterID(ofData: survivor, self.disk))
        }
        backups.results.damagedSnapshots = question.damagedSnapshots
        backups.replaysArchive = question.includesLaterWrites || question.replaysArchive
        // Nobody sees a plan of the restore that creates a cluster from its latest backup.
        backups.skipsDamagedSnapshots = !question.asker.isEmpty || !question.includesLaterWrites || !question.survivors.isEmpty
        return Sources(
            all: survivors.map { .survivor($0, isRequired: isRequired) } + [.backups(backups)],
            remedy: backups.replaysArchive ? "" : Self.remedy(question.target, "--to-end (target: {latest: true})"),
            isWholeStore: true, skipped: skipped)
    }

    private static func remedy(_ target: RestoreTarget, _ advice: String) -> String {
        target == .latest ? "; to restore everything that was backed up, use \(advice)" : ""
    }

    /// The cluster's backups at a path; nil if that is no backup store.
    func store(at path: String) throws -> BackupSource? {
        guard var store = try BackupSource(store: path, disk: self.disk) else { return nil }
        if store.clusterNames.contains(self.places.cluster.name) { store.select(cluster: self.places.cluster.name) }
        if path == self.places.backups.path { store.archiveRoots = self.places.archiveRoots }
        return store
    }

    private func sources(named path: String, _ target: RestoreTarget) throws -> Sources {
        if let store = try self.store(at: path) { return Sources(all: [.backups(store)], isWholeStore: true) }
        if ReplicaFiles(path, disk: self.disk).isReplica { return Sources(all: [.path(path)], named: path) }
        if let manifest = try SnapshotManifest.beside(path, disk: self.disk) {
            let store = String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
            var backups = self.backupSource([manifest], current: nil)
            if !backups.archiveRoots.contains("\(store)/archive") { backups.archiveRoots.insert("\(store)/archive", at: 0) }
            backups.replaysArchive = false
            return Sources(all: [.backups(backups)], remedy: Self.remedy(target, "the whole store, \(store)"))
        }
        // What was moved aside is a member's whole directory: its data is in a directory of its own there.
        let isDirectory = try self.disk.stat(path)?.isDirectory == true
        let data = try isDirectory && self.disk.stat("\(path)/data/member") != nil ? "\(path)/data" : path
        let cluster = self.places.cluster.dataDirectory
        if isDirectory, data.hasPrefix("\(cluster)/"), !data.hasPrefix("\(cluster)/removed/") {
            throw RecoveryError(
                .refused, path,
                "it is the cluster's own data, which a restore moves aside first; after quorum is lost, a restore "
                    + "without a source recovers the members' data")
        }
        var sources = Sources(all: [isDirectory ? .survivor(data, isRequired: true) : .path(data)], named: data)
        // Only the archive has the time marks of a member's log.
        if isDirectory, target != .latest, let id = LogIdentity.clusterID(ofData: data, self.disk) {
            sources.all.append(.backups(self.backupSource([], current: id)))
        }
        return sources
    }

    /// What a manifest would say of a source that has none.
    private func manifest(of path: String, _ report: RestoreReport) throws -> SnapshotManifest {
        let own = try self.disk.stat(path)
        let isDirectory = own?.isDirectory == true
        let file = try isDirectory ? self.disk.stat("\(path)/member/snap/db") ?? own : own
        let labels = SnapshotLabels(
            cluster: "", clusterID: isDirectory ? LogIdentity.clusterID(ofData: path, self.disk) ?? "" : "", member: "",
            takenAt: file?.modified ?? Timestamp(seconds: 0))
        let contents = SnapshotContents(
            revision: report.revision, compactRevision: report.compactRevision, raftIndex: report.index, raftTerm: report.term,
            keys: 0, rows: 0, members: [], isAuthEnabled: report.isAuthEnabled)
        let size = try isDirectory ? file?.size ?? 0 : self.disk.decodedSize(of: path)
        let isSnapshot = !isDirectory && SavedSnapshot.imageSize(ofFile: size) != nil
        let named = isDirectory && path.hasSuffix("/data") ? String(path.dropLast("/data".count)) : path
        let isPlace = try named != path && self.disk.stat("\(named)/place.json") != nil
        return SnapshotManifest(
            name: String((isPlace ? named : path).split(separator: "/").last ?? ""),
            uri: SnapshotLocation(path: isPlace ? named : path).uri, labels: labels, sizeBytes: size,
            sha256: isSnapshot ? try SavedSnapshot.verify(path, self.disk).sha256 : "", contents: contents, previous: "")
    }

    /// The data directories that have a log of a cluster. Members of an earlier cluster may have come back with their hosts.
    /// - Parameter clusterID: Empty for any.
    func survivors(_ directories: [String], of clusterID: String) throws -> [String] {
        try directories.filter { path in
            guard try self.disk.stat("\(path)/member/wal") != nil else { return false }
            return clusterID.isEmpty || LogIdentity.clusterID(ofData: path, self.disk) == clusterID
        }
    }

    /// The same, without those that give an I/O error unless they are required. One whose WAL names no cluster is always left out.
    func survivors(
        _ directories: [String], of clusterID: String, areRequired: Bool, _ skipped: inout [SkippedSurvivor]
    ) throws -> [String] {
        var found: [String] = []
        for path in directories {
            do {
                if try !self.survivors([path], of: clusterID).isEmpty {
                    found.append(path)
                } else if try self.disk.stat("\(path)/member/wal") != nil, LogIdentity.clusterID(ofData: path, self.disk) == nil
                {
                    skipped.append(SkippedSurvivor(path: path, cause: "its WAL has no readable header"))
                }
            } catch {
                if areRequired { throw error }
                skipped.append(SkippedSurvivor(path: path, cause: "\(error)"))
            }
        }
        return found
    }

    /// Of data directories, those of the cluster that has the most.
    private func ofOneCluster(_ directories: [String]) throws -> [String] {
        let clusters = Dictionary(grouping: try self.survivors(directories, of: "")) {
            LogIdentity.clusterID(ofData: $0, self.disk) ?? ""
        }
        guard let limit = clusters.max(by: { ($0.value.count, $1.key) < ($1.value.count, $0.key) }) else {
            throw RecoveryError(.notFound, "", "there is no longer any member data in \(directories.joined(separator: ", "))")
        }
        return limit.value
    }
}

extension TargetQuery {
    /// An I/O error may pass, so a survivor is left out only if a plan shows that. An approval never restores less than its plan.
    fileprivate var requiresSurvivors: Bool { self.stagesData && self.plannedRevision == nil }

    /// Where the preview ended, if this approves its revision.
    fileprivate var previewedEnd: PreviewedEnd? {
        guard let preview = self.preview, self.plannedRevision == preview.revision, self.target == .revision(preview.revision)
        else { return nil }
        return PreviewedEnd(timeline: preview.clusterID, entry: preview.lastEntry)
    }
}
