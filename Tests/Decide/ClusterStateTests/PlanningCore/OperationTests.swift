import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning

/// The stored form never changes: a controller that is upgraded in the midst of an operation goes on with it.
@Suite("A running operation, as the status stores it")
struct OperationTests {
    private static let restoration: Restoration = {
        var restoration = Restoration(
            member: "orders-1", request: "r1", token: "orders-0f3d-1800000000", plan: ResolvedRestore(revision: 16),
            lastSeen: 21)
        restoration.snapshot = .init(uri: "file:///b/s1.db", sha256: "9f", clusterID: "1001")
        restoration.target = .beforeDelete("/a:b")
        (restoration.meaning, restoration.timing) = ("revision 16, before /a:b was deleted", ["one.", "two."])
        (restoration.lostCluster, restoration.movedAside) = ("1001", ["/d/removed/a", "/d/removed/b"])
        return restoration
    }()

    private static let withoutStore: Restoration = {
        var restoration = Restoration(member: "orders-1", request: "r1", token: "t", plan: ResolvedRestore(revision: 16))
        restoration.skippedStore = SkippedStore(cause: "it did not respond within 4 s", lastEntry: 23)
        return restoration
    }()

    private static let restoreDetails = #"""
        "lastSeen": "21", "lostCluster": "1001", "mode": "inPlace", "movedAside": "/d/removed/a\n/d/removed/b",
        "resolved": "revision 16, before /a:b was deleted", "restore": "r1", "revision": "16", "sha256": "9f",
        "snapshotClusterID": "1001", "target": "beforeDelete:/a:b", "timing": "one.\ntwo.", "token": "orders-0f3d-1800000000",
        "uri": "file:///b/s1.db"
        """#

    private static let stored: [(type: String, steps: [String], rest: String, change: Operation.Change)] = [
        (
            "Bootstrap", ["Provision", "Start", "Elect"], #""details": {"members": "orders-1,orders-2"}"#,
            .bootstrap(members: ["orders-1", "orders-2"], isAdoption: false)
        ),
        (
            "Restore", ["Stop"],
            #"""
            "member": "orders-1", "details": {"lastEntry": "23", "lastSeen": "0", "mode": "inPlace", "restore": "r1",
            "revision": "16", "storeOutage": "it did not respond within 4 s", "token": "t"}
            """#, .restore(Self.withoutStore)
        ),
        (
            "Bootstrap", ["Start"], #""details": {"adopt": "true", "members": "orders-2"}"#,
            .bootstrap(members: ["orders-2"], isAdoption: true)
        ),
        (
            "ScaleUp", ["Provision", "AddLearner", "Start", "Promote", "Stop", "Retire"], #""member": "orders-4""#,
            .addMember("orders-4", replacing: nil)
        ),
        (
            "ScaleUp", ["Provision"], #""member": "orders-4", "details": {"replaces": "orders-2"}"#,
            .addMember("orders-4", replacing: "orders-2")
        ),
        (
            "ScaleDown", ["RemoveMember", "MoveLeader", "Stop"], #""member": "orders-4""#,
            .removeMember("orders-4", id: nil, isReplaced: false)
        ),
        (
            "Replace", ["RemoveMember", "Stop", "Retire"], #""member": "orders-2", "details": {"id": "8e9e05c52164694d"}"#,
            .removeMember("orders-2", id: 0x8e9e_05c5_2164_694d, isReplaced: true)
        ),
        (
            "Restore", ["Stop", "MoveAside", "Restore", "Start"], #""member": "orders-1", "details": {\#(restoreDetails)}"#,
            .restore(restoration)
        ),
        (
            "Restore", ["Stop"],
            #""member": "orders-1", "details": {"lastSeen": "0", "mode": "bootstrap", "revision": "3", "token": "t"}"#,
            .restore(Restoration(member: "orders-1", token: "t", plan: ResolvedRestore(revision: 3)))
        ),
        ("Defragment", ["Compact", "Defragment", "Disarm"], #""details": {}"#, .freeSpace),
        ("Delete", ["Snapshot", "Stop", "DeleteData", "Forget"], #""details": {}"#, .delete),
    ]

    @Test("Each step is read, and written as it was", arguments: stored.indices)
    func steps(index: Int) throws {
        let (type, steps, rest, change) = Self.stored[index]
        for step in steps {
            let json = """
                {"apiVersion": "quorate.dev/v1alpha1", "kind": "EtcdCluster", "metadata": {"name": "orders"}, "spec": {},
                "status": {"operation": {"type": "\(type)", "step": "\(step)", "startedAt": "2027-01-15T08:00:00Z",
                "intent": "Go on.", \(rest)}}}
                """
            let status = try #require(try EtcdCluster(json: Array(json.utf8)).status.operation)
            let operation = try #require(Operation(status))
            #expect(operation.change == change && operation.step.rawValue == step && operation.intent == "Go on.")
            #expect(operation.status == status)
        }
    }

    @Test("How far an action has come is not part of it")
    func progress() {
        let operation = Operation(change: .delete, step: .stop, startedAt: Timestamp(seconds: 1), intent: "")
        var status = operation.status
        status.details[progressDetail] = "42 %"
        #expect(Operation(status) == operation)
    }
}
