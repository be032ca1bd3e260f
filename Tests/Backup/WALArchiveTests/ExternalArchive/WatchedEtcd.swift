import Backups
import EtcdWire
import Network
import Platform
import TestSupport

@testable import Recovery
@testable import WALArchive

/// A real etcd, and a directory store that its revisions are archived in, one step at a time.
final class WatchedEtcd {
    static let timeline: UInt64 = 0xabc

    let directory: TemporaryDirectory
    var member: EtcdProcess
    var cluster = WatchedCluster(clusterID: 0, timelineID: WatchedEtcd.timeline)
    var credentials: ClientCredentials?
    private let connector = GRPCConnector()
    private var reader = RevisionReader()
    private var archiver: LogArchiver?
    private var count = 0
    /// Set once the archive goes through a spool.
    private var mirror: ArchiveMirror?

    var store: String { "\(self.directory.path)/store" }
    var client: any EtcdConnection { self.connector.connect(to: [self.member.clientURL], timeout: hangTimeout) }

    private init() async throws {
        self.directory = try TemporaryDirectory()
        self.member = try await EtcdProcess.start(EtcdBinary.find(.v35))
        self.cluster.clusterID = try await self.client.status().header.clusterID
    }

    static func with(_ body: (WatchedEtcd) async throws -> Void) async throws {
        let etcd = try await WatchedEtcd()
        var failure: (any Error)?
        do { try await body(etcd) } catch { failure = error }
        await etcd.connector.close()
        if let failure { throw failure }
    }

    /// Puts an empty etcd in its place, which the archiver takes for the same cluster.
    func replaceMember() async throws {
        self.member = try await EtcdProcess.start(self.member.binary)
        self.cluster.clusterID = try await self.client.status().header.clusterID
    }

    func put(_ keys: String...) async throws {
        for key in keys { _ = try await self.client.put(PutRequest(key: Array(key.utf8), value: [1])) }
    }

    func restartArchiver() {
        self.archiver?.close()
        self.archiver = nil
        self.reader = RevisionReader()
    }

    /// From now on, archives through a spool. Until then the store is appended to, as earlier versions did.
    func useSpool() throws {
        self.restartArchiver()
        let files = PiecedFiles(DirectoryFiles(path: self.store, disk: RealDisk()))
        self.mirror = ArchiveMirror(spool: self.root(hasSpool: true), files: files, cluster: "c", disk: RealDisk())
        _ = try self.mirror?.prepare(Self.timeline, now: SystemClock().now())
    }

    private func root(hasSpool: Bool) -> String { hasSpool ? "\(self.directory.path)/spool" : "\(self.store)/archive" }

    func archive() async throws {
        var settings = LogArchiver.Settings()
        settings.segmentBytes = 2000
        let archiver =
            self.archiver
            ?? LogArchiver(root: self.root(hasSpool: self.mirror != nil), cluster: "c", disk: RealDisk(), settings: settings)
        self.archiver = archiver
        let (clock, connector, credentials) = (SystemClock(), self.connector, self.credentials)
        var progress: LogArchiver.Progress?
        while progress?.isAtEndOfLog != true {
            let tail = try archiver.resume(timeline: self.cluster.timelineID, now: clock.now())
            // The reader's clock stands still, so that a slow machine causes no timeout.
            let batch = try await self.reader.read(self.cluster, after: tail, at: [self.member.clientURL], clock: TestClock()) {
                endpoint, _ in connector.connect(to: [endpoint], timeout: hangTimeout, as: credentials)
            }
            progress = try archiver.append(batch, now: clock.now())
        }
        if let spooled = archiver.spooled { _ = try self.mirror?.upload(spooled, isLast: true, now: clock.now()) }
    }

    /// Everything in the archive, which must not use a spool.
    func archivedEntries() throws -> [RaftEntry] {
        var entries: [RaftEntry] = []
        for name in try RealDisk().list(self.root(hasSpool: false)) where name.hasPrefix("\(String(Self.timeline, radix: 16))-")
        {
            _ = try LogWalk.run(
                "\(self.root(hasSpool: false))/\(name)", disk: RealDisk(), visit: { entry, _, _ in entries.append(entry) })
        }
        return entries
    }

    func hash() async throws -> MemberHash {
        let response = try await self.client.hashKV(HashKVRequest())
        return MemberHash(
            revision: response.header.revision, compactRevision: max(0, response.compactRevision), hash: response.hash)
    }

    @discardableResult
    func takeSnapshot() async throws -> SnapshotManifest {
        self.count += 1
        var labels = SnapshotLabels(
            cluster: "c", clusterID: String(Self.timeline, radix: 16), member: "m", takenAt: SystemClock().now())
        labels.externalClusterID = "1"
        labels.memberHash = try await self.hash()
        let store = FileSnapshotStore(
            files: DirectoryFiles(path: self.store, disk: RealDisk()), path: self.store, disk: RealDisk(),
            known: KnownManifests(),
            inspect: SnapshotInspector.inspect)
        let writer = try await store.begin("s\(self.count)")
        try await self.client.snapshot { try await writer.write($0.blob) }
        return try await writer.commit(labels)
    }

    /// A path that does not exist.
    func scratch() -> String {
        self.count += 1
        return "\(self.directory.path)/scratch-\(self.count)"
    }
}
