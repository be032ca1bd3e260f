internal import CLITestSupport
internal import Platform
internal import Resources
internal import Testing

@testable import Client

@Suite("The default views")
struct SummaryTests {
    private static func describe(_ cluster: EtcdCluster, _ events: [Event] = []) -> [String] {
        DescribeView(cluster: cluster, events: events, snapshots: [], now: Samples.now).lines()
    }

    private static func event(_ type: Event.Kind, _ reason: String, age: Int) -> Event {
        Event(regarding: "EtcdCluster/orders", type: type, reason: reason, message: "text", time: Samples.now - .seconds(age))
    }

    @Test("describe leaves out what is normal, and no warning")
    func healthy() {
        let events = (1...5).map { Self.event(.normal, "Normal\($0)", age: $0) } + [Self.event(.warning, "Old", age: 100)]
        expectLines(
            Self.describe(Samples.cluster(), events),
            """
            Name           orders
            Phase          Running, 3 of 3 members ready
            Cluster ID     cdf818194e3a8c32, at revision 42000 or later

            Backup
              Snapshot     orders-20261122T225756Z, 5m ago, revision 41900
              Schedule     */30 * * * * UTC

            Members
              MEMBER     ROLE       STATE   ENGINE       DB SIZE   IN USE   RAFT INDEX   ENDPOINT
              orders-1   Leader     Ready   Etcd 3.5.1   20 KiB    16 KiB   50123        http://127.0.0.1:40001
              orders-2   Follower   Ready   Etcd 3.5.1   20 KiB    16 KiB   50123        http://127.0.0.1:40002
              orders-3   Follower   Ready   Etcd 3.5.1   20 KiB    16 KiB   50123        http://127.0.0.1:40003

            Events
              1s ago       Normal1: text
              2s ago       Normal2: text
              100s ago     Warning Old: text

            For every detail, add -o wide.
            """)
    }

    @Test(
        "describe prints the choices of a cluster that waits to be created once, and no advice about logs", arguments: [5, 300])
    func uncreated(age: Int) {
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        let (why, until, since) = ("it has found backups", "you decide", Samples.now - .seconds(age))
        cluster.status.phase = .creating
        cluster.status.blocked = [BlockedAction(action: "Bootstrap", reason: why, since: since, unblockedWhen: until)]
        cluster.status.conditions = [
            ("Available", "ExistingBackups", "orders will not start empty: \(why). It waits until \(until)"),
            ("Progressing", "Blocked", "Bootstrap is blocked: \(why). It continues when: \(until)"),
        ].map { type, reason, message in
            Condition(
                type: type, status: .false, reason: reason, message: message, observedGeneration: 1, lastTransitionTime: since)
        }
        let lines = Self.describe(cluster)
        #expect(lines.count { $0.contains("decide") } == 1 && !lines.contains { $0.contains("quorate logs") }, "\(lines)")
    }

    @Test("describe shows what is unknown, blocked or failing, each once")
    func problems() {
        var cluster = Samples.growing()
        cluster.status.conditions.append(
            Condition(
                type: "Available", status: .unknown, reason: "NotObserved", message: "no member was reached",
                observedGeneration: 2, lastTransitionTime: Samples.now))
        cluster.status.backup.findings = [BackupFinding(.unknown, "CopyFailed", "the copy timed out", copy: "offsite")]
        cluster.status.backup.lastFailure = "the disk is full"
        cluster.status.members[0].errors = ["NOSPACE"]
        let lines = Self.describe(cluster)
        for text in [
            "Available is Unknown", "no member was reached", "the copy timed out", "the disk is full", "NOSPACE",
            "a change of membership is in flight", "WaitCaughtUp", "the status below is still for 2",
        ] {
            #expect(lines.count { $0.contains(text) } == 1, "\(text): \(lines)")
        }
    }

    @Test("A preview begins with the loss, shortens paths, and keeps every note about its sources")
    func preview() {
        var restore = Samples.restore()
        let store = "/srv/" + String(repeating: "long/", count: 30)
        restore.status.report?.revision = 41_900
        restore.status.report?.summary =
            "Restores up to revision 41900. Writes after that revision will be lost. A gap follows."
        restore.status.report?.artifact?.uri = "file://\(store)a.snapshot"
        restore.status.report?.sources = ["\(store)a.snapshot: revisions up to 41900", "\(store)1.wal: torn", "a gap follows"]
        let lines = RestoreView.proposal(for: Samples.cluster(), by: restore, now: Samples.now)
        #expect(lines[0].hasPrefix("What will be lost") && lines[2] == "  Writes after that revision will be lost.")
        #expect(lines.allSatisfy { $0.count <= 100 }, "\(lines)")
        #expect(lines.contains { $0.hasSuffix("/1.wal:") } && lines.contains { $0.hasSuffix(" torn") })
        #expect(lines.count { $0.contains(" gap follows") } == 1)
    }

    @Test(
        "Wrapping never breaks a command",
        arguments: [
            "quorate restore orders --from "
                + shellQuoted("/srv/Bob's old. backups, kept/" + String(repeating: "a b", count: 30)),
            "--from " + shellQuoted(String(repeating: "a. b", count: 30)),
        ])
    func commands(command: String) {
        let filler = String(repeating: "word ", count: 30)
        let lines = Prose.wrap("It's \(filler)run \(command). Then \(filler)end.", after: "  ", bySentence: true)
        #expect(lines.filter { $0.count > 100 } == ["  \(command)."], "\(lines)")
    }
}
