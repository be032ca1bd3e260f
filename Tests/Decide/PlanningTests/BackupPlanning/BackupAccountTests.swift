import Backups
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport
@testable import Recovery

@Suite("What a cluster can be restored from")
struct BackupAccountTests {
    /// Takes turns until nothing has been done for a while.
    private static func settle(_ play: inout Play) {
        var quiet = 0
        while quiet < 5 { quiet = play.step().action == nil ? quiet + 1 : 0 }
    }

    /// Two months of schedules and retention. 2027-01-15 is the first day.
    @Test("What is told is there, what the next snapshot removes is removed, and each goes when it was said to")
    func month() throws {
        var play = Play(replicas: 1) { spec in
            var backup = BackupSpec.onRequest
            backup.schedule = "0 */4 * * *"
            (backup.retention.keepLast, backup.retention.daily, backup.retention.weekly) = (4, 5, 3)
            (backup.retention.hourly, backup.retention.monthly, backup.retention.yearly) = (2, 2, 1)
            spec.backup = backup
        }
        #expect(play.run { $0.isSettled && $0.status.backup.lastSnapshot != nil && $0.requests.snapshots.isEmpty })
        Self.settle(&play)
        let end = play.now + .seconds(62 * 86_400)
        var said: [String: Timestamp] = [:]
        var removed = 0
        while play.now < end {
            let report = BackupAccount.report(play.input)
            let there = play.model.snapshots.map(\.uri)
            #expect(report.snapshots.map(\.uri) == there, "\(play.now)")
            let run = try #require(report.nextRun)
            #expect(run > play.now)
            for row in report.snapshots {
                let until = try #require(row.keptUntil)
                #expect(said[row.uri] ?? until == until, "\(row.name) at \(play.now)")
                #expect(row.isRemovedNext == (until == run) && !row.keptBy.isEmpty, "\(row.name) at \(play.now)")
                said[row.uri] = until
            }
            // Without an archive each snapshot is a moment, and nothing is between them.
            #expect(report.gaps.count == there.count - 1 && report.stretches.isEmpty)
            let kept = report.snapshots.filter { !$0.isRemovedNext }.map(\.uri)
            play.now = run
            Self.settle(&play)
            #expect(Array(play.model.snapshots.map(\.uri).dropLast()) == kept, "after \(run)")
            #expect(play.model.snapshots.last.map { $0.labels.takenAt >= run } == true, "after \(run)")
            removed += there.count - kept.count
        }
        #expect(removed > 300)
    }

    @Test("A listing that could not be refreshed is reported with its time")
    func staleListing() {
        let play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        var input = play.input
        input.observed.storeTrouble = BackupStoreProblem(BackupError(.unavailable, "slow"), listedAt: play.now)
        #expect(BackupAccount.report(input).notes.first == "the list of snapshots is from \(play.now): slow")
    }

