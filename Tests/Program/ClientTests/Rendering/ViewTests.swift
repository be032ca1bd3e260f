internal import CLITestSupport
internal import Platform
internal import Resources
internal import Testing

@testable import Client

@Suite("What is drawn")
struct ViewTests {
    @Test(
        "Ages",
        arguments: [
            (0, "0s"), (119, "119s"), (120, "2m"), (312, "5m12s"), (3900, "65m"), (11_520, "3h12m"), (108_000, "30h"),
            (277_200, "3d5h"), (1_036_800, "12d"), (-5, "0s"),
        ])
    func ages(seconds: Int, text: String) {
        #expect(Human.age(.seconds(seconds)) == text)
    }

    @Test(
        "Bytes",
        arguments: [
            (0, "0 B"), (1023, "1023 B"), (1024, "1 KiB"), (1536, "1.5 KiB"), (20_480, "20 KiB"), (1_048_575, "1 MiB"),
            (2 << 30, "2 GiB"), (Int64.max, "8 EiB"), (-1, "-1 B"),
        ])
    func bytes(count: Int64, text: String) {
        #expect(Human.bytes(count) == text)
    }

    @Test("A table is as wide as it must be, and cut where it may not be")
    func table() {
        let table = TextTable(header: ["A", "LONG"], rows: [["x\ny", ""], ["longer", .init("z", .red)]])
        expectLines(
            table.lines(),
            """
            A        LONG
            x y
            longer   z
            """)
        #expect(Terminal.escaped(table.lines(style: Style(isColoured: true))[2]) == "longer   \u{1B}[31mz\u{1B}[0m")
        #expect(table.lines(width: 5) == ["A", "x y", "long…"])
        #expect(table.lines(indent: 2, width: 12).allSatisfy { $0.count <= 12 })
    }

    @Test("get ec")
    func clusters() {
        var fresh = EtcdCluster(metadata: ObjectMeta(name: "fresh"), spec: EtcdClusterSpec())
        fresh.spec.replicas = 1
        expectLines(
            Columns.table(EtcdCluster.rows, of: [Samples.cluster(), fresh], now: Samples.now, wide: false).lines(),
            """
            NAME     READY   QUORATE   LEADER     REVISION   DB SIZE   LAST SNAPSHOT   PHASE     AGE    TROUBLE
            orders   3/3     True      orders-1   42000      20 KiB    5m              Running   120m
            fresh    0/1     Unknown   -          -          -         -               Pending   -
            """)
        let wide = Columns.table(EtcdCluster.rows, of: [Samples.growing()], now: Samples.now, wide: true).lines()
        let gaps = [62, 19].map { String(repeating: " ", count: $0) }
        #expect(wide[0].hasSuffix("AGE    ENGINE     CLUSTER ID         ENDPOINTS\(gaps[0])DOING\(gaps[1])TROUBLE"))
        #expect(wide[1].hasSuffix("http://127.0.0.1:40003   ScaleUp: WaitCaughtUp"))
    }

    @Test("get ec, where a cluster is not as its file has it")
    func synced() {
        func cluster(_ name: String, _ status: Condition.Status, _ reason: String) -> EtcdCluster {
            var cluster = Samples.cluster(name)
            cluster.status.conditions.append(
                Condition(
                    type: "Synced", status: status, reason: ConditionReason(reason), message: "", observedGeneration: 2,
                    lastTransitionTime: Samples.now))
            return cluster
        }
        let (same, other) = (cluster("a", .true, "AsFile"), cluster("b", .false, "Differs"))
        func lines(_ clusters: [EtcdCluster]) -> [String] {
            Columns.table(EtcdCluster.rows, of: clusters, now: Samples.now, wide: false).lines()
        }
        #expect(!lines([same])[0].contains("SYNCED"))
        let words = lines([same, other, Samples.cluster()]).map { $0.split(separator: " ").last }
        #expect(words == ["TROUBLE", "True", "Differs", "-"] && lines([other])[0].contains("AGE    SYNCED    TROUBLE"))
    }

