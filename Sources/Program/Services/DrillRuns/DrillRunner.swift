internal import APIServer
internal import Client
internal import ClusterState
internal import Drills
internal import Network
internal import Platform
internal import Resources
internal import Runtimes
internal import StateStore
internal import Workers

/// Runs a drill inside the controller, which reaches every runtime and has the clusters' credentials. One at a time.
struct DrillRunner: Sendable {
    /// How long a drill waits for copies to be deleted. Their deletion continues after that.
    private static let removalTimeout: Duration = .seconds(120)
    /// How long it then waits for their PersistentVolumes to go.
    private static let volumeTimeout: Duration = .seconds(30)
    private static let pollInterval: Duration = .milliseconds(500)
    /// The history of a drill's requests is in the controller's memory, so its duration and its load are limited.
    private static let maxSeconds = 3600
    private static let maxRequests = 1_000_000

    /// The controller's base directory. Reports are written to `drills` in it.
    let directory: String
    /// The controller's data directory, absolute. It has the backup stores of copies.
    let dataDirectory: String
    let runtime: any Runtime
    let authorities: any CertificateReader
    let clock: any WallClock
    let outputs = DrillOutputs()

    private var stores: String { "\(self.dataDirectory)/drill-stores" }

    /// Runs a drill, removes its copy, and records the verdict. Deleting the run's object cancels it.
    /// - Throws: If it ends without a verdict.
    func run(
        _ spec: EtcdDrillSpec, on cluster: EtcdCluster, isLive: Bool, _ record: DrillRecord, _ objects: ObjectStore
    )
        async throws
    {
        self.outputs.begin(record)
        try await record.begin(at: self.clock.now())
        let hosts = try await objects.list(EtcdHost.self).items.filter { $0.status.ready && !$0.spec.unschedulable }
        try spec.checkHosts(hosts.map(\.metadata.name), for: cluster, isLive: isLive)
        let key = ObjectKey.key(plural: EtcdDrill.plural, namespace: cluster.metadata.namespace, name: record.name)
        var report = try await withThrowingTaskGroup(of: DrillReport?.self) { group in
            group.addTask {
                guard isLive else { return try await self.runOnCopy(spec, of: cluster, record.server, objects) }
                return try await self.play(spec, on: cluster, source: "The drill ran on the cluster itself.", record.server)
            }
            group.addTask {
                while await !self.isDeleted(key, objects) { try await self.clock.sleep(for: Self.pollInterval) }
                return nil
            }
            group.addTask {
                let seconds = min(Self.maxSeconds, Self.maxRequests / max(1, spec.load.writes + spec.load.reads))
                try await self.clock.sleep(for: .seconds(seconds))
                throw DrillError(.failed, "it reached its limit of \(seconds) s; use fewer steps, or a lower spec.load")
            }
            defer { group.cancelAll() }
            guard let report = try await group.next() ?? nil else { throw DrillError(.failed, "its object was deleted") }
            return report
        }
        report.cluster = cluster.metadata.name
        let outcome = DrillOutcome(report, style: .plain)
        self.outputs.update { $0.outcome = outcome }
        let path = try? outcome.write(to: nil, or: "\(self.directory)/drills")
        await record.end(report, page: path, at: self.clock.now())
    }

    private func isDeleted(_ key: String, _ objects: ObjectStore) async -> Bool {
        do { return try await objects.get(EtcdDrill.self, key: key) == nil } catch { return false }
    }

    private func runOnCopy(
        _ spec: EtcdDrillSpec, of cluster: EtcdCluster, _ server: ServerAddress, _ objects: ObjectStore
    ) async throws -> DrillReport {
        let namespace = cluster.metadata.namespace
        if let earlier = try await self.awaitRemoval(in: namespace, objects) {
            let place = cluster.isOperatedWithKubectl ? "its status.blocked" : "quorate describe"
            throw DrillError(.failed, "\(earlier), the copy of an earlier drill, is still being deleted: see \(place)")
        }
        let (source, kind) = (try DrillCopy.source(of: cluster), cluster.spec.runtime.kind)
        if source.uri == nil { try spec.checkWithoutSnapshot(of: cluster) }
        // On other runtimes, the controller's disk holds only the copy's backups and the database that is being restored.
        try DrillCopy.requireSpace(
            for: source.sizeBytes, members: kind == .processes ? cluster.desiredReplicas + 2 : 1,
            free: freeBytes(at: self.directory), in: self.directory,
            remedy: "give the controller more disk space")
        if let names = cluster.spec.runtime.hosts?.names {
            // The copy shares each host's disk with a real member.
            for host in try await objects.list(EtcdHost.self).items
            where host.status.ready && (names.isEmpty || names.contains(host.metadata.name)) {
                try DrillCopy.requireSpace(
                    for: source.sizeBytes, members: 1, free: host.status.free, in: "the host \(host.metadata.name)",
                    remedy: "free some space there, or add --runtime local")
            }
        }
        let (uid, base) = (newUID(), cluster.metadata.annotations[baseDirectoryAnnotation] ?? self.directory)
        // The operator remembers the namespace of every store for good, so all copies in a namespace use one path.
        let (desired, notes) = cluster.runtimeCopy(
            suffix: String(uid.prefix(6)), store: "\(self.stores)/\(namespace)", from: source.uri
        ) { absolutePath($0, from: base) }
        let copy = Admission.create(desired, now: self.clock.now(), uid: uid)
        try await objects.reader.checkPlaces(of: copy, was: nil)
        let place =
            switch kind {
            case .processes: "as processes on the controller's host"
            case .hosts: "on the cluster's hosts"
            case .pods: "in pods in the namespace \(namespace)"
            }
        self.note("Creating the copy \(copy.metadata.name) \(place). \(source.text)\n")
        try RealDisk().makeDirectory(ClusterPaths(copy, base: self.directory).backupDirectory)
        let created = try await objects.create(copy)
        var report = try await self.play(spec, on: copy, source: "The copy ran \(place). \(source.text)", server)
        report.notes = notes + report.notes
        report.subject = source.subject
        self.note("Deleting the copy.\n")
        report.leftovers = await self.remove(created, objects)
        return report
    }

