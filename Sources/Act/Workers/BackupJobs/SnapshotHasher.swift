package import Backups
package import ClusterState
internal import EtcdWire
internal import ObjectRecovery
internal import Platform
internal import Recovery
internal import Runtimes
internal import StateStore
internal import Synchronization

/// Hashes members' keys outside etcd, in snapshots that are downloaded to the cluster's data directory and deleted again.
package final class SnapshotHasher: Sendable {
    private static let prefix = ".comparison-"
    /// How long all downloads may go without a byte.
    private static let stallTimeout = Duration.seconds(120)

    private let members: MemberClient
    private let stores: StoreAccess
    private let defragmentations = Atomic(0)

    package init(members: MemberClient, stores: StoreAccess) {
        self.members = members
        self.stores = stores
    }

    /// Cancels an earlier call. The downloads begin together, because Kubernetes compacts a revision within minutes.
    /// - Parameter endpoints: By member ID, as is the result.
    /// - Throws: Also if a snapshot does not have the revision.
    package func hashes(
        of endpoints: [UInt64: String], at revision: Int64, _ paths: ClusterPaths
    ) async throws -> [UInt64: MemberHash] {
        self.stores.workers.cancel(using: Self.files(paths))
        return try await self.stores.workers.run(using: Self.files(paths)) {
            guard self.defragmentations.load(ordering: .sequentiallyConsistent) == 0 else {
                throw EtcdError(.unavailable, "a member is being defragmented")
            }
            let scratch = try await blocking { try self.makeScratch(paths) }
            let result: Result<[UInt64: MemberHash], any Error>
            do {
                try await self.download(from: endpoints, to: scratch.path, paths)
                result = .success(try await self.hashes(of: endpoints, in: scratch.path, at: revision))
            } catch {
                result = .failure(error)
            }
            try await blocking { scratch.remove() }
            return try result.get()
        }
    }

    /// Runs a defragmentation without any download. etcd would wait for that to end, and serve nothing meanwhile.
    package func withoutDownloads(_ paths: ClusterPaths, _ defragment: () async throws -> Void) async rethrows {
        self.defragmentations.add(1, ordering: .sequentiallyConsistent)
        defer { self.defragmentations.subtract(1, ordering: .sequentiallyConsistent) }
        self.stores.workers.cancel(using: Self.files(paths))
        try await defragment()
    }

    /// Deletes the downloads of a controller that has crashed, which are in plaintext.
    package func removeAbandonedFiles(_ paths: ClusterPaths) async {
        await self.stores.workers.start(using: Self.files(paths)) {
            try? await blocking {
                guard try self.stores.disk.list(paths.cluster.dataDirectory).contains(where: { $0.hasPrefix(Self.prefix) })
                else { return }
                try self.makeScratch(paths).remove()
            }
        }
    }

    private static func files(_ paths: ClusterPaths) -> WorkerFiles {
        WorkerFiles("\(paths.cluster.dataDirectory)/\(Self.prefix)")
    }

    /// Also removes the directories that no process uses. Blocks.
    private func makeScratch(_ paths: ClusterPaths) throws -> UndeleteScratch {
        try UndeleteScratch(in: paths.cluster.dataDirectory, self.stores.disk, named: Self.prefix)
    }

    private func hashes(
        of endpoints: [UInt64: String], in directory: String, at revision: Int64
    ) async throws -> [UInt64: MemberHash] {
        var hashes: [UInt64: MemberHash] = [:]
        let disk = self.stores.disk.paced(for: IOJob(.background))
        for (id, endpoint) in endpoints {
            try Task.checkCancellation()
            hashes[id] = try await blocking {
                giveWay()
                return try KeyHash.ofLiveKeys("\(directory)/\(id)", at: revision, disk: disk)
            }
            guard hashes[id] != nil else { throw EtcdError(.outOfRange, "that of \(endpoint) lacks revision \(revision)") }
        }
        return hashes
    }

    private func download(from endpoints: [UInt64: String], to directory: String, _ paths: ClusterPaths) async throws {
        var (connections, bytes) = ([UInt64: any EtcdConnection](), Int64(0))
        for (id, endpoint) in endpoints {
            let connection = self.members.connect([endpoint])
            let status = try await connection.status()
            guard status.header.memberID == id else { throw EtcdError(.unavailable, "another member responds at \(endpoint)") }
            connections[id] = connection
            bytes += min(max(0, status.dbSize), 1 << 50)
        }
        // A check that nobody has asked for must not come close to filling the disk.
        if let shortage = FreeSpaceReserve.standard.shortage(writing: 2 * bytes, at: directory) {
            throw RecoveryError(.disk, paths.cluster.dataDirectory, "they may take only half of the free space: \(shortage)")
        }
        let disk = self.stores.backupDisk(for: paths, job: IOJob(.background))
        let writer = DownloadWriter(disk: disk, clock: self.stores.clock)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for (id, connection) in connections {
                group.addTask { try await writer.save(connection, to: "\(directory)/\(id)") }
            }
            group.addTask { try await writer.failOnStall(after: Self.stallTimeout) }
            for _ in connections { try await group.next() }
            group.cancelAll()
        }
    }
}

/// Writes snapshot streams to files, and notices when all of them stall.
private final class DownloadWriter: Sendable {
    private let disk: any Disk
    private let clock: any WallClock
    private let queue = BlockingQueue(named: "comparison")
    private let chunks = Atomic(0)

    init(disk: any Disk, clock: any WallClock) {
        self.disk = disk
        self.clock = clock
    }

    func save(_ connection: any EtcdConnection, to path: String) async throws {
        let file = try await self.queue.run { () throws(DiskError) in try self.disk.open(path, .createNew) }
        defer { try? file.close() }
        let batch = SnapshotBatch()
        try await connection.snapshot { response in
            self.chunks.add(1, ordering: .relaxed)
            if let full = batch.add(response.blob) { try await self.append(full, to: file) }
        }
        try await self.append(batch.take(), to: file)
    }

    /// Ends only by throwing.
    func failOnStall(after timeout: Duration) async throws {
        while true {
            let before = self.chunks.load(ordering: .relaxed)
            try await self.clock.sleep(for: timeout)
            guard self.chunks.load(ordering: .relaxed) > before else {
                throw EtcdError(.deadlineExceeded, "no member has sent anything for \(timeout.components.seconds) s")
            }
        }
    }

    private func append(_ bytes: [UInt8], to file: any DiskFile) async throws {
        try await self.queue.run { () throws(DiskError) in try file.write(bytes, at: try file.size()) }
    }
}
