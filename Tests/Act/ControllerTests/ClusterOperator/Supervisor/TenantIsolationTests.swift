import Backups
import FakeBackupStore
import Platform
import Recovery
import Resources
import Runtimes
import Synchronization
import TestSupport
import Testing

@testable import ClusterState
@testable import Controller
@testable import ExecutorFixtures

@Suite("Tenants that share a controller", .timeLimit(.minutes(5)))
struct TenantIsolationTests {
    /// A standby whose source's controller runs, and whose permission the test decides.
    private final class Standby {
        private final class Permission: Sendable {
            let refusal = Mutex<SourceRefusal?>(nil)
        }

        let world: BackupFaultWorld
        private let cluster: EtcdCluster
        private let executor: LiveSupervisors
        private let permission = Permission()

        init(quotaBytes: Int64 = 1 << 30) async throws {
            var site = try await SupervisedWorld(.standby, isInline: true)
            site.cluster.spec.backup?.copies = []
            site.world.stored.cluster.spec.backup?.replica = nil
            site.world.startController()
            let permission = self.permission
            self.world = site.world
            self.cluster = site.cluster
            self.executor = site.executor.isolatingTenants(
                quota: TenantIsolationTests.quota(quotaBytes, on: site.world.host.local, clock: site.world.clock),
                permission: { _, _, _ in permission.refusal.withLock { $0 } })
        }

        var files: ReplicaFiles { ReplicaFiles(ClusterPaths(self.cluster).replicaDirectory, disk: self.world.host.local) }

        func refuse(_ refusal: SourceRefusal?) { self.permission.refusal.withLock { $0 = refusal } }

        /// Lets the source write for a minute.
        func follow() async throws -> ObservedCluster {
            for _ in 0..<3 {
                try await self.world.run(for: .seconds(20))
                _ = await self.executor.turn(self.cluster)
            }
            return await self.executor.observe(self.cluster)
        }

        /// The revision that a fenced promotion restores; nil if it is refused.
        func promote(sourceFailure: String? = nil) async throws -> Int64? {
            let from = SnapshotLocation(path: try #require(ClusterPaths(self.cluster).standbySource).path).uri
            var question = TargetQuery(asker: "promotion", source: RestoreSource(from: from), snapshots: [], clusterID: "")
            question.mayUseReplicaAlone = true
            question.keepsReplica = true
            question.stagesData = true
            question.sourceFailure = sourceFailure
            let outcome = try await self.executor.perform(.resolveTarget(question), on: self.cluster)
            guard case .resolved(.restorable(let resolved)) = outcome else { return nil }
            return resolved.revision
        }
    }

    private static func quota(
        _ bytes: Int64, on disk: SimulatedDisk, clock: TestClock, volume: (free: Int64, total: Int64)? = nil
    ) -> DiskQuota {
        DiskQuota(
            .init(ephemeralBytes: bytes, namespacePercent: 50), disk: disk, clock: clock, volume: { _ in volume },
            isEphemeral: { !$0.hasPrefix("/volume/") })
    }

    private static func writeLargeValues(in world: BackupFaultWorld) {
        world.customWriter = { try $0.write(Array("large-\($0.revision)".utf8), [UInt8](repeating: 7, count: 400_000)) }
    }

    // MARK: Permissions

    @Test("A standby that may not read its source gets no later write, and loses only a revoked replica", arguments: 0...2)
    func refusedSource(variant: Int) async throws {
        let standby = try await Standby()
        defer { standby.world.killController() }
        try #require(try await standby.follow().replica?.phase == .following)
        let before = try #require(try standby.files.position())
        let isRevoked = variant == 2
        let revoked = variant == 0 ? [] : [isRevoked ? before.timeline : "other"]
        standby.refuse(SourceRefusal("it is not shared", revokedTimelines: revoked))
        #expect(try await standby.promote() == (isRevoked ? nil : before.revision))

        let observed = try await standby.follow()
        #expect(observed.site?.source?.failure == "it is not shared" && observed.site?.source?.snapshots == [])
        #expect(try standby.files.position() == (isRevoked ? nil : before))
        #expect(try (standby.world.host.local.stat(standby.files.directory) == nil) == isRevoked)
        #expect(try await standby.promote() == (isRevoked ? nil : before.revision))

        standby.refuse(nil)
        #expect(try await standby.follow().replica?.revision ?? 0 > before.revision)
    }

    // MARK: Disk space

    @Test("A replica that does not fit is not built")
    func replicaDoesNotFit() async throws {
        let standby = try await Standby(quotaBytes: 1024)
        defer { standby.world.killController() }
        let replica = try #require(try await standby.follow().replica)
        #expect(replica.phase == .failed && replica.message.contains("replicas stop at"), "\(replica)")
        #expect(!standby.files.exists)
    }

