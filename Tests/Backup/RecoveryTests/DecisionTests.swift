import Backups
import Platform
import Testing

@testable import Recovery

/// What a restore decides, by table.
@Suite struct DecisionTests {
    private typealias Log = LogStretch

    private static func log(_ runs: [(UInt64, ClosedRange<UInt64>)], commit: UInt64 = 0, damaged: Bool = false) -> Log {
        Log(
            runs: runs.map { TermRun(term: $0.0, first: $0.1.lowerBound, last: $0.1.upperBound) }, segments: 0...0,
            commit: commit,
            damage: damaged ? Finding("0.wal", at: 0, "damaged") : nil)
    }

    @Test func theLastTermThenTheLongestLogIsBelieved() throws {
        let table: [(String, [Log], chosen: Int?, parts: [LogChoice.Part])] = [
            ("none", [], nil, []),
            ("one", [Self.log([(1, 1...9)])], 0, [.init(log: 0, first: 1, last: 9)]),
            (
                "the longer of one term", [Self.log([(1, 1...9)]), Self.log([(1, 1...12)])], 1,
                [.init(log: 1, first: 1, last: 12)]
            ),
            (
                "a later term, though it is shorter", [Self.log([(1, 1...90)]), Self.log([(1, 1...9), (2, 10...11)])], 1,
                [.init(log: 1, first: 1, last: 11)]
            ),
            (
                "a sound one before one as long that is damaged",
                [Self.log([(1, 1...9)], damaged: true), Self.log([(1, 1...9)])], 1, [.init(log: 1, first: 1, last: 9)]
            ),
            (
                "goes back through one that meets it", [Self.log([(3, 50...80)]), Self.log([(1, 1...40), (3, 41...60)])], 0,
                [.init(log: 1, first: 1, last: 49), .init(log: 0, first: 50, last: 80)]
            ),
            (
                "not through one of another term where they meet",
                [Self.log([(3, 50...80)]), Self.log([(1, 1...40), (2, 41...60)])], 0, [.init(log: 0, first: 50, last: 80)]
            ),
            (
                "through one that ends right before it, where that is committed",
                [Self.log([(3, 50...80)]), Self.log([(1, 1...49)], commit: 49)], 0,
                [.init(log: 1, first: 1, last: 49), .init(log: 0, first: 50, last: 80)]
            ),
            (
                "not where it is not", [Self.log([(3, 50...80)]), Self.log([(1, 1...49)], commit: 48)], 0,
                [.init(log: 0, first: 50, last: 80)]
            ),
            (
                "through two", [Self.log([(3, 50...80)]), Self.log([(1, 1...30)]), Self.log([(1, 20...40), (3, 41...55)])], 0,
                [
                    .init(log: 1, first: 1, last: 19), .init(log: 2, first: 20, last: 49),
                    .init(log: 0, first: 50, last: 80),
                ]
            ),
        ]
        for (name, logs, chosen, parts) in table {
            let choice = try LogChoice.choose(logs)
            #expect(choice?.log == chosen, "\(name)")
            #expect(choice?.parts ?? [] == parts, "\(name)")
        }
    }

    @Test func whatContradictsItselfIsRefused() throws {
        let logs = [Self.log([(1, 1...40)], commit: 30), Self.log([(1, 1...20), (2, 21...25)])]
        let refusal = #expect(throws: LogChoice.Refusal.self) { _ = try LogChoice.choose(logs) }
        #expect(refusal == .contradiction(log: 1, other: 0, index: 30))
        #expect(try LogChoice.choose([Self.log([(1, 1...40)], commit: 20), logs[1]])?.commit == 20)
    }

