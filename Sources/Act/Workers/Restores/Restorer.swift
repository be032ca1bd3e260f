internal import Backups
package import ClusterState
internal import EtcdWire
internal import Platform
internal import Recovery
internal import Resources
package import Runtimes
internal import StateStore
internal import WALArchive

/// Builds the database for a restore or its preview, and makes it the first member's data.
package struct Restorer: Sendable {
    let runtime: any Runtime
    let stores: StoreAccess
    let replica: ReplicaWorker

    package init(runtime: any Runtime, stores: StoreAccess, replica: ReplicaWorker) {
        self.runtime = runtime
        self.stores = stores
        self.replica = replica
    }

    /// Restores a target beside the members' data, and keeps the result for the approval or the restore. The preview of a point
    /// in the warm replica builds nothing that needs keeping.
    /// - Parameters:
    ///   - isServing: Whether the cluster has clients that this work could stall.
    ///   - memberIDs: Of the cluster's members.
    ///   - refusal: Why the source that the query names must not be read.
    /// - Throws: Only errors that may pass, such as an unavailable store, and none for a preview.
    package func resolve(
        _ question: TargetQuery, _ places: ClusterPaths, isServing: Bool = false, memberIDs: Set<UInt64> = [],
        refusal: SourceRefusal? = nil, _ report: @escaping ActionProgress.Report
    ) async throws -> TargetResolution {
        let resolution = try await self.attempt(question, places, isServing, memberIDs, refusal, report)
        guard case .storeUnavailable = resolution, await self.isStoreOnlySlow(for: question, places) else { return resolution }
        guard question.storeFallback?.isListed == true else { return .refused(Self.unlistedStore(places).description) }
        var patient = question
        patient.storeFallback = nil
        return try await self.attempt(patient, places, isServing, memberIDs, refusal, report)
    }

    private func attempt(
        _ question: TargetQuery, _ places: ClusterPaths, _ isServing: Bool, _ memberIDs: Set<UInt64>,
        _ refusal: SourceRefusal?, _ report: @escaping ActionProgress.Report
    ) async throws -> TargetResolution {
        let job = IOJob(!isServing ? .outage : question.stagesData ? .prompt : .background)
        let disk = self.stores.backupDisk(for: places, job: job, progress: ActionProgress.decoding(report))
        if question.keepsAllWrites, let obstacle = try await self.unreadableLogs(of: memberIDs, places, disk, report) {
            return .refused(obstacle)
        }
        let outage: String?
        do { outage = refusal == nil ? try await self.storeOutage(for: question, places) : nil } catch {
            return Self.resolution(after: error)
        }
        let name = "\(self.stores.clock.now().nanoseconds).db"
        let staged = StagedData(places.cluster, disk: disk)
        staged.beginWork()
        defer { staged.endWork() }
        // The replica's timeline ends with an approved restore, so its file need not be copied.
        let handover = ReplicaHandover(isLoan: !question.stagesData)
        if question.mayUseReplica { await self.replica.handOver(to: handover) }
        var hasTakenReplica = false
        defer {
            handover.close()
            self.replica.resume(after: handover, hasTaken: hasTakenReplica)
        }
        do {
            let built = try await withTaskCancellationHandler {
                try await self.build(question, places, staged, disk, handover, refusal, outage, report)
            } onCancel: {
                // An approved restore must be able to finish a change of the replica.
                if !question.stagesData { job.cancel() }
            }
            var resolved = built.resolved
            if !built.isAsPreviewed, outage == nil { try await self.addLostTimelines(to: &resolved, question, places, disk) }
            // A job that was cancelled must not replace what a later one has staged.
            try Task.checkCancellation()
            if question.stagesData {
                try await blocking { try staged.keep(try built.requireDatabase(), as: name, survivors: built.survivors) }
                resolved.staged = name
                hasTakenReplica = resolved.usesReplica && !question.keepsReplica && outage == nil
            } else {
                let kept = try await blocking {
                    defer { try? staged.removeWork() }
                    return try built.database.flatMap { try staged.keepPreview($0, as: name) }
                }
                resolved.kept = kept.map { KeptPreview(name: $0, answering: question, survivors: built.survivors) }
            }
            return .restorable(resolved)
        } catch {
            try? await blocking { try staged.removeWork() }
            // A backup of the cluster's own store that cannot be read now may be readable at the next attempt.
            let isUnreadable = question.from == nil && (error as? RecoveryError)?.code == .disk
            if question.stagesData, isStoreAway(error) || isUnreadable { throw error }
            return Self.resolution(after: error)
        }
    }

    private static func resolution(after error: any Error) -> TargetResolution {
        error is StoreUnavailableError ? .storeUnavailable("\(error)") : .refused("\(error)")
    }

    /// Why the last writes could not be read once the members have stopped; nil if a majority of their WALs is sound.
    ///
    /// It is found out while they still serve: a member does not read its own WAL until it starts, and then fails on damage.
    private func unreadableLogs(
        of memberIDs: Set<UInt64>, _ places: ClusterPaths, _ disk: any Disk, _ report: @escaping ActionProgress.Report
    ) async throws -> String? {
        guard !memberIDs.isEmpty else { return nil }
        var (sound, causes) = (Set<UInt64>(), "")
        for member in try await self.runtime.members(of: places.cluster) where member.data == .present && !member.isUnreachable
        {
            let directory = "\(member.place.dataDirectory)/member/wal"
            let log = try await blocking { RunningLog(directory, disk: disk, progress: ActionProgress.progress(report)) }
            switch log {
            case .sound(let id): if memberIDs.contains(id) { sound.insert(id) }
            case .unreadable(let cause): causes += "; \(member.place.name): \(cause)"
            }
            if sound.count * 2 > memberIDs.count { return nil }
        }
        return "the WALs of a majority of the members cannot be read, so their last writes would be lost\(causes). No member "
            + "was stopped. Fix that, or replace those members one at a time; or give a revision or a time, to accept the loss"
    }

    /// Builds the database in the work directory, or takes the one that the preview of this restore built. Cancelling the task
    /// ends the replay, which frees its disk space.
    private func build(
        _ question: TargetQuery, _ places: ClusterPaths, _ staged: StagedData, _ disk: any Disk, _ handover: ReplicaHandover,
        _ refusal: SourceRefusal?, _ storeOutage: String?, _ report: @escaping ActionProgress.Report
    ) async throws -> RestoreBuilder.Built {
        let cancellation = Cancellation()
        return try await withTaskCancellationHandler {
            try await blocking {
                try? staged.removeAbandonedWork()
                // Another preview may need the downloads again. A restore needs their space for the first member's data.
                let downloads = question.stagesData ? self.stores.disk as? BackupDisk : nil
                defer { downloads?.discardDownloads() }
                // Without the store the replica cannot be rebuilt, and may be the only copy of its data.
                let keepsReplica = question.keepsReplica || storeOutage != nil
                let use: ReplicaUse = !question.stagesData ? .outline : keepsReplica ? .copy : .take
                if use == .copy { handover.close() }
                let builder = RestoreBuilder(
                    places: places, staged: staged, disk: disk, progress: ActionProgress.progress(report),
                    context: ReadContext(replicaUse: use, replicaHandover: handover, cancellation: cancellation),
                    storeOutage: storeOutage)
                if let refusal { return try builder.build(question, despite: refusal) }
                if let built = try builder.continuePreview(of: question) { return built }
                // This build needs the space.
                try staged.removePreviews()
                // An encoded snapshot may be downloaded or decoded into a file of its own first. A replica needs no space. If
                // it lacks the target, the build still stops at the reserve.
                if storeOutage == nil, self.replica.progress?.status.revision ?? 0 == 0 {
                    let size = question.snapshots.last.map { $0.sizeBytes * ($0.stored == nil ? 1 : 2) }
                    try staged.requireSpace(for: size ?? 0)
                }
                return try builder.build(question)
            }
        } onCancel: {
            cancellation.cancel()
        }
    }

    /// Writes the data of the restored cluster's first member: the staged database, as the first state of a new cluster.
    /// - Parameters:
    ///   - key: The cluster's key in the state store.
    ///   - rootPassword: The one in the spec. The data may have one that this controller has never known.
    ///   - quota: The spec's, in bytes.
    package func restore(
        _ restoration: Restoration, of key: String, _ places: ClusterPaths, rootPassword: String?, quota: Int64,
        _ report: @escaping ActionProgress.Report
    ) async throws {
        // The old members are stopped, and this is the data of their successor.
        let disk = self.stores.backupDisk(
            for: places, reserve: .disabled, job: IOJob(.outage), progress: ActionProgress.decoding(report))
        let member = restoration.member
        let origin = DataOrigin(source: restoration.snapshot?.uri ?? Restoration.leftovers, token: restoration.token)
        guard let wish = try await self.runtime.needsData(member, of: places.cluster, from: origin) else { return }
        let (directory, data) = try await blocking { () -> (String, RestoredData) in
            let staged = StagedData(places.cluster, disk: disk)
            try? staged.removeAbandonedWork()
            let builder = RestoreBuilder(
                places: places, staged: staged, disk: disk, progress: ActionProgress.progress(report),
                storeOutage: restoration.skippedStore?.cause)
            let name = restoration.staged ?? "rebuilt-\(restoration.token).db"
            let database = InPlaceRestore(staged.location(of: name), disk: disk)
            var data: RestoredData
            do {
                data = try Self.complete(database, named: name, restoration, rootPassword: rootPassword, builder)
                let only = NewCluster.Member(name: member, peerURLs: [wish.place.peerURL])
                let cluster = NewCluster(name: member, members: [only], token: restoration.token)
                let (start, release) = (data.startRevision, EtcdLevel(validating: places.cluster.engine.version))
                if !builder.startsFromIndex { try disk.deleteTree(staged.indexCache) }
                try database.become(
                    cluster, startingAt: start > data.revision ? start : nil, release: release, rootPassword: rootPassword,
                    progress: builder.progress
                ) { size in
                    // It takes two passes over the data. They pay if the data is sent elsewhere, or would be nearly full.
                    places.cluster.runtime != .processes || quota < StorageSpec.leastQuota(forDatabaseOf: size)
                }
                data.origin = try staged.record(of: name).point.map {
                    TimelineOrigin(cluster, from: $0, startRevision: start, release: release)
                }
            } catch let error as RecoveryError where error.code != .disk {
                // The next attempt builds it again.
                try staged.removeAll()
                throw error
            }
            // The runtime takes the staged directory itself, so that it is still there after a transfer that failed.
            guard places.cluster.runtime == .processes, try !staged.canRename(to: wish.directory) else {
                return (database.directory, data)
            }
            try staged.copy(database.directory, to: wish.directory, progress: builder.progress)
            return (wish.directory, data)
        }
        try Task.checkCancellation()
        // Only before the member has its data: the archiver moves on as soon as it finds the new WAL.
        // A store that was left out may have other entries in their place, which must be found as later writes.
        if let point = data.origin?.parent, restoration.skippedStore == nil {
            let logs = restoration.movedAside.map { MemberWAL(dataDirectory: "\($0)/data", clientURL: "").directory }
            await self.stores.archives.append(RestoredEntries(through: point, in: logs), to: key)
        }
        try await self.runtime.fill(member, of: places.cluster, from: origin, with: directory, report: data)
        try? await blocking { try StagedData(places.cluster, disk: self.stores.disk).removeAll() }
    }

    package func discardStagedData(_ places: ClusterPaths) async throws {
        // A restore that has taken the replica, and then did not begin, leaves it to be rebuilt.
        if try await blocking({ try !StagedData(places.cluster, disk: self.stores.disk).names().isEmpty }) {
            self.replica.resume()
        }
        try await blocking { try StagedData(places.cluster, disk: self.stores.disk).removeAll() }
    }

    /// Gives the staged database its final content, and records the revision at which the new cluster starts.
    ///
    /// Members of a lost cluster ran until after the database was staged, so what their WALs have gained is applied. If that
    /// fails, the staged database is restored alone: it has everything that the plan promised. That does not hold for a cluster
    /// that served until then, so its restore fails instead.
    private static func complete(
        _ database: InPlaceRestore, named name: String, _ restoration: Restoration, rootPassword: String?,
        _ builder: RestoreBuilder
    ) throws -> RestoredData {
        let (staged, record) = (builder.staged, try builder.staged.record(of: name))
        if let result = record.result, try database.exists() { return result }
        var restoration = restoration
        var logs = record.survivors
        var notes: [String] = []
        var survivors: [String] = []
        let lost = restoration.target == .latest ? restoration.lostCluster : nil
        if let lost {
            do {
                let directories = restoration.movedAside.map { "\($0)/data" }
                var skipped: [SkippedSurvivor] = []
                survivors = try builder.survivors(directories, of: lost, areRequired: false, &skipped)
                if restoration.keepsAllWrites, survivors.isEmpty { throw Self.unreadLastWrites(skipped) }
                if logs?.matches(builder.fingerprints(of: survivors)) != true { logs = nil }
                if logs == nil, !survivors.isEmpty, let path = try staged.path(of: name) {
                    let input = HistoryInput(sources: survivors.map { .survivor($0, isRequired: false) })
                    var context = ReadContext(base: BuiltDatabase(path: path))
                    context.indexCachePath = staged.indexCache
                    context.savesIndex = builder.startsFromIndex
                    let (file, report) = try Restore.materialize(
                        RestoreRequest(input, to: staged.workDirectory), context: context, disk: builder.disk,
                        progress: builder.progress)
                    skipped += report.skippedSurvivors
                    let isSuperseded = try database.isSuperseded(by: report)
                    if restoration.keepsAllWrites, !isSuperseded {
                        try staged.removeWork()
                        throw Self.unreadLastWrites(skipped)
                    }
                    if isSuperseded {
                        try staged.keep(file.path, as: name, survivors: nil)
                        logs = SurvivorLogs(fingerprints: nil, hasMajority: report.hasMajority)
                    } else {
                        try staged.removeWork()
                    }
                    restoration.highestRevision = max(restoration.highestRevision, report.highestRevision)
                }
                survivors.removeAll { path in skipped.contains { $0.path == path } }
                notes = skipped.map(\.note)
            } catch {
                if restoration.keepsAllWrites { throw error }
                logs = nil
                notes = ["the members' data could not be read again after they were stopped: \(error)"]
            }
        }
        if try staged.path(of: name) == nil {
            try staged.removeAll()
            let built = try Self.rebuild(&restoration, builder)
            try staged.keep(try built.requireDatabase(), as: name, survivors: built.survivors)
            logs = built.survivors
        }
        // Only a majority is certain to have every acknowledged write.
        if restoration.keepsAllWrites, logs?.hasMajority != true { throw Self.unreadLastWrites([]) }
        var result = try database.revisions(
            lastSeen: max(restoration.lastSeen, restoration.highestRevision),
            hasMajority: lost != nil && logs?.hasMajority == true)
        if planted(.restoreStopsEarly) { result.revision = max(result.revision, restoration.revision) }
        if restoration.isLossless { result.startRevision = result.revision }
        if result.revision > restoration.revision {
            notes.append("revisions after \(restoration.revision) were found in the members' data after they were stopped")
        }
        // The plan names the members' data by the paths that it had before it was moved aside.
        result.sources =
            survivors.map { "\($0): the current location of a surviving member's data" } + restoration.sources + notes
        // Without it, the new cluster's writes can be restored only from its first snapshot on.
        let point = restoration.replayed.flatMap { try? database.point(of: $0, rootPassword: rootPassword) }
        try staged.write(StagedData.Record(result: result, point: point), of: name)
        return result
    }

    private static func unreadLastWrites(_ skipped: [SkippedSurvivor]) -> ActionError {
        let causes = skipped.map { "; \($0.path): \($0.cause)" }.joined()
        return ActionError(
            action: "Restore", reason: .lastWritesUnreadable,
            message: "the last acknowledged writes cannot be read from a majority of the old members\(causes)")
    }

    /// Builds the database again, where the staged one is gone or an earlier version began the restore.
    private static func rebuild(
        _ restoration: inout Restoration, _ builder: RestoreBuilder
    ) throws -> RestoreBuilder.Built {
        do {
            let uri = restoration.snapshot?.uri
            let isReplicaAlone = uri == SnapshotLocation(path: builder.places.replicaDirectory).uri
            var question = try restoration.question(isReplicaAlone ? nil : uri, builder.disk)
            if isReplicaAlone {
                question.clusterID = ""
                question.mayUseReplicaAlone = true
                question.sourceFailure = "as when the promotion was approved"
            }
            question.plannedRevision = restoration.revision
            let built = try builder.build(question)
            let resolved = built.resolved
            if let expected = restoration.snapshot?.sha256, let found = resolved.snapshot, restoration.from == nil,
                found.sha256 != expected
            {
                throw RecoveryError(
                    .damaged, found.uri, "its image has SHA-256 \(found.sha256), not \(expected) as in the plan")
            }
            guard resolved.revision >= restoration.revision else {
                throw RecoveryError(
                    .unreachable, "",
                    "the sources now end at revision \(resolved.revision), not at \(restoration.revision) as planned")
            }
            (restoration.revision, restoration.sources) = (resolved.revision, resolved.sources + resolved.omitted)
            restoration.highestRevision = max(restoration.highestRevision, resolved.highestRevision)
            restoration.replayed = resolved.replayed
            return built
        } catch let error as RecoveryError where error.code != .disk {
            throw ActionError(action: "Restore", reason: .unrestorable, message: error.description)
        } catch let error as StoreUnavailableError {
            throw ActionError(action: "Restore", reason: .unrestorable, message: error.description)
        }
    }
}

