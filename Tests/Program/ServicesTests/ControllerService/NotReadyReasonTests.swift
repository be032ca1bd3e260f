internal import Controller
internal import Platform
internal import StateStore
internal import Testing

@testable internal import Services

@Suite("Why a controller is not ready")
struct NotReadyReasonTests {
    private func summaries(
        holdsLease: Bool? = nil, problem: StoreProblem? = nil, isAlone: Bool = true,
        _ standing: ClusterController.Standing = .leads
    ) -> [String] {
        NotReadyReason.all(holdsLease: holdsLease, storeProblem: problem, isAlone: isAlone, standing: standing).map(\.summary)
    }

    @Test("It is ready while it leads, and where another one may lead")
    func ready() {
        #expect(self.summaries().isEmpty)
        #expect(self.summaries(holdsLease: true).isEmpty)
        #expect(self.summaries(isAlone: false, .waits).isEmpty)
        #expect(self.summaries(.lags(.seconds(15))).isEmpty, "a watch that ended begins anew")
    }

    @Test("It is not ready without leadership that nobody else can have, nor before it knows the clusters, nor without news")
    func standing() {
        #expect(self.summaries(.waits) == ["the controller is not the leader yet"])
        #expect(self.summaries(.reads) == ["the controller has not read all clusters yet"])
        #expect(self.summaries(isAlone: false, .reads) == ["the controller has not read all clusters yet"])
        #expect(
            self.summaries(.lags(.seconds(40))) == ["the controller's watch of clusters is 40 seconds behind"])
        #expect(self.summaries(holdsLease: false, .waits) == ["the operator does not hold the lease yet"])
    }

    @Test("Strangers hear that the store takes no changes, and only others what it said")
    func store() {
        let problem = StoreProblem(reason: .noSpace, message: "hunter2 is full", since: Timestamp(seconds: 1))
        let all = NotReadyReason.all(holdsLease: nil, storeProblem: problem, isAlone: false, standing: .waits)
        #expect(all.map(\.summary) == ["the controller's state store accepts no writes: NoSpace"])
        #expect(all.map(\.detail) == ["the controller's state store: hunter2 is full"])
    }
}