    @Test func theBaseIsTheNewestAtOrBeforeTheTarget() {
        let snapshots = [
            SnapshotContents(revision: 90, compactRevision: 10, raftIndex: 100, raftTerm: 2, keys: 0, rows: 0, members: []),
            SnapshotContents(revision: 280, compactRevision: 150, raftIndex: 300, raftTerm: 3, keys: 0, rows: 0, members: []),
        ]
        func choose(
            _ bases: [SnapshotContents], _ entries: ClosedRange<UInt64>?, _ goal: Replay.Goal, term: UInt64? = nil
        ) -> [ReplayBase] {
            ReplayBase.choose(bases, entries: entries, goal: goal, term: { _ in term })
        }
        func replay(from database: Int?) -> ReplayBase { ReplayBase(database: database, replays: true) }
        func alone(_ database: Int) -> ReplayBase { ReplayBase(database: database, replays: false) }
        #expect(choose(snapshots, 50...400, .latest) == [replay(from: 1)])
        #expect(choose(snapshots, nil, .latest) == [alone(1)])
        // Only the replay shows whether the WAL reaches a revision.
        #expect(choose(snapshots, 50...400, .revision(200)) == [replay(from: 0), alone(1)])
        #expect(choose(snapshots, 50...400, .revision(280)) == [replay(from: 1)])
        #expect(choose(snapshots, 50...400, .index(299)) == [replay(from: 0)])
        #expect(choose([snapshots[1], snapshots[1]], nil, .latest) == [alone(0)])
        // No log: a database has it, or is taken back to it, or nothing does.
        #expect(choose(snapshots, nil, .revision(90)) == [alone(0)])
        #expect(choose(snapshots, nil, .revision(200)) == [alone(1)])
        #expect(choose(snapshots, nil, .revision(60)) == [alone(0)])
        #expect(choose([snapshots[1]], nil, .revision(150)) == [alone(0)])
        #expect(choose([snapshots[1]], nil, .revision(149)) == [] && choose(snapshots, nil, .revision(281)) == [])
        #expect(
            ReplayBase.refusal([snapshots[1]], entries: nil, goal: .revision(149))
                == "revision 149 was compacted: the oldest restorable revision is 150")
        #expect(
            ReplayBase.refusal(snapshots, entries: nil, goal: .revision(281))
                == "revision 281 is not available: the sources end at 280")
        // The log begins after the earlier one, so only taking back reaches between them.
        #expect(choose(snapshots, 200...400, .revision(200)) == [alone(1)])
        #expect(choose(snapshots, 200...400, .index(250)) == [])
        // From the first entry on, nothing else is needed.
        #expect(choose([], 1...400, .latest) == [replay(from: nil)])
        #expect(choose([snapshots[1]], 1...400, .revision(5)) == [replay(from: nil)])
        // A gap after the newest, and a log of another history.
        #expect(choose(snapshots, 302...400, .latest) == [] && choose(snapshots, 1...400, .latest, term: 9) == [])
        #expect(choose(snapshots, 301...400, .latest) == [replay(from: 1)])
    }

    @Test("Opened databases get the bases that the planner gives the same snapshots")
    func basesAgreeWithThePlanner() {
        let all = [(0, 0, 0), (2, 0, 2), (2, 2, 3), (4, 3, 5), (6, 0, 7)].map { revision, compacted, index in
            SnapshotContents(
                revision: Int64(revision), compactRevision: Int64(compacted), raftIndex: UInt64(index), raftTerm: 1, keys: 0,
                rows: 0, members: [])
        }
        let logs: [ClosedRange<UInt64>?] = [nil, 1...1, 1...4, 1...9, 3...3, 4...7, 5...9, 8...9, 9...9]
        for subset in 0..<1 << all.count {
            let databases = all.indices.filter { subset >> $0 & 1 == 1 }.map { all[$0] }
            let snapshots = databases.enumerated().map { SnapshotManifest(unlabelled: "\($0)", uri: "\($0)", $1) }
            for log in logs {
                let segments = log.map {
                    [SegmentSummary(directory: "", name: "", clusterID: "", after: $0.lowerBound - 1, last: $0.upperBound)]
                }
                let catalog = BackupCatalog(StoreContents(snapshots: snapshots, segments: segments ?? []))
                func expect(_ goal: ReplayGoal, _ paths: [RecoveryPath]) {
                    let planned = paths.map { ReplayBase(database: $0.snapshot.flatMap { Int($0.name) }, replays: $0.replays) }
                    let chosen = ReplayBase.choose(databases, entries: log, goal: goal, term: { _ in nil })
                    #expect(chosen == planned, "\(goal) with subset \(subset) and WAL \(log ?? 0...0)")
                }
                expect(.latest, catalog.paths(to: .latest).filter { $0.gap == nil })
                for revision: Int64 in 1...7 {
                    let paths = catalog.paths(to: .revision(revision))
                    expect(.revision(revision), paths.filter { $0.replays || $0.snapshot?.contents.reached ?? 0 >= revision })
                }
            }
        }
    }

    @Test func aBumpPassesAllThatWasSeenOrImplied() {
        func amount(
            _ request: RevisionBump.Request, _ restored: Int64, _ seen: Int64, _ after: UInt64, _ majority: Bool
        ) -> Int64 {
            RevisionBump.amount(
                request, .init(restored: restored, highestSeen: seen, entriesAfter: after, hasMajority: majority))
        }
        #expect(amount(.by(0), 10, 50, 5, false) == 0)
        #expect(amount(.by(7), 10, 50, 5, false) == 7)
        #expect(amount(.fromEvidence, 10, 10, 0, true) == 1_000)
        #expect(amount(.fromEvidence, 10, 10, 0, false) == 1_000_000_000)
        #expect(amount(.fromEvidence, 10, 60, 7, true) == 1_057)
        #expect(amount(.fromEvidence, 60, 10, 0, true) == 1_000)
        #expect(amount(.fromEvidence, 0, .max, .max, false) == Int64.max / 4)
    }

    @Test func aTimeIsNeverPassed() {
        func at(_ seconds: Int64) -> Timestamp { Timestamp(seconds: seconds) }
        let bounds: [TimeChoice.Bound] = [
            .init(index: 10, time: at(100), evidence: "a"), .init(index: 20, time: at(200), evidence: "b"),
            .init(index: 20, time: at(150), evidence: "c"), .init(index: 15, time: at(180), evidence: "d"),
            .init(index: 40, time: at(400), evidence: "e"),
        ]
        #expect(TimeChoice.choose(bounds, at: at(99)) == nil)
        #expect(TimeChoice.choose(bounds, at: at(100))?.index == 10)
        #expect(TimeChoice.choose(bounds, at: at(149))?.index == 10)
        #expect(TimeChoice.choose(bounds, at: at(149))?.next?.evidence == "c")
        #expect(TimeChoice.choose(bounds, at: at(399))?.bound.evidence == "c")
        #expect(TimeChoice.choose(bounds, at: at(399))?.next?.evidence == "e")
        #expect(TimeChoice.choose(bounds, at: at(1000))?.next == nil)
    }

    /// An archive marks an entry again only while nothing follows it.
    @Test func anIdleMomentIsTheStateOfTheLastWrite() {
        func at(_ seconds: Int64) -> Timestamp { Timestamp(seconds: seconds) }
        let marks: [(UInt64, Int64)] = [(10, 100), (20, 200), (20, 205), (20, 210), (30, 300)]
        let seen = marks.map { index, second in
            TimeChoice.Bound(index: index, time: at(second), evidence: "seen", isRepeatable: true)
        }
        let bounds = seen + [.init(index: 10, time: at(90), evidence: "written")]
        for (second, index, quietUntil) in [(150, 10, nil), (203, 20, 203), (250, 20, 210), (999, 30, nil)]
            as [(Int64, UInt64, Int64?)]
        {
            let choice = TimeChoice.choose(bounds, at: at(second))
            #expect(choice?.index == index && choice?.quietUntil == quietUntil.map(at), "\(second)")
        }
    }

    @Test func aRequestsIdTellsWhenItsMemberStarted() {
        // 2026-11-22T14:03:22.500Z
        let started: Int64 = 1_795_356_202_500
        let id = 0xBEEF << 48 | UInt64(started & (1 << 40 - 1)) << 8 | 17
        let before = Timestamp(seconds: 1_795_400_000)
        #expect(TimeChoice.earliest(requestID: id, before: before) == Timestamp(nanoseconds: started * 1_000_000))
        #expect(TimeChoice.earliest(requestID: 0, before: before) == nil)
        #expect(TimeChoice.earliest(requestID: id, before: Timestamp(seconds: 1)) == nil)
    }

    @Test func clustersAreWrittenAsEtcdWritesThem() throws {
        let two = try NewCluster(
            name: "b", initialCluster: "a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,b=https://10.0.0.2:2381", token: "t",
            advertised: ["https://10.0.0.2:2381", "http://10.0.0.2:2380"])
        #expect(two.members.map(\.name) == ["a", "b"] && two.members[1].peerURLs.count == 2)
        for wrong in [
            "", "a", "=http://a:1", "a=ftp://a:1", "a=http://a", "a=http://:1", "a=http://a:0", "a=http://a:1/x",
            "c=http://a:1", "a=http://a:1,c=http://a:1",
        ] {
            #expect(throws: NewClusterError.self, "\(wrong)") {
                _ = try NewCluster(name: "a", initialCluster: wrong, token: "t")
            }
        }
        #expect(throws: NewClusterError.self) {
            _ = try NewCluster(name: "a", initialCluster: "a=http://a:1", token: "t", advertised: ["http://a:2"])
        }
        // Known to be etcd's.
        let golden = ClusterIdentity(NewCluster())
        #expect(golden.memberID == 0x8e9e_05c5_2164_694d && golden.clusterID == 0xcdf8_1819_4e3a_8c32)
        let three = ClusterIdentity(
            NewCluster(
                name: "1",
                members: (1...3).map { .init(name: "\($0)", peerURLs: ["http://127.0.0.1:\($0)2380"]) },
                token: "etcd-cluster-1"))
        #expect(three.members.map(\.id) == [0x8211_f1d0_f64f_3269, 0x91bc_3c39_8fb3_c146, 0xfd42_2379_fda5_0e48])
        #expect(three.clusterID == 0xef37_ad9d_c622_a7c4)
    }
}
