internal import Backups
internal import ClusterState
internal import Domain
internal import Platform
internal import Recovery
internal import Runtimes

extension LiveExecutor {
    typealias Report = @Sendable (ActionProgress) -> Void

    /// Restores a target on a copy, beside the members' data, and keeps the result if a restore is to begin with it.
    /// - Throws: Only errors that may pass, such as an unavailable store, and none for a preview.
    func resolve(_ question: TargetQuery, _ places: ClusterPaths, _ report: @escaping Report) async throws -> TargetResolution {
        let (disk, name) = (self.backupDisk(for: places, progress: Self.decoding(report)), "\(self.clock.now().nanoseconds).db")
        let staged = StagedData(places.cluster, disk: disk)
        do {
            let (database, built) = try await self.build(question, places, staged, disk, report)
            var resolved = built
            try await self.addLostTimelines(to: &resolved, question, places, disk)
            // A job that was cancelled must not replace what a later one has staged.
            try Task.checkCancellation()
            try await blocking {
                defer { try? staged.removeWork() }
                let file = try disk.open(database, .readWrite)
                let size = try file.size()
                guard question.stagesData else {
                    guard question.isReusable, staged.canKeepPreview(of: size) else { return }
                    return self.previews.keep(.init(question: question, resolved: built, file: file), of: places.cluster.uid)
                }
                // The first member's data is a copy of it, which is made when the old members are stopped already.
                try staged.requireSpace(for: size)
                try staged.keep(database, as: name)
            }
            if question.stagesData { resolved.staged = name }
            return .restorable(resolved)
        } catch {
            try? await blocking { try staged.removeWork() }
            // A backup of the cluster's own store that cannot be read now may be readable at the next attempt.
            let isUnreadable = question.from == nil && (error as? RecoveryError)?.code == .disk
            if question.stagesData, isStoreAway(error) || isUnreadable { throw error }
            return .refused("\(error)")
        }
    }

    /// Builds the database in the work directory, or takes the one that the preview of this restore built. Cancelling the task
    /// ends the replay, which frees its disk space.
    private func build(
        _ question: TargetQuery, _ places: ClusterPaths, _ staged: StagedData, _ disk: any Disk, _ report: @escaping Report
    ) async throws -> (database: String, resolved: ResolvedTarget) {
        let cancellation = Cancellation()
        return try await withTaskCancellationHandler {
            try await blocking {
                try? staged.removeAbandonedWork()
                // Another preview may need the downloads again. A restore needs their space for the first member's data.
                let downloads = question.stagesData ? self.disk as? BackupDisk : nil
                defer { downloads?.discardDownloads() }
                // Any other preview is dropped, because this build needs the space.
                if let preview = self.previews.take(of: places.cluster.uid), preview.answers(question) {
                    downloads?.discardDownloads()
                    return (try staged.move(preview.file, progress: Self.progress(report)), preview.resolved)
                }
                let builder = RestoreBuilder(
                    places: places, staged: staged, disk: disk, progress: Self.progress(report), cancellation: cancellation)
                // An encoded snapshot is decoded into a file of its own first.
                try staged.requireSpace(for: question.snapshots.last.map { $0.sizeBytes * ($0.stored == nil ? 1 : 2) } ?? 0)
                let (database, resolved) = try builder.build(question)
                return (database.path, resolved)
            }
        } onCancel: {
            cancellation.cancel()
        }
    }

    /// Writes the data of the restored cluster's first member: the staged database, as the first state of a new cluster.
    func restore(
        _ member: String, _ uri: String?, _ options: RestoreOptions, _ places: ClusterPaths, _ report: @escaping Report
    ) async throws {
        // The old members are stopped, and this is the data of their successor.
        let disk = self.backupDisk(for: places, reserve: .disabled, progress: Self.decoding(report))
        let origin = DataOrigin(source: uri ?? RestoreOptions.leftovers, token: options.token)
        guard let wish = try await self.runtime.needsData(member, of: places.cluster, from: origin) else { return }
        let data = try await blocking {
            let staged = StagedData(places.cluster, disk: disk)
            try? staged.removeAbandonedWork()
            let builder = RestoreBuilder(places: places, staged: staged, disk: disk, progress: Self.progress(report))
            var options = options
            let database = try staged.path(of: options.staged) ?? Self.rebuild(uri, &options, builder)
            let only = NewCluster.Member(name: member, peerURLs: [wish.place.peerURL])
            var request = RestoreRequest(
                from: [database], to: wish.directory, cluster: NewCluster(name: member, members: [only], token: options.token))
            request.lastSeen = options.lastSeen
            request.release = EtcdLevel(validating: places.cluster.engine.version)
            let data: RestoredData
            do {
                data = try Self.finish(request, options, builder)
            } catch let error as RecoveryError where error.code == .damaged {
                // The next attempt builds it again.
                try staged.removeAll()
                throw error
            }
            // The member's place keeps the report, not a file beside the directory.
            try? disk.remove("\(wish.directory).report.json")
            return data
        }
        try Task.checkCancellation()
        try await self.runtime.fill(member, of: places.cluster, from: origin, with: wish.directory, report: data)
        try? await self.discardStagedData(places)
    }

