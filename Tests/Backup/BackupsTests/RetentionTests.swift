import Backups
import Platform
import Testing

@Suite struct RetentionTests {
    private static func manifest(
        _ name: String, at seconds: Int64, of clusterID: String = "1", index: UInt64 = 1, number: Int64 = 0
    ) -> SnapshotManifest {
        SnapshotManifest(
            name: name, uri: "",
            labels: SnapshotLabels(cluster: "c", clusterID: clusterID, member: "m", takenAt: Timestamp(seconds: seconds)),
            sizeBytes: 0, sha256: "",
            contents: SnapshotContents(
                revision: 1, compactRevision: 0, raftIndex: index, raftTerm: 1, keys: 0, rows: 0, members: []),
            previous: "", number: number)
    }

    private static func kept(_ retention: Retention, _ times: [String]) -> [String] {
        let snapshots = times.map { Self.manifest($0, at: Timestamp(rfc3339: "2026-11-\($0):00Z")!.seconds) }
        return retention.verdicts(on: snapshots).filter(\.isKept).map(\.snapshot.name)
    }

    @Test func theNewestOfEachHourAndDay() {
        let times = [
            "20T10:00", "21T09:00", "21T23:59", "22T00:00", "22T10:00", "22T10:30", "22T11:00", "22T11:10", "22T11:20",
        ]
        #expect(Self.kept(Retention(keepLast: 2), times) == ["22T11:10", "22T11:20"])
        #expect(Self.kept(Retention(keepLast: 0, hourly: 3), times) == ["22T00:00", "22T10:30", "22T11:20"])
        #expect(Self.kept(Retention(keepLast: 0, daily: 3), times) == ["20T10:00", "21T23:59", "22T11:20"])
        #expect(Self.kept(Retention(keepLast: 0), times) == ["22T11:20"])
        #expect(Self.kept(Retention(keepLast: .max, hourly: .max, daily: .max), times) == times)
        #expect(Self.kept(Retention(keepLast: -1, hourly: .min, daily: -5), times) == ["22T11:20"])
        #expect(Self.kept(Retention(), []) == [])
    }

    @Test("Checkpoints change neither what the rules keep nor for how long, and at most two of them stay")
    func checkpoints() {
        let retention = Retention(keepLast: 3, hourly: 4, daily: 2)
        var (all, scheduled): ([SnapshotManifest], [SnapshotManifest]) = ([], [])
        for number in 1...Int64(600) {
            var snapshot = Self.manifest("s\(number)", at: number * 300, index: UInt64(number), number: number)
            snapshot.labels.isCheckpoint = number % 6 != 1
            let verdicts = retention.verdicts(on: all + [snapshot]).filter(\.isKept)
            let expected = retention.verdicts(on: scheduled + (snapshot.labels.isCheckpoint ? [] : [snapshot])).filter(\.isKept)
            (all, scheduled) = (verdicts.map(\.snapshot), expected.map(\.snapshot))
            #expect(verdicts.filter { !$0.snapshot.labels.isCheckpoint } == expected)
            #expect(all.last == snapshot && all.count <= scheduled.count + 2)

            var forecast = RetentionForecast(retention, next: Timestamp(seconds: number * 300 + 100)) { $0 + .seconds(1800) }
            var reference = forecast
            #expect(forecast.ends(of: verdicts).compactMap(\.self) == reference.ends(of: expected).compactMap(\.self))
        }
    }

    @Test(
        "No end is forecast for a requested snapshot that the default schedule has passed",
        arguments: [Retention(keepLast: 2), Retention(keepLast: 0, daily: 2)])
    func requestedAmongScheduled(retention: Retention) {
        let snapshots = (1...Int64(6)).map { number in
            var snapshot = Self.manifest("s\(number)", at: number * 86_400, index: UInt64(number), number: number)
            snapshot.labels.isByDefaultSchedule = number > 1
            return snapshot
        }
        let verdicts = retention.verdicts(on: snapshots)
        var forecast = RetentionForecast(retention, next: Timestamp(seconds: 7 * 86_400)) {
            Timestamp(seconds: ($0.seconds / 86_400 + 1) * 86_400)
        }
        let ends = forecast.ends(of: verdicts)
        #expect(verdicts[0].isKept && ends[0] == nil)
        #expect(ends[5] == Timestamp(seconds: 8 * 86_400))
    }

    @Test("A manifest records whether its snapshot is a checkpoint")
    func storedCheckpoint() async throws {
        let disk = SimulatedDisk(seed: 1)
        for second in 1...2 as ClosedRange<Int64> {
            let writer = try await DirectorySnapshotStore.of(disk).begin("s\(second)")
            try await writer.write(Feed(revision: UInt8(second)).bytes)
            var labels = Feed.labels(second, cluster: "orders")
            labels.isCheckpoint = second == 2
            _ = try await writer.commit(labels)
        }
        #expect(try await DirectorySnapshotStore.of(disk).list().snapshots.map(\.labels.isCheckpoint) == [false, true])
    }

    /// 2026 begins on a Thursday: its first ISO week has the last days of 2025.
    @Test func theNewestOfEachWeekMonthAndYear() {
        func kept(_ retention: Retention) -> [String] {
            let days = [
                "2024-12-31", "2025-11-30", "2025-12-01", "2025-12-28", "2025-12-29", "2025-12-31", "2026-01-01", "2026-01-04",
                "2026-01-05",
            ]
            let snapshots = days.map { Self.manifest($0, at: Timestamp(rfc3339: "\($0)T23:59:59Z")!.seconds) }
            return retention.verdicts(on: snapshots).filter(\.isKept).map(\.snapshot.name)
        }
        #expect(kept(Retention(keepLast: 0, weekly: 3)) == ["2025-12-28", "2026-01-04", "2026-01-05"])
        #expect(kept(Retention(keepLast: 0, monthly: 3)) == ["2025-11-30", "2025-12-31", "2026-01-05"])
        #expect(kept(Retention(keepLast: 0, yearly: 2)) == ["2025-12-31", "2026-01-05"])
        #expect(kept(Retention(keepLast: 0, yearly: 9)) == ["2024-12-31", "2025-12-31", "2026-01-05"])
    }

