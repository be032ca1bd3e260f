import Backups
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("A restore checks first, and always leaves a way out")
struct RestoreSafetyTests {
    /// A cluster of three with snapshots at revisions 10 and 15, which is at revision 20.
    private static func play(_ change: (inout BackupSpec) -> Void = { _ in }) -> Play {
        var play = Play(replicas: 3) { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.isSettled })
        for revision in [10, 15, 20] as [Int64] {
            while play.model.agreements[0].revision < revision { play.model.put() }
            if revision < 20 { Self.snapshot("s\(revision)", &play) }
        }
        #expect(play.run { $0.status.revision == 20 && $0.isSettled })
        if var backup = play.cluster.spec.backup {
            change(&backup)
            play.cluster.spec.backup = backup
        }
        play.actions = []
        return play
    }

    private static func snapshot(_ name: String, _ play: inout Play) {
        play.requests.snapshots = [EtcdSnapshot(metadata: ObjectMeta(name: name), spec: EtcdSnapshotSpec(clusterRef: "orders"))]
        #expect(play.run { $0.requests.snapshots.isEmpty })
    }

    private static func ask(
        _ name: String, from source: RestoreSource = RestoreSource(), approved: Bool = true, in play: inout Play
    ) {
        var restore = EtcdRestore(metadata: ObjectMeta(name: name), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.metadata.creationTimestamp = play.now + .milliseconds(1)
        (restore.spec.source, restore.spec.approved) = (source, approved)
        play.requests.restores.append(restore)
    }

    /// Takes turns until a restore is over, and returns its status.
    private static func end(of name: String, _ play: inout Play) -> EtcdRestoreStatus? {
        for _ in 0..<300 {
            if let done = play.step().restores.first(where: { $0.isOver && $0.metadata.name == name }) { return done.status }
        }
        return nil
    }

    // MARK: Previews

    @Test("A preview blocks nothing and is no trouble, whether or not it can be done", arguments: [true, false])
    func preview(isPossible: Bool) {
        var play = Self.play()
        Self.ask("look", from: RestoreSource(from: isPossible ? nil : "file:///nowhere"), approved: false, in: &play)
        for _ in 0..<20 {
            play.step()
            #expect(play.status.blocked == [] && play.cluster.troubles.isEmpty, "\(play.cluster.troubles)")
        }
        #expect(play.requests.restores.map(\.status.phase) == (isPossible ? [.awaitingApproval] : []))
        #expect(play.actionNames == ["ResolveTarget"] && !play.memory.hasStagedData)
        #expect(Planner.plan(play.input).blocked == [])
    }

    enum PlanEnd: CaseIterable { case expired, withdrawn, controllerRestarted }

    @Test("A preview's database is removed with its plan, even during a pause", arguments: PlanEnd.allCases, [false, true])
    func keptPreview(end: PlanEnd, isPaused: Bool) throws {
        var play = Self.play()
        Self.ask("r", approved: false, in: &play)
        #expect(play.run { $0.requests.restores.first?.status.phase == .awaitingApproval })
        guard case .resolveTarget(let question)? = play.actions.first,
            case .restorable(var shown)? = play.memory.resolved["r"]?.resolution
        else {
            Issue.record("\(play.actionNames)")
            return
        }
        shown.kept = KeptPreview(name: "p", answering: question, survivors: .init(fingerprints: [], hasMajority: false))
        play.memory.resolved["r"]?.resolution = .restorable(shown)
        func nextAction(_ play: Play) -> Action? {
            var input = play.input
            input.observed.stagedFiles = ["p"]
            return decide(input).action
        }
        var approved = play
        approved.requests.restores[0].spec.approved = true
        guard case .resolveTarget(let approval)? = nextAction(approved) else {
            Issue.record("the approval builds nothing")
            return
        }
        #expect(approval.reusablePreview == shown)

        play.cluster.spec.paused = isPaused
        #expect(nextAction(play) == nil)
        switch end {
        case .expired: play.now = play.now + OneTimeRequests.timeout + .seconds(1)
        case .withdrawn: play.requests.restores = []
        case .controllerRestarted: play.memory = ClusterMemory()
        }
        #expect(nextAction(play) == .discardStagedData)
    }

    @Test("A preview that waits for the WAL archive does not wait for the next regular turn")
    func archiveWait() {
        var play = Self.play { $0.archive = ArchiveSpec() }
        Self.ask("r", from: RestoreSource(target: .revision(12)), approved: false, in: &play)
        var input = play.input
        let position = LogPosition(index: 1, term: 1)
        input.observed.archive = ArchiveObservation(
            base: position, position: position, clusterID: play.status.clusterID ?? "", openedAt: play.now)
        input.now = play.now + .milliseconds(10)
        #expect(decide(input).requeueAfter <= DecisionBuilder.busyInterval)
    }

    @Test("Plan and report name the same recovery point")
    func recoveryPoint() throws {
        var play = Self.play()
        let time = try #require(play.model.snapshots.last?.labels.takenAt)
        Self.ask("r", approved: false, in: &play)
        #expect(play.run { $0.requests.restores.first?.status.phase == .awaitingApproval })
        let plan = try #require(play.requests.restores.first?.status.report)
        let point = "up to revision 15, written at or before \(time)."
        #expect(plan.summary == "Restores \(point) Writes after that revision will be lost, including revisions 16 to 20.")
        play.requests.restores[0].spec.approved = true
        let report = try #require(Self.end(of: "r", &play)?.report)
        let planned = play.actions.compactMap { if case .resolveTarget(let question) = $0 { question } else { nil } }
        #expect(planned.map(\.plannedRevision) == [nil, 15])
        #expect(report.revision == plan.revision && report.writtenBy == plan.writtenBy && plan.writtenBy == time)
        #expect(play.events.last { $0.reason == "RecoverySucceeded" }?.message.contains("Restored \(point)") == true)
    }

    @Test(
        "A preview warns if the restored database does not fit the quota",
        arguments: [(3 << 30, "(3072 MiB) would exceed"), (2000 << 20, "(2000 MiB) would nearly fill"), (1 << 30, nil)]
            as [(Int64, String?)])
    func quota(size: Int64, warning: String?) throws {
        var play = Self.play()
        try #require(play.cluster.spec.storage.quota == 2 << 30)
        play.model.snapshots[play.model.snapshots.count - 1].sizeBytes = size
        Self.ask("r", approved: false, in: &play)
        #expect(play.run { $0.requests.restores.first?.status.phase == .awaitingApproval })
        let summary = try #require(play.requests.restores.first?.status.report?.summary)
        #expect(warning.map { summary.contains("\($0) spec.storage.quota (2Gi)") } ?? !summary.contains("quota"), "\(summary)")
    }

    // MARK: Before the point of no return

    @Test("The data is built before any member is stopped, and a restore that cannot build it touches nothing")
    func builtFirst() {
        var play = Self.play()
        play.model.damagedSnapshots = ["s10", "s15"]
        Self.ask("damaged", in: &play)
        #expect(Self.end(of: "damaged", &play)?.phase == .failed)
        #expect(play.actionNames == ["ResolveTarget"] && play.isSettled)

        play.model.damagedSnapshots = ["s15"]
        play.actions = []
        Self.ask("older", in: &play)
        #expect(Self.end(of: "older", &play)?.report?.revision == 10)
        guard case .resolveTarget(let question)? = play.actions.first else {
            Issue.record("\(play.actionNames)")
            return
        }
        #expect(question.stagesData && play.actionNames.dropFirst().first == "Stop")
    }

    @Test("Data that was built for a restore that is then cancelled is removed")
    func cancelled() {
        var play = Self.play()
        Self.ask("r", in: &play)
        #expect(play.run { $0.status.operation != nil })
        play.requests.restores[0].spec.approved = false
        #expect(play.run { $0.actionNames.contains("DiscardStagedData") })
        #expect(!play.memory.hasStagedData && play.model.agreements.count == 1)
    }

    // MARK: After it

    @Test(
        "A restore whose data is gone fails, starts no empty cluster, and can be replaced or undone", arguments: [true, false])
    func failed(isUndone: Bool) throws {
        var play = Self.play()
        Self.ask("first", in: &play)
        #expect(play.run { $0.actionNames.contains("Retire") })
        play.model.losesStagedData = true
        play.model.snapshots.removeLast()
        let status = try #require(Self.end(of: "first", &play))
        #expect(status.phase == .failed && status.message.contains("quorate restore orders --undo"), "\(status)")
        play.actions = []
        play.memory = ClusterMemory()
        for _ in 0..<20 { play.step() }
        #expect(play.actions == [] && play.status.blocked.map(\.action) == ["Restore"])

        Self.ask("second", from: isUndone ? .undo : RestoreSource(from: play.model.snapshots[0].uri), in: &play)
        #expect(Self.end(of: "second", &play)?.phase == .succeeded)
        #expect(play.model.agreements.last?.revision == (isUndone ? 20 : 10) && play.status.blocked == [])
        // The data that the first one moved aside is still what an undo brings back.
        Self.ask("third", from: .undo, in: &play)
        #expect(Self.end(of: "third", &play)?.report?.revision == 20)
    }

    @Test("A restore can be undone after any of its steps", arguments: 3...8)
    func undone(afterActions count: Int) {
        var play = Self.play()
        Self.ask("first", in: &play)
        #expect(play.run { $0.actions.count == count })
        Self.ask("back", from: .undo, in: &play)
        #expect(Self.end(of: "back", &play)?.phase == .succeeded, "after \(play.actionNames.prefix(count))")
        #expect(play.model.agreements.last?.revision == 20 && play.requests.restores.isEmpty)
    }

    @Test("Retention spares the snapshot of a plan while a person reads it")
    func sparedSnapshot() {
        var play = Self.play { $0.retention = Retention(keepLast: 2) }
        Self.ask("look", from: RestoreSource(from: play.model.snapshots[0].uri), approved: false, in: &play)
        #expect(play.run { $0.status.backup.restoreSnapshots == ["s10"] })
        Self.snapshot("s20", &play)
        for _ in 0..<10 { play.step() }
        #expect(play.model.snapshots.count == 3 && BackupAccount.report(play.input).snapshots[0].keptBy == ["restore"])
        play.now = play.now + .seconds(600)
        #expect(play.run { $0.model.snapshots.map(\.name) == ["s15", "s20"] })
    }

    // MARK: Damage

    @Test("Damage is remembered for 24 hours after verification has left the spec")
    func verificationRemoved() {
        var play = Self.play {
            $0.retention = Retention(keepLast: 2)
            $0.verification = VerificationSpec(schedule: "* * * * *")
        }
        play.model.damagedSnapshots = ["s15"]
        play.now = play.now + .seconds(120)
        #expect(play.run { $0.status.backup.verification?.lastGood != nil })
        play.cluster.spec.backup?.verification = nil
        for _ in 0..<10 { play.step() }
        #expect(play.model.snapshots.first?.name == "s10")
        play.now = play.now + .seconds(24 * 3600)
        #expect(play.run { $0.status.backup.verification == nil })
    }

    @Test("A snapshot that verification found damaged is not counted by retention, and is listed as damaged")
    func damagedSnapshot() {
        var play = Self.play {
            $0.retention = Retention(keepLast: 2)
            $0.verification = VerificationSpec(schedule: "* * * * *")
        }
        play.model.damagedSnapshots = ["s15"]
        play.now = play.now + .seconds(120)
        #expect(play.run { $0.status.backup.verification?.lastGood != nil })
        for _ in 0..<10 { play.step() }
        #expect(play.model.snapshots.count == 3 && play.model.snapshots.first?.name == "s10", "\(play.actionNames)")
        let report = BackupAccount.report(play.input)
        #expect(report.damaged.map(\.name) == ["s15"] && report.snapshots.count == 2)
    }

    @Test("A gap in the archive after the newest snapshot shows in both conditions and in the list of backups")
    func damagedArchive() throws {
        let play = Self.play {
            $0.archive = ArchiveSpec()
            $0.verification = VerificationSpec(schedule: "0 0 1 1 *")
        }
        let (id, index) = (try #require(play.status.clusterID), try #require(play.model.snapshots.last?.contents.raftIndex))
        var segment = SegmentSummary(directory: "/b/archive/x", name: "0.wal", clusterID: id, after: 0, last: index + 1)
        segment.damage = .init("piece 2 is missing", lostThrough: index + 4)
        var input = play.input
        input.observed.archives.segments = [segment]
        for condition in decide(input).status.conditions where condition.type.hasPrefix("Backup") {
            #expect(condition.status == .false && condition.reason == "ArchiveDamaged", "\(condition)")
        }
        #expect(BackupAccount.report(input).damaged.first?.reason.contains("piece 2 is missing") == true)
        // A snapshot beyond the damage makes up for it.
        input.observed.snapshots?.snapshots[1].contents.raftIndex = index + 4
        #expect(!decide(input).status.conditions.contains { $0.reason == "ArchiveDamaged" })
        // But not for the pieces that are uploaded to the same segment afterwards.
        let end = LogPosition(index: index + 7, term: 1)
        var archive = ArchiveObservation(base: LogPosition(index: 0, term: 1), position: end, clusterID: id, openedAt: play.now)
        archive.completeUntil = play.now
        archive.spool = SpooledLog(clusterID: id, position: end, completeUntil: play.now)
        input.observed.archive = archive
        #expect(decide(input).status.conditions.first { $0.type == "BackupReady" }?.reason == "ArchiveDamaged")
    }
}