    func discardStagedData(_ places: ClusterPaths) async throws {
        let disk = self.disk
        try await blocking {
            self.previews.take(of: places.cluster.uid)
            try StagedData(places.cluster, disk: disk).removeAll()
        }
    }

    /// Makes the data directory. Members of a lost cluster ran until after the database was staged, so their data is read once
    /// more. If that fails, the staged database is restored alone: it has everything that the plan promised.
    private static func finish(
        _ request: RestoreRequest, _ options: RestoreOptions, _ builder: RestoreBuilder
    ) throws -> RestoredData {
        var notes: [String] = []
        var survivors: [String] = []
        var result: RestoreReport?
        if let lost = options.lostCluster, options.target == .latest {
            do {
                survivors = try builder.survivors(lost.survivors.map { "\($0)/data" }, of: lost.id)
                var all = request
                all.sources += survivors
                if !survivors.isEmpty { result = try Restore.run(all, disk: builder.disk, progress: builder.progress) }
            } catch {
                notes = ["the members' data could not be read again after they were stopped: \(error)"]
            }
        }
        let report = try result ?? Restore.run(request, disk: builder.disk, progress: builder.progress)
        if report.revision > options.revision {
            notes.append("revisions after \(options.revision) were found in the members' data after they were stopped")
        }
        // The plan names the members' data by the paths that it had before it was moved aside.
        let sources = survivors.map { "\($0): the current location of a surviving member's data" } + options.sources + notes
        return RestoredData(revision: report.revision, startRevision: report.startRevision, sources: sources)
    }

    /// Builds the database again, where the staged one is gone or an earlier version began the restore.
    /// - Returns: Its path.
    private static func rebuild(_ uri: String?, _ options: inout RestoreOptions, _ builder: RestoreBuilder) throws -> String {
        do {
            let (database, resolved) = try builder.build(try options.question(uri, builder.disk))
            if let expected = options.sha256, let found = resolved.snapshot, options.from == nil, found.sha256 != expected {
                throw RecoveryError(
                    .damaged, found.uri, "its image has SHA-256 \(found.sha256), not \(expected) as in the plan")
            }
            guard resolved.revision >= options.revision else {
                throw RecoveryError(
                    .unreachable, "",
                    "the sources now end at revision \(resolved.revision), not at \(options.revision) as planned")
            }
            (options.revision, options.sources) = (resolved.revision, resolved.sources)
            options.lastSeen = max(options.lastSeen, resolved.highestRevision)
            return database.path
        } catch let error as RecoveryError where error.code != .disk {
            throw ActionError(action: "Restore", reason: ActionError.unrestorable, message: error.description)
        }
    }

    static func decoding(_ report: @escaping Report) -> DecodingDisk.Progress {
        { report(ActionProgress(phase: RecoveryProgress.Step.decoding.rawValue, done: $1, total: $2)) }
    }

    static func progress(_ report: @escaping Report) -> ProgressReport {
        { report(ActionProgress($0)) }
    }
}

extension RestoreOptions {
    /// The question that leads to the same data, now that the members' data is moved aside.
    fileprivate func question(_ uri: String?, _ disk: any Disk) throws -> TargetQuery {
        let clusterID = self.lostCluster?.id ?? self.snapshotClusterID
        var question = TargetQuery(asker: "", target: self.target, snapshots: [], clusterID: clusterID, from: self.from)
        if let uri, self.from == nil {
            let manifest = try SnapshotManifest.beside(try SnapshotLocation.parse(uri).path, disk: disk)
            if let manifest { question.snapshots = [manifest] } else { question.from = uri }
        }
        if uri != nil, !self.snapshotClusterID.isEmpty, let from = self.from,
            try BackupSource.isStore(try SnapshotLocation.parse(from).path, disk: disk)
        {
            question.timeline = self.snapshotClusterID
        }
        question.includesLaterWrites = self.lostCluster != nil
        question.survivors = self.lostCluster?.survivors.map { "\($0)/data" } ?? []
        question.aside = self.aside
        question.allowsDamagedLog = self.allowsDamagedLog
        return question
    }
}
