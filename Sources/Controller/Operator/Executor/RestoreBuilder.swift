internal import Backups
internal import ClusterState
internal import Domain
internal import Platform
internal import Recovery
internal import Runtimes
internal import WALArchive

/// Builds the database that a ``TargetQuery`` asks for, in the work directory of ``StagedData``. Previews and restores use
/// the same code, so a plan and its result agree. Every call blocks, and changes no source.
struct RestoreBuilder {
    let places: ClusterPaths
    let staged: StagedData
    let disk: any Disk
    let progress: ProgressReport?
    var cancellation: Cancellation?

    /// A request, and what describes its source if the catalog does not.
    private struct Sources {
        var request: RestoreRequest
        /// A data directory or kine's table that was named.
        var named: String?
        /// What to add to the report if backups next to the named snapshot are left out.
        var remedy = ""
    }

    func build(_ question: TargetQuery) throws -> (database: DatabaseFile, resolved: ResolvedTarget) {
        var sources = try self.sources(of: question)
        sources.request.allowsDamagedLog = question.allowsDamagedLog
        sources.request.timeline = question.timeline
        sources.request.sourceReleases = question.releases
        sources.request.cancellation = self.cancellation
        let (database, report) = try self.materialize(sources.request)
        let meaning =
            report.time == nil ? report.meaning.map { ": \($0)" } ?? "" : ", the last one known to be before that time"
        var resolved = ResolvedTarget(
            revision: report.revision, snapshot: try report.snapshot ?? sources.named.map { try self.manifest(of: $0, report) },
            meaning: "revision \(report.revision)\(meaning)")
        resolved.writtenBy = report.writtenBy
        resolved.highestRevision = report.highestRevision
        resolved.clusterID = report.clusterOfBackups ?? ""
        resolved.timing = report.time?.sentences ?? []
        resolved.sources = report.restored.sources
        resolved.omitted = report.omitted.map { $0 + sources.remedy }
        resolved.usesSurvivors =
            question.aside.isEmpty && report.parts.contains { part in question.survivors.contains(where: part.file.hasPrefix) }
        resolved.isAuthEnabled = report.isAuthEnabled
        resolved.sizeBytes = report.databaseBytes
        return (database, resolved)
    }

    /// A member whose database is damaged may still have a sound log, so the restore is tried again with that alone.
    private func materialize(_ request: RestoreRequest) throws(RecoveryError) -> (file: DatabaseFile, report: RestoreReport) {
        do throws(RecoveryError) {
            return try Restore.materialize(request, disk: self.disk, progress: self.progress)
        } catch {
            guard error.code == .damaged, request.backups != nil || request.sources.count > 1,
                let place = request.sources.firstIndex(where: { error.file.hasPrefix("\($0)/member/snap/") })
            else { throw error }
            var request = request
            request.sources[place] += "/member/wal"
            var result = try self.materialize(request)
            result.report.notes.append("\(error); only that member's WAL is used")
            return result
        }
    }

    private func sources(of question: TargetQuery) throws -> Sources {
        var request = RestoreRequest(from: [], to: self.staged.workDirectory, target: question.target)
        guard question.aside.isEmpty else {
            request.sources = try self.ofOneCluster(question.aside.map { "\($0)/data" } + question.survivors)
            return Sources(request: request)
        }
        if let from = question.from { return try self.sources(named: try SnapshotLocation.parse(from).path, request) }
        request.sources = try self.survivors(question.survivors, of: question.clusterID)
        var backups = self.places.backupSource(question.snapshots, current: question.clusterID)
        if question.clusterID.isEmpty, let survivor = request.sources.first {
            backups = self.places.backupSource(question.snapshots, current: LogIdentity.clusterID(ofData: survivor, self.disk))
        }
        backups.results.damagedSnapshots = question.damagedSnapshots
        backups.replaysArchive = question.includesLaterWrites || question.replaysArchive
        // Nobody sees a plan of the restore that creates a cluster from its latest backup.
        backups.skipsDamagedSnapshots = !question.asker.isEmpty || !question.includesLaterWrites || !question.survivors.isEmpty
        request.backups = backups
        return Sources(
            request: request,
            remedy: backups.replaysArchive ? "" : Self.remedy(request, "--to-end (target: {endOfArchive: true})"))
    }

    private static func remedy(_ request: RestoreRequest, _ advice: String) -> String {
        request.target == .latest ? "; to restore everything that was backed up, use \(advice)" : ""
    }

    private func sources(named path: String, _ request: RestoreRequest) throws -> Sources {
        var request = request
        if var store = try BackupSource(store: path, disk: self.disk) {
            if store.clusterNames.contains(self.places.cluster.name) { store.select(cluster: self.places.cluster.name) }
            if path == self.places.backups.path { store.archiveRoots = self.places.archiveRoots }
            request.backups = store
            return Sources(request: request)
        }
        if let manifest = try SnapshotManifest.beside(path, disk: self.disk) {
            let store = String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
            var backups = self.places.backupSource([manifest], current: nil)
            if !backups.archiveRoots.contains("\(store)/archive") { backups.archiveRoots.insert("\(store)/archive", at: 0) }
            backups.replaysArchive = false
            request.backups = backups
            return Sources(request: request, remedy: Self.remedy(request, "the whole store, \(store)"))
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
        request.sources = [data]
        // Only the archive has the time marks of a member's log.
        if isDirectory, request.target != .latest, let id = LogIdentity.clusterID(ofData: data, self.disk) {
            request.backups = self.places.backupSource([], current: id)
        }
        return Sources(request: request, named: data)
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

extension ClusterPaths {
    /// Where the cluster's WAL archives are read. If there is a spool, it has the newest entries.
    var archiveRoots: [String] { self.spool == self.archives ? [self.archives] : [self.archives, self.spool] }

    /// Snapshots with the archives of their clusters. A store may be shared, so other archives are not read.
    /// - Parameter current: The id of the cluster that runs or was lost; nil or empty if there is none.
    func backupSource(_ snapshots: [SnapshotManifest], current: String?) -> BackupSource {
        var source = BackupSource(snapshots: snapshots, archiveRoots: self.archiveRoots)
        source.currentClusterID = current?.isEmpty == false ? current : nil
        source.clusterIDs = Set(snapshots.map(\.labels.clusterID) + [source.currentClusterID].compactMap(\.self))
        return source
    }
}
