import Backups
import Platform
import Resources
import TestSupport
import Testing

@testable import ClusterState
@testable internal import ExecutorFixtures
@testable import Planning

@Suite("Changes of the retention policy")
struct RetentionChangeTests {
    private static func report(_ world: BackupFaultWorld) throws -> BackupReport {
        try #require(world.controller?.lastInput.map { BackupAccount.report($0) })
    }

    /// Runs `body` on a cluster with four snapshots in its store and in its copy, and a rule that keeps `keepLast`.
    private static func withFourSnapshots(keepLast: Int = 30, _ body: (BackupFaultWorld) async throws -> Void) async throws {
        let world = try BackupFaultWorld(seed: 6)
        defer { world.killController() }
        world.stored.cluster.spec.backup?.retention = Retention(keepLast: keepLast)
        world.addCopy()
        world.startController()
        try await world.run(for: .seconds(60))
        for _ in 0..<3 { try await world.pass(hours: 1) }
        try #require(try Self.counts(world) == [4, 4])
        try await body(world)
    }

    private static func counts(_ world: BackupFaultWorld) throws -> [Int] {
        [try world.storedSnapshots().count, try world.inCopy(world.storedSnapshots).count]
    }

    private static func keep(_ count: Int, in world: BackupFaultWorld) async throws {
        world.stored.cluster.spec.backup?.retention = Retention(keepLast: count)
        try await world.run(for: .seconds(75))
    }

    @Test("A removal is listed with its date, a revert cancels it, and an approval covers one change only")
    func listAndApprove() async throws {
        try await Self.withFourSnapshots { world in
            var proposed = try #require(world.controller?.lastInput)
            proposed.cluster.spec.backup?.retention = Retention(keepLast: 1)
            let plan = Planner.plan(proposed)
            #expect(plan.steps.isEmpty && plan.pendingRemovals.map(\.snapshots.count) == [3, 3])
            #expect(plan.pendingRemovals.first?.summary.deadline == proposed.now + .seconds(24 * 3600))

            try await Self.keep(3, in: world)
            let row = try #require(try Self.report(world).snapshots.first)
            #expect(row.keptBy == ["gracePeriod"] && row.keptUntil == world.status.backup.pendingRemovals.first?.deadline)
            #expect(world.trace.count { $0.contains("from {keepLast: 30} to {keepLast: 3}") } == 2, "one event for each store")
            try await Self.keep(30, in: world)
            #expect(!world.status.conditions.contains { $0.type == "BackupRemovalPending" })

            try await Self.keep(3, in: world)
            world.approvePendingRemovals()
            try await Self.keep(2, in: world)
            #expect(try Self.counts(world) == [4, 4])
            world.approvePendingRemovals()
            try await world.run(for: .seconds(75))
            #expect(try Self.counts(world) == [2, 2])
            #expect(!world.status.conditions.contains { $0.type == "RequestIgnored" })

            try await Self.keep(30, in: world)
            try await world.pass(hours: 1)
            try await Self.keep(2, in: world)
            #expect(try Self.counts(world) == [3, 3])
        }
    }

    @Test("A plan lists what an unpin and an approval then remove at once", arguments: [true, false])
    func plannedRequests(isApproved: Bool) async throws {
        try await Self.withFourSnapshots(keepLast: isApproved ? 30 : 4) { world in
            let oldest = try #require(try Self.report(world).snapshots.first).name
            world.stored.cluster.metadata.annotations[PinRequest.pinAnnotation] = oldest
            try await world.run(for: .seconds(75))
            if isApproved { try await Self.keep(1, in: world) } else { try await world.pass(hours: 1) }
            let before = try Self.report(world).snapshots.map(\.name)

            var proposed = try #require(world.controller?.lastInput)
            world.stored.cluster.metadata.annotations[PinRequest.pinAnnotation] = nil
            world.stored.cluster.metadata.annotations[PinRequest.unpinAnnotation] = oldest
            if isApproved { world.approvePendingRemovals() }
            proposed.cluster.metadata.annotations = world.stored.cluster.metadata.annotations
            let plan = Planner.plan(proposed)
            #expect(plan.summary.contains("at once") && !plan.summary.contains("grace period"), "\(plan.summary)")
            #expect(plan.steps.contains { $0.action.contains(oldest) && $0.risk == .dataLoss }, "\(plan.steps)")
            proposed.cluster.spec.paused = true
            #expect(Planner.plan(proposed).summary.contains("When it resumes"))
            proposed.cluster.metadata.annotations[PendingRemoval.approvalAnnotation] = "mistyped"
            #expect(Planner.plan(proposed).summary.contains("apply-retention is ignored"))

            try await world.run(for: .seconds(150))
            let after = try Self.report(world).snapshots.map(\.name)
            let removed = before.filter { !after.contains($0) }
            #expect(removed.count == (isApproved ? 3 : 1))
            #expect(plan.pendingRemovals.map { $0.snapshots.map(\.name) } == [removed, removed])
            #expect(try Self.counts(world) == [after.count, after.count])
        }
    }

    @Test("A step of the clock neither ends nor extends the grace period", arguments: [400, -400])
    func clockStep(days: Int) async throws {
        try await Self.withFourSnapshots { world in
            world.stored.cluster.spec.backup?.schedule = nil
            try await Self.keep(1, in: world)
            world.stepClock(by: .seconds(days * 86_400))
            try await world.pass(hours: 12)
            if days < 0 { world.stepClock(by: .seconds(-days * 86_400)) }
            try world.changeWriter()
            try await world.pass(hours: 11)
            #expect(try Self.counts(world) == [4, 4])
            try await world.pass(hours: 1)
            #expect(try Self.counts(world) == [1, 1])
        }
    }

