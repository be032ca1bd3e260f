import EtcdWire
import Platform
import Resources
import Testing

@testable import Backups
@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("The recovery window")
struct RecoveryWindowTests {
    /// A cluster whose archive was listed 300 s after its snapshot, and whose controller was then down for 100 s.
    private static func afterOutage(writes: UInt64) throws -> (input: DecisionInput, start: Timestamp) {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.archive = ArchiveSpec()
        }
        #expect(play.run { $0.isSettled && $0.status.backup.lastSnapshot != nil && $0.requests.snapshots.isEmpty })
        let snapshot = try #require(play.model.snapshots.last)
        let (id, start, first) = (snapshot.labels.clusterID, Timestamp(seconds: play.now.seconds + 1), snapshot.lastEntry)
        play.now = start + .seconds(600)
        var input = play.input
        input.observed.snapshots?.snapshots[0].labels.takenAt = start
        var segment = SegmentSummary(directory: "/archive", name: "0.wal", clusterID: id, after: first, last: first + 10)
        segment.times = start...start + .seconds(300)
        input.observed.archives.segments = [segment]
        var archive = ArchiveObservation(
            base: LogPosition(index: first, term: 1), position: LogPosition(index: first + 50, term: 1), clusterID: id,
            openedAt: start)
        archive.runStart = TimeMark(index: first + 10 + writes, time: start + .seconds(400))
        archive.completeUntil = input.now
        input.observed.archive = archive
        return (input, start)
    }

    @Test("Writes during an outage of the controller can be restored only by revision")
    func outage() throws {
        let (input, start) = try Self.afterOutage(writes: 5)
        let (status, report) = (decide(input).status, BackupAccount.report(input))
        let window = try #require(status.backup.recoveryWindow)
        #expect(window.earliest == start + .seconds(400) && window.latest == input.now && window.byRevision?.time == start)
        #expect(report.stretches.last.map { $0.earliest...$0.latest } == window.earliest...window.latest)
        #expect(report.revisionOnly == [RecoveryWindow(earliest: start + .seconds(300), latest: window.earliest)])
        #expect(window.summary.contains("The latest continuous recovery window starts at \(window.earliest)."))

        let idle = try Self.afterOutage(writes: 0)
        #expect(decide(idle.input).status.backup.recoveryWindow == RecoveryWindow(earliest: idle.start, latest: idle.input.now))
    }

    @Test(
        "Two outages around a moment of archiving are offered by revision only if no entry is lost", arguments: [false, true])
    func briefResumption(isPurged: Bool) throws {
        var (input, start) = try Self.afterOutage(writes: 25)
        var snapshot = try #require(input.observed.snapshots?.snapshots.first)
        let first = snapshot.lastEntry
        var brief = SegmentSummary(
            directory: "/archive", name: "1.wal", clusterID: snapshot.labels.clusterID, after: first + 10, last: first + 20)
        brief.runs = [TimeRun(TimeMark(index: first + 20, time: start + .milliseconds(350_500)))]
        input.observed.archives.segments.append(brief)
        if isPurged {
            input.observed.archive?.base = LogPosition(index: first + 30, term: 1)
            snapshot.name = "after-the-gap"
            snapshot.number += 1
            snapshot.contents.raftIndex = first + 35
            snapshot.labels.takenAt = start + .seconds(400)
            input.observed.snapshots?.snapshots.append(snapshot)
        }
        let report = BackupAccount.report(input)
        #expect(report.gaps == [RecoveryWindow(earliest: start + .seconds(300), latest: start + .seconds(400))])
        #expect(report.revisionOnly == (isPurged ? [] : report.gaps))
    }

    @Test("A new writer lacks a snapshot only if its archive begins after the former writer's ends", arguments: [true, false])
    func takeover(hasGap: Bool) throws {
        var (input, _) = try Self.afterOutage(writes: 25)
        let first = try #require(input.observed.snapshots?.snapshots.first).lastEntry
        input.cluster.spec.external = ExternalSpec()
        input.cluster.status.timelineID = input.observed.archive?.clusterID
        input.observed.external = ExternalObservation()
        input.observed.archive?.base = LogPosition(index: first + (hasGap ? 30 : 10), term: 1)
        let reasons = DecisionBuilder(input).backupFindings(input.cluster.status).map(\.reason)
        #expect(reasons.contains("NoSnapshot") == hasGap, "\(reasons)")
    }

    @Test("After a gap it begins no earlier than the time mark of the next snapshot's last entry")
    func snapshotAfterGap() throws {
        var (input, start) = try Self.afterOutage(writes: 25)
        var snapshot = try #require(input.observed.snapshots?.snapshots.first)
        let (first, marked) = (snapshot.lastEntry, start + .seconds(402))
        snapshot.name = "after-the-gap"
        snapshot.number += 1
        snapshot.contents.raftIndex = first + 40
        snapshot.labels.takenAt = start + .seconds(401)
        input.observed.snapshots?.snapshots.append(snapshot)
        input.observed.archive?.base = LogPosition(index: first + 30, term: 1)
        input.observed.archives.isCurrent = false
        #expect(try #require(decide(input).status.backup.recoveryWindow).earliest >= marked)

        var listed = SegmentSummary(
            directory: "/next", name: "0.wal", clusterID: snapshot.labels.clusterID, after: first + 30, last: first + 50)
        listed.times = start + .seconds(400)...input.now
        listed.seenAt = [first + 40: marked]
        input.observed.archives.segments.append(listed)
        input.observed.archives.isCurrent = true
        #expect(decide(input).status.backup.recoveryWindow?.earliest == marked)
    }

    @Test("A new leader keeps it until the store has been listed", arguments: [false, true], [false, true])
    func newLeader(hasSnapshots: Bool, hasArchiver: Bool) throws {
        var (input, start) = try Self.afterOutage(writes: 0)
        let listed = input.observed
        let recorded = RecoveryWindow(earliest: start, latest: start + .seconds(300))
        input.cluster.status.backup.recoveryWindow = recorded
        input.observed.archives = ArchiveListing()
        input.observed.archives.isCurrent = !hasSnapshots
        if !hasSnapshots { input.observed.snapshots = nil }
        if !hasArchiver { input.observed.archive = nil }
        input.cluster.status = decide(input).status
        #expect(input.cluster.status.backup.recoveryWindow == recorded)

        input.observed = listed
        #expect(decide(input).status.backup.recoveryWindow == RecoveryWindow(earliest: start, latest: input.now))
    }

    @Test("While archiving fails, it ends with the last time mark in the store")
    func unstoredMark() throws {
        var (input, start) = try Self.afterOutage(writes: 5)
        input.observed.archive?.markedUntil = start + .seconds(590)
        input.cluster.status = decide(input).status
        #expect(input.cluster.status.backup.recoveryWindow?.latest == input.now)
        input.observed.archive?.failure = "no answer"
        #expect(decide(input).status.backup.recoveryWindow?.latest == start + .seconds(590))
    }

    @Test("The store is blamed for a lag only if entries wait for it", arguments: [false, true])
    func causeOfLag(waitsForStore: Bool) throws {
        var (input, start) = try Self.afterOutage(writes: 0)
        for place in input.observed.probes.indices { input.observed.probes[place].status?.raftIndex += 1000 }
        input.observed.memberWAL = MemberWAL(dataDirectory: "/data", clientURL: "http://127.0.0.1:2379")
        input.observed.archive?.completeUntil = start + .seconds(500)
        if waitsForStore { input.observed.archive?.lacksSince = start + .seconds(500) }
        let reason = decide(input).status.conditions.first { $0.type == "BackupReady" }?.reason.rawValue
        #expect(reason == (waitsForStore ? "ArchiveBehind" : "ArchiveSourceUnreachable"))
    }

    @Test("It does not span a segment whose size has changed")
    func truncatedSegment() throws {
        var input = try Self.afterOutage(writes: 0).input
        input.observed.archive?.resizedFiles = ["/archive/0.wal"]
        let status = decide(input).status
        #expect(status.backup.recoveryWindow == nil && BackupAccount.report(input).stretches == [])
        #expect(status.conditions.first { $0.type == "BackupReady" }?.reason == "ArchiveDamaged")
    }

    @Test("It has nothing from a member whose data differed")
    func divergence() throws {
        var (input, start) = try Self.afterOutage(writes: 0)
        let labels = try #require(input.observed.snapshots?.snapshots.first).labels
        var divergence = Divergence(member: labels.member, timelineID: labels.clusterID, foundAt: start + .seconds(500))
        divergence.agreedAt = start + .seconds(200)
        divergence.affectsArchive = true
        input.observed.snapshots?.snapshots[0].labels.divergences = [divergence]
        #expect(decide(input).status.backup.recoveryWindow == RecoveryWindow(earliest: start, latest: start + .seconds(200)))
        #expect(BackupAccount.report(input).window?.latest == start + .seconds(200))

        // The only snapshot is distrusted.
        divergence.agreedAt = nil
        divergence.affectsArchive = false
        input.observed.snapshots?.snapshots[0].labels.divergences = [divergence]
        #expect(decide(input).status.backup.recoveryWindow == nil && BackupAccount.report(input).window == nil)
    }
}
