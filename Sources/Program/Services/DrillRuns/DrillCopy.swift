internal import APIServer
internal import Backups
internal import Client
internal import ClusterState
package import Drills
package import Platform
internal import Recovery
package import Resources
internal import S3
internal import Workers

/// Holds drills on copies of clusters: in a directory of its own, with a controller of its own.
package enum DrillCopy {
    /// Where a copy's data comes from.
    package struct Source {
        package var uri: String?
        /// In words.
        package var text: String
        var sizeBytes: Int64 = 0
        /// See ``DrillReport/subject``.
        var subject = "on an empty copy"
    }

    /// Runs a controller until it is cancelled.
    package typealias RunController = @Sendable (RunOptions) async throws -> Void

    /// - Parameter note: Receives progress, line by line.
    package static func hold(
        _ order: DrillRequest, on cluster: EtcdCluster, disk: RealDisk, note: @escaping @Sendable (String) -> Void,
        runController: @escaping RunController
    ) async throws -> DrillReport {
        let base = cluster.metadata.annotations[baseDirectoryAnnotation] ?? ProcessEnvironment.currentDirectory
        let directory = try DrillDirectory.make(on: disk)
        do {
            let source =
                order.cluster != nil
                ? try await self.newestSnapshot(of: cluster, disk)
                : try await self.replica(of: cluster, in: directory, disk) ?? self.source(of: cluster)
            if source.uri == nil { try order.spec.checkWithoutSnapshot(of: cluster) }
            let (copy, notes) = cluster.localCopy(in: directory.path, from: source.uri) { absolutePath($0, from: base) }
            try self.requireSpace(
                for: source.sizeBytes, members: cluster.desiredReplicas + 2, free: freeBytes(at: directory.path),
                in: directory.path,
                remedy: "set TMPDIR to another directory")
            note("Creating a copy of \(cluster.metadata.name) in \(directory.path). \(source.text)\n")
            try ControllerStage.write(copy, to: directory.spec, disk)
            var report = try await self.withController(in: directory, runController) {
                try await self.drill(order, directory, source.text, disk, note)
            }
            report.notes = notes + report.notes
            report.subject = source.subject
            do {
                try directory.remove(on: disk)
            } catch {
                report.leftovers.append("\(directory.path) could not be removed (\(error)); the next drill will retry.")
            }
            return report
        } catch {
            try? directory.remove(on: disk)
            throw error
        }
    }

    /// Refuses where the copy could fill the disk, which may be that of members that people use.
    /// - Parameter members: How many members may have their data there. A scale-up adds two.
    package static func requireSpace(
        for snapshot: Int64, members: Int, free: Int64?, in path: String, remedy: String
    ) throws(CommandError) {
        // Each member has the snapshot, its log, and what a drill adds to both.
        let need = Int64(members) * (snapshot * 4 + 128 << 20)
        guard let free, free < need else { return }
        throw CommandError(
            .unsafe,
            "\(path) has \(Human.bytes(free)) free, but the copy may need \(Human.bytes(need)); \(remedy)")
    }

    private static func drill(
        _ order: DrillRequest, _ directory: DrillDirectory, _ source: String, _ disk: RealDisk,
        _ note: @escaping @Sendable (String) -> Void
    ) async throws -> DrillReport {
        try await ControllerClient.with(ServerAddress(directory.socket)) { client in
            let stage = ControllerStage(
                client: client, name: order.spec.clusterRef, clock: SystemClock(), disk: disk,
                members: DrillConnector(), directory: directory)
            return try await stage.run(
                order.spec, isCopy: true, source: "The copy ran as local processes. \(source)", note: note)
        }
    }

    /// Runs a controller on the copy's spec beside `body`. When the controller ends first, as after Ctrl-C, so does `body`.
    private static func withController(
        in directory: DrillDirectory, _ runController: @escaping RunController,
        _ body: @escaping @Sendable () async throws -> DrillReport
    ) async throws -> DrillReport {
        let listen: ListenAddress
        do throws(ListenError) { listen = try ListenAddress(directory.socket) } catch {
            throw CommandError(.failed, "\(error)")
        }
        let options = RunOptions(
            specs: [directory.spec], dataDirectory: directory.controller,
            keyFile: "\(directory.controller)/secrets.key", listen: listen, store: [])
        return try await withThrowingTaskGroup(of: DrillReport?.self) { group in
            group.addTask {
                try await runController(options)
                return nil
            }
            group.addTask { try await body() }
            defer { group.cancelAll() }
            guard let report = try await group.next() ?? nil else {
                throw CommandError(.failed, "the drill was interrupted; its copy was removed")
            }
            return report
        }
    }

    // MARK: The original

    /// Copies a standby's replica, which is what its promotion would start from. Nil unless that is on this host.
    private static func replica(of cluster: EtcdCluster, in directory: DrillDirectory, _ disk: RealDisk) async throws -> Source?
    {
        let files = ReplicaFiles(ClusterPaths(cluster).replicaDirectory, disk: disk)
        guard cluster.status.standby != nil, files.exists else { return nil }
        try self.requireSpace(
            for: cluster.status.backup.replica?.sizeBytes ?? 0, members: 1, free: freeBytes(at: directory.path),
            in: directory.path, remedy: "set TMPDIR to another directory")
        let path = "\(directory.path)/replica.db"
        let copy = try await blocking { try files.copyLatest(to: path, isOutline: false) }
        let revision = copy.position.revision
        return Source(
            uri: SnapshotLocation(path: path).uri, text: "It starts at revision \(revision), from the standby's replica.",
            sizeBytes: copy.sizeBytes, subject: "on a copy of the standby's replica (revision \(revision))")
    }

    /// The latest point in a standby's source. Its own store has, at most, the data from when it was active.
    private static func source(ofStandby cluster: EtcdCluster) throws -> Source {
        guard let store = ClusterPaths(cluster).standbySource, cluster.status.standby?.timelineID != nil else {
            throw CommandError(
                .failed,
                "\(cluster.metadata.name) is a standby that has read no backup of its source, so there is no data to test; see "
                    + "its condition StandbyReady")
        }
        if store.isInBucket { _ = try BackupStoreCache.shared.files(of: store) }
        let uri = SnapshotLocation(path: store.path).uri
        return Source(
            uri: uri,
            text: "It starts from the latest point in the source's store, \(uri), and not from the standby's replica.",
            sizeBytes: cluster.status.backup.replica?.sizeBytes ?? 0, subject: "on a copy from the source's store")
    }

    /// The newest snapshot of a cluster that a controller manages.
    package static func source(of cluster: EtcdCluster) throws -> Source {
        if cluster.status.standby != nil { return try self.source(ofStandby: cluster) }
        // The snapshot is read by its URI, with the endpoint and credentials of the store that was opened for it.
        if ClusterPaths(cluster).backups.isInBucket { _ = try BackupStoreCache.shared.files(of: ClusterPaths(cluster).backups) }
        return self.source(cluster.status.backup.lastSnapshot.map { ($0.uri, $0.revision, $0.takenAt, $0.sizeBytes) })
    }

    /// In the store that the spec names, as seen from here.
    private static func newestSnapshot(of cluster: EtcdCluster, _ disk: RealDisk) async throws -> Source {
        let name = cluster.metadata.name
        let stores = BackupStoreCache.shared
        let everywhere = stores.disk(over: disk, scratch: ProcessEnvironment.variable("TMPDIR") ?? "/var/tmp")
        let all = SnapshotStores(buckets: stores, disk: everywhere)
        let listing = try await all.open(ClusterPaths(cluster, base: absolutePath(".")).backups).list()
        let newest = listing.snapshots.last { $0.labels.cluster == name }
        return self.source(newest.map { ($0.uri, $0.contents.reached, $0.labels.takenAt, $0.sizeBytes) })
    }

    private static func source(
        _ snapshot: (uri: String, revision: Int64, takenAt: Timestamp, sizeBytes: Int64)?
    ) -> Source {
        guard let snapshot else { return Source(uri: nil, text: "The cluster has no snapshot, so the copy starts empty.") }
        let text = "It starts at revision \(snapshot.revision), from the snapshot of \(snapshot.takenAt): \(snapshot.uri)"
        let subject =
            "on a copy from the snapshot of \(Timestamp(seconds: snapshot.takenAt.seconds)) (revision \(snapshot.revision))"
        return Source(uri: snapshot.uri, text: text, sizeBytes: snapshot.sizeBytes, subject: subject)
    }
}
