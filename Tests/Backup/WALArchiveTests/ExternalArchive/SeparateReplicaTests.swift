import Backups
import EtcdWire
import Platform
import TestSupport
import Testing

@testable import Recovery
@testable import WALArchive

/// The cluster ID of a restore covers compactions and leases without keys, which a watch reports late or not at all.
@Suite("Hosts restore one cluster from their replicas and from the snapshot", .enabled(if: EtcdVersion.v35.isEnabled))
struct SeparateReplicaTests {
    private static let cluster = NewCluster(
        name: "m1", members: (1...3).map { NewCluster.Member(name: "m\($0)", peerURLs: ["http://m\($0):2380"]) })
    private let disk = RealDisk()

    @Test("Every revision gets the same cluster ID, whether or not the replica was past a snapshot when it read it")
    func sameClusterID() async throws {
        try await WatchedEtcd.with { etcd in
            try await etcd.put("a", "b")
            try await etcd.archive()
            try await etcd.takeSnapshot()
            let (prompt, late) = (try self.buildReplica(of: etcd), try self.buildReplica(of: etcd))
            let first = prompt.database.revision
            var snapshots: [SnapshotManifest] = []
            for round: Int64 in 1...3 {
                try await self.writeUntilSnapshot(etcd, lease: round * 10)
                snapshots.append(try await etcd.takeSnapshot())
                try self.follow(etcd, with: prompt.database, taking: snapshots.suffix(1))
                try await etcd.put("a", "c", "a")
                try await self.put("later", lease: round * 10, etcd)
                try await etcd.archive()
                _ = try await etcd.client.deleteRange(DeleteRangeRequest(key: Array("later".utf8)))
                try await etcd.put("b")
                try await etcd.archive()
            }
            try self.follow(etcd, with: prompt.database, taking: [])
            try self.follow(etcd, with: late.database, taking: snapshots[...])
            for revision in first + 1...prompt.database.revision {
                let cold = try self.restore(etcd, to: revision, replica: nil)
                for files in [prompt.files, late.files] {
                    let warm = try self.restore(etcd, to: revision, replica: files)
                    #expect(warm.usesBuiltDatabase, "revision \(revision)")
                    #expect(warm.clusterID == cold.clusterID && warm.hashKV == cold.hashKV, "revision \(revision)")
                }
            }
        }
    }

    /// Leaves a compaction that the archive does not have yet, a lease without keys, and one that has lost its key.
    private func writeUntilSnapshot(_ etcd: WatchedEtcd, lease: Int64) async throws {
        for id in lease...lease + 2 { _ = try await etcd.client.leaseGrant(LeaseGrantRequest(ttl: 3600, id: id)) }
        try await self.put("leader", lease: lease + 1, etcd)
        try await self.put("leader", lease: lease + 2, etcd)
        let deletion = try await etcd.client.deleteRange(DeleteRangeRequest(key: Array("a".utf8)))
        try await etcd.put("b")
        try await etcd.archive()
        _ = try await etcd.client.compact(CompactionRequest(revision: deletion.header.revision, physical: true))
    }

    private func put(_ key: String, lease: Int64, _ etcd: WatchedEtcd) async throws {
        _ = try await etcd.client.put(PutRequest(key: Array(key.utf8), value: [1], lease: lease))
    }

    private func source(_ etcd: WatchedEtcd) throws -> BackupSource {
        try #require(try BackupSource(store: etcd.store, disk: self.disk))
    }

    private func buildReplica(of etcd: WatchedEtcd) throws -> (files: ReplicaFiles, database: ReplicaDatabase) {
        let files = ReplicaFiles(etcd.scratch(), disk: self.disk)
        try ReplicaDatabase.build(files, from: try self.source(etcd), disk: self.disk, Cancellation())
        return (files, try ReplicaDatabase.open(files, releases: [], now: SystemClock().now()))
    }

    /// Applies the whole archive, and only then reads the snapshots.
    private func follow(
        _ etcd: WatchedEtcd, with replica: ReplicaDatabase, taking snapshots: ArraySlice<SnapshotManifest>
    ) throws {
        try replica.apply(try etcd.archivedEntries())
        try replica.commit()
        for snapshot in snapshots { try replica.takeUsers(from: snapshot, disk: self.disk) }
    }

    private func restore(_ etcd: WatchedEtcd, to revision: Int64, replica: ReplicaFiles?) throws -> RestoreReport {
        let request = RestoreRequest(
            from: [etcd.store], to: etcd.scratch(), target: .revision(revision), cluster: Self.cluster, bump: .by(1000))
        return try Restore.run(request, context: ReadContext(replicaDirectory: replica?.directory), disk: self.disk)
    }
}
