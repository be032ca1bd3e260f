import Backups
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("A broken chain of backups")
struct BrokenChainTests {
    /// A cluster with one snapshot, whose archive has three segments of 100 entries after it.
    /// - Parameter lost: The segment that is missing.
    private static func input(lost: Int?) throws -> DecisionInput {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.archive = ArchiveSpec()
        }
        #expect(play.run { $0.isSettled && $0.status.backup.lastSnapshot != nil && $0.requests.snapshots.isEmpty })
        var input = play.input
        input.now = input.now + .seconds(5)
        let (id, now) = (try #require(input.cluster.status.clusterID), input.now)
        let base = try #require(input.observed.snapshots?.snapshots.last).lastEntry
        input.observed.archives.segments = (0..<3).map { number in
            let after = base + UInt64(number) * 100
            var segment = SegmentSummary(directory: "/a", name: "\(number).wal", clusterID: id, after: after, last: after + 100)
            segment.times = now...now
            guard number == lost else { return segment }
            segment.damage = .init("it is missing", lostThrough: segment.last)
            segment.last = after
            return segment
        }
        let end = LogPosition(index: base + 300, term: 1)
        var archive = ArchiveObservation(base: LogPosition(index: base, term: 1), position: end, clusterID: id, openedAt: now)
        archive.completeUntil = now
        archive.spool = SpooledLog(clusterID: id, position: end, completeUntil: now)
        input.observed.archive = archive
        return input
    }

    private static func ready(_ decision: Decision) -> Condition? {
        decision.status.conditions.first { $0.type == "BackupReady" }
    }

    @Test("It is reported, and one snapshot begins a new chain", arguments: [false, true])
    func heals(leavesNoTrace: Bool) throws {
        #expect(decide(try Self.input(lost: nil)).snapshots.isEmpty)
        var input = try Self.input(lost: 1)
        if leavesNoTrace { input.observed.archives.segments.remove(at: 1) }
        let decision = decide(input)
        #expect(Self.ready(decision)?.reason == (leavesNoTrace ? "ArchiveInterrupted" : "ArchiveDamaged"))
        #expect(decision.snapshots.map(\.isCheckpoint) == [true], "retention does not count it")

        var snapshot = try #require(input.observed.snapshots?.snapshots.last)
        snapshot.name = "later"
        snapshot.contents.raftIndex += 250
        input.observed.snapshots?.snapshots.append(snapshot)
        #expect(Self.ready(decide(input))?.status == .true && decide(input).snapshots.isEmpty)
    }

    @Test("No snapshot is taken while later writes would still lie behind the damage")
    func damagedEnd() throws {
        var input = try Self.input(lost: nil)
        input.observed.archives.segments[2].damage = .init("a piece is missing", lostThrough: nil)
        let decision = decide(input)
        #expect(Self.ready(decision)?.reason == "ArchiveDamaged" && decision.snapshots.isEmpty)
    }

    @Test("A store that keeps losing files gets a limited number of snapshots, and stays reported")
    func bounded() throws {
        var input = try Self.input(lost: 1)
        input.observed.archives.segments.remove(at: 1)
        let snapshot = try #require(input.observed.snapshots?.snapshots.last)
        input.observed.snapshots?.snapshots = Array(repeating: snapshot, count: 6)
        let decision = decide(input)
        #expect(Self.ready(decision)?.status == .false && decision.snapshots.isEmpty)
    }
}
