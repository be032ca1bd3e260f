import Backups
import EtcdFiles
import EtcdWire
import Platform
import Resources
import Runtimes
import TestSupport
import Testing
import WALArchive

@testable import ClusterState
@testable import Controller
@testable internal import ExecutorFixtures

@Suite struct SiteObservationTests {
    private func cluster(in path: String) -> EtcdCluster {
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        cluster.metadata.uid = "u1"
        cluster.metadata.annotations[baseDirectoryAnnotation] = path
        cluster.spec.backup = BackupSpec.onRequest
        cluster.spec.standby = StandbySpec()
        cluster.spec.standby?.store.directory = DirectoryStoreSpec(path: "\(path)/other")
        cluster.status.hibernation = HibernationStatus(.waking, since: Timestamp(seconds: 1))
        return cluster
    }

    /// The result of a new controller's first round.
    private func observe(_ cluster: EtcdCluster) async throws -> SiteObservation {
        let (disk, clock) = (RealDisk(), SystemClock())
        let executor = LiveSupervisors(
            runtime: ProcessRuntime(disk: disk, clock: clock, settings: ProcessRuntime.Settings()), connector: FakeConnector(),
            archives: LogArchives(disk: disk, clock: clock), clock: clock, disk: disk, boundsStoreWaits: false)
        return try #require(await executor.beginTurn(cluster).site)
    }

    @Test(arguments: [false, true]) func aPausedRoundDoesNotCountAsAWithdrawal(isPaused: Bool) async throws {
        let directory = try TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        var cluster = self.cluster(in: directory.path)
        cluster.spec.paused = isPaused
        let site = try await self.observe(cluster)
        #expect(site.hibernation == (isPaused ? nil : cluster.status.hibernation))
    }

    @Test func aHibernatedClustersStoreIsComparedAgain() async throws {
        let directory = try TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        var cluster = self.cluster(in: directory.path)
        cluster.spec.backup?.archive = ArchiveSpec()
        cluster.status.clusterID = "b"
        cluster.status.hibernation?.step = .hibernated
        cluster.status.hibernation?.raftIndex = 42
        let store = ClusterPaths(cluster).backups.path
        try RealDisk().makeDirectory(store)
        #expect(try await self.observe(cluster).obstacles == ["\(store): it no longer has entry 42"])
    }

    @Test(arguments: [false, true]) func noRecordIsWrittenThroughASecondNameOfTheSource(isAlias: Bool) async throws {
        let directory = try TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        let (path, disk) = (directory.path, RealDisk())
        try disk.makeDirectory("\(path)/other")
        if isAlias { try disk.link("\(path)/own", to: "\(path)/other") } else { try disk.makeDirectory("\(path)/own") }
        var cluster = self.cluster(in: path)
        cluster.spec.backup?.store.directory = DirectoryStoreSpec(path: "\(path)/own")
        cluster.status.site = SiteRecord()
        cluster.status.site?.id = "u1"
        let stored = try #require(try await self.observe(cluster).stored)
        #expect(stored.isWritten != isAlias && (stored.failure?.contains("under another name") == true) == isAlias)
        #expect(stored.aliasOfSource == (isAlias ? stored.paths.first : nil))
        #expect(try disk.list("\(path)/other") == [])
    }

    @Test func aPromotionShowsBeforeItsFirstSnapshot() async throws {
        let directory = try TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        let (path, disk) = (directory.path, RealDisk())
        #expect(try await self.observe(self.cluster(in: path)).source?.failure?.contains("does not exist") == true)
        try disk.makeDirectory("\(path)/other")
        let before = try await self.observe(self.cluster(in: path))
        #expect(before.source?.failure == nil && before.source?.newTimelineID == nil)

        let log = try WriteAheadLog.create(
            "\(path)/wal", metadata: WALMetadata(nodeID: 7, clusterID: 11).encoded(), disk: disk,
            configuration: WALConfiguration(segmentBytes: 1 << 20, preallocates: true))
        try log.append([RaftEntry(term: 1, index: 1, data: [])], HardState(term: 1, vote: 7, commit: 1))
        try log.close()
        let archiver = LogArchiver(root: "\(path)/other/archive", cluster: "orders", disk: disk)
        _ = try archiver.round(following: "\(path)/wal", now: SystemClock().now())
        archiver.close()
        let after = try await self.observe(self.cluster(in: path))
        #expect(after.source?.newTimelineID == "b")
    }
}