    /// A cluster whose snapshots fail, and whose spec file is refused.
    private static func troubled() -> EtcdCluster {
        var cluster = Samples.cluster()
        for (type, reason, message) in [
            ("Synced", "SpecRejected", "orders.yaml:7: spec.replicas must be 1 to 9"),
            ("BackupReady", "SnapshotFailed", "orders-2: disk full"),
        ] {
            cluster.status.conditions.append(
                Condition(
                    type: type, status: .false, reason: ConditionReason(reason), message: message, observedGeneration: 2,
                    lastTransitionTime: Samples.now))
        }
        return cluster
    }

    @Test("The most important trouble stands last in get ec; describe and the live table have all, and what to do")
    func troubles() {
        for wide in [false, true] {
            let table = Columns.table(EtcdCluster.rows, of: [Self.troubled()], now: Samples.now, wide: wide).lines()
            #expect(table[0].hasSuffix("   TROUBLE") && table[1].hasSuffix("   Backups failing"))
        }
        let lines = DescribeView(cluster: Self.troubled(), events: [], snapshots: [], now: Samples.now).lines()
        let start = lines.firstIndex(of: "Needs attention") ?? 0
        expectLines(
            Array(lines[start..<(start + 7)]),
            """
            Needs attention
              Backups failing
                what     orders-2: disk full
                do       Fix the cause, then take a snapshot: quorate snapshot orders
              Spec file refused
                what     orders.yaml:7: spec.replicas must be 1 to 9
                do       Correct the file and save it. It is read again at once.
            """)
        #expect(LiveTable.lines([Self.troubled()], now: Samples.now).contains("orders: Backups failing: orders-2: disk full"))
    }

    @Test("The live table")
    func live() {
        expectLines(
            LiveTable.lines([Samples.growing()], now: Samples.now),
            """
            quorate  2026-11-22T23:02:56Z  1 cluster, 0 running

            NAME     READY   QUORATE   LEADER     REVISION   DB SIZE   LAST SNAPSHOT   PHASE     AGE    TROUBLE
            orders   3/5     True      orders-1   42000      20 KiB    5m              Scaling   120m

            orders: add orders-4 as a learner, then promote it (WaitCaughtUp, 12s)
            orders: Defragment orders-2 is blocked: a change of membership is in flight; until orders-4 is promoted

            MEMBER     ROLE       STATE   ENGINE       DB SIZE   IN USE   RAFT INDEX   ENDPOINT
            orders-1   Leader     Ready   Etcd 3.5.1   20 KiB    16 KiB   50123        http://127.0.0.1:40001
            orders-2   Follower   Ready   Etcd 3.5.1   20 KiB    16 KiB   50123        http://127.0.0.1:40002
            orders-3   Follower   Ready   Etcd 3.5.1   20 KiB    16 KiB   50123        http://127.0.0.1:40003
            """)
    }

    @Test("The live table with nothing, with quorum lost, and in a small window")
    func liveEdges() {
        #expect(LiveTable.lines([], now: Samples.now).count == 1)
        var lost = Samples.cluster()
        lost.status.phase = .quorumLost
        #expect(LiveTable.lines([lost], now: Samples.now).contains { $0.hasSuffix("see  quorate restore orders") })
        let small = LiveTable.lines([Samples.growing()], now: Samples.now, width: 40, height: 8)
        #expect(small.count <= 8)
        #expect(small.dropFirst(2).allSatisfy { $0.count <= 40 })
        let names = LiveTable.lines([Samples.cluster("b"), Samples.cluster("a")], now: Samples.now)
        #expect(names[3].hasPrefix("a ") && names[4].hasPrefix("b "))
    }

    @Test("A narrow live table keeps the phase and the trouble", arguments: [60, 80, 100], [6, 50])
    func liveNarrow(width: Int, nameLength: Int) {
        var cluster = Self.troubled()
        cluster.metadata.name = String(repeating: "a", count: nameLength)
        let lines = LiveTable.lines([cluster], now: Samples.now, width: width)
        #expect(lines[2].hasSuffix("TROUBLE") && lines[3].contains(" Running ") && lines[3].hasSuffix("Backups failing"))
        #expect(lines.suffix(3).allSatisfy { $0.contains("Ready") && !$0.contains("…") })
        #expect((lines + LiveTable.lines([], now: Samples.now, width: width)).allSatisfy { $0.count <= width })
        #expect(LiveTable.lines([cluster], now: Samples.now, width: 300) == LiveTable.lines([cluster], now: Samples.now))
    }