    @Test("A store whose record is missing or damaged has a grace period too", arguments: [true, false])
    func withoutRecord(isDamaged: Bool) async throws {
        try await Self.withFourSnapshots { world in
            let name = try #require(try world.store.names().first { $0.hasPrefix(".retention.") })
            if isDamaged { try world.store.flipByte(of: name, at: 20) } else { try world.store.remove(name) }
            try world.changeWriter()
            try await Self.keep(1, in: world)
            #expect(try Self.counts(world) == [4, 4] && world.status.backup.pendingRemovals.map(\.snapshotCount) == [3, 3])
            try await world.pass(hours: 24)
            #expect(try Self.counts(world) == [1, 1])
        }
    }

    @Test("A restore from a predecessor's backups starts a grace period with its rules")
    func predecessor() async throws {
        try await Self.withFourSnapshots { world in
            var listing = try #require(world.controller?.lastInput?.observed.snapshots)
            var policy = RetentionPolicy(rules: Retention(keepLast: 1), hasArchive: true, schedule: nil)
            for index in listing.snapshots.indices { listing.snapshots[index].labels.mark(as: "successor") }
            listing.retentionRecords?["successor"] = .readable(RetentionRecord(policy: policy))
            #expect(listing.retentionRecord(under: policy).change == nil)
            policy.restoredFrom = world.status.currentTimeline
            #expect(listing.retentionRecord(under: policy).change?.earlierRules.keepLast == 30)
        }
    }

    @Test("A standby's own pins are not in force, and a record that cannot be written is reported")
    func unrecorded() async throws {
        try await Self.withFourSnapshots { world in
            var input = try #require(world.controller?.lastInput)
            input.observed.snapshots?.retentionFailure = "access denied"
            #expect(decide(input).blocked.contains { $0.reason == "access denied" })

            let listing = try #require(input.observed.snapshots)
            input.cluster.metadata.annotations[PinRequest.pinAnnotation] = listing.snapshots[0].name
            #expect(listing.pins(of: input.cluster) == [listing.snapshots[0].name])
            input.cluster.status.backup.writer = BackupWriter(uid: "other", term: 1, host: "cp-2", isPassive: true)
            #expect(listing.pins(of: input.cluster) == [])
        }
    }

    @Test("A limit of the WAL has a grace period, and then keeps the older snapshots without their WAL in every store")
    func limitedWAL() async throws {
        try await Self.withFourSnapshots { world in
            for _ in 0..<4 { try await world.pass(hours: 1) }
            let snapshots = try world.storedSnapshots()
            func restores(_ target: RestoreTarget) -> [Bool] {
                [
                    (try? world.restore(target)) != nil,
                    (try? world.inCopy { try world.restore(target) }) != nil,
                ]
            }
            world.stored.cluster.spec.backup?.retention.window = .seconds(1800)
            world.stored.cluster.spec.backup?.retention.walOnlyInWindow = true
            try await world.run(for: .seconds(90))
            #expect(world.status.backup.pendingRemovals.map { $0.snapshotCount == 0 && $0.walBefore != nil } == [true, true])
            #expect(restores(snapshots[1].targetInWAL) == [true, true])

            world.approvePendingRemovals()
            // Only whole segments are removed, an hour after they were closed.
            for _ in 0..<2 { try await world.pass(hours: 1) }
            #expect(try Self.counts(world) == [10, 10] && world.status.backup.findings == [])
            #expect(restores(.revision(snapshots[1].contents.revision)) == [true, true])
            #expect(restores(snapshots[1].targetInWAL) == [false, false])
            #expect(restores(snapshots[7].targetInWAL) == [true, true])
            try world.checkStatus()
            try world.checkCopy()
        }
    }

    @Test("A more frequent schedule does not push the earlier snapshots out at once")
    func shorterSchedule() async throws {
        try await Self.withFourSnapshots(keepLast: 4) { world in
            let earlier = try world.storedSnapshots()
            world.stored.cluster.spec.backup?.schedule = "* * * * *"
            try await world.run(for: .seconds(420))
            #expect(try world.storedSnapshots().starts(with: earlier) && world.storedSnapshots().count == 8)
        }
    }

    @Test("An unpin that was carried out does not cancel a later pin")
    func staleUnpin() async throws {
        try await Self.withFourSnapshots(keepLast: 4) { world in
            let name = try #require(try world.storedSnapshots().first).name
            for isPinned in [true, false] {
                world.setPinned(isPinned, name)
                try await world.run(for: .seconds(45))
            }
            // As another writer does.
            try world.store.write(".\(name).pin", [1])
            try await world.pass(hours: 1)
            #expect(try Self.counts(world) == [5, 5])
            #expect(world.status.conditions.contains { $0.type == "RequestIgnored" })
        }
    }

    @Test("A pin may be a URI, and one that names nothing pauses retention in every store")
    func pins() async throws {
        try await Self.withFourSnapshots(keepLast: 4) { world in
            let oldest = try #require(try Self.report(world).snapshots.first)
            world.stored.cluster.metadata.annotations[PinRequest.pinAnnotation] = "\(oldest.name)x"
            for _ in 0..<2 { try await world.pass(hours: 1) }
            #expect(try Self.counts(world) == [6, 6])
            #expect(world.status.conditions.contains { $0.type == "RequestIgnored" })
            #expect(
                world.status.blocked.contains { $0.action == PinRequest.blockedAction && $0.reason.contains("\(oldest.name)x") }
            )
            world.stored.cluster.metadata.annotations[PinRequest.pinAnnotation] = oldest.uri
            try await world.run(for: .seconds(75))
            #expect(try Self.counts(world) == [5, 5] && Self.report(world).snapshots.first?.keptBy == ["pinned"])
        }
    }
}
