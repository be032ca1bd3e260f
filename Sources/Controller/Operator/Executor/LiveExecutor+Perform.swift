internal import Backups
public import ClusterState
internal import Codecs
internal import Domain
internal import EtcdAPI
internal import EtcdWire
internal import Planning
internal import Platform
internal import Recovery
public import Resources
internal import Runtimes
internal import Synchronization
internal import WALArchive
internal import WarmReplica

extension LiveExecutor {
    public func perform(_ action: Action, on cluster: EtcdCluster) async throws -> Outcome {
        try await self.perform(action, on: cluster) { _ in }
    }

    public func perform(
        _ action: Action, on cluster: EtcdCluster, progress: @escaping @Sendable (ActionProgress) -> Void
    ) async throws -> Outcome {
        try cluster.mode.check(action)
        do {
            if action == .deleteData || action == .forget { try await self.flushArchive(of: cluster, before: action) }
            if try await self.changeCertificates(action, of: cluster) { return .done }
            if try await self.changeUsers(action, of: cluster) { return .done }
            var places = ClusterPaths(cluster)
            if case .removeSnapshots(let old) = action {
                try await self.requireMatchingIdentity(places)
                try await self.removeRequestedArchives(of: old, cluster)
            }
            if action == .forget { try await self.releaseStore(of: cluster, places) }
            if case .provision = action { places.cluster.restoreLabel = cluster.restoreLabel }
            defer { if action == .forget { self.credentials.forget(cluster) } }
            return try await self.scoped(to: cluster).attempt(action, on: cluster, places, progress)
        } catch let error as RuntimeError {
            throw ActionError(action: action.description, reason: error.reason, message: error.message)
        } catch let error as EtcdError {
            throw ActionError(action: action.description, reason: error.reason, message: error.explanation)
        } catch let error as BackupError {
            throw ActionError(action: action.description, reason: error.reason, message: error.message)
        } catch let error as RecoveryError {
            let reason = error.isStoreAway ? ActionError.storeAway : error.code.reason
            throw ActionError(action: action.description, reason: reason, message: error.description)
        } catch let error as DiskError {
            throw ActionError(action: action.description, reason: BackupError(error).reason, message: error.description)
        }
    }

    private func attempt(
        _ action: Action, on cluster: EtcdCluster, _ places: ClusterPaths, _ report: @escaping Report
    ) async throws -> Outcome {
        switch action {
        case .provision(let members, let hosts, let security):
            guard places.cluster.runtime == .pods else {
                for member in members {
                    _ = try await self.runtime.provision(member, of: places.cluster, on: hosts[member], security: security)
                }
                break
            }
            try await self.provisionPods(members, security, places)
        case .takeOver(let processes):
            for (member, process) in processes.sorted(by: { $0.key < $1.key }) {
                _ = try await self.runtime.takeOver(process, as: member, of: places.cluster)
            }
        case .start(let members):
            try await self.start(members, places)
        case .stop(let members, let grace):
            try await self.stop(members, grace, places)
        case .restart(let member, _, let grace):
            // Look for the engine before the running member is stopped.
            try await self.runtime.checkEngine(of: places.cluster.running(member.engine))
            try await self.runtime.stop(member.name, of: places.cluster, grace: grace)
            try await self.start([member], places)
        case .retire(let member, let label):
            return .movedAside(path: try await self.runtime.retire(member, of: places.cluster, label: label))
        case .takeSnapshot(let name, let labels, let endpoint):
            let isWithoutQuorum = cluster.status.leader == nil && cluster.status.readyReplicas == 0
            let target = try places.reading(copy: labels.destinationCopy)
            let mayUseReplica =
                labels.isCheckpoint && labels.destinationCopy == nil && cluster.status.backup.replica?.lastMismatch == nil
            let manifest = try await self.takeSnapshot(
                name, labels, endpoint, target, isWithoutQuorum: isWithoutQuorum, mayUseReplica: mayUseReplica, report)
            if let copy = labels.destinationCopy { self.copies.add(manifest, to: copy, of: cluster.metadata.uid) }
            return .snapshot(manifest)
        case .removeSnapshots(let manifests):
            defer { self.listings.change(places.backups) }
            let store = try await self.store(places.backups).claimed(by: places.snapshotOwner)
            try self.requireNoReader(of: places.backups)
            try await store.remove(manifests)
        case .clearRemoved(let data):
            try await self.runtime.clearRemoved(data.map(\.path), of: places.cluster)
        case .discardStagedData:
            try await self.discardStagedData(places)
        case .proveSnapshot(let manifest, let level, let order):
            return .verified(try await self.verify(manifest, level, inCopy: order.copy, of: cluster, report))
        case .resolveTarget(let question):
            return try await self.holdingBackups(of: places, and: question.from) {
                .resolved(try await self.resolve(question, places, report))
            }
        case .restore(let member, let uri, let options):
            try await self.holdingBackups(of: places, and: options.from) {
                try await self.restore(member, uri, options, places, report)
            }
        case .makeAuthority, .changeAuthority, .removeAuthority, .issueCertificates, .enableAuthentication, .changeRootPassword:
            preconditionFailure("\(action.name) was carried out before")
        case .deleteData:
            try await self.discardStagedData(places)
            let disk = self.disk
            try await blocking { try places.removeSpools(on: disk) }
            try await self.runtime.deleteData(of: places.cluster)
        case .forget:
            await self.removeReplica(of: cluster, places)
            self.metrics.forget(places.cluster)
            self.identityChecks.forget(places.cluster.uid)
            self.archiveListings.forget(places.cluster.uid)
            self.copies.forget(places.cluster.uid)
            self.siteTasks.forget(places.cluster.uid)
            self.heartbeats?.forget(places.cluster.uid)
            if cluster.mode.runsMembers {
                try await self.runtime.release(places.cluster)
                try? await self.discardStagedData(places)
            }
            self.listings.forget(places.snapshotOwner.uid)
            self.externalTasks?.forget(places.cluster.uid)
            self.sizeRefresher?.forget(cluster.metadata.uid)
            self.dataWatch?.forget(places.cluster)
            self.migrationWatch?.forget(places.cluster.uid)
        case .addLearner, .promote, .removeMember, .updatePeerURL, .moveLeader, .compact, .defragment, .disarmNoSpace,
            .enableDowngrade, .cancelDowngrade:
            try await self.call(action)
        }
        return .done
    }

