import Backups
import EtcdWire
import Platform
import Resources
import Runtimes
import Synchronization
import TestSupport
import Testing
import Workers

@testable import ClusterState
@testable import Controller
@testable internal import ExecutorFixtures

@Suite("The backups of a database that is too large to scan")
struct LargeDatabaseTests {
    private let world: BackupFaultWorld

    init() async throws {
        self.world = try BackupFaultWorld(seed: 0, isLarge: true)
        self.world.addReplica()
        self.world.startController()
        try await self.world.run(for: .seconds(75))
    }

    private func supervisor() throws -> LiveSupervisor {
        try #require(self.world.controller).executor.supervisor(of: self.world.stored.cluster)
    }

    /// Compacts the cluster, and gives the replica that hash after it has replayed the compaction.
    private func compact() async throws -> Int64 {
        let (hash, time) = (try self.world.source.compact(), self.world.clock.now())
        try await self.world.run(for: .seconds(45))
        let timeline = try #require(self.world.status.currentTimeline)
        try self.supervisor().replica.worker.expect(ExpectedHash(hash, timeline: timeline, time: time, isOfCompaction: true))
        try await self.world.run(for: .seconds(10))
        return hash.revision
    }

    @Test("The replica is compared by the hashes of compactions, and no member scans its keys")
    func storedHashes() async throws {
        defer { self.world.killController() }
        _ = try await self.compact()
        #expect(self.world.replicaStatus?.phase == .following && self.world.replicaStatus?.lastMatch == nil)
        let matched = try await self.compact()
        #expect(self.world.replicaStatus?.lastMatch?.revision == matched && self.world.replicaStatus?.lastMismatch == nil)

        self.world.source.plantReplayFault(makesRevision: true)
        try await self.world.run(for: .seconds(20))
        let differing = try await self.compact()
        #expect(self.world.replicaStatus?.lastMismatch?.revision == differing)
        let scans = self.world.source.scans.load(ordering: .relaxed)
        #expect(self.world.snapshotCount > 0 && scans == 0)
    }

    @Test("The compaction that the replica has hashed is compared, although a later one has become due")
    func overtakenHash() async throws {
        defer { self.world.killController() }
        _ = try await self.compact()
        let (worker, timeline) = (try self.supervisor().replica.worker, try #require(self.world.status.currentTimeline))
        var revisions: [Int64] = []
        // Both compactions reach the replica in one batch, of which it hashes only the first.
        for number: UInt8 in 1...2 {
            for key: UInt8 in 1...2 { try self.world.source.write([key], [number]) }
            let (hash, time) = (try self.world.source.compact(), self.world.clock.now() + .milliseconds(Int(number)))
            worker.expect(ExpectedHash(hash, timeline: timeline, time: time, isOfCompaction: true))
            await worker.follow(nil, in: ClusterPaths(self.world.stored.cluster).replicaDirectory)
            revisions.append(hash.revision)
        }
        try await self.world.run(for: .seconds(45))
        #expect(self.world.replicaStatus?.lastMatch?.revision == revisions[0] && self.world.replicaStatus?.lastMismatch == nil)
    }

    @Test("A snapshot's hash of a revision is the same after later writes and compactions, and its file is removed")
    func snapshotHash() async throws {
        defer { self.world.killController() }
        let (source, paths) = (self.world.source, ClusterPaths(self.world.stored.cluster))
        let member = try await source.connect(to: [], timeout: .seconds(1), as: nil).status().header.memberID
        func hash(at revision: Int64) async throws -> MemberHash {
            try #require(try await self.supervisor().hasher.hashes(of: [member: ""], at: revision, paths)[member])
        }
        for value: UInt8 in 1...3 { try source.write([1], [value]) }
        let revision = source.revision
        let first = try await hash(at: revision)
        _ = try source.compact()
        try source.write([1], [4])
        #expect(try await hash(at: revision) == first)
        #expect(try await hash(at: revision + 1).hash != first.hash)
        await #expect(throws: (any Error).self) { try await hash(at: revision - 2) }
        try await self.supervisor().hasher.withoutDownloads(paths) {
            await #expect(throws: EtcdError.self) { try await hash(at: revision) }
        }
        try self.world.host.local.makeDirectory("\(paths.cluster.dataDirectory)/.comparison-abandoned")
        try self.world.host.local.replace("\(paths.cluster.dataDirectory)/.comparison-abandoned/lock", with: [])
        try await self.supervisor().hasher.removeAbandonedFiles(paths)
        #expect(try !self.world.host.local.list(paths.cluster.dataDirectory).contains { $0.hasPrefix(".comparison-") })
    }
}
