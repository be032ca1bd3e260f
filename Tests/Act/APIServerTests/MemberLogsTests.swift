import AsyncHTTPClient
import NIOCore
import NIOHTTP1
import Platform
import Testing

@testable import APIServer

/// Members' logs, as the controller serves them.
@Suite struct MemberLogsTests {
    private static let path = "\(Server.clusters)/orders/log"

    private static func line(_ second: Int, _ message: String) -> String {
        #"{"level":"info","ts":"2026-11-22T23:02:0\#(second)Z","msg":"\#(message)"}"#
    }

    private static func append(_ text: String, to member: String, on disk: SimulatedDisk) throws {
        try disk.makeDirectory("/data/\(member)")
        let file = try disk.open("/data/\(member)/etcd.log", .create)
        try file.write(Array(text.utf8), at: file.size())
        try file.close()
    }

    /// A cluster with the members orders-1, orders-2 and orders-3, of which the last never ran.
    private static func create(on server: Server) async throws {
        _ = try await server.send(.POST, Server.clusters, clusterText("orders"))
        let members = (1...3).map { #"{"name":"orders-\#($0)","dataDirectory":"/data/orders-\#($0)/data"}"# }
        let status = #"{"status":{"members":[\#(members.joined(separator: ","))]}}"#
        let type = "application/merge-patch+json"
        #expect(try await server.send(.PATCH, "\(Server.clusters)/orders/status", status, type: type).code == 200)
    }

    @Test func areOneMembersLinesOrAllByTime() async throws {
        let disk = SimulatedDisk(seed: 2)
        try Self.append("\(Self.line(1, "a"))\npanic\n\(Self.line(4, "d"))\n", to: "orders-1", on: disk)
        try Self.append("\(Self.line(2, "b"))\n\(Self.line(3, "c"))", to: "orders-2", on: disk)
        try await Server.run(disk: disk) { server async throws in
            try await Self.create(on: server)
            let one = try await server.get("\(Self.path)?member=orders-2")
            #expect(one.code == 200 && one.text == "\(Self.line(2, "b"))\n\(Self.line(3, "c"))\n")
            let all = try await server.get(Self.path)
            #expect(
                all.text.split(separator: "\n") == [
                    "orders-1 \(Self.line(1, "a"))", "orders-1 panic", "orders-2 \(Self.line(2, "b"))",
                    "orders-2 \(Self.line(3, "c"))", "orders-1 \(Self.line(4, "d"))",
                ])
            #expect(try await server.get("\(Self.path)?member=orders-1&tailLines=1").text == "\(Self.line(4, "d"))\n")
            let since = "sinceTime=2026-11-22T23:02:03Z"
            #expect(
                try await server.get("\(Self.path)?\(since)").text
                    == "orders-2 \(Self.line(3, "c"))\norders-1 \(Self.line(4, "d"))\n")
        }
    }

    @Test func thatAreNotThereSayWhy() async throws {
        let disk = SimulatedDisk(seed: 2)
        try await Server.run(disk: disk) { server async throws in
            #expect(try await server.get(Self.path).code == 404)
            _ = try await server.send(.POST, Server.clusters, clusterText("orders"))
            let early = try await server.get(Self.path)
            #expect(early.code == 404 && early.text.contains("no member of orders has run yet"))
            try await Self.create(on: server)
            let never = try await server.get("\(Self.path)?member=orders-3")
            #expect(never.code == 404 && never.text.contains("there is no /data/orders-3/etcd.log"), "\(never.text)")
            let wrong = try await server.get("\(Self.path)?member=ordrs-2")
            #expect(wrong.code == 404 && wrong.text.contains("did you mean orders-2?"), "\(wrong.text)")
            try Self.append("a\n", to: "orders-1", on: disk)
            #expect(try await server.get("\(Self.path)?member=orders-1&previous=true").text.contains("no earlier run"))
            for query in ["follow=yes", "tailLines=-1", "sinceTime=noon", "sinceSeconds=1m"] {
                #expect(try await server.get("\(Self.path)?\(query)").code == 400, "\(query)")
            }
            #expect(try await server.send(.POST, Self.path, "{}").code == 405)
            #expect(try await server.get("\(Server.snapshots)/orders/log").code == 404)
        }
    }

    @Test func areFollowed() async throws {
        let disk = SimulatedDisk(seed: 2)
        try Self.append("a\n", to: "orders-1", on: disk)
        try await Server.run(disk: disk) { server async throws in
            try await Self.create(on: server)
            let request = HTTPClientRequest(url: "\(server.url)\(Self.path)?follow=true")
            let response = try await HTTPClient.shared.execute(request, timeout: .seconds(20))
            // Those that have none yet are told of.
            #expect(response.headers["warning"].count == 2)
            var text = ""
            for try await part in response.body {
                text += String(buffer: part)
                if text == "orders-1 a\n" { try Self.append("b\n", to: "orders-1", on: disk) }
                if text.hasSuffix("b\n") { break }
            }
            #expect(text == "orders-1 a\norders-1 b\n")
        }
    }
}
