import Platform
import Resources
import Runtimes
import TestSupport
import Testing

@testable import ClusterState
@testable import PlanningTestSupport

@Suite("Stored cluster records")
struct StoredRecordTests {
    private static func cluster(storedBy commit: String) throws -> EtcdCluster {
        let text = TemporaryDirectory.readText(Repository.path("Tests/Project/EndToEndTests/Stored/\(commit).cluster.json"))
        return try EtcdCluster(json: Array(try ClusterRecord(file: Array(text.utf8)).object.utf8))
    }

    @Test("A request that commit aaa9615 recorded as accepted does not run again")
    func acceptedRequests() throws {
        var play = Play(replicas: 1)
        #expect(play.run { $0.isSettled })
        play.cluster.status.acceptedRequests = try Self.cluster(storedBy: "aaa9615").status.acceptedRequests
        for (ticket, restarts) in [("ticket-1", 0), ("ticket-2", 1)] {
            play.cluster.metadata.annotations["requests.quorate.dev/restart"] = ticket
            for _ in 0..<60 { play.step() }
            #expect(play.actionNames.count { $0 == "Restart" } == restarts)
        }
    }

    @Test("The record of commit a11aa83 names the restore that left a member behind")
    func leftBehind() throws {
        let status = try Self.cluster(storedBy: "a11aa83").status
        #expect(status.leftBehind == ["orders-2": "r"] && status.lastRestore?.label == "r")
    }

    @Test("The restore that commit 22dd211 had begun still keeps all writes")
    func keepsAllWrites() throws {
        let stored = try #require(try Self.cluster(storedBy: "22dd211").status.operation)
        let operation = try #require(Operation(stored))
        guard case .restore(let restoration) = operation.change else { throw TestSupportError("\(operation)") }
        #expect(restoration.keepsAllWrites && restoration.target == .latest && restoration.movedAside.count == 1)
        #expect(operation.status == stored)
    }
}
