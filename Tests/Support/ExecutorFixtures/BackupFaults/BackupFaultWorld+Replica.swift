import Backups
import EtcdFiles
import EtcdWire
import Platform
import Recovery
import Resources
import Runtimes
import Store
import TestSupport
import Workers

@testable import ClusterState
@testable import Controller

extension BackupFaultWorld {
    /// What a warm and a cold restore of one point must agree on.
    struct RestoredContent: Equatable {
        var revision: Int64
        var keys: [KeyValue]
        var rows: [Bucket: [[UInt8]]] = [:]
    }

    var replicaDirectory: String { ClusterPaths(self.stored.cluster).replicaDirectory }

    /// What the follower has reached. The cluster's status has that only after the next turn.
    var replicaStatus: ReplicaStatus? { self.controller?.executor.supervisor(of: self.stored.cluster).replica.status }

    func addReplica() {
        self.stored.cluster.spec.backup?.replica = ReplicaSpec()
        self.stored.cluster.spec.backup?.encryption?.identityFile = Self.identityPath
    }

    /// Restores on another host.
    /// - Parameter replica: The disk whose replica that host gets; nil for a cold restore.
    func content(at target: RestoreTarget, replica: SimulatedDisk?) throws -> (content: RestoredContent, isWarm: Bool) {
        let (host, paths, disk) = try self.openStore()
        try host.local.makeDirectory(self.replicaDirectory)
        for path in ["db", "history"].map({ "\(self.replicaDirectory)/\($0)" }) {
            if let bytes = try? replica?.contents(of: path) { try host.local.replace(path, with: bytes) }
        }
        let request = RestoreRequest(from: [paths.backups.path], to: "/restored", target: target, bump: .by(0))
        let report = try Restore.run(request, context: ReadContext(replicaDirectory: self.replicaDirectory), disk: disk)
        let backend = try BoltBackend(BoltDatabase.open("/restored/member/snap/db", disk: host.local))
        defer { try? backend.close() }
        var content = RestoredContent(
            revision: report.revision, keys: try Store(backend: backend).range(RangeRequest(key: [0], rangeEnd: [0])).kvs)
        // An external cluster's archive learns of a compaction later than its snapshots do.
        let buckets: [Bucket] = [.lease, .auth, .authUsers, .authRoles] + (self.configuration.isExternal ? [] : [.key])
        for bucket in buckets {
            try backend.forEach(in: bucket, from: [], to: nil) { (key, value) throws(StoreError) in
                content.rows[bucket, default: []] += [[UInt8](copying: key), [UInt8](copying: value)]
                return true
            }
        }
        return (content, report.usesBuiltDatabase)
    }

    /// Grants and revokes leases, adds users and compacts, between the writer's writes.
    func changeLeasesAndUsers(_ rounds: ClosedRange<Int64>) async throws {
        for round in rounds {
            try self.source.commitWithoutRevision(.leaseGrant(LeaseGrantRequest(ttl: 600, id: round)))
            try self.source.commitWithoutRevision(
                .authUserAdd(AuthUserAddRequest(name: "user-\(round)", hashedPassword: "eA==")))
            try await self.run(for: .seconds(15))
            try self.source.commitWithoutRevision(.leaseRevoke(LeaseRevokeRequest(id: round - 1)))
            guard !self.configuration.isExternal else { continue }
            try self.source.commitWithoutRevision(.compaction(CompactionRequest(revision: self.source.revision - 1)))
        }
    }
}
