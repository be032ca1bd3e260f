import Resources
import Testing

@Suite struct ActionVerbTests {
    @Test func aVerbIsMadeOfWholeWords() {
        #expect(ActionVerb(of: "Move orders-1") == .move)
        #expect(ActionVerb(of: "Change members") == .changeMembers)
        #expect(ActionVerb(of: "Everything but starting members") == .everything)
        #expect(ActionVerb(of: "MoveLeader to orders-2") == nil)
        #expect(ActionVerb(of: "Change the quota") == nil)
    }

    @Test func aStepNamesTheMemberThatItRestarts() {
        let members = ["Restart orders-1 with new options", "Restart", "Start orders-1"].map {
            PlanStep(action: $0, why: "", risk: .none, toleranceBefore: 1, toleranceAfter: 1).restartedMember
        }
        #expect(members == ["orders-1", nil, nil])
    }
}