    @Test("A warm replica that outgrows its share fails alone, with a finding")
    func warmReplicaFailsAlone() async throws {
        let world = try BackupFaultWorld(seed: 6)
        defer { world.killController() }
        world.quota = Self.quota(64 << 20, on: world.host.local, clock: world.clock)
        world.addReplica()
        world.startController()
        try await world.run(for: .seconds(60))
        try #require(world.replicaStatus?.phase == .following)
        Self.writeLargeValues(in: world)
        for _ in 0..<40 {
            try await world.run(for: .seconds(10))
            #expect(try world.host.local.stat("\(world.replicaDirectory)/db")?.size ?? 0 < 26 << 20)
            #expect(world.backupReady?.reason != "SpoolFull", "\(world.trace)")
        }
        let finding = world.status.backup.findings.first { $0.reason == "ReplicaFailed" }
        #expect(finding?.message.contains("replicas stop at 24 MiB") == true, "\(world.status.backup)")
        #expect(world.backupReady?.status == .true, "\(world.trace)")
    }

    @Test("A standby's replica that outgrows its share stops, and can still be promoted")
    func replicaOutgrowsItsShare() async throws {
        let standby = try await Standby(quotaBytes: 8 << 20)
        defer { standby.world.killController() }
        let first = try #require(try await standby.follow().replica)
        try #require(first.phase == .following, "\(first)")
        Self.writeLargeValues(in: standby.world)
        for _ in 0..<2 { _ = try await standby.follow() }
        let replica = try #require(try await standby.follow().replica)
        #expect(replica.phase == .failed && replica.message.contains("replicas stop at 3 MiB"), "\(replica)")
        #expect(try standby.world.host.local.stat("\(standby.files.directory)/db")?.size ?? .max < 6 << 20)
        let position = try #require(try standby.files.position())
        #expect(position.revision >= first.revision)
        #expect(try await standby.promote(sourceFailure: "it is lost") == position.revision)
        // The source's store has more, and no quota limits a restore.
        #expect(try await standby.promote() ?? 0 > position.revision)
    }

    @Test("A spool pauses at its namespace's share, and resumes without a gap")
    func spoolPauses() async throws {
        let world = try BackupFaultWorld(seed: 6)
        defer { world.killController() }
        world.quota = Self.quota(10 << 20, on: world.host.local, clock: world.clock)
        world.startController()
        try await world.run(for: .seconds(60))
        world.bucketError = .unavailable
        Self.writeLargeValues(in: world)
        try await world.run(for: .seconds(100))
        #expect(world.backupReady?.reason == "SpoolFull", "\(world.trace)")
        #expect(world.backupReady?.message.contains("spools stop at 5 MiB") == true, "\(world.trace)")
        world.customWriter = { _ in }
        world.bucketError = nil
        try await world.run(for: .seconds(180))
        #expect(world.status.backup.archiveLag?.revisions == 0 && world.backupReady?.status == .true, "\(world.trace)")
    }

    @Test("Each namespace has a share, and replicas leave room for spools")
    func shares() throws {
        let (disk, clock) = (SimulatedDisk(seed: 1), TestClock())
        let quota = Self.quota(800, on: disk, clock: clock, volume: (free: 9000, total: 10_000))
        func account(
            _ use: DiskQuota.Use, _ directory: String, _ namespace: String, has size: Int = 0
        ) throws
            -> DiskQuota.Account
        {
            try disk.makeDirectory("\(directory)/inner")
            try disk.replace("\(directory)/inner/file", with: [UInt8](repeating: 0, count: size))
            return quota.account(for: use, in: directory, of: namespace)
        }
        func fits(exactly count: Int64, in account: DiskQuota.Account) -> Bool {
            account.shortage(writing: count) == nil && account.shortage(writing: count + 1) != nil
        }
        _ = try account(.replica, "/a1", "a", has: 200)
        #expect(try fits(exactly: 0, in: account(.replica, "/a2", "a", has: 100)))
        #expect(try fits(exactly: 100, in: account(.spool, "/a3", "a")))
        #expect(try fits(exactly: 50, in: account(.replica, "/b1", "b", has: 250)))
        let late = try account(.replica, "/c1", "c")
        #expect(fits(exactly: 50, in: late))
        #expect(try fits(exactly: 250, in: account(.spool, "/c2", "c")))
        #expect(try fits(exactly: 3750, in: account(.replica, "/volume/a", "a")))

        try disk.removeTree("/a1")
        clock.advance(by: .seconds(5))
        #expect(fits(exactly: 250, in: late))
    }

    @Test("Ephemeral storage stops short of the kubelet's eviction threshold")
    func evictionThreshold() {
        let quota = Self.quota(5000, on: SimulatedDisk(seed: 1), clock: TestClock(), volume: (free: 1400, total: 10_000))
        let spool = quota.account(for: .spool, in: "/a", of: "a")
        #expect(spool.shortage(writing: 200) == nil)
        #expect(spool.shortage(writing: 201)?.contains("the node's disk is nearly full") == true)
    }
}
