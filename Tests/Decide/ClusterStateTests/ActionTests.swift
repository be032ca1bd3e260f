import ClusterState
import Testing

@Suite struct ActionTests {
    @Test func anActionIsDescribedByItsNameAndSubjects() {
        #expect(Action.stop(members: ["orders-1", "orders-2"], grace: .zero).description == "Stop orders-1, orders-2")
        #expect(Action.deleteData.description == "DeleteData")
    }

    @Test func failuresAreCountedByKindWhereSubjectsVary() {
        let compaction = Action.compact(revision: 7, via: [])
        #expect(compaction.retryID == ActionID(.compact))
        #expect(compaction.retryKey == "Compact")
        #expect(Action.defragment(member: "orders-1", endpoint: "").retryKey == "Defragment orders-1")
    }
}
