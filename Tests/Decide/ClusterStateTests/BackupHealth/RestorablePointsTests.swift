import Platform
import Resources
import Testing

@testable import Backups
@testable import ClusterState

/// The contents of a store after several timelines with outages, wrong clocks, lost segments and damaged snapshots.
private struct RandomStore {
    static let epoch = Timestamp(seconds: 1_800_000_000)

    var contents = StoreContents(snapshots: [])
    var results = VerificationResults()
    /// The timeline and its last entry at each second; nil while the cluster is being restored.
    var ledger: [(clusterID: String, index: UInt64)?] = []
    var marks: [String: [TimeMark]] = [:]
    private var random: SeededRandom

    init(seed: UInt64) {
        self.random = SeededRandom(seed: seed)
        for clusterID in ["a", "b"] {
            self.addTimeline(clusterID)
            self.ledger += Array(repeating: nil, count: 20)
        }
    }

    private mutating func addTimeline(_ clusterID: String) {
        var (index, marks): (UInt64, [TimeMark]) = (1, [])
        // Every second phase is normal.
        for phase in 0..<9 {
            let fault = phase % 2 == 0 ? 0 : Int.random(in: 1...4, using: &self.random)
            let isIdle = phase % 2 == 1 && self.random.chance(0.3)
            let error: Int64 = fault == 2 ? 7200 * Int64(phase) : fault == 3 ? -7200 * Int64(phase) : 0
            for second in 0..<(error == 0 ? Int.random(in: 15...30, using: &self.random) : 4) {
                if !isIdle, second > 0 { index += .random(in: 0...2, using: &self.random) }
                let now = Self.epoch + .seconds(Int64(self.ledger.count) + error)
                self.ledger.append((clusterID, index))
                guard fault != 1 else { continue }
                marks.append(TimeMark(index: index, time: now))
                if phase + second == 0 || self.random.chance(0.03) { self.addSnapshot(clusterID, index, now) }
            }
        }
        self.marks[clusterID] = marks
        var (rest, after): (ArraySlice<TimeMark>, UInt64) = (marks[...], 1)
        while !rest.isEmpty {
            let own = rest.prefix(max(.random(in: 5...30, using: &self.random), rest.prefix { $0.index == after }.count + 1))
            rest.removeFirst(own.count)
            var segment = SegmentSummary(
                directory: "/\(clusterID)", name: "\(1000 + self.contents.segments.count)", clusterID: clusterID, after: after,
                last: own.last?.index ?? after)
            segment.runs = [TimeRun](joining: own.map(TimeRun.init))
            for snapshot in self.contents.snapshots where snapshot.labels.clusterID == clusterID && after < snapshot.lastEntry {
                segment.seenAt[snapshot.lastEntry] = own.first { $0.index >= snapshot.lastEntry }?.time
            }
            after = segment.last
            // A jump of the clock is recognized only from the marks on both sides of it.
            let nearby = marks[max(0, own.startIndex - 2)..<min(marks.count, own.endIndex + 2)]
            let isSteady = [TimeRun](joining: nearby.map(TimeRun.init)).count == 1 && own.count > 4
            if !isSteady || !self.random.chance(0.1) { self.contents.segments.append(segment) }
        }
    }

    private mutating func addSnapshot(_ clusterID: String, _ index: UInt64, _ time: Timestamp) {
        let number = self.contents.snapshots.count + 1
        self.contents.snapshots.append(
            SnapshotManifest(
                name: "s\(number)", uri: "s\(number)",
                labels: SnapshotLabels(cluster: "orders", clusterID: clusterID, member: "m", takenAt: time), sizeBytes: 1,
                sha256: "1",
                contents: SnapshotContents(
                    revision: Int64(index), compactRevision: 0, raftIndex: index, raftTerm: 1, keys: 1, rows: 1, members: []),
                previous: "", number: Int64(number)))
        if self.random.chance(0.15) { self.results.damagedSnapshots["s\(number)"] = "a bit is wrong" }
    }
}

@Suite("The recovery window of a catalog")
struct RestorablePointsTests {
    @Test("It has exactly the times that the planning function reaches", arguments: 0..<100 as Range<UInt64>)
    func agreesWithPlanning(seed: UInt64) throws {
        let store = RandomStore(seed: seed)
        let now = RandomStore.epoch + .seconds(store.ledger.count)
        let catalog = BackupCatalog(store.contents, store.results)
        let points = RestorablePoints(catalog, current: "b", divergences: [], completeUntil: now)
        let periods = points.periods
        for (second, state) in store.ledger.enumerated() {
            let (time, context) = (RandomStore.epoch + .seconds(second), "seed \(seed), second \(second)")
            let isClaimed = periods.contains { $0.times.contains(time) }
            guard let path = catalog.paths(to: .time(time), preferring: "b").first, path.gap == nil else {
                #expect(!isClaimed, "\(context)")
                continue
            }
            // A time after the last mark gives the end of the archive, and the report says so.
            let range = catalog[path.clusterID]?.range(continuing: path.lastEntry)
            let isAfterEnd = range?.times.periods.last.map { $0.last.time < time } ?? true
            #expect(isClaimed != isAfterEnd, "\(context)")
            guard isClaimed else { continue }
            let usable = (store.marks[path.clusterID] ?? []).filter { mark in
                mark.index <= path.lastEntry && !path.backdated.contains { $0.contains(mark) }
            }
            let restored = usable.filter { $0.time <= time }.map(\.index).reduce(path.snapshot?.lastEntry ?? 0, max)
            #expect(path.clusterID == state?.clusterID && restored == state?.index, "\(context)")
        }
        #expect(periods.allSatisfy { RandomStore.epoch <= $0.times.lowerBound && $0.times.upperBound < now }, "seed \(seed)")
        guard let window = points.window else { return }
        #expect(periods.last?.times == window.earliest...window.latest, "seed \(seed)")
        let last = try #require(store.ledger[Int(window.latest.seconds - RandomStore.epoch.seconds)]).index
        for revision in (window.byRevision?.revision ?? Int64(last))...Int64(last) {
            let path = catalog.paths(to: .revision(revision), preferring: "b").first
            #expect(path?.clusterID == "b" && path?.lastEntry ?? 0 >= revision, "seed \(seed), revision \(revision)")
        }
    }

    @Test("Merging segments changes no window, gap or verdict", arguments: 0..<30 as Range<UInt64>)
    func merging(seed: UInt64) {
        let store = RandomStore(seed: seed)
        var contents = store.contents
        let kept = contents.segments[3].path
        contents.segments = contents.segments.mergingRuns(except: [kept])
        #expect(contents.segments.count < store.contents.segments.count && contents.segments.contains { $0.path == kept })
        let (merged, exact) = (BackupCatalog(contents, store.results), BackupCatalog(store.contents, store.results))
        #expect(merged.timelines.map(\.windows) == exact.timelines.map(\.windows), "seed \(seed)")
        #expect(merged.timelines.map(\.gaps) == exact.timelines.map(\.gaps), "seed \(seed)")
        let retention = Retention(keepLast: 1, hourly: 0, daily: 0, weekly: 0)
        #expect(merged.verdicts(of: retention) == exact.verdicts(of: retention), "seed \(seed)")
    }
}