    @Test("Whom no schedule and no rule concerns is told so")
    func unscheduled() throws {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.schedule = "* * * * *"
            spec.backup?.retention.keepLast = 2
        }
        #expect(play.run { $0.model.snapshots.count == 2 && $0.requests.snapshots.isEmpty })
        play.cluster.spec.backup?.suspend = true
        let resting = BackupAccount.report(play.input)
        #expect(resting.nextRun == nil && resting.snapshots.map(\.keptUntil) == [nil, nil])
        // One that is taken by hand removes the oldest all the same.
        #expect(resting.snapshots.map(\.isRemovedNext) == [true, false])
        #expect(resting.snapshots.map(\.keptBy) == [["keepLast"], ["newest", "keepLast"]])
        play.cluster.spec.backup?.retention.keepLast = 1
        #expect(BackupAccount.report(play.input).snapshots.map(\.keptBy) == [[], ["newest", "keepLast"]])
        play.cluster.spec.backup = nil
        let free = BackupAccount.report(play.input)
        #expect(free.snapshots.allSatisfy { !$0.isRemovedNext && $0.keptBy.isEmpty })
        #expect(free.newestCommand == "quorate restore orders --from \(free.snapshots[1].name)")
    }

    // MARK: Times

    /// A log whose entries came at random times, with snapshots in between, and an archive that begins somewhere in it.
    private struct Story {
        var marks: [TimeMark] = []
        var snapshots: [SnapshotManifest] = []
        var after: UInt64

        init(of clusterID: String, from start: Timestamp, _ random: inout SeededRandom) {
            self.after = .random(in: 0...20, using: &random)
            var (now, index) = (start, 0 as UInt64)
            for _ in 0..<60 {
                now = now + .milliseconds(Int64.random(in: 100...4000, using: &random))
                if Int.random(in: 0..<8, using: &random) == 0, index > 0 {
                    self.snapshots.append(Self.manifest(clusterID, index, at: now, number: Int64(self.snapshots.count + 1)))
                    now = now + .milliseconds(300)
                }
                if Bool.random(using: &random) { index += .random(in: 1...3, using: &random) }
                if index > self.after { self.marks.append(TimeMark(index: index, time: now)) }
            }
        }

        private static func manifest(
            _ clusterID: String, _ index: UInt64, at time: Timestamp, number: Int64
        ) -> SnapshotManifest {
            SnapshotManifest(
                name: "s\(number)", uri: "file:///\(clusterID)/s\(number).snapshot",
                labels: SnapshotLabels(cluster: "orders", clusterID: clusterID, member: "orders-1", takenAt: time),
                sizeBytes: 1, sha256: "\(number)",
                contents: SnapshotContents(
                    revision: Int64(index), compactRevision: 0, raftIndex: index, raftTerm: 1, keys: 1, rows: 1, members: []),
                previous: "", number: number)
        }

        func segments(of clusterID: String) -> [SegmentSummary] {
            guard let first = self.marks.first, let last = self.marks.last else { return [] }
            var segment = SegmentSummary(
                directory: "/a", name: "0.wal", clusterID: clusterID, after: self.after, last: last.index)
            segment.times = first.time...last.time
            for index in self.snapshots.map(\.contents.raftIndex) where index > self.after {
                segment.seenAt[index] = self.marks.first { $0.index >= index }?.time
            }
            return [segment]
        }

        /// What a restore to a time would find, by the functions that choose for it.
        func isReachable(_ time: Timestamp) -> Bool {
            guard let last = self.marks.last, time <= last.time else { return false }
            // A snapshot from just before the archive's first entry is known to be there from when it was taken.
            let before = self.snapshots.first { $0.contents.raftIndex == self.after }
            if let before, before.labels.takenAt <= time { return true }
            let bounds = self.marks.map { TimeChoice.Bound(index: $0.index, time: $0.time, evidence: "", isRepeatable: true) }
            guard let choice = TimeChoice.choose(bounds, at: time) else { return false }
            let (databases, entries) = (self.snapshots.map(\.contents), (self.after + 1)...last.index)
            return !ReplayBase.choose(databases, entries: entries, goal: .index(choice.index), term: { _ in nil }).isEmpty
        }
    }

    @Test("Every moment outside of gaps can be restored, and none in them", arguments: 0..<60 as Range<UInt64>)
    func times(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.archive = ArchiveSpec()
        }
        #expect(play.run { $0.isSettled && $0.status.backup.lastSnapshot != nil && $0.requests.snapshots.isEmpty })
        let clusterID = try #require(play.status.clusterID)
        // The cluster was restored once: the store also has what its former life left.
        let former = Story(of: "f0", from: play.now, &random)
        var current = Story(of: clusterID, from: play.now + .seconds(400), &random)
        for place in current.snapshots.indices { current.snapshots[place].number += 100 }
        play.now = play.now + .seconds(800)
        var input = play.input
        input.observed.snapshots = SnapshotListing(snapshots: former.snapshots + current.snapshots, damaged: [:])
        input.observed.archives.segments = former.segments(of: "f0") + current.segments(of: clusterID)
        let report = BackupAccount.report(input)
        let all = former.snapshots + current.snapshots
        guard !all.isEmpty else {
            #expect(report.window == nil && report.stretches.isEmpty, "seed \(seed)")
            return
        }
        let window = try #require(report.window)
        for second in (play.now.seconds - 810)...play.now.seconds {
            let time = Timestamp(seconds: second)
            let isTold = report.stretches.contains { $0.earliest <= time && time <= $0.latest }
            let isReachable = former.isReachable(time) || current.isReachable(time)
            #expect(isTold == isReachable, "seed \(seed): \(time)")
            let isInGap = report.gaps.contains { $0.earliest < time && time < $0.latest }
            let isInside = window.earliest <= time && time <= window.latest
            if isTold { #expect(isInside && !isInGap, "seed \(seed): \(time)") }
            if isInside, !isTold, !isInGap {
                #expect(all.contains { $0.labels.takenAt == time }, "seed \(seed): \(time)")
            }
        }
        for stretch in report.stretches {
            #expect(stretch.command == "quorate restore orders --to-time \(stretch.latest.rfc3339)", "seed \(seed): \(stretch)")
        }
    }

    @Test("Where the store is a bucket, it is told what that has alone, and what only this machine has")
    func places() throws {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.archive = ArchiveSpec()
        }
        #expect(play.run { $0.isSettled && $0.status.backup.lastSnapshot != nil && $0.requests.snapshots.isEmpty })
        play.now = play.now + .seconds(600)
        var input = play.input
        let (id, now) = (try #require(play.status.clusterID), input.now)
        let snapshot = try #require(input.observed.snapshots?.snapshots.last)
        let first = snapshot.contents.raftIndex
        var archive = ArchiveObservation(
            base: LogPosition(index: 0, term: 1), position: LogPosition(index: first + 5, term: 1), clusterID: id,
            openedAt: now - .seconds(600))
        archive.completeUntil = now - .seconds(40)
        archive.lacksSince = now - .seconds(30)
        archive.spool = SpooledLog(clusterID: id, position: LogPosition(index: first + 12, term: 1), completeUntil: now)
        input.observed.archive = archive
        #expect(BackupAccount.report(input).stored?.latest.seconds == now.seconds - 40, "a directory has a spool too")

        input.cluster.spec.backup?.store.s3 = S3StoreSpec(bucket: "etcd")
        let behind = BackupAccount.report(input)
        #expect(behind.window?.latest.seconds == now.seconds)
        #expect(behind.stored?.earliest == behind.window?.earliest && behind.stored?.latest.seconds == now.seconds - 40)
        #expect(behind.unsent == UnsentLog(revisions: 7, seconds: 30))

        var gapped = input
        gapped.observed.archive?.spool?.base = first + 8
        #expect(BackupAccount.report(gapped).window?.latest.seconds != now.seconds, "the spool does not continue the bucket")

        var unreadable = input
        unreadable.observed.snapshots = nil
        #expect(BackupAccount.report(unreadable).isStoreUnreadable && !behind.isStoreUnreadable)

        // A backlog is marked with the time at which it is archived.
        var marked = input
        var segment = SegmentSummary(directory: "s3://etcd/archive/a", name: "0.wal", clusterID: id, after: 0, last: first + 5)
        segment.times = snapshot.labels.takenAt...now
        marked.observed.archives.segments = [segment]
        #expect(BackupAccount.report(marked).stored?.latest.seconds == now.seconds - 40)

        // A snapshot that overtakes the backlog does not make the time before it restorable.
        var (overtaken, later) = (input, snapshot)
        later.name = "later"
        later.uri += "-later"
        later.labels.takenAt = now - .seconds(5)
        later.contents.raftIndex = first + 10
        overtaken.observed.snapshots?.snapshots.append(later)
        #expect(BackupAccount.report(overtaken).stored?.latest.seconds == now.seconds - 40)

        archive.position.index = first + 12
        (archive.completeUntil, archive.lacksSince) = (now, nil)
        input.observed.archive = archive
        let whole = BackupAccount.report(input)
        #expect(whole.unsent == nil && whole.stored == whole.window)

        // The bucket was not reached since the controller began: what was told of it before still holds.
        archive.clusterID = ""
        input.observed.archive = archive
        input.observed.archives.isCurrent = false
        input.cluster.status.backup.recoveryWindow = RecoveryWindow(
            earliest: snapshot.labels.takenAt, latest: now - .seconds(90))
        let unknown = BackupAccount.report(input)
        #expect(unknown.unsent == UnsentLog(revisions: nil, seconds: 90))
        #expect(unknown.stored?.latest.seconds == now.seconds - 90 && unknown.window?.latest.seconds == now.seconds)
    }

}
