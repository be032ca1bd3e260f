internal import CLITestSupport
import Resources
import Testing

@testable import Client
@testable import Commands
@testable import Platform

@Suite("backups")
struct BackupsCommandTests {
    private static let path = "/apis/quorate.dev/v1alpha1/namespaces/default/etcdclusters/orders/backups"

    private static func time(_ text: String) -> Timestamp { Timestamp(rfc3339: "2026-12-\(text)Z")! }

    private static func row(_ day: String, _ revision: Int64, _ size: Int64, _ rules: [String], until: String) -> BackupRow {
        let name = "orders-scheduled-202612\(day)t000000z"
        var row = BackupRow(
            name: name, takenAt: Self.time("\(day)T00:00:00"), revision: revision, sizeBytes: size,
            uri: "file:///srv/backups/orders/\(name).snapshot", clusterID: "c1")
        (row.keptBy, row.keptUntil) = (rules, Self.time("\(until)T00:00:00"))
        return row
    }

    private static var report: BackupReport {
        var report = BackupReport(time: Self.time("20T08:49:01"))
        report.snapshots = [
            Self.row("14", 9120, 1 << 20, ["daily"], until: "21"), Self.row("19", 20_411, 3 << 19, ["daily"], until: "22"),
            Self.row("20", 20_987, 3 << 19, ["newest", "keepLast", "daily"], until: "23"),
        ]
        report.snapshots[0].isRemovedNext = true
        report.nextRun = Self.time("21T00:00:00")
        let (earliest, latest) = (Self.time("19T00:00:02"), Self.time("20T08:49:00"))
        report.window = RecoveryWindow(earliest: Self.time("14T00:00:00"), latest: latest)
        report.gaps = [RecoveryWindow(earliest: Self.time("14T00:00:00"), latest: earliest)]
        report.stretches = [
            RestorableStretch(
                earliest: earliest, latest: latest, command: "quorate restore orders --to-time 2026-12-20T08:49:00Z")
        ]
        report.newestCommand = "quorate restore orders"
        return report
    }

    /// The output of `backups`, for a cluster with a WAL archive.
    private static func output(of report: BackupReport, _ flags: [String] = []) async throws -> String {
        var object = Samples.cluster()
        object.spec.backup?.archive = ArchiveSpec()
        let (response, cluster, recorder) = (report.json(), object.json(), Recorder())
        try await FakeController.run { request in
            .ok(request.path == Self.path ? response : cluster)
        } _: { _, address in
            #expect(await recorder.run(["backups", "orders"] + flags, at: address) == .done)
        }
        return recorder.out
    }

    @Test("It prints times, commands with the latest point first, and snapshots")
    func text() async throws {
        let text = try await Self.output(of: Self.report)
        #expect(text == Self.printed, "\(text)")
    }

    @Test("-o wide has each snapshot's URI and expiry, and each period")
    func wide() async throws {
        let text = try await Self.output(of: Self.report, ["-o", "wide"])
        #expect(Self.report.snapshots.allSatisfy { text.contains("   \($0.uri)\n") }, "\(text)")
        #expect(text.contains(" 2026-12-23T00:00:00Z ") && text.contains("a point in time from 2026-12-19T00:00:02Z to "))
    }

    @Test("Without a WAL archive in the spec, --to-end would be refused, and is not offered")
    func latestPointWithoutArchive() {
        var report = Self.report
        func first() -> String? {
            BackupsView.lines(report, of: "orders").drop { $0 != "To restore" }.dropFirst().first
        }
        #expect(first()?.hasSuffix("--to-time 2026-12-20T08:49:00Z") == true)
        report.snapshots[2].takenAt = report.time
        #expect(first()?.hasSuffix("quorate restore orders") == true)
    }

    @Test("Of many snapshots the newest are listed, and every unusable one")
    func manySnapshots() {
        var report = Self.report
        report.snapshots = (10...20).map { Self.row("\($0)", 1_000_000_000, 1 << 30, ["newest", "keepLast"], until: "23") }
        report.snapshots[1].unusableReason = "it is in cold storage"
        let lines = BackupsView.lines(report, of: "orders")
        let rows = lines.filter { $0.hasPrefix("  orders-scheduled-") }
        #expect(rows.count == 6 && rows[0].contains("11t000000z (unusable)") && lines.contains("  (5 older not shown)"))
        #expect(lines.allSatisfy { $0.count <= 100 }, "\(lines)")
    }

    @Test("A problem comes first, and once")
    func problemsOnce() {
        var report = Self.report
        let message = "piece 1 is missing"
        report.findings = [BackupFinding(.critical, "A", message), BackupFinding(.critical, "B", message)]
        report.damaged = [DamagedSnapshot(name: DamagedSnapshot.archiveName, reason: message)]
        report.notes = [message]
        let lines = BackupsView.lines(report, of: "orders")
        #expect(lines.starts(with: ["Findings", "  FAIL \(message)"]) && lines.count { $0.contains(message) } == 1, "\(lines)")
    }

