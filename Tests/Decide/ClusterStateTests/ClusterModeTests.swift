import ClusterState
import Resources
import Testing

@Suite("Cluster modes")
struct ClusterModeTests {
    @Test("Every mode lists its conditions in the same order, and each condition belongs to a mode")
    func conditions() {
        let lists = [ClusterMode.managed, .adopting, .external(allowed: [])].map(\.conditions)
        for list in lists { #expect(list == ConditionKind.allCases.filter(list.contains)) }
        #expect(Set(lists.joined()) == Set(ConditionKind.evaluated))
    }

    @Test("Only an external cluster refuses requests about its members", arguments: MemberRequest.allCases)
    func requests(request: MemberRequest) {
        for mode in [ClusterMode.managed, .adopting] { #expect(mode.refusal(of: request, cluster: "orders") == nil) }
        let refusal = ClusterMode.external(allowed: []).refusal(of: request, cluster: "orders")
        #expect(refusal?.hasPrefix("orders is an external cluster") == true)
    }
}
