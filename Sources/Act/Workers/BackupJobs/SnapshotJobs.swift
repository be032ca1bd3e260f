package import Backups
package import ClusterState
internal import Codecs
internal import EtcdWire
internal import Platform
package import Resources
internal import Synchronization

/// Takes and verifies one cluster's snapshots.
package struct SnapshotJobs: Sendable {
    let members: MemberClient
    let stores: StoreAccess
    let copies: CopyWorkers
    let replica: ReplicaWorker

    package init(members: MemberClient, stores: StoreAccess, copies: CopyWorkers, replica: ReplicaWorker) {
        self.members = members
        self.stores = stores
        self.copies = copies
        self.replica = replica
    }

    package func take(
        _ name: String, _ labels: SnapshotLabels, _ endpoint: String, of cluster: EtcdCluster,
        _ report: @escaping ActionProgress.Report
    ) async throws -> SnapshotManifest {
        let target = try ClusterPaths(cluster).reading(copy: labels.destinationCopy)
        // The replica of an external cluster has the users of an earlier snapshot.
        let mayUseReplica =
            labels.isCheckpoint && labels.destinationCopy == nil && cluster.status.backup.replica?.lastMismatch == nil
            && labels.users?.hasUsers != true
        let manifest = try await self.takeSnapshot(
            name, labels, endpoint, of: cluster, target, mayUseReplica: mayUseReplica, report)
        if let copy = labels.destinationCopy { self.copies.add(manifest, to: copy) }
        return manifest
    }

    private func takeSnapshot(
        _ name: String, _ labels: SnapshotLabels, _ endpoint: String, of cluster: EtcdCluster, _ places: ClusterPaths,
        mayUseReplica: Bool, _ report: @escaping ActionProgress.Report
    ) async throws -> SnapshotManifest {
        defer { self.stores.noteChange(places.backups) }
        let (owner, isCopy) = (places.snapshotOwner, labels.destinationCopy != nil)
        // A copy is never claimed here, because the first store cannot confirm the owner.
        let opened = self.stores.store(places.backups)
        let store = isCopy ? opened.fenced(for: owner.boundWriter) : try await opened.claimed(by: owner)
        let listing = try await store.list(of: owner)
        if isCopy, let conflict = listing.conflict ?? (listing.snapshots.isEmpty ? .missing : nil) {
            throw BackupError(conflict, in: places.backups.path)
        }
        if let done = listing.snapshots.first(where: { $0.name == name }) { return done }
        let connection = self.members.connect([endpoint])
        let isWithoutQuorum = cluster.status.leader == nil && cluster.status.readyReplicas == 0
        // After a linearizable read, the member has the revision that an external cluster's archive began with.
        if labels.externalClusterID != nil, !isWithoutQuorum {
            _ = try await connection.range(RangeRequest(key: [0], keysOnly: true))
        }
        // The stream does not name its cluster: the status on the same connection does.
        let status = try await connection.status()
        let clusterID = String(status.header.clusterID, radix: 16)
        guard labels.externalClusterID ?? clusterID == clusterID else {
            throw EtcdError(.failedPrecondition, "\(endpoint) belongs to another cluster, \(clusterID)")
        }
        let checkpoint =
            mayUseReplica
            ? await self.replicaCheckpoint(after: listing.snapshots.last, revision: status.header.revision, places) : nil
        let size = checkpoint?.file.sizeBytes ?? status.dbSize
        try await store.requireSpace(for: size)
        let batch = SnapshotBatch()
        var streaming = self.stores.streaming(ofSnapshot: name, places)
        streaming?.onUploadProgress = { report(batch.progress(of: size)) }
        let writer = try await store.begin(name, streaming: streaming)
        do {
            var labels = labels
            labels.destinationCopy = nil
            if labels.externalClusterID == nil { labels.clusterID = clusterID }
            labels.etcdVersion = status.version
            if let checkpoint {
                labels.member = ReplicaCheckpoint.member
                labels.memberHash = checkpoint.file.hash
                // It lacks the writes since then, which a recovery window must not claim.
                labels.takenAt = min(labels.takenAt, checkpoint.time)
            } else {
                labels.memberHash = await self.members.memberHash(at: status.header.revision, endpoint, of: cluster)
            }
            let pending = PendingSnapshot(
                name: name, labels: labels, sizeBytes: size, isEncoded: !places.encoding.isPlain, firstStore: listing)
            return try await self.copies.relaying(pending, from: writer, places) {
                let receive: @Sendable ([UInt8]) async throws -> Void = { bytes in
                    if let full = batch.add(bytes) { try await writer.write(full) }
                    report(batch.progress(of: size))
                }
                if let checkpoint {
                    try await checkpoint.file.stream(receive)
                } else {
                    try await connection.snapshot { try await receive($0.blob) }
                }
                try await writer.write(batch.take())
                try Task.checkCancellation()
                batch.finish()
                report(batch.progress(of: size))
                return try await writer.commit(pending.labels)
            }
        } catch {
            await writer.abandon()
            throw error
        }
    }

    /// A checkpoint from the replica, so that no member has to send its database; nil if it has no suitable state.
    /// - Returns: Also the time at which the cluster had that state.
    private func replicaCheckpoint(
        after newest: SnapshotManifest?, revision: Int64, _ paths: ClusterPaths
    ) async -> (file: ReplicaCheckpoint, time: Timestamp)? {
        guard let newest, newest.labels.clusterID == paths.timelineID,
            let (hash, time) = self.replica.progress?.checkpoint(
                after: newest, clusterRevision: revision)
        else { return nil }
        let job = self.replica.beginCheckpoint()
        let disk = self.stores.backupDisk(for: paths, reserve: self.stores.replicaReserve(for: paths))
        let file = await ReplicaCheckpoint.make(
            at: hash, of: newest.labels.clusterID, in: paths.replicaDirectory, disk: disk, job: job)
        return file.map { ($0, time) }
    }
}

/// Collects the 32 KiB chunks of a snapshot stream, because each write to a store is a hop to another thread.
final class SnapshotBatch: Sendable {
    private static let size = 1 << 20

    private let state = Mutex<(bytes: [UInt8], total: Int64)>(([], 0))
    private let isFinished = Atomic(false)

    /// Records that the whole stream was received.
    func finish() { self.isFinished.store(true, ordering: .relaxed) }

    /// - Parameter size: The expected bytes of the stream.
    func progress(of size: Int64) -> ActionProgress {
        let total = self.state.withLock { $0.total }
        return self.isFinished.load(ordering: .relaxed)
            ? ActionProgress(phase: "verifying", done: total, total: total)
            : ActionProgress(phase: "streaming", done: total, total: size)
    }

    /// Returns the batch once it is full.
    func add(_ chunk: [UInt8]) -> [UInt8]? {
        let isFull = self.state.withLock { state in
            state.bytes.reserveCapacity(Self.size)
            state.bytes += chunk
            state.total += Int64(chunk.count)
            return state.bytes.count >= Self.size
        }
        return isFull ? self.take() : nil
    }

    func take() -> [UInt8] { self.state.withLock { exchange(&$0.bytes, with: []) } }
}