    @Test("A screen draws over what it drew")
    func screen() {
        var screen = Screen()
        #expect(screen.redraw(["a", "b"]) == "a\u{1B}[K\nb\u{1B}[K\n\u{1B}[J")
        #expect(screen.redraw(["c"]) == "\u{1B}[2A\rc\u{1B}[K\n\u{1B}[J")
    }

    @Test("describe ec -o wide")
    func describe() {
        var event = Event(
            regarding: "EtcdCluster/orders", type: .warning, reason: "DefragmentationDeferred",
            message: "orders-4 is a learner",
            time: Samples.now - .seconds(5))
        event.count = 3
        let view = DescribeView(cluster: Samples.growing(), events: [event], snapshots: [], now: Samples.now)
        expectLines(view.wideLines(), described)
    }

    @Test("While a cluster is adopted, describe ec lists who is connected to its old members")
    func oldMembers() throws {
        var cluster = Samples.growing()
        var adoption = AdoptionStatus(source: AdoptSpec())
        adoption.members = ["etcd-1", "etcd-2"].map { FormerMember(id: $0, name: $0, peerURLs: []) }
        adoption.members[0].clients = ["10.0.0.8", "10.0.0.9"]
        adoption.clientsLeft = ["10.0.0.9"]
        cluster.status.adoption = adoption
        func lines() -> [String] { DescribeView(cluster: cluster, events: [], snapshots: [], now: Samples.now).lines() }
        let start = try #require(lines().firstIndex(of: "Connected to old members"))
        expectLines(
            Array(lines()[start..<(start + 4)]),
            """
            Connected to old members
              etcd-1: 10.0.0.8, 10.0.0.9
              only to old members: 10.0.0.9
                do       give them the new endpoints as well:  quorate endpoints orders
            """)
        cluster.status.adoption?.completedAt = Samples.now
        #expect(!lines().contains("Connected to old members"))
    }

    @Test("plan")
    func plan() {
        let plan = Plan(
            steps: [
                PlanStep(
                    action: "AddLearner orders-4", why: "3 of 5 members", risk: .none, toleranceBefore: 1, toleranceAfter: 1),
                PlanStep(
                    action: "MoveLeader orders-2", why: "orders-1 goes", risk: .leaderChange, toleranceBefore: 1,
                    toleranceAfter: 2),
            ], blocked: [], summary: "2 steps")
        expectLines(
            PlanView.lines(plan, of: "orders", now: Samples.now),
            """
            orders: 2 steps

              STEP   ACTION                RISK           TOLERANCE   WHY
              1      AddLearner orders-4   None           1 -> 1      3 of 5 members
              2      MoveLeader orders-2   LeaderChange   1 -> 2      orders-1 goes

              TOLERANCE is how many members can fail without losing quorum, before and after the step.
            """)
    }

    @Test("plan, where the spec file is refused")
    func planOfRefusedFile() {
        var plan = Plan(steps: [], blocked: [], summary: "Nothing to do for the cluster's current spec.")
        plan.notes = ["/specs/orders.yaml:7:13: spec.replicas: 12: must be 1 to 9"]
        expectLines(
            PlanView.lines(plan, of: "orders", now: Samples.now),
            """
            orders: Nothing to do for the cluster's current spec.

            Spec file
              /specs/orders.yaml:7:13: spec.replicas: 12: must be 1 to 9
            """)
    }

    @Test("restore, before it is approved")
    func proposal() {
        let lines = RestoreView.proposal(for: Samples.cluster(), by: Samples.restore(), now: Samples.now, isWide: true)
        expectLines(
            lines,
            """
            What will be lost by restoring orders:
              Restored.
              Possible data loss: revisions 41901 to 42000, and any later writes.
              The cluster has quorum now. Anything written before the restore starts will also be lost.

            The restore would:
              1. build the data from these sources; this was tested on a copy
                 Snapshot  file:///srv/backups/orders/orders-20261122T225756Z.snapshot
                 Taken     2026-11-22T22:57:56Z (5m ago) from orders-2
                 Revision  41900
                 Size      20 KiB (20512 bytes)
                 SHA-256   abababababababababababababababababababababababababababababababab
              2. stop any old members that are still running
              3. move the old data aside; nothing is deleted
              4. start one member from that data, with a new cluster ID instead of cdf818194e3a8c32
              5. scale up to 3 members

            """)
    }

