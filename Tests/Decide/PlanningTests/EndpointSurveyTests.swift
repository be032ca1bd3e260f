import EtcdWire
import Testing

@testable import ClusterState
@testable import Planning

@Suite("Endpoints that report one cluster ID")
struct EndpointSurveyTests {
    private static let members = (UInt64(1)...3).map { Member(id: $0, name: "m\($0)") }

    private static func sample(
        _ endpoint: String, id: UInt64 = 1, leader: UInt64 = 1, term: UInt64 = 2, revision: Int64 = 10,
        members: [Member] = Self.members
    ) -> EndpointSurvey.Sample {
        var status = StatusResponse()
        status.leader = leader
        status.raftTerm = term
        return EndpointSurvey.Sample(
            endpoint: endpoint, read: ResponseHeader(clusterID: 7, memberID: id, revision: revision), status: status,
            members: members)
    }

    /// - Parameter second: Nil if the second pass gave the same results.
    private func message(_ first: [EndpointSurvey.Sample], then second: [EndpointSurvey.Sample]? = nil) -> String? {
        var survey = EndpointSurvey()
        survey.samples = first + (second ?? first)
        return survey.splitBrain?.message
    }

    @Test("Clusters of one with the same member ID are told apart by their member lists, or else by their revisions")
    func sameMemberID() {
        let restored = ["a", "b", "c"].map { Self.sample($0, members: [Member(id: 1, name: "on-\($0)")]) }
        #expect(self.message(restored)?.hasPrefix("3 separate clusters") == true)
        #expect(self.message([Self.sample("a"), Self.sample("b", revision: 11)])?.hasPrefix("2 separate clusters") == true)
    }

    @Test("A member that was forced into a cluster of its own is told from the majority")
    func forcedNewCluster() {
        let forced = Self.sample("c", id: 3, leader: 3, revision: 12, members: [Self.members[2]])
        let message = self.message([Self.sample("a"), Self.sample("b", id: 2), forced])
        #expect(message?.hasSuffix(": a and b (leader m1, revision 10); c (leader m3, revision 12).") == true)
    }

    @Test("Writes, an election, a second URL of a member and a proxy are no split")
    func oneCluster() {
        let written = [
            Self.sample("a"), Self.sample("proxy", revision: 11, members: []), Self.sample("a", revision: 12),
            Self.sample("proxy", revision: 13, members: []),
        ]
        #expect(self.message(written, then: []) == nil)
        let elected = [Self.sample("a", leader: 2, term: 3), Self.sample("b", id: 2, leader: 2, term: 3)]
        #expect(self.message([Self.sample("a"), elected[1]], then: elected) == nil)
        // The first leader is elected again.
        #expect(self.message([Self.sample("a"), elected[1]], then: [Self.sample("a", term: 4)]) == nil)
        // The comparison of data reports a member with another revision.
        #expect(self.message([Self.sample("a"), Self.sample("b", id: 2, revision: 9)]) == nil)
    }

    @Test("A member that the cluster does not list is reported")
    func formerMember() {
        var survey = EndpointSurvey()
        survey.memberIDs = ["a": 1, "d": 0xd]
        let problems = survey.formerMembers(of: ObservedMembership(clusterID: 7, members: Self.members))
        #expect(problems.map(\.message) == ["d responds as member d, which the cluster does not list."])
    }
}
