internal import CLITestSupport
internal import Client
internal import Platform
internal import Resources
internal import Testing

@Suite("The text of check")
struct CheckOutputTests {
    @Test("The error of an unreadable store is printed once, and the document has every finding whole")
    func unreadableStore() {
        let cause = "s3://backups: LIST: Connection refused"
        var (cluster, report) = (Samples.cluster(), BackupReport(time: Samples.now))
        report.isStoreUnreadable = true
        report.notes = ["the backup store cannot be read: \(cause)"]
        report.findings = [BackupFinding(.unknown, "StoreUnavailable", "\(cause). This is retried automatically")]
        cluster.status.backup.findings = report.findings
        var check = BackupCheck(now: Samples.now, maxAge: nil, maxVerificationAge: nil)
        check.add(cluster, report)
        for lines in [check.lines, BackupsView.lines(report, of: "orders")] {
            #expect(lines.count { $0.contains(cause) } == 1, "\(lines)")
            #expect(lines.contains { $0.hasSuffix("the backup store cannot be read") }, "\(lines)")
        }
        #expect(check.document["findings"]?.sequence?.count { $0["message"]?.string?.contains(cause) == true } == 2)
    }

    @Test("A standby whose member is unhealthy is not called ready, although its last report says so")
    func lostStandby() {
        var cluster = Samples.cluster()
        cluster.status.backup.writer = BackupWriter(uid: "u", term: 1, host: "h1", isPassive: false)
        cluster.status.backup.writer?.standbyHosts = ["h2", "H3"]
        cluster.status.members = [MemberStatus(name: "h2"), MemberStatus(name: "h3")]
        cluster.status.members[0].state = .ready
        cluster.status.members[1].state = .unhealthy
        var check = BackupCheck(now: Samples.now, maxAge: nil, maxVerificationAge: nil)
        check.add(cluster, BackupReport(time: Samples.now))
        #expect(check.lines.contains { $0.hasSuffix("up to five minutes old: h2, H3 (may be down)") }, "\(check.lines)")
    }

    @Test("A lost quorum is named first, and fails only with the backups", arguments: [true, false])
    func lostQuorum(isLagKnown: Bool) {
        var cluster = Samples.cluster()
        cluster.status.conditions = [
            Condition(
                type: "Quorate", status: .false, reason: .quorumLost, message: "Not responding: h2, h3.", observedGeneration: 2,
                lastTransitionTime: Samples.now)
        ]
        cluster.status.backup.findings = isLagKnown ? [] : [BackupFinding(.unknown, "ArchiveLagUnknown", "It is not known.")]
        var check = BackupCheck(now: Samples.now, maxAge: nil, maxVerificationAge: nil)
        check.add(cluster, BackupReport(time: Samples.now))
        let label = isLagKnown ? "INFO" : "FAIL"
        #expect(check.lines.first == "\(label) \(cluster.metadata.name): the cluster has no quorum: Not responding: h2, h3.")
    }
}