    @Test("restore to a moment, before it is approved")
    func proposalOfAMoment() {
        var restore = Samples.restore()
        restore.status.report?.target = .beforeDelete("/orders/2")
        restore.status.report?.resolved = "revision 41950, entry 9: /orders/2 was last deleted by revision 41951"
        restore.status.report?.timing = [
            "by 2026-11-22T23:02:56Z, when the WAL archive recorded it",
            "nothing was written after it until 2026-11-22T23:03:10Z",
        ]
        let lines = RestoreView.proposal(for: Samples.cluster(), by: restore, now: Samples.now)
        expectLines(
            Array(lines[6..<12]),
            """
              1. build the data from these sources; this was tested on a copy
                 Target    before the last deletion of /orders/2
                 Resolved  revision 41950, entry 9: /orders/2 was last deleted by revision 41951
                 When      by 2026-11-22T23:02:56Z, when the WAL archive recorded it
                           nothing was written after it until 2026-11-22T23:03:10Z
                 Snapshot  file:///srv/backups/orders/orders-20261122T225756Z.snapshot
            """)
    }

    @Test(
        "describe prints only times that are in the recovery window",
        arguments: [(900, "2026-11-22T23:02:56.9Z;"), (2500, "2026-11-22T23:02:57Z to 2026-11-22T23:02:58Z;")])
    func restorable(milliseconds: Int, text: String) {
        var cluster = Samples.cluster()
        cluster.spec.backup = BackupSpec.onRequest
        cluster.status.backup.recoveryWindow = RecoveryWindow(
            earliest: Samples.now + .milliseconds(300), latest: Samples.now + .milliseconds(milliseconds))
        let lines = DescribeView(cluster: cluster, events: [], snapshots: [], now: Samples.now, style: .plain).lines()
        #expect(lines.first { $0.contains("Restorable") }?.contains(" \(text) ") == true, "\(lines)")
    }

    @Test("restore of what is left of the members, before it is approved")
    func proposalWithoutSnapshot() {
        var restore = Samples.restore()
        restore.status.report?.artifact = nil
        restore.status.report?.revision = 42_000
        restore.status.report?.writtenBy = Samples.now
        restore.status.report?.sources = ["/srv/data/orders/orders-2/data/member/snap/db: the database"]
        let lines = RestoreView.proposal(for: Samples.cluster(), by: restore, now: Samples.now)
        expectLines(
            Array(lines[5..<8]),
            """
              1. build the data from these sources; this was tested on a copy
                 From      /srv/data/orders/orders-2/data/member/snap/db: the database
              2. stop any old members that are still running
            """)
    }