    /// - Returns: What is left of the copy, in sentences.
    private func remove(_ copy: EtcdCluster, _ objects: ObjectStore) async -> [String] {
        do {
            if let name = try await self.awaitRemoval(in: copy.metadata.namespace, objects) {
                return ["The copy \(name) is still being deleted."]
            }
        } catch {
            return ["The copy \(copy.metadata.name) may not have been deleted: \(error)."]
        }
        let deadline = self.clock.uptime() + Self.volumeTimeout
        while true {
            let volumes = await self.runtime.volumes(of: ClusterPaths(copy).cluster)?.remainingVolumes ?? []
            if volumes.isEmpty { return [] }
            guard self.clock.uptime() < deadline, (try? await self.clock.sleep(for: .seconds(2))) != nil else {
                return [
                    "Volumes with the copy's data may be left. Check them: kubectl get pv \(volumes.joined(separator: " "))"
                ]
            }
        }
    }

    private func play(
        _ spec: EtcdDrillSpec, on cluster: EtcdCluster, source: String, _ server: ServerAddress
    ) async throws -> DrillReport {
        try await ControllerClient.with(server) { client in
            let stage = ControllerStage(
                client: client, name: cluster.metadata.name, clock: self.clock, disk: RealDisk(),
                members: DrillConnector(GRPCConnector(), authorities: self.authorities), directory: nil, runtime: self.runtime)
            return try await stage.run(spec, isCopy: cluster.isDrillCopy, source: source) { self.note($0) }
        }
    }

    private func note(_ line: String) { self.outputs.update { $0.progress.append(line) } }

    // MARK: Removing copies

    /// Deletes all copies, and the backup stores of those that are gone. No drill may be using one.
    /// - Returns: The copies that still exist. Call it again until there are none.
    func removeCopies(_ objects: ObjectStore) async throws -> [EtcdCluster] {
        let clusters = try await objects.list(EtcdCluster.self).items
        let copies = clusters.filter(\.isDrillCopy)
        for copy in copies where copy.metadata.deletionTimestamp == nil {
            let (namespace, name) = (copy.metadata.namespace, copy.metadata.name)
            if case .mark(let marked) = Admission.delete(copy, now: self.clock.now()) { _ = try? await objects.update(marked) }
            for restore in try await objects.list(EtcdRestore.self).items
            where restore.metadata.namespace == namespace && restore.spec.clusterRef == name {
                _ = try? await objects.delete(restore)
            }
            for snapshot in try await objects.list(EtcdSnapshot.self).items
            where snapshot.metadata.namespace == namespace && snapshot.spec.clusterRef == name {
                _ = try? await objects.delete(snapshot)
            }
        }
        let disk = RealDisk()
        // Their restores were built there. It is removed only if it is empty.
        for copy in copies { try? disk.remove(ClusterPaths(copy, base: self.directory).cluster.dataDirectory) }
        for namespace in (try? disk.list(self.stores)) ?? [] {
            let store = "\(self.stores)/\(namespace)"
            let isInUse = clusters.contains {
                "\(ClusterPaths($0, base: self.directory).backupDirectory)/".hasPrefix("\(store)/")
            }
            if !isInUse { try disk.removeTree(store) }
        }
        return copies
    }

    /// - Returns: The name of a copy in the namespace that is not gone in time.
    private func awaitRemoval(in namespace: String, _ objects: ObjectStore) async throws -> String? {
        let deadline = self.clock.uptime() + Self.removalTimeout
        while let copy = try await self.removeCopies(objects).first(where: { $0.metadata.namespace == namespace }) {
            guard self.clock.uptime() < deadline else { return copy.metadata.name }
            try await self.clock.sleep(for: Self.pollInterval)
        }
        return nil
    }
}