    @Test("A pin is shown also on a snapshot from before a rollback")
    func pinBeforeRollback() async throws {
        var report = Self.report
        (report.snapshots[0].keptBy, report.snapshots[0].isPinned) = ([RollbackAcceptance.keptBy], true)
        #expect(try await Self.output(of: report).contains(" rollback,pinned\n"))
    }

    @Test(
        "During a pause or with a refused spec, a removal is not approved, but a copy's snapshot can be pinned",
        arguments: [true, false])
    func pendingRemoval(isPaused: Bool) async throws {
        var (report, object) = (Self.report, Samples.cluster())
        object.spec.paused = isPaused
        object.metadata.annotations[SpecRefusal.annotation] = isPaused ? nil : "the window is too short"
        var removal = PendingRemoval(copy: "offsite", cause: "retention changed")
        removal.id = "change-1"
        let copied = Self.row("01", 10, 1 << 20, [], until: "21")
        report.pendingRemovals = [PendingRemovalReport(removal, snapshots: [copied])]
        let (response, cluster) = (report.json(), object.json())
        try await FakeController.run { request in
            .ok(request.path == Self.path ? response : cluster)
        } _: { controller, address in
            #expect(await Recorder().run(["backups", "orders", "--apply-retention", "--approve"], at: address) == .unsafe)
            #expect(controller.requests.allSatisfy { $0.body.isEmpty })
            #expect(await Recorder().run(["backups", "orders", "--pin", copied.name], at: address) == .done)
            #expect(controller.requests.contains { String(decoding: $0.body, as: UTF8.self).contains(copied.name) })
        }
    }

    @Test("A predecessor's backups are removed only after a preview and a confirmation")
    func removal() async throws {
        var report = Self.report
        (report.snapshots[0].keptBy, report.snapshots[0].clusterID) = ([BackupRow.predecessor], "aa")
        let (response, cluster) = (report.json(), Samples.cluster())
        try await FakeController.run { request in
            .ok(request.path == Self.path ? response : cluster.json())
        } _: { controller, address in
            let (arguments, preview) = (["backups", "orders", "--remove-predecessors"], Recorder())
            #expect(await preview.run(arguments, at: address) == .unsafe)
            #expect(preview.out.contains("20261214t") && !preview.out.contains("20261219t"))
            #expect(await Recorder().run(arguments, at: address, answer: "n") == .unsafe)
            #expect(!controller.requests.contains { $0.text.contains(BackupRemovalRequest.annotation) })
            #expect(await Recorder().run(arguments + ["--yes"], at: address) == .done)
            #expect(controller.requests.last?.text.contains("\(cluster.metadata.uid) aa") == true)
        }
    }

    @Test("A rollback is accepted only by its ID")
    func rollback() async throws {
        var cluster = Samples.cluster()
        cluster.status.rollbackID = "b2"
        let response = cluster.json()
        try await FakeController.run { _ in
            .ok(response)
        } _: { controller, address in
            #expect(await Recorder().run(["backups", "orders", "--accept-rollback", "a1"], at: address) == .unsafe)
            #expect(!controller.requests.contains { $0.text.contains(RollbackAcceptance.annotation) })
            #expect(await Recorder().run(["backups", "orders", "--accept-rollback", "b2"], at: address) == .done)
            #expect(controller.requests.last?.text.contains(#"accept-rollback":"b2""#) == true)
        }
    }

    @Test("Programs get all of it")
    func documents() async throws {
        let response = Self.report.json()
        try await FakeController.run { _ in
            .ok(response)
        } _: { _, address in
            for format in ["json", "yaml"] {
                let recorder = Recorder()
                #expect(await recorder.run(["backups", "orders", "-o", format], at: address) == .done)
                #expect(recorder.out.contains("removedNext") && recorder.out.hasSuffix("\n"), "\(recorder.out)")
            }
        }
    }

