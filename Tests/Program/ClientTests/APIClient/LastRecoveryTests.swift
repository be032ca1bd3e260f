internal import Platform
internal import Resources
internal import Testing

@testable import Client

@Suite("The restore that a wait reports")
struct LastRecoveryTests {
    private func event(uid: String, at seconds: Int64) -> Event {
        var event = Event(
            regarding: "EtcdCluster/orders", type: .normal, reason: "RecoverySucceeded", message: "",
            time: Timestamp(seconds: seconds))
        event.uid = uid
        return event
    }

    @Test("It is the newest of this cluster, in any order of the list")
    func newest() {
        let events = [self.event(uid: "new", at: 30), self.event(uid: "new", at: 20), self.event(uid: "deleted", at: 10)]
        #expect(Context.lastRecovery(in: events, uid: "new") == events[0])
        #expect(Context.lastRecovery(in: events.reversed(), uid: "new") == events[0])
        #expect(Context.lastRecovery(in: [events[2]], uid: "new") == nil)
    }
}