    @Test("restore, when it is done")
    func report() {
        let restore = Samples.restore()
        let lines = RestoreView.report(restore, now: Samples.now)
        #expect(lines.first == "Restored.")
        #expect(
            lines.suffix(3) == [
                "Lost           revisions 41901 to 42000, and any later writes",
                "Moved aside    /srv/data/orders/removed/orders-1",
                "Took           9s",
            ])
    }

    @Test("A point before an earlier restore loses more than the newest revisions")
    func reportAcrossRestore() {
        var restore = Samples.restore()
        restore.status.report?.revision = 18
        let lost = "Lost           all writes after revision 18, including revisions 41901 to 42000"
        #expect(RestoreView.report(restore, now: Samples.now).contains(lost))
    }

    @Test("Only a restore without a revision bump reports no loss", arguments: [0, 1000] as [Int64])
    func switchoverReport(bump: Int64) {
        var restore = Samples.restore()
        restore.status.report?.possiblyLost = nil
        restore.status.report?.revision = 48
        restore.status.report?.startRevision = 48 + bump
        let lost = bump == 0 ? "nothing" : "any later writes"
        #expect(RestoreView.report(restore, now: Samples.now).contains("Lost           \(lost)"))
    }

    @Test("Scripts find the columns where they were")
    func columns() {
        func header<Object: ShownResource>(_ type: Object.Type, wide: Bool = false) -> String {
            Columns.table(Object.rows, of: [], now: Samples.now, wide: wide).header.joined(separator: ",")
        }
        let first = "NAME,READY,QUORATE,LEADER,REVISION,DB SIZE,LAST SNAPSHOT,PHASE,AGE"
        #expect(header(EtcdCluster.self) == "\(first),TROUBLE")
        #expect(header(EtcdCluster.self, wide: true) == "\(first),ENGINE,CLUSTER ID,ENDPOINTS,DOING,TROUBLE")
        #expect(
            header(EtcdSnapshot.self, wide: true) == "NAME,CLUSTER,PHASE,REVISION,SIZE,AGE,MEMBER,SHA256,URI,MESSAGE")
        #expect(header(EtcdRestore.self, wide: true) == "NAME,CLUSTER,PHASE,APPROVED,REVISION,AGE,FROM,MESSAGE")
        #expect(header(EtcdDrill.self, wide: true) == "NAME,CLUSTER,STEPS,PHASE,SCHEDULE,LAST RUN,AGE,REPORT,MESSAGE")
        #expect(header(EtcdHost.self, wide: true) == "NAME,ADDRESS,STATUS,MEMBERS,FREE,ZONE,AGE,VERSION,MESSAGE")
        #expect(header(EtcdHost.self) == "NAME,ADDRESS,STATUS,MEMBERS,FREE,ZONE,AGE")
    }

    @Test("The machine of members is shown where they are not all on the controller's")
    func hosts() {
        var member = MemberStatus(name: "orders-1")
        let header = "MEMBER,ROLE,STATE,ENGINE,DB SIZE,IN USE,RAFT INDEX,ENDPOINT"
        func shown(wide: Bool) -> String {
            Columns.table(MemberStatus.rows, of: [member], now: Samples.now, wide: wide).header.joined(separator: ",")
        }
        #expect(shown(wide: false) == header && shown(wide: true) == "\(header),ID,PID")
        member.host = "one"
        #expect(shown(wide: false) == "MEMBER,HOST,ROLE,STATE,ENGINE,DB SIZE,IN USE,RAFT INDEX,ENDPOINT")
    }
}

/// What `describe` draws of the growing sample.
private let described = """
    Name           orders
    Namespace      default
    Phase          Scaling
    Replicas       3 ready of 5
    Engine         Etcd 3.5
    Cluster ID     cdf818194e3a8c32
    Leader         orders-1
    Revision       42000
    Generation     3 (the status below is still for 2)
    Created        2026-11-22T21:02:56Z (120m ago)
    Deletion       Retain

    In progress
      ScaleUp: add orders-4 as a learner, then promote it
      step WaitCaughtUp, since 2026-11-22T23:02:44Z (12s ago)
      member orders-4
      3 of 5 members ready (60 %)

    Blocked
      Defragment orders-2
        why      a change of membership is in flight
        since    2026-11-22T23:02:44Z (12s)
        until    orders-4 is promoted

    Members
      MEMBER     ROLE       STATE   ENGINE       DB SIZE   IN USE   RAFT INDEX   ENDPOINT                 ID                 \
    PID
      orders-1   Leader     Ready   Etcd 3.5.1   20 KiB    16 KiB   50123        http://127.0.0.1:40001   8e9e05c521646941   \
    101
      orders-2   Follower   Ready   Etcd 3.5.1   20 KiB    16 KiB   50123        http://127.0.0.1:40002   8e9e05c521646942   \
    102
      orders-3   Follower   Ready   Etcd 3.5.1   20 KiB    16 KiB   50123        http://127.0.0.1:40003   8e9e05c521646943   \
    103
      orders-1: data in /srv/data/orders/orders-1
      orders-2: data in /srv/data/orders/orders-2
      orders-3: data in /srv/data/orders/orders-3

    Conditions
      TYPE      STATUS   SINCE   REASON          MESSAGE
      Quorate   True     116m    QuorumReached   3 of 3 members agree on a leader

    Backup
      Schedule     */30 * * * * UTC
      Snapshot     file:///srv/backups/orders/orders-20261122T225756Z.snapshot
      Taken        2026-11-22T22:57:56Z (5m ago) from orders-2
      Revision     41900
      Size         20 KiB (20512 bytes)
      SHA-256      abababababababababababababababababababababababababababababababab

    Events
      LAST SEEN   TYPE      REASON                    MESSAGE
      5s          Warning   DefragmentationDeferred   orders-4 is a learner (x3)
    """
