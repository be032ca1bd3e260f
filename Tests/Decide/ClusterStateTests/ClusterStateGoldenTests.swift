import TestSupport
import Testing

@testable import ClusterState

@Suite("The JSON of ClusterState")
struct ClusterStateGoldenTests {
    @Test("Stored and transmitted types keep their names")
    func names() throws {
        try golden(SurvivorLogs.self, #"{"fingerprints": ["a"], "hasMajority": true}"#)
    }
}