    /// A restore may have begun since a removal was decided.
    private func requireNoReader(of store: BackupLocation) throws(BackupError) {
        if self.archives.holds.isHeld(store.path) { throw BackupError(.conflict, "\(store.path): a restore is reading it") }
    }

    /// Suspends retention in a cluster's backup store while `work` reads it.
    /// - Parameter source: The URI or path of a source that was named, which may be in another cluster's store.
    func holdingBackups<Value>(
        of places: ClusterPaths, and source: String?, _ work: () async throws -> Value
    ) async rethrows -> Value {
        let named = source.flatMap { try? SnapshotLocation.parse($0).path }
        return try await self.archives.holds.holding([places.backups.path] + [named].compactMap(\.self), work)
    }

    /// Pods take seconds to come up: they do so side by side, each to its end.
    private func provisionPods(_ members: [String], _ security: MemberSecurity?, _ places: ClusterPaths) async throws {
        let failures = await withTaskGroup(of: RuntimeError?.self) { group in
            for member in members {
                group.addTask {
                    do throws(RuntimeError) {
                        _ = try await self.runtime.provision(member, of: places.cluster, on: nil, security: security)
                        return nil
                    } catch { return error }
                }
            }
            return await group.reduce(into: [RuntimeError]()) { if let failure = $1 { $0.append(failure) } }
        }
        if let failure = failures.min(by: { $0.message < $1.message }) { throw failure }
    }

    /// The actions that are calls to etcd.
    private func call(_ action: Action) async throws {
        switch action {
        case .addLearner(_, let peerURL, let via):
            _ = try await self.connect(via).memberAdd(MemberAddRequest(peerURLs: [peerURL], isLearner: true))
        case .promote(_, let id, let via):
            _ = try await self.connect(via).memberPromote(MemberPromoteRequest(id: id))
        case .removeMember(_, let id, let via):
            _ = try await self.connect(via).memberRemove(MemberRemoveRequest(id: id))
        case .updatePeerURL(_, let id, let peerURL, let via):
            _ = try await self.connect(via).memberUpdate(MemberUpdateRequest(id: id, peerURLs: [peerURL]))
        case .moveLeader(_, let id, let leader):
            _ = try await self.connect([leader]).moveLeader(MoveLeaderRequest(targetID: id))
        case .compact(let revision, let via):
            try await self.compact(revision, via)
        case .enableDowngrade(let level, let via):
            try await self.downgrade(
                DowngradeRequest(action: .enable, version: "\(level).0"), via,
                unless: .downgradeInProgress)
        case .cancelDowngrade(let via):
            try await self.downgrade(
                DowngradeRequest(action: .cancel), via, unless: .noDowngradeInProgress)
        case .defragment(_, let endpoint):
            // It takes as long as the database takes to copy. The job's stall timeout is the limit, which depends on that size.
            _ = try await self.connect([endpoint], timeout: .seconds(86_400)).defragment()
        case .disarmNoSpace(let members, let via):
            let members = planted(.disarmsWrongMember) ? [0] : members
            for member in members {
                _ = try await self.connect(via).alarm(
                    AlarmRequest(action: .deactivate, memberID: member, alarm: .noSpace))
            }
        default:
            preconditionFailure("\(action.name) is no call to etcd")
        }
    }

