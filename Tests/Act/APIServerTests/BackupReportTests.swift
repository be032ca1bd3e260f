import NIOHTTP1
import Platform
import Testing

@testable import APIServer

@Suite("Backups over HTTP")
struct BackupReportTests {
    @Test("They are read, and nothing else")
    func read() async throws {
        try await Server.run { server async throws in
            let path = "\(Server.clusters)/orders/backups"
            #expect(try await server.get(path).code == 404)
            _ = try await server.send(.POST, Server.clusters, clusterText("orders"))
            let response = try await server.get(path)
            #expect(response.code == 200 && response.json["notes"]?.sequence?.first?.string == "orders", "\(response.text)")
            #expect(try await server.send(.POST, path, "{}").code == 405)
            #expect(try await server.get("\(path)?watch=true").code == 400)
            #expect(try await server.get("\(Server.snapshots)/x/backups").code == 404)
        }
    }
}
