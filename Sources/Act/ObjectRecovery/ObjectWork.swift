internal import Backups
internal import ClusterState
internal import EtcdWire
internal import KubernetesStorage
internal import Platform
internal import Recovery
internal import Resources
internal import Runtimes
internal import WALArchive

extension RunningCluster {
    /// Serves one request. The work ends with the stream.
    package func run(_ request: ObjectRequest) -> AsyncStream<ObjectEvent> {
        AsyncStream { stream in
            let sources = HistorySources(running: self) { phase, done, total in
                stream.yield(.progress(phase: phase, done: done, total: total))
            } note: {
                stream.yield(.note(text: $0))
            }
            let work = ObjectWork(sources: sources, request: request) { stream.yield($0) }
            let task = Task {
                await self.holdingBackups(and: nil) {
                    do {
                        try await work.run()
                    } catch {
                        let (message, isRefusal) = HistorySources.failure(error)
                        stream.yield(.failure(message: message, isRefusal: isRefusal))
                    }
                }
                stream.finish()
            }
            stream.onTermination = { _ in
                task.cancel()
                work.cancellation.cancel()
            }
        }
    }
}

/// One request: chooses the cheapest sources that have the answer, reads them, and starts a recovery if that was asked for.
private struct ObjectWork: Sendable {
    /// What is known of the cluster before its history is read.
    private struct Reading {
        var members: HistorySources.Members
        var scratch: UndeleteScratch
        var definitions: [ResourceDefinition]
        var decryption: ValueDecryption?
        var needsBackups: Bool
    }

    let sources: HistorySources
    let request: ObjectRequest
    let emit: @Sendable (ObjectEvent) -> Void
    let cancellation = Cancellation()

    func run() async throws {
        let records = RecoveryRecords(in: ClusterPaths(self.sources.cluster).cluster.dataDirectory, self.sources.running.disk)
        if self.request.verb == .records {
            return try await blocking { try records.events(listing: self.request.record) }.forEach(self.emit)
        }
        let record = self.request.verb == .undo ? try await blocking { try self.request.record.map(records.read) } : nil
        if let record, let restore = self.sources.cluster.status.lastRestore,
            record.header.startRevision < restore.startRevision
        {
            throw RecoveryError(
                .refused, "", "this record is from before the cluster's last restore; give --since and --until instead")
        }
        let scratch = try await self.sources.makeScratch()
        defer { scratch.remove() }
        let members = try await self.sources.members()
        let client = self.sources.running.connect(members.endpoints)
        let encryption = self.request.verb == .reindex ? nil : try await self.sources.encryption()
        // These reads are of earlier revisions too.
        let live = LiveObjects(client, self.request.layout, decryption: encryption?.history)
        let definitions = self.request.namesCustomResource ? try await live.definitions() : []

        if self.request.verb == .reindex { return try await self.reindex(try await self.backups(members).input, scratch.path) }
        let needsBackups = try await !self.isInClusterHistory(live, definitions)
        if !needsBackups, let events = try await self.getFromCluster(live, definitions, members) {
            return events.forEach(self.emit)
        }
        let reading = Reading(
            members: members, scratch: scratch, definitions: definitions, decryption: encryption?.history,
            needsBackups: needsBackups)
        guard self.request.verb.writes else { return try await self.read(reading) { try $0.read() }.forEach(self.emit) }
        let past = try await self.read(reading) { try record.map($0.pastObjects(undoing:)) ?? $0.pastObjects() }
        let recovery = ObjectWriteBack(
            self.request, past, client: client, clock: self.sources.running.clock, records: records, encryption: encryption,
            emit: self.emit
        ) {
            try self.sources.checkQuota(for: $0, members)
        }
        try await recovery.run()
    }

    /// The key of the only object that is named; nil if its type is not that of exactly one current resource.
    private func onlyKey(_ definitions: [ResourceDefinition]) -> StorageKey? {
        guard self.request.names.count == 1, let name = self.request.names.first else { return nil }
        let resources = ObjectRequest.resources(named: name.resource, among: definitions)
        return resources.count == 1 ? self.request.key(of: resources[0], name: name.name) : nil
    }

    /// Whether the running cluster is known to be enough, so that the backup store is not needed.
    private func isInClusterHistory(_ live: LiveObjects, _ definitions: [ResourceDefinition]) async throws -> Bool {
        if self.request.verb == .undo { return false }
        if [.changes, .history, .usage].contains(self.request.verb) { return self.request.since == nil }
        if let revision = self.request.revision { return try await live.oldestRevision() <= revision }
        if let target = self.request.target { return target == .latest }
        let oldest = try await live.oldestRevision()
        guard oldest > 1, let key = self.onlyKey(definitions) else { return oldest == 1 }
        guard let before = try await live.value(of: key, at: oldest), !DeletionTracker.isTerminating(before.value) else {
            return false
        }
        guard let now = try await live.value(of: key) else { return true }
        return now.createRevision != before.createRevision || DeletionTracker.isTerminating(now.value)
    }