    @Test func spansBeginWhereTheOneBeforeEnds() {
        for span in CalendarSpan.allCases {
            for text in ["1969-12-29T00:00:00Z", "1970-01-01T00:00:00Z", "2024-02-29T12:30:00Z", "2026-12-31T23:59:59Z"] {
                let time = Timestamp(rfc3339: text)!
                let number = span.number(of: time)
                let (start, end) = (span.start(of: number), span.start(of: number + 1))
                #expect(start <= time && time < end, "\(span) of \(text)")
                #expect(span.number(of: start) == number && span.number(of: end) == number + 1, "\(span) of \(text)")
            }
        }
        let week = CalendarSpan.week.number(of: Timestamp(rfc3339: "2026-01-01T10:00:00Z")!)
        #expect(CalendarSpan.week.start(of: week) == Timestamp(rfc3339: "2025-12-29T00:00:00Z")!)
    }

    @Test func eachIsKeptForReasonsThatAreTold() {
        let verdicts = Retention(keepLast: 1, hourly: 2, daily: 1).verdicts(on: [
            Self.manifest("a", at: 0), Self.manifest("b", at: 3599), Self.manifest("c", at: 3600),
        ])
        #expect(verdicts.map(\.reasons) == [[], [.hourly], [.newest, .last, .hourly, .daily]])
    }

    /// Snapshots taken while the clock was ten years ahead are no newer than those after them.
    @Test func whatWasTakenWhileTheClockWasAheadGoesFirst() {
        let ahead = 10 * 365 * 86_400 as Int64
        let retention = Retention(keepLast: 2, hourly: 3)
        // Of one cluster, what holds more is newer, also where manifests have no numbers yet.
        let old = [Self.manifest("a", at: ahead, index: 5), Self.manifest("b", at: ahead + 3600, index: 6)]
        let new = [Self.manifest("c", at: 0, index: 7), Self.manifest("d", at: 60, index: 8)]
        #expect(retention.verdicts(on: new + old).map(\.snapshot.name) == ["a", "b", "c", "d"])
        #expect(retention.verdicts(on: new + old).filter(\.isKept).map(\.snapshot.name) == ["a", "b", "c", "d"])
        let newest = Self.manifest("e", at: 7200, index: 9)
        #expect(retention.verdicts(on: new + old + [newest]).filter(\.isKept).map(\.snapshot.name) == ["b", "d", "e"])
        // A cluster that was restored begins its log anew.
        let restored = [1, 2].map { Self.manifest("r\($0)", at: $0, of: "2", index: UInt64($0), number: $0) }
        #expect(Retention(keepLast: 2).verdicts(on: restored + old).filter(\.isKept).map(\.snapshot.name) == ["r1", "r2"])
    }

    private static func count(_ span: CalendarSpan, of snapshots: [SnapshotManifest]) -> Int {
        Set(snapshots.map { span.number(of: $0.labels.takenAt) }).count
    }

    /// Whatever the rules and the times: the newest stays, each rule keeps as many as it says, and nothing else is kept.
    @Test(arguments: 0..<200 as Range<UInt64>) func properties(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let retention = Retention(
            keepLast: .random(in: -1...6, using: &random), hourly: .random(in: -1...6, using: &random),
            daily: .random(in: -1...6, using: &random), weekly: .random(in: -1...3, using: &random),
            monthly: .random(in: -1...3, using: &random), yearly: .random(in: -1...2, using: &random))
        let span = Int64.random(in: 1...1_000_000, using: &random)
        var snapshots = (0..<Int.random(in: 1...40, using: &random)).map { index in
            Self.manifest("s\(index)", at: .random(in: -span...span, using: &random))
        }
        let verdicts = retention.verdicts(on: snapshots)
        let kept = verdicts.filter(\.isKept)
        #expect(Set(verdicts.map(\.snapshot)) == Set(snapshots), "seed \(seed)")
        let newest = verdicts[verdicts.count - 1]
        #expect(newest.reasons.first == .newest, "seed \(seed)")
        #expect(verdicts.allSatisfy { $0.snapshot.labels.takenAt <= newest.snapshot.labels.takenAt }, "seed \(seed)")

        func buckets(_ seconds: Int64) -> Set<Int64> {
            Set(snapshots.map { ($0.labels.takenAt.seconds + 10_000 * 86_400) / seconds })
        }
        let counts = [
            (Retention.Reason.last, min(max(0, retention.keepLast), snapshots.count)),
            (.hourly, min(max(0, retention.hourly), buckets(3600).count)),
            (.daily, min(max(0, retention.daily), buckets(86_400).count)),
            (.weekly, min(max(0, retention.weekly), Self.count(.week, of: snapshots))),
            (.monthly, min(max(0, retention.monthly), Self.count(.month, of: snapshots))),
            (.yearly, min(max(0, retention.yearly), Self.count(.year, of: snapshots))),
        ]
        for (reason, count) in counts {
            #expect(kept.filter { $0.reasons.contains(reason) }.count == count, "seed \(seed): \(reason)")
        }
        // What was kept is kept again, and the order of the question does not count.
        snapshots.shuffle(using: &random)
        #expect(retention.verdicts(on: snapshots) == verdicts, "seed \(seed)")
        #expect(retention.verdicts(on: kept.map(\.snapshot)) == kept, "seed \(seed)")
    }
}