extension TargetQuery {
    /// False if the data is a preview's, was moved aside, or is the newest snapshot alone.
    fileprivate var mayUseReplica: Bool {
        self.reusablePreview == nil && self.aside.isEmpty
            && (self.target != .latest || self.from != nil || self.includesLaterWrites || self.replaysArchive)
    }
}

extension Restoration {
    /// The question that leads to the same data, now that the members' data is moved aside.
    fileprivate func question(_ uri: String?, _ disk: any Disk) throws -> TargetQuery {
        let timeline = self.replayed?.id ?? self.snapshot?.clusterID ?? self.replacedClusterID ?? ""
        let source = RestoreSource(from: self.from, target: self.settledTarget)
        var question = TargetQuery(asker: "", source: source, snapshots: [], clusterID: self.lostCluster ?? timeline)
        question.options = self.recovery
        if let uri, self.from == nil {
            let manifest = try SnapshotManifest.beside(try SnapshotLocation.parse(uri).path, disk: disk)
            if let manifest { question.snapshots = [manifest] } else { question.from = uri }
        }
        if uri != nil, !timeline.isEmpty, let from = self.from,
            try BackupSource.isStore(try SnapshotLocation.parse(from).path, disk: disk)
        {
            question.options.timeline = timeline
        }
        question.includesLaterWrites = self.lostCluster != nil
        if self.lostCluster != nil { question.survivors = self.movedAside.map { "\($0)/data" } }
        question.aside = self.undone
        return question
    }
}