    /// - Parameter kind: The error that means that it was done before.
    private func downgrade(_ request: DowngradeRequest, _ via: [String], unless kind: EtcdError.Kind) async throws(EtcdError) {
        do throws(EtcdError) {
            _ = try await self.connect(via).downgrade(request)
        } catch {
            guard error.kind == kind else { throw error }
        }
    }

    /// Connects with what the first of the members accepts.
    func connect(_ endpoints: [String], timeout: Duration = Self.callTimeout) -> any EtcdConnection {
        self.connector.connect(
            to: self.credentials.alike(endpoints), timeout: timeout, as: endpoints.first.flatMap { self.credentials[$0] })
    }

    /// Starts members side by side: a new cluster elects its first leader only once a majority runs.
    private func start(_ members: [MemberStart], _ places: ClusterPaths) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for member in members {
                group.addTask {
                    let cluster = places.cluster.running(member.engine)
                    _ = try await self.runtime.start(member.name, of: cluster, with: member.options)
                }
            }
            try await group.waitForAll()
        }
    }

    private func stop(_ members: [String], _ grace: Duration, _ places: ClusterPaths) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for member in members {
                group.addTask { try await self.runtime.stop(member, of: places.cluster, grace: grace) }
            }
            try await group.waitForAll()
        }
    }

    /// A revision that was compacted before counts as success.
    private func compact(_ revision: Int64, _ via: [String]) async throws {
        do {
            _ = try await self.connect(via).compact(CompactionRequest(revision: revision))
        } catch  where error.kind == .compacted {}
    }

    // MARK: Snapshots

    /// How long a deletion retries each step that needs the backup store. It must end: it may hold up a whole namespace.
    private static let releaseTimeout: Duration = .seconds(120)

    /// Whether a step of a deletion that the backup store has failed is tried again. A cluster that never had a snapshot has
    /// nothing to restore, and is in no successor's way.
    private func retries(_ action: Action, of cluster: EtcdCluster) -> Bool {
        let firstFailure = cluster.status.blocked.first { $0.action == action.retryKey }?.since ?? self.clock.now()
        return cluster.status.backup.lastSnapshot != nil && self.clock.now() - firstFailure < Self.releaseTimeout
    }

    /// Archives the last writes, which are only in the members' WAL or in the spool.
    private func flushArchive(of cluster: EtcdCluster, before action: Action) async throws(BackupError) {
        let isUploaded = await self.archives.flush(cluster.storeKey, within: .seconds(10))
        guard !isUploaded, action == .deleteData, self.retries(action, of: cluster) else { return }
        throw BackupError(
            .unavailable,
            "the last writes could not be uploaded to the backup store. This is retried for "
                + "\(Self.releaseTimeout.components.seconds) s, and then they are deleted; to keep them, set "
                + "spec.deletionPolicy to Retain")
    }

    /// Leaves a cluster's snapshots to the next cluster of its name. A cluster whose data goes with its namespace is lost, not
    /// deleted: it keeps its backup store, so that the next one waits for a decision instead of starting empty.
    private func releaseStore(of cluster: EtcdCluster, _ places: ClusterPaths) async throws {
        guard !cluster.status.isStandby else { return }
        defer { self.listings.change(places.backups) }
        if cluster.mode.runsMembers,
            try await (self.runtime as? any NamespacedRuntime)?.isLostWithNamespace(places.cluster) == true
        {
            return
        }
        let store = self.store(places.backups)
        let failure = Mutex<BackupError?>(BackupError(.unavailable, "\(places.backups.path): the store has not responded yet"))
        await self.listings.wait(atMost: .seconds(10)) {
            do throws(BackupError) {
                try await store.release(places.snapshotOwner)
                failure.withLock { $0 = nil }
            } catch {
                failure.withLock { $0 = error }
            }
        }
        guard var error = failure.withLock({ $0 }), self.retries(.forget, of: cluster) else { return }
        error.message +=
            ". The release of the backup store is retried for \(Self.releaseTimeout.components.seconds) s. If it does not "
            + "succeed, the next cluster of this name needs spec.backup.supersedes: \(places.snapshotOwner.uid)"
        throw error
    }

    /// Removes the WAL archives of predecessors whose last snapshots are about to be removed on request. The archives go first:
    /// the action is repeated only while a snapshot is left.
    private func removeRequestedArchives(of removed: [SnapshotManifest], _ cluster: EtcdCluster) async throws {
        let request = BackupRemovalRequest(in: cluster.metadata)
        let named = removed.filter { request.includes(clusterID: $0.labels.clusterID, uri: $0.uri) }
        let requested = Set(named.map(\.labels.clusterID))
        guard !requested.isEmpty else { return }
        let (places, names) = (ClusterPaths(cluster), Set(removed.map(\.name)))
        let listing = try await self.store(places.backups).claimed(by: places.snapshotOwner).list()
        let needed = listing.snapshots.filter { !names.contains($0.name) }.map(\.labels.clusterID)
        let ids = requested.subtracting(needed + [cluster.status.currentTimeline ?? ""])
        try await blocking { [buckets = self.buckets, disk = self.disk] in
            var root = ArchiveRoot(places.archives, disk: disk)
            if places.backups.isInBucket {
                guard let files = try buckets?.files(of: places.backups) else { return }
                root = ArchiveRoot(of: files, disk: disk)
            }
            for location in try root.locationsWithBranches() where ids.contains(String(location.clusterID, radix: 16)) {
                try self.requireNoReader(of: places.backups)
                try root.retire(location)
            }
            try root.sweep()
        }
    }

    private func takeSnapshot(
        _ name: String, _ labels: SnapshotLabels, _ endpoint: String, _ places: ClusterPaths, isWithoutQuorum: Bool,
        mayUseReplica: Bool, _ report: @escaping Report
    ) async throws -> SnapshotManifest {
        defer { self.listings.change(places.backups) }
        let (owner, isCopy) = (places.snapshotOwner, labels.destinationCopy != nil)
        // A copy is never claimed here, because the first store cannot confirm the owner.
        let opened = self.store(places.backups)
        let store = isCopy ? opened.fenced(for: owner.boundWriter) : try await opened.claimed(by: owner)
        let listing = try await store.list(of: owner)
        if isCopy, let conflict = listing.conflict ?? (listing.snapshots.isEmpty ? .missing : nil) {
            throw BackupError(conflict, in: places.backups.path)
        }
        if let done = listing.snapshots.first(where: { $0.name == name }) { return done }
        let connection = self.connect([endpoint])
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
        var streaming = self.streaming(ofSnapshot: name, places)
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
                labels.memberHash = await self.memberHash(at: status.header.revision, endpoint, places)
            }
            let pending = PendingSnapshot(
                name: name, labels: labels, sizeBytes: size, isEncoded: !places.encoding.isPlain, firstStore: listing)
            return try await self.copies.relaying(pending, from: writer, places, clock: self.clock) {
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

}

