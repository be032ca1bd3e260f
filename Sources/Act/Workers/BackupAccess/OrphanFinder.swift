internal import Backups
package import ClusterState
internal import Glibc
package import Platform
internal import Recovery
package import Resources
internal import Runtimes
package import StateStore
internal import WALArchive

/// Searches for the ``OrphanedBackups`` of one new cluster, in its own stores and in those that it would have under another name
/// or namespace. It only reads, and with that cluster's credentials.
package struct OrphanFinder: Sendable {
    package typealias Clusters = @Sendable () async throws -> [EtcdCluster]

    private struct Input: Equatable {
        var stores: [BackupLocation]
        var hasRestore: Bool
    }

    private struct Output {
        var search = OrphanSearch.pending
        /// The latest point of each lost cluster's backups when they were first found, by its uid.
        var firstEnds: [String: Timestamp] = [:]
        /// The paths of the neighbouring folders without snapshots. They are not listed again while the cluster waits anyway.
        var emptyFolders: Set<String> = []
    }

    /// A folder that would be the cluster's store under another name or namespace.
    private struct Neighbour {
        var location: BackupLocation
        /// Its path from the folder that was listed to find it, with a `/` at its end.
        var folder: String
    }

    /// A store, and the newest snapshot of one cluster there.
    private struct Candidate {
        var store: OtherStore
        var key: String
        var snapshot: SnapshotManifest
        var isStoreShared: Bool
    }

    private let disk: any Disk
    private let clock: any WallClock
    private let permission: SourcePermission?
    private let task: PeriodicTask<Input, Output>

    /// - Parameter permission: Nil unless tenants share the controller.
    package init(disk: any Disk, workers: WorkerGroup, permission: SourcePermission?) {
        self.disk = disk
        self.clock = workers.clock
        self.permission = permission
        self.task = PeriodicTask(in: workers)
    }

    /// Searches if that is due, and returns the last result; nil unless a new cluster with `mode: Auto` has no backups.
    /// - Parameters:
    ///   - limit: How long to wait for the search; nil for as long as a turn does.
    ///   - clusters: Lists this controller's clusters.
    package func search(
        for cluster: EtcdCluster, _ observed: ObservedCluster, waitingAtMost limit: Duration? = nil,
        among clusters: @escaping Clusters
    ) async -> OrphanSearch? {
        let (spec, status) = (cluster.spec, cluster.status)
        guard spec.bootstrap?.mode == .auto, spec.backup != nil, status.clusterID == nil,
            status.operation == nil, status.standby == nil, cluster.metadata.deletionTimestamp == nil,
            let listing = observed.snapshots, listing.snapshots.isEmpty, listing.conflict == nil
        else { return nil }
        let input = Input(stores: ClusterPaths(cluster).writtenStores, hasRestore: spec.bootstrap?.restore != nil)
        await self.task.startIfDue(for: input, waitingAtMost: limit ?? self.task.turnTimeout) { last in
            var output = last ?? Output()
            do {
                let skipsFolders = !output.emptyFolders.isEmpty
                var found = try await self.orphans(of: cluster, clusters, &output)
                if found.isEmpty, skipsFolders {
                    // Only a complete search lets the cluster start empty.
                    output.emptyFolders = []
                    found = try await self.orphans(of: cluster, clusters, &output)
                }
                if found.isEmpty { output.emptyFolders = [] }
                output.search = .finished(found)
            } catch {
                output.search = .failed((error as? BackupError)?.message ?? "\(error)")
            }
            // Buckets charge for each request, and a cluster may wait for days.
            let age = cluster.metadata.creationTimestamp.map { self.clock.now() - $0 } ?? .zero
            return (output, .after(min(max(age / 4, .seconds(5)), .seconds(600))))
        }
        return self.task.output(for: input)?.search ?? .pending
    }

    private func orphans(
        of cluster: EtcdCluster, _ clusters: Clusters, _ output: inout Output
    ) async throws -> [OrphanedBackups] {
        let paths = ClusterPaths(cluster)
        var candidates: [Candidate] = []
        for location in paths.writtenStores {
            // Other rules report a store of the cluster's own that cannot be read.
            do { candidates += try await self.candidates(in: location, for: cluster, assumesNamespace: true) } catch {
                if Self.isTemporary(error) { throw error }
            }
        }
        // A cluster that finds backups under its own name is not misplaced, and other rules decide about those. They do
        // not stop `spec.bootstrap.restore` for backups that only a copy has.
        let hasOwn = candidates.contains { $0.key == paths.cluster.key }
        if hasOwn, cluster.spec.bootstrap?.restore == nil { return [] }
        let neighbours = try await self.neighbours(of: cluster)
        guard !candidates.isEmpty || !neighbours.isEmpty else { return [] }

        let others = try await clusters().filter { $0.storeKey != cluster.storeKey }
        // A rename in Git deletes one cluster and creates another.
        let staying = others.filter { $0.metadata.deletionTimestamp == nil }
        var skipped = output.emptyFolders.union(([cluster] + staying).flatMap { ClusterPaths($0).knownStores }.map(\.path))
        for (root, folders) in neighbours {
            let unused = folders.filter { skipped.insert($0.location.path).inserted }
            let results = try await self.reading(root) { [disk] in try Self.mayHaveSnapshots(unused, in: root, disk) }
            for (neighbour, mayHaveSnapshots) in zip(unused, results ?? []) {
                if mayHaveSnapshots {
                    candidates += try await self.permittedCandidates(in: neighbour.location, beside: root, for: cluster)
                } else {
                    output.emptyFolders.insert(neighbour.location.path)
                }
            }
        }
        var orphans: [OrphanedBackups] = []
        for candidate in candidates where !staying.contains(where: { $0.accounts(for: candidate.key, candidate.snapshot) }) {
            let labels = candidate.snapshot.labels
            let isDeleted = labels.isReleased
            if !isDeleted, !others.contains(where: { $0.metadata.uid == labels.uid }) {
                let activity = try await blocking { candidate.store.activity(after: candidate.snapshot) }
                let place = "\(labels.uid) \(candidate.store.location.path)"
                let first = output.firstEnds[place] ?? activity.end
                output.firstEnds[place] = first
                // Neither comparison is enough: the lost host's clock may have been ahead, and a store grows while it is copied.
                let isWritten = activity.end > first && activity.end > cluster.metadata.creationTimestamp ?? activity.end
                if activity.hasOtherController || isWritten { continue }
            }
            var orphan = OrphanedBackups(
                store: candidate.store.location.path, cluster: candidate.key,
                uid: isDeleted ? labels.originUID : labels.uid, takenAt: labels.takenAt,
                timeline: candidate.isStoreShared ? labels.clusterID : nil)
            let isLeaving = isDeleted || others.contains { $0.metadata.uid == labels.uid }
            let isClone = staying.compactMap(\.status.currentTimeline).contains(where: labels.ancestorClusterIDs.contains)
            if !(isLeaving && isClone) { orphan.completedRestores = labels.completedRestores }
            orphans.append(orphan)
        }
        // The sort is stable, so a first store comes before its copies.
        var seen: Set<String> = []
        return orphans.sorted { $0.takenAt > $1.takenAt }.filter { seen.insert($0.cluster).inserted }
    }

    /// The stores whose path differs from one of the cluster's in a part that has its name or its namespace. For
    /// `s3://etcd/shop/orders`, those match `s3://etcd/shop/*` and `s3://etcd/*/orders`.
    /// - Returns: The folders that were listed, each with the stores that it may contain.
    private func neighbours(of cluster: EtcdCluster) async throws -> [(root: BackupLocation, folders: [Neighbour])] {
        let names = [cluster.metadata.name, cluster.metadata.namespace]
        var found: [(root: BackupLocation, folders: [Neighbour])] = []
        for store in ClusterPaths(cluster).writtenStores {
            let parts = store.pathParts
            for index in parts.indices.suffix(3) where names.contains(where: { Self.isWord($0, in: parts[index]) }) {
                let (parent, rest) = (Array(parts[..<index]), Array(parts[(index + 1)...]))
                let root = store.replacingPath(parent)
                let entries = try await self.reading(root) { [disk] in try OtherStore(root, disk).files().entries("") }
                let folders = (entries ?? []).map(\.name).filter {
                    $0.hasSuffix("/") && !$0.hasPrefix(".") && $0 != "\(parts[index])/"
                }.map { name in
                    Neighbour(
                        location: store.replacingPath(parent + [String(name.dropLast())] + rest),
                        folder: name + rest.map { "\($0)/" }.joined())
                }
                if !folders.isEmpty { found.append((root, folders)) }
            }
        }
        return found
    }

    /// Whether each folder has a manifest. One that cannot be listed may have, and is examined like those. Blocks.
    private static func mayHaveSnapshots(_ folders: [Neighbour], in root: BackupLocation, _ disk: any Disk) throws -> [Bool] {
        guard !folders.isEmpty else { return [] }
        let files = try OtherStore(root, disk).files()
        return try ConcurrentReads.map(folders.map(\.folder), in: root.path) { folder throws(BackupError) -> Bool in
            do throws(BackupError) {
                return try files.entries(folder).contains { $0.name.hasSuffix(SnapshotDirectory.manifestSuffix) }
            } catch {
                if Self.isTemporary(error) { throw error }
                return error.code != .denied
            }
        }
    }

    /// The candidates in a neighbouring store that the cluster's namespace may know of.
    private func permittedCandidates(
        in location: BackupLocation, beside root: BackupLocation, for cluster: EtcdCluster
    ) async throws -> [Candidate] {
        func isPermitted(_ use: SourceUse) async throws -> Bool {
            guard let refusal = await self.permission?(location.path, use, cluster) else { return true }
            guard refusal.isCheckFailure else { return false }
            throw BackupError(
                .unavailable,
                "the permission to read the stores in \(root.path) cannot be checked, because the state store failed")
        }
        let maySearch = try await isPermitted(.search)
        // After a total loss, only the backups show that a location is the namespace's.
        if !maySearch, try await !isPermitted(.restore) { return [] }
        do {
            return try await self.candidates(in: location, for: cluster, assumesNamespace: maySearch)
                .filter { maySearch || $0.key.hasPrefix("\(cluster.metadata.namespace)/") }
        } catch {
            try await self.requireNoAccess(to: location, in: root, after: error)
            return []
        }
    }

    /// Runs work that reads a folder, and blocks. Nil if the cluster has no access to that folder.
    private func reading<Value: Sendable>(
        _ root: BackupLocation, _ work: @escaping @Sendable () throws -> Value
    ) async throws -> Value? {
        do {
            return try await blocking(work)
        } catch {
            try await self.requireNoAccess(to: root, in: root, after: error)
            return nil
        }
    }

    /// Throws unless an error means that the cluster has no access to a location: its credentials may be limited to its own
    /// prefix, and a directory may be another user's. After any other error it is not known what is there.
    private func requireNoAccess(to location: BackupLocation, in root: BackupLocation, after error: any Error) async throws {
        if location.isInBucket {
            guard Self.isTemporary(error) else { return }
        } else {
            // A `BackupError` has no error number.
            do { _ = try await blocking { [disk] in try disk.list(location.path) } } catch {
                if let code = (error as? DiskError)?.code, [EACCES, EPERM, ENOTDIR].contains(code) { return }
            }
        }
        // The error may name another tenant's store.
        throw self.permission == nil ? error : BackupError(.unavailable, "\(root.path), or a store in it, cannot be read")
    }

    /// The clusters in a store that have the cluster's name or namespace, except external ones.
    /// - Parameter assumesNamespace: Whether snapshots count as the namespace's if the store has lost the record of their owner.
    private func candidates(
        in location: BackupLocation, for cluster: EtcdCluster, assumesNamespace: Bool
    ) async throws -> [Candidate] {
        let store = OtherStore(location, self.disk)
        let snapshots = try await store.snapshots()
        guard !snapshots.isEmpty else { return [] }
        let owners = try await blocking { try StoreOwners(reading: try store.files()) }
        let (namespace, name) = (cluster.metadata.namespace, cluster.metadata.name)
        var newest: [String: SnapshotManifest] = [:]
        for snapshot in snapshots {
            let labels = snapshot.labels
            // A manifest has no namespace. The snapshots of a deleted cluster are marked with its key instead of a uid.
            let recorded = labels.isReleased ? labels.uid : owners[labels.uid]?.cluster
            if let key = recorded ?? (assumesNamespace ? "\(namespace)/\(labels.cluster)" : nil) { newest[key] = snapshot }
        }
        return newest.sorted { $0.key < $1.key }.filter { key, snapshot in
            (key.hasPrefix("\(namespace)/") || key.hasSuffix("/\(name)")) && snapshot.labels.externalClusterID == nil
                && !snapshot.labels.originUID.isEmpty
        }.map { Candidate(store: store, key: $0.key, snapshot: $0.value, isStoreShared: newest.count > 1) }
    }

    /// Whether a part of a path has a name, alone or with others: `orders`, `shop.orders` or `etcd-orders`.
    private static func isWord(_ name: String, in part: String) -> Bool {
        func words(_ text: String) -> String {
            "-\(text.split(whereSeparator: { ".-_".contains($0) }).joined(separator: "-"))-"
        }
        return words(part).contains(words(name))
    }

    private static func isTemporary(_ error: any Error) -> Bool {
        (error as? BackupError).map { $0.code == .unavailable && !$0.isLasting } ?? false
    }
}

