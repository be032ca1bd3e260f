import Backups
import FakeBackupStore
import Platform
import Resources
import Synchronization
import TestSupport
import Testing
import WALArchive
import Workers

@testable import ClusterState
@testable import Controller
@testable import ExecutorFixtures

@Suite("Observing and the work that follows a decision", .timeLimit(.minutes(5)))
struct ReadOnlyObservationTests {
    @Test("An observation changes no store, disk or member", arguments: SupervisedWorld.Kind.allCases, [false, true])
    func onlyReads(kind: SupervisedWorld.Kind, hasWorkers: Bool) async throws {
        var site = try await SupervisedWorld(kind, isInline: true)
        site.cluster.spec.backup?.verification = VerificationSpec(schedule: "* * * * *")
        site.cluster.spec.maintenance.defragmentation = DefragmentationSpec()
        site.cluster.spec.maintenance.defragmentation?.minReclaim = 0
        if hasWorkers { for _ in 0..<3 { _ = await site.executor.turn(site.cluster) } }
        // The policy must be recorded, and every worker is due.
        site.cluster.spec.backup?.retention = Retention(keepLast: 9)
        site.world.clock.advance(by: .seconds(120))
        _ = site.changes.take()
        site.members.writeCount.store(0, ordering: .relaxed)
        site.refuseChanges()
        site.disk.kill(afterChanges: 0)
        site.archives.begin()

        for _ in 0..<3 {
            let observed = await site.executor.observe(site.cluster)
            #expect(observed.snapshots?.snapshots.isEmpty == (kind == .standby))
            #expect(observed.probes.compactMap(\.status).count == (kind == .standby ? 0 : 1))
            #expect(observed.replica?.phase == (hasWorkers ? .following : nil))
            #expect(observed.copies.count == (hasWorkers ? 1 : 0))
            #expect((observed.site?.source != nil) == (hasWorkers && kind == .standby))
            site.world.clock.advance(by: .seconds(10))
        }
        #expect(site.changes.take() == [] && !site.disk.isKilled && site.archives.isIdle)
        #expect(site.members.writeCount.load(ordering: .relaxed) == 0)
        #expect(site.world.source.refusedChanges.withLock { $0 } == [])

        // The same guards notice a turn.
        await site.archives.end()
        for _ in 0..<2 {
            _ = await site.executor.turn(site.cluster)
            site.world.clock.advance(by: .seconds(10))
        }
        if kind != .standby { #expect(site.changes.take() != [] && site.world.source.refusedChanges.withLock { $0 } != []) }
        if kind != .external { #expect(site.members.writeCount.load(ordering: .relaxed) > 0) }
        if !hasWorkers { #expect(site.disk.isKilled) }
    }

    @Test("A cluster's record is uploaded again a while after a failure, and not once it is there")
    func record() async throws {
        let site = try await SupervisedWorld(.managed, isInline: true)
        func requests(after seconds: Int) async -> Bool {
            site.world.clock.advance(by: .seconds(seconds))
            _ = site.world.bucket.takeCalls()
            await site.executor.supervisor(of: site.cluster).records.run(
                .membersAndStore, for: site.cluster, ClusterPaths(site.cluster))
            return !site.world.bucket.takeCalls().isEmpty
        }
        site.refuseChanges()
        #expect(await [requests(after: 0), requests(after: 4)] == [true, false])
        site.world.bucket.fail(nil)
        #expect(await [requests(after: 1), requests(after: 600)] == [true, false])
    }

    @Test("After a pause, the other site is read again before the decision")
    func pause() async throws {
        let site = try await SupervisedWorld(.standby, isInline: true)
        _ = await site.executor.turn(site.cluster)
        site.world.clock.advance(by: .seconds(60))
        #expect(await site.executor.beginTurn(site.cluster).site?.startedAt == site.world.clock.now())
    }

    @Test("A controller that has lost its leadership during a pause starts no worker")
    func deposedController() async throws {
        let site = try await SupervisedWorld(.standby, isInline: true)
        let before = await site.executor.turn(site.cluster).site?.startedAt
        site.world.clock.advance(by: .seconds(60))
        let observed = await site.executor.beginTurn(site.cluster, mayAct: false)
        #expect(before != nil && observed.site?.startedAt != site.world.clock.now())
    }

    @Test("A writer that has lost its lease since the observation does not act on its decision")
    func deposedWriter() async throws {
        let site = try await SupervisedWorld(.external, isInline: true)
        for _ in 0..<3 { _ = await site.executor.turn(site.cluster) }
        let observed = await site.executor.beginTurn(site.cluster)
        try #require(observed.external?.election?.lease?.writer.isPassive == false)

        let otherHost = LiveSupervisors(site.executor.environment)
        var other = site.cluster
        other.metadata.uid = "other"
        other.spec.backup?.replica = nil
        for _ in 0..<24 {
            other.status.backup.writer = await otherHost.turn(other).external?.election?.lease?.writer
            site.world.clock.advance(by: .seconds(5))
        }
        try #require(other.status.backup.writer?.isPassive == false)
        _ = site.changes.take()
        let work = BackgroundWork(site.cluster, ClusterPaths(site.cluster), observed)
        #expect(await !site.executor.supervisor(of: site.cluster).supervise(work, for: site.cluster, observed))
        #expect(work.heartbeat != nil && site.changes.take() == [])
    }
}
