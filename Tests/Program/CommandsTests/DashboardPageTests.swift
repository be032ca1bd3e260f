internal import CLITestSupport
internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

@Suite("The dashboard in a browser", .enabled(if: Browser.isEnabled, "no chromium is installed"))
struct DashboardPageTests {
    /// - Parameter others: The other lists, by their plural.
    private func page(
        _ clusters: [EtcdCluster], backups: BackupReport = .blank, trends: TrendReport = .blank,
        others: [String: [[UInt8]]] = [:]
    ) async throws -> String {
        var page = ""
        try await DashboardTests.run(options: ["--all-namespaces"]) { request in
            let name = String(request.path.split(separator: "/").last ?? "")
            if request.path.contains("/namespaces/shop/") {
                return .ok((name == "backups" ? backups.document : trends.document).json())
            }
            #expect(!request.path.contains("/namespaces/"))
            return DashboardTests.list(name == EtcdCluster.plural ? clusters.map { $0.json() } : others[name] ?? [])
        } _: { _, url in
            page = try await Browser.elements(of: url)
        }
        // Each word of a command has its own span.
        return page.replacing("<span>", with: "").replacing("</span>", with: "")
    }

    /// - Parameter zones: A letter for each member; a capital one if it is down.
    private func cluster(_ name: String = "orders", zones: String = "abc", available: Condition.Status = .true) -> EtcdCluster {
        var cluster = Samples.cluster(name)
        cluster.metadata.namespace = "shop"
        cluster.status.members = zones.enumerated().map { index, zone in
            var member = Samples.member(index + 1, role: zone.isUppercase ? "" : "Follower")
            member.host = "host-\(index)"
            member.zone = zone.lowercased()
            return member
        }
        cluster.status.conditions = [
            Condition(
                type: "Available", status: available, reason: "NoLeader", message: "", observedGeneration: 2,
                lastTransitionTime: Samples.now)
        ]
        return cluster
    }