    /// Reads one object with one request instead of a snapshot; nil if the request is for anything else.
    private func getFromCluster(
        _ live: LiveObjects, _ definitions: [ResourceDefinition], _ members: HistorySources.Members
    ) async throws -> [ObjectEvent]? {
        let latest = members.status.header.revision
        guard self.request.verb == .get, self.request.target != nil, self.request.revision ?? 0 <= latest else { return nil }
        guard let key = self.onlyKey(definitions) else {
            let word = self.request.resource ?? ""
            guard self.request.revision == nil, ObjectRequest.resources(named: word, among: definitions).isEmpty else {
                return nil
            }
            throw RecoveryError(
                .notFound, "", "the cluster has no resource type \"\(word)\". If its CRD was deleted, add --before-delete")
        }
        guard let stored = try await live.value(of: key, at: self.request.revision ?? 0) else {
            throw RecoveryError.missing(key, at: self.request.revision ?? latest)
        }
        return try ObjectHistoryReader.events(showing: stored, as: key, self.request)
    }

    private var context: ReadContext {
        ReadContext(replicaDirectory: self.sources.replicaDirectory, cancellation: self.cancellation)
    }

    private func reindex(_ files: HistoryInput, _ scratch: String) async throws {
        guard let writer = try self.sources.running.archives.keyListWriter(of: self.sources.running.key) else {
            throw RecoveryError(
                .refused, "", "this controller does not archive the cluster's WAL; see spec.backup and its field disable")
        }
        let (disk, progress) = (self.sources.backupDisk, self.sources.makeProgressReport())
        let count = try await blocking {
            let history = try HistoryReader(
                files, context: self.context, scratch: "\(scratch)/then", disk: disk, progress: progress)
            defer { for note in history.notes { self.emit(.note(text: note)) } }
            return try history.rebuildKeyLists(since: self.request.since, store: writer.write)
        }
        self.emit(.reindexed(count: count))
    }

    /// The cluster's backups, and whether they have all that the members had.
    private func backups(_ members: HistorySources.Members) async throws -> (input: HistoryInput, isCurrent: Bool) {
        let (status, revision) = (self.sources.cluster.status, self.request.revision ?? self.request.firstRevision)
        if let revision, let restore = status.lastRestore, revision < restore.startRevision {
            self.emit(.note(text: "revision \(revision) is from before the cluster's last restore: give a time instead"))
        }
        let isArchived = try await self.sources.awaitArchive(members) && status.backup.recoveryWindow != nil
        let keyLists = isArchived ? await self.sources.recentKeyLists(members) : []
        // A revision does not say which timeline it means.
        let isByTime = revision == nil && (self.request.verb != .undo || self.request.record == nil)
        let backups = try await self.sources.backups(members, includesEarlierTimelines: isByTime)
        var input = HistoryInput(backups: backups)
        input.recentKeyLists = keyLists
        return (input, isArchived && !backups.snapshots.isEmpty)
    }

    /// Reads the backups if they are needed, and a snapshot of the cluster if they lack its newest writes or cannot be read.
    private func read<Value: Sendable>(
        _ reading: Reading, _ body: @escaping @Sendable (ObjectHistoryReader) throws -> Value
    ) async throws -> Value {
        var snapshot: String?
        func read(_ sources: HistoryInput, withCluster: Bool) async throws -> Value {
            if withCluster, snapshot == nil { snapshot = try await self.sources.snapshot(reading.members, in: reading.scratch) }
            var input = sources
            input.decryption = reading.decryption
            let (disk, progress) = (self.sources.backupDisk, self.sources.makeProgressReport())
            return try await blocking { [input, snapshot] in
                let history = try HistoryReader(
                    input, context: self.context, liveSnapshot: snapshot, scratch: "\(reading.scratch.path)/then", disk: disk,
                    progress: progress)
                let reader = ObjectHistoryReader(self.request, history: history, definitions: reading.definitions)
                defer { reader.notes.forEach(self.emit) }
                return try body(reader)
            }
        }
        guard reading.needsBackups else { return try await read(HistoryInput(), withCluster: true) }
        do {
            let (backups, isCurrent) = try await self.backups(reading.members)
            return try await read(backups, withCluster: !isCurrent || self.request.verb == .usage)
        } catch let error as RecoveryError where error.isOfUnreadableBackups {
            try Task.checkCancellation()
            self.sources.noteUnusedBackups(
                error, "Only etcd's own history is read, which has no times, and nothing from before its last compaction")
        }
        do {
            return try await read(HistoryInput(), withCluster: true)
        } catch var error as RecoveryError where [.notFound, .unreachable].contains(error.code) {
            error.what += ". The backups may have it: repeat the command when they can be read"
            throw error
        }
    }
}
