import Platform
import Resources
import Testing

@Suite("State that earlier versions stored as text")
struct LegacyStatusTests {
    @Test("A typed field decides, whatever the message says")
    func typed() {
        let since = Timestamp(seconds: 0)
        #expect(
            !BlockedAction(action: "", reason: "", since: since, unblockedWhen: "healthy", isTransient: false).goesOnByItself)
        #expect(
            BlockedAction(action: "", reason: "", since: since, unblockedWhen: "other words", isTransient: true).goesOnByItself)
        var status = EtcdClusterStatus()
        status.alarms = [.corrupt]
        #expect(status.hasAlarm(.corrupt) && !status.hasAlarm(.noSpace))
    }

    @Test("Without it, the text of earlier versions is read")
    func text() {
        let blocked = BlockedAction(
            action: "", reason: "", since: Timestamp(seconds: 0), unblockedWhen: "every member is healthy")
        #expect(blocked.goesOnByItself)
        var member = MemberStatus(name: "orders-1")
        member.host = "a"
        #expect(!member.isReportedUnreachable && !member.isReportedDifferent)
        member.errors = ["its machine a does not answer", "its data differs from that of the others"]
        #expect(member.isReportedUnreachable && member.isReportedDifferent)
    }
}