    @Test("The summary is red at once without quorum, and gives each cluster's worst case")
    func summary() async throws {
        let page = try await self.page([
            self.cluster("a"), self.cluster("b", zones: "aabbc"), self.cluster("c", zones: "aab"),
            self.cluster("d", zones: "abC"),
            self.cluster("e", zones: "aabbC"), self.cluster("lost", available: .false),
            self.cluster("dark", available: .unknown),
        ])
        let rows = page.split(separator: "href=\"#shop/").dropFirst()
        let expected = [
            ["lost", "class=\"bad\"", "✕ No quorum", "<code>quorate -n shop logs lost</code>"],
            ["dark", "○ Unknown", ">Unknown<"],
            ["Can lose 1 member or 1 zone"], ["Can lose 2 members or 1 zone"],
            ["Can lose 1 member or 1 host", "But not zone a"],
            ["● Serving", "Cannot lose a member"], ["Can lose 1 member or 1 host"],
        ]
        #expect(rows.count == expected.count)
        for (row, texts) in zip(rows, expected) { #expect(texts.allSatisfy { row.contains($0) }, "\(texts) in \(row)") }
    }

    @Test("A cluster's page has its jobs, its last hour, and a timeline that ends with the archive")
    func details() async throws {
        var cluster = self.cluster()
        cluster.status.jobs = [JobStatus(type: .snapshot, target: "nightly", startedAt: Samples.now)]
        cluster.status.jobs[0].doneBytes = 3
        cluster.status.jobs[0].totalBytes = 4
        var backups = BackupReport(time: Samples.now)
        backups.stretches = [(900, 600), (500, 200)].map { start, end in
            let latest = Samples.now - .seconds(end)
            return RestorableStretch(
                earliest: Samples.now - .seconds(start), latest: latest, command: "quorate restore orders --to-time \(latest)")
        }
        var sample = TrendReport.Sample(time: Samples.now)
        sample.databaseBytes = 1 << 30
        sample.quotaBytes = 4 << 30
        sample.revisionsPerMinute = 600
        let page = try await self.page([cluster], backups: backups, trends: TrendReport(time: Samples.now, samples: [sample]))
        for text in [
            "Zone c", "<progress value=\"3\" max=\"4\">", "1 GiB, 25%", "10/s", "no data", "1 gap",
            "<code>quorate -n shop restore orders --to-time \(Samples.now - .seconds(200))</code>",
        ] {
            #expect(page.contains(text), "\(text)")
        }
    }

    @Test("The oldest recovery point is the timeline's, and a command that is no remedy has its own label")
    func summaryMatchesTimeline() async throws {
        var cluster = self.cluster(available: .unknown)
        cluster.status.backup.recoveryWindow = RecoveryWindow(earliest: Samples.now - .seconds(60), latest: Samples.now)
        cluster.status.backup.oldestSnapshot = Samples.now - .seconds(300)
        var backups = BackupReport(time: Samples.now)
        backups.stretches = [
            RestorableStretch(earliest: Timestamp(seconds: 1_700_000_000), latest: Samples.now - .seconds(200), command: "")
        ]
        let page = try await self.page([cluster], backups: backups)
        #expect(page.contains("The oldest recovery point is from 2023-11-14 22:13:20 UTC."))
        #expect(page.contains("full status:</p><div class=\"command\"><code>quorate -n shop describe ec orders</code>"))
    }

    @Test("A restore that has not regained its members needs attention, and a preview offers no approval")
    func restoring() async throws {
        var cluster = self.cluster(zones: "a")
        cluster.status.readyReplicas = 1
        cluster.status.operation = OperationStatus(type: .restore, step: "Grow", startedAt: Samples.now, intent: "")
        var preview = EtcdRestore(metadata: cluster.metadata, spec: EtcdRestoreSpec(clusterRef: "orders"))
        preview.status.phase = .awaitingApproval
        preview.status.message = "quorate restore orders --approve"
        let page = try await self.page([cluster], others: [EtcdRestore.plural: [preview.json()]])
        for text in ["1 cluster needs attention", "1 of 3 members ready", "has not been approved"] {
            #expect(page.contains(text), "\(text)")
        }
        #expect(!page.contains("--approve"))
    }

    @Test("A cancelled preview is not shown as a failed restore")
    func cancelledPreview() async throws {
        let cluster = self.cluster(zones: "a")
        var preview = EtcdRestore(metadata: cluster.metadata, spec: EtcdRestoreSpec(clusterRef: "orders"))
        preview.status.phase = .failed
        preview.status.reason = OneTimeRequests.Refusal.withdrawn.rawValue
        let page = try await self.page([cluster], others: [EtcdRestore.plural: [preview.json()]])
        #expect(page.contains("Not run") && !page.contains(">Failed<"))
    }

    @Test("Users' text stays text, also in a command, and an event is shown once")
    func markup() async throws {
        var fields: [String] = []
        func text(_ field: String) -> String {
            fields.append(field)
            return field + Browser.markup
        }
        var cluster = self.cluster(available: .false)
        cluster.status.conditions[0].message = text("condition")
        cluster.status.members[0].name = text("member")
        cluster.status.members[0].zone = text("zone")
        cluster.status.members[0].errors = [text("error")]
        cluster.status.jobs = [JobStatus(type: .snapshot, target: text("job"), startedAt: Samples.now)]
        var backups = BackupReport(time: Samples.now)
        backups.notes = [text("note")]
        backups.damaged = [DamagedSnapshot(name: "one", reason: text("damage"))]
        backups.snapshots = [
            BackupRow(name: "two", takenAt: Samples.now, revision: 1, sizeBytes: 1, uri: "/it's $x", clusterID: "")
        ]
        var drill = EtcdDrill(metadata: cluster.metadata, spec: EtcdDrillSpec(clusterRef: "orders", steps: [.restore]))
        drill.status.message = text("drill")
        var restore = EtcdRestore(metadata: cluster.metadata, spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.status.message = text("restore")
        let event: Mapping = [
            "metadata": .mapping(["name": "one", "namespace": "shop"]), "message": .string(text("event")),
            "involvedObject": .mapping(["kind": "EtcdCluster", "name": "orders"]),
        ]
        let others = [
            "events": [Node.mapping(event).json()], EtcdDrill.plural: [drill.json()], EtcdRestore.plural: [restore.json()],
        ]
        let page = try await self.page([cluster], backups: backups, others: others)
        #expect(fields.filter { !page.contains($0 + Browser.escapedMarkup) } == [])
        #expect(page.ranges(of: "event\(Browser.escapedMarkup)").count == 1 && page.contains(#"--from '/it'\''s $x'</code>"#))
        let summary = try await self.page([cluster, self.cluster("other")])
        #expect(summary.contains("condition\(Browser.escapedMarkup)") && !(page + summary).contains("</marquee>"))
    }
}
