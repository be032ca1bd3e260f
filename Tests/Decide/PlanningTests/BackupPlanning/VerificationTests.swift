import Backups
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Proofs of snapshots")
struct VerificationTests {
    /// A cluster that has snapshots by these names, and proofs each minute.
    private static func play(
        _ snapshots: [String] = ["a"], keep: Int = 10, _ change: (inout VerificationSpec) -> Void = { _ in }
    ) -> Play {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.retention.keepLast = keep
        }
        #expect(play.run { $0.isSettled })
        for name in snapshots { Self.take(name, &play) }
        var verification = VerificationSpec(schedule: "* * * * *")
        change(&verification)
        play.cluster.spec.backup?.verification = verification
        play.actions = []
        return play
    }

    private static func take(_ name: String, _ play: inout Play) {
        play.model.put()
        play.requests.snapshots = [EtcdSnapshot(metadata: ObjectMeta(name: name), spec: EtcdSnapshotSpec(clusterRef: "orders"))]
        #expect(play.run { $0.requests.snapshots.isEmpty })
    }

    private static func condition(_ play: Play) -> Condition? {
        play.status.conditions.first { $0.type == "BackupVerified" }
    }

    private static func proven(_ play: Play) -> [String] {
        play.actions.compactMap { if case .proveSnapshot(let manifest, _, _) = $0 { manifest.name } else { nil } }
    }

    @Test("The schedule has a snapshot proven, and the status says what came of it")
    func schedule() throws {
        var play = Self.play()
        #expect(Self.condition(play) == nil)
        play.step()
        #expect(Self.condition(play)?.reason == "NoProof")
        play.now = play.now + .seconds(60)
        #expect(play.run { $0.status.backup.verification?.proofs.count == 1 })
        #expect(Self.proven(play) == ["a"])
        #expect(Self.condition(play)?.status == .true && Self.condition(play)?.reason == "SnapshotRestored")
        let proof = try #require(play.status.backup.verification?.proofs.last)
        #expect(play.status.backup.lastVerified == proof.time)
        #expect(play.events.count { $0.reason == "SnapshotProven" } == 1)
        let next = try #require(play.status.backup.verification?.nextScheduledTime)
        #expect(next > play.now && next - play.now <= .seconds(60))

        // Without the spec nothing is said of it any more.
        play.cluster.spec.backup?.verification = nil
        play.step()
        #expect(Self.condition(play) == nil && play.status.backup.verification == nil)
    }

    @Test(
        "Verification is overdue only if no run has succeeded, whichever results retention has left", arguments: [false, true])
    func overdue(isFailing: Bool) {
        var play = Self.play()
        play.now = play.now + .seconds(60)
        #expect(play.run { $0.status.backup.verification?.lastGood != nil })
        let oldest = play.status.backup.verification?.proofs ?? []
        for _ in 0..<10 {
            play.now = play.now + .seconds(86_400)
            play.step()
            if isFailing {
                play.memory.verificationResult = nil
                play.cluster.status.backup.verification?.underWay = nil
            } else {
                play.step()
            }
            play.cluster.status.backup.verification?.proofs = oldest
        }
        play.step()
        #expect(play.status.backup.findings.contains { $0.reason == "VerificationOverdue" } == isFailing)
    }

    @Test("The results are kept while the store is not mounted")
    func missingStore() {
        var play = Self.play()
        play.step()
        play.now = play.now + .seconds(60)
        #expect(play.run { $0.status.backup.verification?.proofs.count == 1 })
        var input = play.input
        input.observed.snapshots?.snapshots = []
        input.observed.snapshots?.conflict = .missing
        #expect(decide(input).status.backup.verification?.proofs == play.status.backup.verification?.proofs)
    }

    @Test("The newest is proven first, and in time each older one")
    func turns() {
        var play = Self.play(["a", "b", "c", "d"])
        #expect(play.run { Self.proven($0).count == 5 })
        #expect(Self.proven(play) == ["d", "a", "b", "c", "d"])
    }

    @Test("Where the newest is always a new one, each fourth proof is of an older one")
    func turnsOfOlder() {
        var play = Self.play(["a", "b"])
        for number in 1...12 {
            Self.take("n\(number + 10)", &play)
            play.now = Timestamp(seconds: (play.now.seconds / 60 + 1) * 60 + 1)
            #expect(play.run { Self.proven($0).count == number })
        }
        let older = Self.proven(play).enumerated().filter { $0.element != "n\($0.offset + 11)" }
        #expect(older.map(\.offset) == [3, 7, 11], "\(Self.proven(play))")
        #expect(older.map(\.element) == ["a", "b", "n14"], "\(Self.proven(play))")
    }

    @Test("While a proof is under way, members are replaced, and it is not begun again")
    func beside() throws {
        var play = Self.play()
        play.slowJobs = [.verification]
        #expect(play.run { $0.jobs[.verification] != nil })
        let order = try #require(play.status.backup.verification?.underWay)
        play.actions = []
        play.cluster.spec.replicas = 3
        #expect(play.run { $0.isSettled })
        play.now = play.now + .seconds(300)
        for _ in 0..<10 { play.step() }
        #expect(Self.proven(play) == [] && play.status.backup.verification?.underWay == order)

        // A controller that was started anew knows of none, and makes it again.
        (play.jobs, play.slowJobs) = ([:], [])
        #expect(play.run { $0.status.backup.verification?.underWay != order })
        #expect(Self.proven(play).first == "a")
    }

    @Test("Who only looks begins no proof")
    func plan() {
        var play = Self.play()
        play.now = play.now + .seconds(60)
        var input = play.input
        input.isPlan = true
        #expect(decide(input).action == nil)
        #expect(Planner.plan(play.input).steps.isEmpty)
    }

    @Test("Damage stops retention, has a new snapshot taken and proven at once, and a good one ends that")
    func damage() {
        var play = Self.play(["a", "b", "c"]) { $0.schedule = "0 5 * * *" }
        play.model.damagedSnapshots = ["c"]
        play.now = play.now + .seconds(86_400)
        #expect(play.run { $0.status.backup.verification?.underWay != nil })
        play.cluster.spec.backup?.retention.keepLast = 1
        let start = play.now
        play.step()
        #expect(Self.condition(play)?.status == .false && Self.condition(play)?.reason == "SnapshotDamaged")
        #expect(play.cluster.trouble(at: play.now) == "Backup damaged")
        #expect(play.status.blocked.contains { $0.action == "Retention" && $0.reason.contains("c is damaged") })

        #expect(play.run { Self.condition($0)?.status == .true })
        #expect(play.now - start < .seconds(60))
        #expect(play.status.backup.findings.contains { $0.reason == "OlderSnapshotDamaged" && $0.severity == .warning })
        #expect(play.events.count { $0.reason == "SnapshotDamaged" } == 1)
        let removal = play.actions.firstIndex { $0.name == "RemoveSnapshot" } ?? play.actions.endIndex
        #expect(play.actions[..<removal].map(\.name) == ["ProveSnapshot", "TakeSnapshot", "ProveSnapshot"])
        // The damaged one is neither counted nor removed.
        #expect(play.run { $0.model.snapshots.count == 2 } && play.model.snapshots[0].name == "c")
    }

    @Test("Known damage is still reported after verification is removed from the spec")
    func disabled() {
        var play = Self.play()
        play.model.damagedSnapshots = ["a"]
        play.step()
        play.now = play.now + .seconds(60)
        #expect(play.run { Self.condition($0)?.reason == "SnapshotDamaged" })
        play.cluster.spec.backup?.verification = nil
        play.step(for: .seconds(10))
        #expect(Self.condition(play)?.status == .false && Self.condition(play)?.reason == "VerificationDisabled")
        #expect(play.events.count { $0.reason == "VerificationDisabled" } == 1)
    }

    @Test("Where the new snapshot is damaged too, not one after the other is taken")
    func damageOverDamage() {
        var play = Self.play(["a"]) { $0.schedule = "0 5 * * *" }
        play.model.damagedSnapshots = ["a"]
        play.now = play.now + .seconds(86_400)
        #expect(play.run { $0.model.snapshots.count == 2 })
        play.model.damagedSnapshots = Set(play.model.snapshots.map(\.name))
        for _ in 0..<100 { play.step() }
        #expect(play.model.snapshots.count == 2 && Self.proven(play).count == 2)
        #expect(Self.condition(play)?.status == .false)
    }

    @Test("A proof that could not be made is no failure, and stops nothing")
    func obstacle() {
        var play = Self.play(["a", "b"])
        play.model.verificationBlocker = "there is no room"
        #expect(play.run { Self.condition($0)?.reason == "NotProven" })
        #expect(Self.condition(play)?.status == .unknown)
        #expect(Self.condition(play)?.message.contains("there is no room") == true)
        play.cluster.spec.backup?.retention.keepLast = 1
        #expect(play.run { $0.model.snapshots.count == 1 })
        #expect(!play.actionNames.contains("TakeSnapshot"))
    }

    @Test("In a copy, an older snapshot that arrived later does not make up for a damaged one")
    func orderInCopy() {
        let time = Timestamp(seconds: 1000)
        var known = VerificationStatus()
        known.proofs = [
            SnapshotVerification(snapshot: "new", number: 1, takenAt: time, revision: 9, result: .damaged, time: time),
            SnapshotVerification(
                snapshot: "old", number: 2, takenAt: time - .seconds(60), revision: 5, result: .compared, time: time),
        ]
        #expect(known.damage(isCopy: true)?.snapshot == "new" && known.damage == nil)
    }

    @Test("An inconclusive verification is retried after five minutes")
    func retry() {
        var play = Self.play { $0.schedule = "0 5 * * *" }
        play.model.verificationBlocker = "there is no room"
        play.now = play.now + .seconds(86_400)
        #expect(play.run { Self.condition($0)?.reason == "NotProven" })
        play.model.verificationBlocker = nil
        play.step()
        #expect(play.status.backup.verification?.underWay == nil)
        play.now = play.now + .seconds(300)
        #expect(play.run { Self.condition($0)?.status == .true })
        #expect(play.status.backup.verification?.runs == 1)
    }

    @Test("A snapshot that is being proven is not removed meanwhile")
    func removal() throws {
        var play = Self.play(["a", "b"])
        #expect(play.run { $0.status.backup.verification?.underWay != nil })
        var order = try #require(play.status.backup.verification?.underWay)
        order.snapshot = "a"
        play.cluster.status.backup.verification?.underWay = order
        play.slowJobs = [.verification]
        play.cluster.spec.backup?.retention.keepLast = 1
        for _ in 0..<10 { play.step() }
        #expect(play.model.snapshots.map(\.name) == ["a", "b"])
        play.finishJob(.verification)
        #expect(play.run { $0.model.snapshots.map(\.name) == ["b"] })
    }

    @Test("A verification that stalls has an unknown result, and the next one follows by the schedule")
    func stall() {
        var play = Self.play()
        play.slowJobs = [.verification]
        #expect(play.run { $0.jobs[.verification] != nil })
        play.now = play.now + .seconds(700)
        play.step()
        #expect(
            Self.condition(play)?.reason == "NotProven" && Self.condition(play)?.message.contains("without progress") == true)
        #expect(Self.proven(play) == ["a", "a"])
    }
}
