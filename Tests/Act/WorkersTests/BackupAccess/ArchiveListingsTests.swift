import Backups
import ClusterState
import EtcdFiles
import EtcdWire
import Platform
import Resources
import StateStore
import TestSupport
import Testing

@testable import WALArchive
@testable internal import Workers

@Suite("Listings of the WAL archive")
struct ArchiveListingsTests {
    @Test("A snapshot that was listed before its last entry was archived is dated once it is")
    func snapshotBeforeItsEntry() async throws {
        var spec = EtcdClusterSpec()
        spec.backup = BackupSpec.onRequest
        let paths = ClusterPaths(EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: spec))
        let (disk, start) = (SimulatedDisk(seed: 1), Timestamp(seconds: 1_795_000_000))
        let archive = try OpenArchive(
            beginning: ArchiveLocation(clusterID: 0xabc, base: 10), after: WALSnapshot(index: 10, term: 1),
            WALMetadata(nodeID: 7, clusterID: 0xabc), of: "orders", in: paths.archives, disk, LogArchiver.Settings(), start)
        let snapshots = [3, 12].map { index in
            SnapshotManifest(
                name: "s\(index)", uri: "file:///s\(index).snapshot",
                labels: SnapshotLabels(cluster: "orders", clusterID: "abc", member: "m", takenAt: start), sizeBytes: 1,
                sha256: "1",
                contents: SnapshotContents(
                    revision: Int64(index), compactRevision: 0, raftIndex: UInt64(index), raftTerm: 1, keys: 1, rows: 1,
                    members: []),
                previous: "", number: Int64(index))
        }
        let listings = ArchiveListings(disk: disk, workers: WorkerGroup(Scheduler(clock: TestClock())))
        func dates(afterArchiving index: UInt64) async throws -> [Timestamp] {
            try archive.append([RaftEntry(term: 1, index: index, data: [])], start + .seconds(index))
            let seen = ArchiveObservation(
                base: LogPosition(index: 10, term: 1), position: archive.position, clusterID: "abc", openedAt: start)
            let listing = await listings.listing(of: paths, snapshots, archive: seen, damaged: [], waitingAtMost: nil)
            #expect(listing.isCurrent && !listing.segments.isEmpty)
            return listing.segments.compactMap { $0.seenAt[12] }
        }
        #expect(try await dates(afterArchiving: 11) == [])
        #expect(try await dates(afterArchiving: 12) == [start + .seconds(12)])
    }
}