extension RuntimeConfiguration {
    fileprivate func running(_ engine: EngineChoice) -> RuntimeConfiguration {
        var place = self
        place.engine = engine
        if engine != self.engine { place.pods?.imageEngine = self.engine }
        return place
    }
}

extension RuntimeError {
    var reason: String {
        switch self.code {
        case .engineMissing: "EngineMissing"
        case .noPort: "NoPort"
        case .startFailed: "StartFailed"
        case .refused: "Refused"
        case .disk: "DiskFailed"
        case .badSnapshot: "BadSnapshot"
        case .unreachable: "Unreachable"
        case .early: ActionError.tooEarly
        case .other: "Other"
        }
    }
}

extension RecoveryError.Code {
    var reason: String {
        switch self {
        case .notFound: "SnapshotNotFound"
        case .damaged: "SnapshotDamaged"
        case .unreachable: "NotReachable"
        case .refused: "Refused"
        case .needsIdentity: "IdentityMissing"
        case .disk: "DiskFailed"
        }
    }
}

/// Whether something failed because a backup store does not answer, whoever read there.
func isStoreAway(_ error: any Error) -> Bool {
    switch error {
    case let error as BackupError: error.code == .unavailable
    case let error as RecoveryError: error.isStoreAway
    case let error as DiskError: error.isStoreAway
    default: false
    }
}

/// Collects the 32 KiB chunks of a snapshot stream, because each write to a store is a hop to another thread.
private final class SnapshotBatch: Sendable {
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
