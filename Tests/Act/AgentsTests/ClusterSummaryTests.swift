internal import Platform
internal import Testing

@testable internal import Agents
@testable internal import Runtimes

@Suite("What an agent learns from other hosts without a controller")
struct ClusterSummaryTests {
    /// `orders-2` of the cluster `a1`, provisioned at second 100.
    private static func objection(isRunning: Bool = false, _ summaries: ClusterSummary...) -> String? {
        let cluster = RuntimeConfiguration(
            name: "orders", dataDirectory: "/data", host: "a",
            engine: EngineChoice(type: .native, version: "3.5", binaryDirectory: nil))
        let member = UnattendedMember(
            name: "orders-2", cluster: cluster, token: "t1", clusterID: "a1", createdAt: Timestamp(seconds: 100),
            isRunning: isRunning)
        return ClusterSummary.objection(to: member, among: summaries)
    }

    private static func summary(_ id: String?, at second: Int64, _ members: [String]? = ["orders-2"]) -> ClusterSummary {
        ClusterSummary(cluster: "default/orders", writtenAt: second * 1_000_000, clusterID: id, members: members)
    }

    private static let own = Self.summary("a1", at: 200)

    @Test("After a power cut a member starts, whichever hosts respond")
    func powerCut() {
        #expect(Self.objection() == nil && Self.objection(Self.own) == nil)
        #expect(Self.objection(Self.own, Self.summary("a1", at: 300, nil)) == nil)
        #expect(Self.objection(Self.own, Self.summary("90", at: 150), Self.summary("a1", at: 160, ["orders-1"])) == nil)
        #expect(Self.objection(Self.summary("90", at: 50)) == nil, "the record is older than the member")
        var other = Self.summary("b2", at: 300)
        other.cluster = "shop/orders"
        #expect(Self.objection(Self.own, other) == nil)
    }

    @Test("A member from before a restore is stopped, also while the restore runs", arguments: [true, false])
    func restored(isRunning: Bool) {
        #expect(Self.objection(isRunning: isRunning, Self.own, Self.summary("b2", at: 300)) != nil)
        var restoring = Self.summary(nil, at: 300, nil)
        restoring.restoreToken = "t2"
        #expect(Self.objection(isRunning: isRunning, Self.own, restoring) != nil)
        restoring.restoreToken = "t1"
        #expect(Self.objection(isRunning: isRunning, Self.own, restoring) == nil, "it is the restored member")
    }

    @Test("A removed member is not started")
    func removed() {
        let later = Self.summary("a1", at: 300, ["orders-1", "orders-4"])
        #expect(Self.objection(Self.own, later) == "it was removed from its cluster")
        #expect(Self.objection(isRunning: true, Self.own, later) == nil)
    }

    @Test("A clock that was ahead does not bring back the cluster that a restore replaced")
    func clock() {
        var own = Self.own
        own.sourceClusterID = "90"
        #expect(Self.objection(isRunning: true, own, Self.summary("90", at: 9000)) == nil)
    }
}
