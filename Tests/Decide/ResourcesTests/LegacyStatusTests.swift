import Platform
import Resources
import Testing

@Suite("State that earlier versions stored as text")
struct LegacyStatusTests {
    /// Stores and reads a status, in which a field may be renamed so that it is absent.
    private static func reread(_ status: EtcdClusterStatus, without field: String? = nil) throws -> EtcdClusterStatus {
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        cluster.status = status
        let text = String(decoding: cluster.json(), as: UTF8.self)
        return try EtcdCluster(json: Array((field.map { text.replacing($0, with: "unknown") } ?? text).utf8)).status
    }

    @Test("A wait is transient by its field, and by its text only without that")
    func waits() throws {
        var status = EtcdClusterStatus()
        status.blocked = ["every member is healthy", "another host joins"].map {
            BlockedAction(action: "a", reason: "", since: Timestamp(seconds: 0), unblockedWhen: $0)
        }
        status.blocked[1].goesOnByItself = true
        #expect(try Self.reread(status).blocked.map(\.goesOnByItself) == [false, true])
        #expect(try Self.reread(status, without: "transient").blocked.map(\.goesOnByItself) == [true, false])
    }

    @Test("Unreachable members, differing data and alarms are read from messages")
    func messages() throws {
        var status = EtcdClusterStatus()
        status.members = [MemberStatus(name: "orders-1"), MemberStatus(name: "orders-2")]
        status.members[0].host = "a"
        status.members[0].errors = ["its machine a does not answer", "its data differs from that of the others"]
        status.conditions = [
            Condition(
                type: "AlarmsActive", status: .true, reason: "AlarmRaised", message: "NOSPACE of orders-1",
                observedGeneration: 1, lastTransitionTime: Timestamp(seconds: 0))
        ]
        let read = try Self.reread(status)
        #expect(read.members.map(\.isUnreachable) == [true, false] && read.members.map(\.hasDifferentData) == [true, false])
        #expect(read.alarms == [.noSpace])
        status.alarms = [.corrupt]
        #expect(try Self.reread(status).alarms == [.corrupt])
    }
}
