import Backups
import ClusterAPI
import Domain
import Platform
import Recovery
import Runtimes
import Testing

@testable import Operator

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
            var backup = BackupSpec()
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
            let report = BackupAccount.report(play.input, archives: [])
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

    @Test("Whom no schedule and no rule concerns is told so")
    func unscheduled() throws {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec()
            spec.backup?.schedule = "* * * * *"
            spec.backup?.retention.keepLast = 2
        }
        #expect(play.run { $0.model.snapshots.count == 2 && $0.requests.snapshots.isEmpty })
        play.cluster.spec.backup?.suspend = true
        let resting = BackupAccount.report(play.input, archives: [])
        #expect(resting.nextRun == nil && resting.snapshots.map(\.keptUntil) == [nil, nil])
        // One that is taken by hand removes the oldest all the same.
        #expect(resting.snapshots.map(\.isRemovedNext) == [true, false])
        #expect(resting.snapshots.map(\.keptBy) == [["keepLast"], ["newest", "keepLast"]])
        play.cluster.spec.backup?.retention.keepLast = 1
        #expect(BackupAccount.report(play.input, archives: []).snapshots.map(\.keptBy) == [[], ["newest", "keepLast"]])
        play.cluster.spec.backup = nil
        let free = BackupAccount.report(play.input, archives: [])
        #expect(free.snapshots.allSatisfy { !$0.isRemovedNext && $0.keptBy.isEmpty })
        #expect(free.newestCommand == "quorate restore orders")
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

        var completeUntil: Timestamp? { TimeMark.completeUntil(self.marks, after: self.after) }

        func archive(of clusterID: String) -> ArchivedLog {
            let index = self.snapshots.map(\.contents.raftIndex).first { $0 >= self.after }
            let proof = index.flatMap { index in self.marks.first { $0.index >= (self.after == 0 ? 1 : index) } }
            return ArchivedLog(
                clusterID: clusterID, after: self.after,
                start: proof.flatMap { proof in index.map { TimeMark(index: $0, time: proof.time) } },
                completeUntil: self.completeUntil)
        }

        /// What a restore to a time would find, by the functions that choose for it.
        func isReachable(_ time: Timestamp) -> Bool {
            guard let until = self.completeUntil, time <= until, let last = self.marks.last else { return false }
            let bounds = self.marks.map { TimeChoice.Bound(index: $0.index, time: $0.time, evidence: "", isRepeatable: true) }
            guard let choice = TimeChoice.choose(bounds, at: time) else { return false }
            let databases = self.snapshots.map(\.contents).map {
                BaseChoice.Candidate(index: $0.raftIndex, term: 1, revision: $0.revision, compactRevision: 0)
            }
            let base = BaseChoice.choose(databases, entries: (self.after + 1)...last.index, goal: .index(choice.index))
            if case .replay = base { return self.snapshots.contains { $0.contents.raftIndex >= self.after } }
            return false
        }
    }

    @Test("Every moment outside of gaps can be restored, and none in them", arguments: 0..<60 as Range<UInt64>)
    func times(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec()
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
        if let last = current.marks.last {
            var archive = ArchiveObservation(
                base: LogPosition(index: current.after, term: 1), position: LogPosition(index: last.index, term: 1),
                clusterID: clusterID, openedAt: play.now - .seconds(400))
            archive.completeUntil = current.completeUntil
            if Bool.random(using: &random) { archive.proof = current.archive(of: clusterID).start }
            input.observed.archive = archive
        }
        let archives = [former.archive(of: "f0"), current.archive(of: clusterID)]
        let report = BackupAccount.report(input, archives: archives)

        let all = former.snapshots + current.snapshots
        guard !all.isEmpty else {
            #expect(report.window == nil && report.stretches.isEmpty, "seed \(seed)")
            return
        }
        let window = try #require(report.window)
        // The controller refuses what is before, unless a snapshot is named.
        let earliest = decide(input).status.backup.recoveryWindow?.earliest ?? play.now
        for second in (play.now.seconds - 810)...play.now.seconds {
            let time = Timestamp(seconds: second)
            let isTold = report.stretches.contains { $0.earliest <= time && time <= $0.latest }
            let isReachable = former.isReachable(time) || time >= earliest && current.isReachable(time)
            #expect(isTold == isReachable, "seed \(seed): \(time)")
            let isInGap = report.gaps.contains { $0.earliest < time && time < $0.latest }
            let isInside = window.earliest <= time && time <= window.latest
            if isTold { #expect(isInside && !isInGap, "seed \(seed): \(time)") }
            if isInside, !isTold, !isInGap {
                #expect(all.contains { $0.labels.takenAt == time }, "seed \(seed): \(time)")
            }
        }
        for stretch in report.stretches {
            // What the controller follows needs no snapshot by name.
            let isFormer = stretch.latest < play.now - .seconds(400)
            #expect(stretch.command.contains(" --from file:///f0/") == isFormer, "seed \(seed): \(stretch)")
            #expect(stretch.command.hasSuffix(" --to-time \(stretch.latest.rfc3339)"), "seed \(seed): \(stretch)")
        }
    }

    @Test("Where the store is a bucket, it is told what that has alone, and what only this machine has")
    func places() throws {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec()
            spec.backup?.archive = ArchiveSpec()
        }
        #expect(play.run { $0.isSettled && $0.status.backup.lastSnapshot != nil && $0.requests.snapshots.isEmpty })
        play.now = play.now + .seconds(600)
        var input = play.input
        let (id, now) = (try #require(play.status.clusterID), input.now)
        let snapshot = try #require(input.observed.snapshots?.snapshots.last)
        let first = snapshot.contents.raftIndex
        let archives = [
            ArchivedLog(
                clusterID: id, after: 0, start: TimeMark(index: first, time: snapshot.labels.takenAt), completeUntil: now)
        ]
        var archive = ArchiveObservation(
            base: LogPosition(index: 0, term: 1), position: LogPosition(index: first + 5, term: 1), clusterID: id,
            openedAt: now - .seconds(600))
        archive.completeUntil = now - .seconds(40)
        archive.lacksSince = now - .seconds(30)
        archive.spool = SpooledLog(clusterID: id, position: LogPosition(index: first + 12, term: 1), completeUntil: now)
        input.observed.archive = archive
        #expect(BackupAccount.report(input, archives: archives).stored == nil, "a directory is one place")

        input.cluster.spec.backup?.store.s3 = S3StoreSpec(bucket: "etcd")
        let behind = BackupAccount.report(input, archives: archives)
        #expect(behind.window?.latest.seconds == now.seconds)
        #expect(behind.stored?.earliest == behind.window?.earliest && behind.stored?.latest.seconds == now.seconds - 40)
        #expect(behind.unsent == UnsentLog(revisions: 7, seconds: 30))

        archive.position.index = first + 12
        (archive.completeUntil, archive.lacksSince) = (now, nil)
        input.observed.archive = archive
        let whole = BackupAccount.report(input, archives: archives)
        #expect(whole.unsent == nil && whole.stored == whole.window)

        // The bucket was not reached since the controller began: what was told of it before still holds.
        archive.clusterID = ""
        input.observed.archive = archive
        input.cluster.status.backup.recoveryWindow = RecoveryWindow(
            earliest: snapshot.labels.takenAt, latest: now - .seconds(90))
        let unknown = BackupAccount.report(input, archives: archives)
        #expect(unknown.unsent == UnsentLog(revisions: nil, seconds: 90))
        #expect(unknown.stored?.latest.seconds == now.seconds - 90 && unknown.window?.latest.seconds == now.seconds)
    }

    @Test("An archive is read by its catalog; a damaged one promises nothing")
    func catalogs() throws {
        let disk = SimulatedDisk(seed: 1)
        let (root, start) = ("/backups/archive", Timestamp(seconds: 1_800_000_000))
        func put(_ path: String) throws {
            let file = try disk.open(path, .create)
            try file.write([1, 2, 3], at: 0)
            try file.close()
        }
        try disk.makeDirectory("\(root)/abc-0000000000000005")
        try disk.makeDirectory("\(root)/def-0000000000000000")
        let directory = ArchiveDirectory("\(root)/abc-0000000000000005", disk: disk)
        let (first, second) = ("0000000000000000-0000000000000006.wal", "0000000000000001-0000000000000009.wal")
        try put("\(directory.path)/\(first)")
        try directory.marker(of: first).add(TimeMark(index: 8, time: start))
        _ = try directory.close(
            first, cluster: "c", clusterID: "abc", after: LogPosition(index: 5, term: 1), last: LogPosition(index: 8, term: 1),
            openedAt: start, closedAt: start)
        try put("\(directory.path)/\(second)")
        let marker = try directory.marker(of: second)
        for (index, seconds) in [(8, 5), (10, 7), (10, 12), (11, 14)] as [(UInt64, Int64)] {
            try marker.add(TimeMark(index: index, time: start + .seconds(seconds)))
        }
        let snapshots = [4, 9].map { index in
            SnapshotManifest(
                name: "s", uri: "", labels: SnapshotLabels(cluster: "", clusterID: "abc", member: "", takenAt: start),
                sizeBytes: 0, sha256: "",
                contents: SnapshotContents(
                    revision: 1, compactRevision: 0, raftIndex: index, raftTerm: 1, keys: 0, rows: 0, members: []),
                previous: "")
        }
        let mark = TimeMark(index: 9, time: start + .seconds(7))
        #expect(
            try ArchivedLog.list(root, for: snapshots, disk)
                == [ArchivedLog(clusterID: "abc", after: 5, start: mark, completeUntil: start + .seconds(12))])
        #expect(try ArchivedLog.list("/nowhere", for: snapshots, disk).isEmpty)
        try self.checkBucket(root, start, snapshots, disk)
        try disk.remove("\(directory.path)/\(first)")
        let damaged = try ArchivedLog.list(root, for: snapshots, disk)
        #expect(damaged.count == 1 && damaged[0].start == nil && damaged[0].trouble?.contains("is missing") == true)
    }

    /// The same archive in a bucket, which is behind: what is known of both counts, and either will do.
    private func checkBucket(
        _ root: String, _ start: Timestamp, _ snapshots: [SnapshotManifest], _ disk: SimulatedDisk
    ) throws {
        var places = Places(EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec()), base: "/srv")
        places.backups = .s3(S3Place(bucket: "etcd", prefix: "orders"))
        let (bucket, name) = (OneBucket(), "abc-0000000000000005")
        let everywhere = BackupDisk(disk, stores: bucket, scratch: "/scratch")
        func find() throws -> (archives: [ArchivedLog], notes: [String]) {
            try ArchivedLog.list(places, for: snapshots, everywhere)
        }
        try disk.makeDirectory("\(places.spool)/\(name)")
        for file in try disk.list("\(root)/\(name)") {
            var bytes = try disk.contents(of: "\(root)/\(name)/\(file)")
            try disk.replace("\(places.spool)/\(name)/\(file)", with: bytes)
            // The last two of four marks have not arrived.
            if file == "0000000000000001-0000000000000009.wal.times" {
                let lines = bytes.split(separator: UInt8(ascii: "\n"))
                bytes = lines.prefix(2).flatMap { $0 + [UInt8(ascii: "\n")] }
            }
            _ = try bucket.memory.put("archive/\(name)/\(file)", bytes, if: .absent)
        }
        let mark = TimeMark(index: 9, time: start + .seconds(7))
        func archive(until seconds: Int64, stored: Int64?) -> ArchivedLog {
            ArchivedLog(
                clusterID: "abc", after: 5, start: mark, completeUntil: start + .seconds(seconds),
                storedUntil: stored.map { start + .seconds($0) })
        }
        let both = try find()
        #expect(both.archives == [archive(until: 12, stored: 5)] && both.notes.isEmpty, "\(both.notes)")
        bucket.isAway(true)
        let here = try find()
        #expect(here.archives == [archive(until: 12, stored: nil)] && here.notes.count == 1, "\(here.notes)")
        bucket.isAway(false)
        try disk.remove("\(places.spool)/\(name)/0000000000000000-0000000000000006.wal")
        let there = try find()
        #expect(there.archives == [archive(until: 5, stored: 5)], "\(there.archives)")
        #expect(there.notes.count == 1 && there.notes[0].contains("is missing"), "\(there.notes)")
    }
}
