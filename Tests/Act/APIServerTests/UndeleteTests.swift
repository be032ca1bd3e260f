import Controller
import NIOHTTP1
import Platform
import Resources
import Testing

@testable import APIServer

/// Tells what it was asked, one line for each page.
struct EchoUndeleter: KeyUndeleter {
    func undelete(_ order: UndeleteRequest, in cluster: EtcdCluster) -> AsyncStream<[UndeleteEvent]> {
        AsyncStream { stream in
            stream.yield([
                .note("\(cluster.metadata.name): \(order.prefix), \(order.target)"), .note("approved: \(order.isApproved)"),
            ])
            stream.yield([.failure("over")])
            stream.finish()
        }
    }
}

@Suite struct UndeleteTests {
    private static let path = "\(Server.clusters)/orders/undelete"

    @Test func aLineForEachPieceOfNews() async throws {
        try await Server.run { server async throws in
            #expect(try await server.send(.POST, Self.path, #"{"prefix":"/a"}"#).code == 404, "there is no such cluster")
            #expect(try await server.send(.POST, Server.clusters, clusterText("orders")).code == 201)
            let order = #"{"prefix":"/a","target":{"revision":7},"approved":true}"#
            let reply = try await server.send(.POST, Self.path, order)
            let lines = reply.text.split(separator: "\n").map { try? Node.read(json: Array($0.utf8)) }
            #expect(reply.code == 200 && lines.count == 3)
            #expect(lines[0]?["note"] == "orders: /a, revision 7" && lines[1]?["note"] == "approved: true")
            #expect(lines[2]?["failure"]?["message"] == "over")
            let dry = try await server.send(.POST, Self.path + "?dryRun=All", order)
            #expect(dry.text.contains("approved: false"))
        }
    }

    @Test func wrongOrdersAreRefused() async throws {
        try await Server.run { server async throws in
            #expect(try await server.send(.POST, Server.clusters, clusterText("orders")).code == 201)
            for body in ["{}", #"{"prefx":"/a"}"#, #"{"prefix":7}"#, #"{"prefix":"","target":{}}"#, "[]"] {
                let reply = try await server.send(.POST, Self.path, body)
                #expect(reply.code == 400 && reply.reason == "BadRequest", "\(body): \(reply.text)")
            }
            #expect(try await server.send(.POST, "\(Server.snapshots)/s/undelete", #"{"prefix":""}"#).code == 404)
        }
    }
}
