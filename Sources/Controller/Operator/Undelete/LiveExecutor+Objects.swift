internal import ClusterState
internal import Domain
internal import EtcdAPI
internal import EtcdWire
internal import KubernetesStorage
package import ObjectRecovery
internal import Platform
internal import Recovery
package import Resources
internal import Runtimes

/// Reads and recovers the Kubernetes objects of running clusters.
package protocol ObjectService: Sendable {
    /// The work ends with the stream. Its events must not be logged, because objects can hold secrets.
    func run(_ request: ObjectRequest, in cluster: EtcdCluster) -> AsyncStream<ObjectEvent>
}

extension LiveExecutor: ObjectService {
    package func run(_ request: ObjectRequest, in cluster: EtcdCluster) -> AsyncStream<ObjectEvent> {
        AsyncStream { stream in
            let sources = HistorySources(executor: self.scoped(to: cluster), cluster: cluster) { phase, done, total in
                stream.yield(.progress(phase: phase, done: done, total: total))
            } note: {
                stream.yield(.note(text: $0))
            }
            let work = ObjectWork(sources: sources, request: request) { stream.yield($0) }
            let task = Task {
                do {
                    try await self.holdingBackups(of: ClusterPaths(cluster), and: nil) { try await work.run() }
                } catch {
                    let (message, isRefusal) = HistorySources.failure(error)
                    stream.yield(.failure(message: message, isRefusal: isRefusal))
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
    let sources: HistorySources
    let request: ObjectRequest
    let emit: @Sendable (ObjectEvent) -> Void
    let cancellation = Cancellation()

    func run() async throws {
        let scratch = try await self.sources.makeScratch()
        defer { scratch.remove() }
        let members = try await self.sources.members()
        let client = self.sources.executor.connect(members.endpoints)
        let live = LiveObjects(client, self.request.layout)
        let isCustom = self.request.resource != nil && self.request.resources(among: []).isEmpty
        let definitions = isCustom ? try await live.definitions() : []

        var files = HistoryInput()
        files.cancellation = self.cancellation
        var isArchived = false
        if try await !self.isInClusterHistory(live, definitions) {
            if let revision = self.request.revision, let restore = self.sources.cluster.status.lastRestore,
                revision < restore.startRevision
            {
                self.emit(.note(text: "revision \(revision) is from before the cluster's last restore: give a time instead"))
            }
            isArchived =
                try await self.sources.awaitArchive(members) && self.sources.cluster.status.backup.recoveryWindow != nil
            // A revision does not say which timeline it means.
            files.backups = try await self.sources.backups(members, includesEarlierTimelines: self.request.revision == nil)
        }
        let snapshot = isArchived && self.request.verb != .usage ? nil : try await self.sources.snapshot(members, in: scratch)

        guard [.undelete, .revert].contains(self.request.verb) else {
            return try await self.read(files, snapshot, scratch.path, definitions) { try $0.read() }.forEach(self.emit)
        }
        let past = try await self.read(files, snapshot, scratch.path, definitions) { try $0.pastObjects() }
        let recovery = ObjectWriteBack(self.request, past, client: client, clock: self.sources.executor.clock, emit: self.emit)
        {
            try self.sources.checkQuota(for: $0, members)
        }
        try await recovery.run()
    }

    /// Whether a snapshot of the running cluster is known to be enough, so that the backup store is not needed.
    private func isInClusterHistory(_ live: LiveObjects, _ definitions: [ResourceDefinition]) async throws -> Bool {
        if [.changes, .history, .usage].contains(self.request.verb) { return self.request.since == nil }
        if let revision = self.request.revision { return try await live.oldestRevision() <= revision }
        if let target = self.request.target { return target == .latest }
        let oldest = try await live.oldestRevision()
        guard oldest > 1, let key = self.request.resources(among: definitions).first.map(self.request.key) else {
            return oldest == 1
        }
        guard let before = try await live.value(of: key, at: oldest), !DeletionTracker.isTerminating(before.value) else {
            return false
        }
        guard let now = try await live.value(of: key) else { return true }
        return now.createRevision != before.createRevision || DeletionTracker.isTerminating(now.value)
    }

    private func read<Value: Sendable>(
        _ files: HistoryInput, _ snapshot: String?, _ scratch: String, _ definitions: [ResourceDefinition],
        _ body: @escaping @Sendable (inout ObjectHistoryReader) throws -> Value
    ) async throws -> Value {
        let (disk, progress) = (self.sources.backupDisk, self.sources.makeProgressReport())
        return try await blocking {
            let history = try HistoryReader(
                files, liveSnapshot: snapshot, scratch: "\(scratch)/then", disk: disk, progress: progress)
            var reader = ObjectHistoryReader(self.request, history: history, definitions: definitions)
            defer { reader.notes.forEach(self.emit) }
            return try body(&reader)
        }
    }
}
