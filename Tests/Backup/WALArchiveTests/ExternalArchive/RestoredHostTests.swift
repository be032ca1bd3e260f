import Backups
import EtcdWire
import Platform
import TestSupport
import Testing

@testable import Recovery
@testable import WALArchive

@Suite("A restored external cluster before its first snapshot", .enabled(if: EtcdVersion.enabled.contains(.v35)))
struct RestoredHostTests {
    @Test("Writes from before the archiver's first read are restored, also after a second restore, and need no acceptance")
    func twoRestores() async throws {
        try await WatchedEtcd.with { etcd in
            try await etcd.backUp()
            var origins: [TimelineOrigin] = []
            for (timeline, target) in [(0xb as UInt64, RestoreTarget.revision(3)), (0xc, .latest)] {
                let origin = try await etcd.restoreHost(to: target, as: timeline)
                try await etcd.put("new-\(timeline)")
                try await etcd.archive(with: origin)
                origins.append(origin)
            }
            #expect(origins.map(\.parent.timelineID) == ["abc", "b"])
            #expect(try etcd.restoredKeys(at: .latest) == ["a", "b", "new-11", "new-12"])
            #expect(try etcd.restoredKeys(at: .revision(origins[0].startRevision + 1)) == ["a", "b", "new-11"])
            #expect(try etcd.restoredKeys(at: .revision(4)) == ["a", "b", "mistake"])
            let result = try etcd.verify()
            let rollback = try #require(result.catalog.lastRollback())
            #expect(result.problems.isEmpty && result.catalog["c"]?.windows.isEmpty == false)
            #expect(rollback.id == "c" && rollback.isAcceptanceRecorded && rollback.earlierTimelines == ["abc", "b"])
        }
    }

    enum Flaw: CaseIterable { case otherKeys, laterWrites }

    @Test("The latest point is refused if the base differs, or lacks writes that were to be kept", arguments: Flaw.allCases)
    func refusal(flaw: Flaw) async throws {
        try await WatchedEtcd.with { etcd in
            try await etcd.backUp()
            var origin = try await etcd.restoreHost(to: .revision(3), as: 0xb)
            switch flaw {
            case .otherKeys: origin.parent.digest = "2-0"
            case .laterWrites: origin.external?.isToEnd = true
            }
            try await etcd.put("new")
            try await etcd.archive(with: origin)
            let error = #expect(throws: RecoveryError.self) { try etcd.restoredKeys(at: .latest) }
            #expect(error?.what.contains(flaw == .otherKeys ? "other keys" : "rolled back") == true)
        }
    }

    @Test("If the first revisions are compacted, the archive begins at the current one")
    func compacted() async throws {
        try await WatchedEtcd.with { etcd in
            try await etcd.backUp()
            let origin = try await etcd.restoreHost(to: .latest, as: 0xb)
            try await etcd.put("c", "d")
            _ = try await etcd.client.compact(CompactionRequest(revision: origin.startRevision + 2))
            try await etcd.archive()
            let bases = try ArchiveRoot("\(etcd.store)/archive", disk: RealDisk()).locations().filter { $0.clusterID == 0xb }
            #expect(bases.map(\.base) == [origin.baseEntry + 2])
        }
    }
}

extension WatchedEtcd {
    /// Backs up the keys `a`, `b` and `mistake`, at revisions 2 to 4.
    fileprivate func backUp() async throws {
        try await self.archive()
        try await self.put("a")
        try await self.takeSnapshot()
        try await self.put("b", "mistake")
        try await self.archive()
    }

    /// Restores the member as `restore-host` does, and begins a timeline as the writer does.
    fileprivate func restoreHost(to target: RestoreTarget, as timeline: UInt64) async throws -> TimelineOrigin {
        let (disk, members, token) = (RealDisk(), "\(self.member.name)=\(self.member.peerURL)", "restore-\(timeline)")
        try await self.member.stop()
        try disk.deleteTree(self.member.dataDirectory)
        let cluster = try NewCluster(
            name: self.member.name, initialCluster: members, token: token, advertised: [self.member.peerURL])
        let request = RestoreRequest(
            HistoryInput([self.store]), to: self.member.dataDirectory, target: target, cluster: cluster, bump: .fromEvidence)
        let report = try Restore.run(request, disk: disk)
        var restore = RecordedRestore(clusterID: report.clusterID, replacedClusterID: nil, host: "cp-1")
        restore.members = members
        restore.parameters = ["revision": "\(report.revision)", "bump": "\(report.bump)", "token": token]
        restore.parameters["snapshot"] = report.snapshot?.name
        restore.parameters[RecordedRestore.endOfBackups] = target == .latest ? "true" : nil
        restore.parameters[RecordedRestore.parentTimeline] = report.clusterOfBackups
        restore.parameters[RecordedRestore.digest] = try LiveKeys.digest(of: self.member.dataDirectory, disk: disk)
        let origin = try #require(restore.origin(ofTimeline: String(timeline, radix: 16)))
        try self.member.start()
        try await self.member.waitUntilHealthy()
        _ = try await poll("the client has reconnected") { try? await self.client.status() }
        self.restartArchiver()
        self.cluster = WatchedCluster(clusterID: try #require(UInt64(report.clusterID, radix: 16)), timelineID: timeline)
        self.cluster.startRevision = origin.startRevision
        return origin
    }

    fileprivate func archive(with origin: TimelineOrigin) async throws {
        try await self.archive()
        try origin.store(in: DirectoryFiles(path: self.store, disk: RealDisk()))
    }

    fileprivate func restoredKeys(at target: RestoreTarget) throws -> [String] {
        let request = RestoreRequest(from: [self.store], to: self.scratch(), target: target)
        var keys: [String] = []
        try LiveKeys.forEach(in: try Restore.materialize(request, disk: RealDisk()).file.path, disk: RealDisk()) { key, _ in
            keys.append(String(decoding: key, as: UTF8.self))
        }
        return keys.sorted()
    }

    fileprivate func verify() throws -> StoreVerification {
        let source = try #require(try BackupSource(store: self.store, disk: RealDisk()))
        return try StoreVerification(source, scratch: self.scratch(), disk: RealDisk())
    }
}
