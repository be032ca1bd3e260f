internal import Backups
internal import ClusterState
internal import Platform
internal import Recovery
internal import Resources

/// A restore needs a backup store that does not respond.
struct StoreUnavailableError: Error, CustomStringConvertible {
    let description: String

    init(_ path: String, cause: String, need: String) {
        self.description = "the backup store \(path) is unavailable (\(cause)), and \(need)"
    }
}

extension RestoreBuilder {
    /// The cluster's backups, or what this host has of them while the store is left out.
    func backupSource(_ snapshots: [SnapshotManifest], current: String?) -> BackupSource {
        var source = self.places.backupSource(snapshots, current: current)
        guard self.storeOutage != nil else { return source }
        source.archiveRoots.removeAll { $0 == self.places.archives }
        source.isStoreLeftOut = true
        return source
    }

    /// Builds from the members' data, the spool and the warm replica.
    /// - Throws: ``StoreUnavailableError`` if they do not have the target, or less than the query's fallback requires.
    func build(_ question: TargetQuery, from base: BuiltDatabase?, despite outage: String) throws -> Built {
        let (path, fallback) = (self.places.backups.path, question.storeFallback ?? StoreFallback())
        func refusal(_ need: String) -> StoreUnavailableError { StoreUnavailableError(path, cause: outage, need: need) }
        if let obstacle = fallback.obstacle { throw refusal(obstacle) }
        var built: Built
        do { built = try self.buildLocally(question, from: base) } catch let error as RecoveryError {
            throw refusal("the members' data, the spool and the warm replica are not enough: \(error)")
        }
        let revision = built.resolved.revision
        if let planned = question.plannedRevision, revision < planned {
            throw refusal("without it the data ends at revision \(revision), not at \(planned) as planned")
        }
        if let remedy = fallback.lossRemedy, built.committedEntry < fallback.lastEntry || revision < fallback.revision {
            throw refusal("it may have writes after revision \(revision), where the other sources end; \(remedy)")
        }
        built.resolved.skippedStore = SkippedStore(cause: outage, lastEntry: built.committedEntry)
        built.resolved.omitted.append("the backup store \(path) is left out: \(outage)")
        if built.resolved.lastEntry < fallback.lastEntry || revision < fallback.revision {
            built.resolved.omitted.append("it had later writes than this data when it last responded, and they are kept there")
        } else if question.target == .latest {
            built.resolved.omitted.append("not checked: whether it has later writes than this data. If so, they are kept there")
        } else if !question.target.isRevision {
            built.resolved.omitted.append("not checked: whether it has writes that are closer to the target")
        }
        built.resolved.omitted.append("not checked: whether another controller has taken over the store, and runs the cluster")
        return built
    }

    private func buildLocally(_ question: TargetQuery, from base: BuiltDatabase?) throws -> Built {
        var question = question
        question.snapshots = []
        // Only the store's manifests could show that a suspect replica is right.
        let files = ReplicaFiles(self.places.replicaDirectory, disk: self.disk)
        let replica = (try? files.position()).flatMap { $0.timeline == question.clusterID && !$0.isSuspect ? $0 : nil }
        let replayed = Result { try self.replay(question, from: base, mayUseReplica: replica != nil) }
        guard let replica, question.target == .latest else { return try replayed.get() }
        // The replica is the base of a replay only if the spool continues it.
        switch replayed {
        case .success(let built) where built.resolved.revision >= replica.revision: return built
        case .failure(let error) where ![.notFound, .unreachable].contains((error as? RecoveryError)?.code): throw error
        default: try self.staged.removeWork()
        }
        var built = try self.copyReplica(files).built
        if case .failure(let error) = replayed, !question.survivors.isEmpty {
            built.resolved.omitted.append("the members' data is not used: \(error)")
        }
        return built
    }
}

extension RestoreTarget {
    fileprivate var isRevision: Bool { if case .revision = self { true } else { false } }
}

extension Restorer {
    /// How long an approval waits for a store that did not respond to its preview.
    private static let recheckTimeout = Duration.seconds(1)
    /// How long a restore waits for a store that it cannot do without.
    private static let lastTimeout = Duration.seconds(10)

    static func unlistedStore(_ places: ClusterPaths) -> RecoveryError {
        RecoveryError(.refused, places.backups.path, "the store has not been listed yet")
    }

    /// Whether the first store responds after all, once the other sources have turned out not to be enough.
    func isStoreOnlySlow(for question: TargetQuery, _ places: ClusterPaths) async -> Bool {
        guard question.from == nil, question.storeFallback?.listingFailure == nil else { return false }
        return await self.stores.outage(of: places.backups, timeout: Self.lastTimeout) == nil && !Task.isCancelled
    }

    /// Why the first store is left out of a restore; nil if it responds, is not read, or is waited for.
    /// - Throws: ``StoreUnavailableError`` if the query names a source in one of the cluster's stores that does not respond.
    func storeOutage(for question: TargetQuery, _ places: ClusterPaths) async throws -> String? {
        guard let fallback = question.storeFallback else { return nil }
        let skipped = question.preview?.skippedStore
        if question.reusablePreview != nil, skipped == nil, !question.isOpenEnded { return nil }
        guard let from = question.from else {
            if let failure = fallback.listingFailure { return failure }
            let timeout = skipped == nil ? StoreOutage.timeout : Self.recheckTimeout
            if let cause = await self.stores.outage(of: places.backups, timeout: timeout) { return skipped?.cause ?? cause }
            if fallback.isListed { return nil }
            guard let skipped else { throw Self.unlistedStore(places) }
            return skipped.cause
        }
        let path = try SnapshotLocation.parse(from).path
        let store = ([places.backups] + places.copies.map(\.store)).first { "\(path)/".hasPrefix("\($0.path)/") }
        if let store, let cause = await self.stores.outage(of: store, timeout: Self.lastTimeout) {
            throw StoreUnavailableError(store.path, cause: cause, need: "the source \(from) is in it")
        }
        // A snapshot with a manifest, and a member's data with a target, are read with the cluster's WAL archive.
        guard store != places.backups, path.hasSuffix(".snapshot") || question.target != .latest else { return nil }
        return await self.stores.outage(of: places.backups)
    }
}