extension EtcdCluster {
    /// Whether backups are this cluster's, or those of the data that it was restored from.
    /// - Parameter key: `NAMESPACE/NAME` of their cluster.
    fileprivate func accounts(for key: String, _ snapshot: SnapshotManifest) -> Bool {
        key == "\(self.metadata.namespace)/\(self.metadata.name)"
            || snapshot.labels.clusterID == self.status.lastRestore?.sourceClusterID
    }
}

extension ClusterPaths {
    fileprivate var writtenStores: [BackupLocation] { [self.backups] + self.copies.map(\.store) }
    fileprivate var knownStores: [BackupLocation] { self.writtenStores + [self.standbySource].compactMap(\.self) }
}

extension BackupLocation {
    /// The parts of a directory's path, or of the prefix in a bucket.
    fileprivate var pathParts: [String] {
        switch self {
        case .directory(let path): path.split(separator: "/").map(String.init)
        case .s3(let bucket): bucket.prefix.split(separator: "/").map(String.init)
        }
    }

    /// Another directory, or another prefix of the same bucket.
    fileprivate func replacingPath(_ parts: [String]) -> BackupLocation {
        guard case .s3(var bucket) = self else { return .directory("/" + parts.joined(separator: "/")) }
        bucket.prefix = parts.joined(separator: "/")
        return .s3(bucket)
    }
}