    @Test("What no controller says of backups is no report")
    func strange() async throws {
        try await FakeController.run { _ in
            .ok(#"{"kind":"EtcdCluster"}"#)
        } _: { _, address in
            let recorder = Recorder()
            #expect(await recorder.run(["backups", "orders"], at: address) == .failed)
            #expect(recorder.notes.contains("the controller sent"), "\(recorder.notes)")
        }
    }

    @Test("Gaps that snapshots part are told as one; what is damaged or unproven shows")
    func troubles() {
        var report = Self.report
        let days = ["13", "14", "20"].map { Self.time("\($0)T00:00:00") }
        report.window?.earliest = days[0]
        report.gaps.insert(RecoveryWindow(earliest: days[0], latest: days[1]), at: 0)
        report.snapshots[0].keptBy = []
        report.snapshots[2].verifiedAt = days[2]
        report.damaged = [DamagedSnapshot(name: "orders-x", reason: "its hash is another")]
        report.notes = ["no scheduled snapshots are taken"]
        let text = BackupsView.lines(report, of: "orders", isWide: true).joined(separator: "\n")
        #expect(text.contains("  2026-12-13T00:00:00Z to 2026-12-19T00:00:02Z, where there is only 1 snapshot\n"))
        #expect(
            text.split(separator: "\n").contains { $0.split(separator: " ").suffix(3) == ["UNTIL", "VERIFIED", "SNAPSHOT"] })
        #expect(text.contains("  now  ") && text.contains("  orders-x: its hash is another\n"))
        #expect(text.contains("Note\n  no scheduled snapshots are taken\n"))
        report.revisionOnly = [report.gaps[0]]
        #expect(
            BackupsView.lines(report, of: "orders").filter { $0.hasSuffix("only by revision") }
                == ["  2026-12-13T00:00:00Z to 2026-12-14T00:00:00Z, which can be restored only by revision"])
        report.gaps.removeFirst()
        report.revisionOnly = report.gaps
        #expect(BackupsView.lines(report, of: "orders").contains { $0.hasSuffix("which can be restored only by revision") })
        report.stretches = []
        #expect(BackupsView.lines(report, of: "orders").contains { $0.hasSuffix("point-in-time recovery is not possible.") })
        let empty = BackupsView.lines(BackupReport(time: days[0]), of: "orders")
        #expect(empty == ["orders has no restorable snapshot."])
    }

    @Test("An empty or unreadable first store says nothing about a copy")
    func firstStoreOnly() {
        var report = BackupReport(time: Self.report.time)
        report.copies = [BackupCopyStatus(name: "offsite", store: "/offsite")]
        #expect(BackupsView.lines(report, of: "orders").first == "orders has no restorable snapshot in the first store.")
        report.isStoreUnreadable = true
        #expect(BackupsView.lines(report, of: "orders").first?.hasSuffix("restored from in the first store.") == true)
    }

    @Test("A snapshot that cannot be looked up for a restore is not called missing", arguments: [true, false])
    func lookupDuringOutage(wasListed: Bool) async throws {
        var report = wasListed ? Self.report : BackupReport(time: Self.report.time)
        report.isOutOfDate = true
        report.isStoreUnreadable = !wasListed
        report.notes = ["s3://etcd/orders does not respond"]
        report.copies = [BackupCopyStatus(name: "offsite", store: "/offsite")]
        let (response, recorder) = (report.json(), Recorder())
        try await FakeController.run { _ in
            .ok(response)
        } _: { _, address in
            #expect(await recorder.run(["restore", "orders", "--from", "orders-x"], at: address) == .failed)
        }
        #expect(recorder.notes.contains("cannot be looked up, because s3://etcd/orders does not respond"), "\(recorder.notes)")
        #expect(recorder.notes.contains("--from /offsite/orders-x.snapshot"))
    }

    @Test("Of a bucket it says what it has without the controller's machine")
    func places() {
        var report = Self.report
        func told() -> String { BackupsView.lines(report, of: "orders").joined(separator: "\n") }
        report.stored = report.window
        #expect(told().contains("\nAll of it is in the store.\n"))
        for index in report.snapshots.indices { report.snapshots[index].uri = "s3://backups/\(index).snapshot" }
        #expect(told().contains("\nAll of it is in the bucket.\n"))
        report.damaged = [DamagedSnapshot(name: DamagedSnapshot.archiveName, reason: "piece 1 is missing")]
        #expect(!told().contains("All of it is in the bucket") && told().contains("in the bucket is damaged"))
        report.damaged = []
        report.stored?.latest = Self.time("20T08:48:20")
        report.unsent = UnsentLog(revisions: 12, seconds: 41)
        #expect(
            told().contains(
                """

                The bucket covers 2026-12-14T00:00:00Z to 2026-12-20T08:48:20Z.
                Only the controller's host has the last 12 revisions, since 41s ago.

                """))
        report.unsent?.revisions = nil
        #expect(told().contains("\nOnly the controller's host has the writes since then, 41s ago: the bucket has not"))
    }

    private static let printed = """
        Any point in time from 2026-12-14T00:00:00Z to 2026-12-20T08:49:00Z can be restored, except:
          2026-12-14T00:00:00Z to 2026-12-19T00:00:02Z

        To restore
          the latest point      quorate restore orders --to-end
          a point in time       quorate restore orders --to-time 2026-12-20T08:49:00Z
          the newest snapshot   quorate restore orders
          another snapshot      quorate restore orders --from SNAPSHOT

        Snapshots in file:///srv/backups/orders
          SNAPSHOT                            AGE    REVISION   SIZE      VERIFIED   KEPT BY
          orders-scheduled-20261214t000000z   6d8h   9120       1 MiB     -          daily
          orders-scheduled-20261219t000000z   32h    20411      1.5 MiB   -          daily
          orders-scheduled-20261220t000000z   8h     20987      1.5 MiB   -          newest,keepLast,daily
          The next snapshot is due at 2026-12-21T00:00:00Z, and removes 1 of 3.

        For every snapshot with its URI and expiry, add -o wide.

        """
}
