import Member
import MemberCore
import NIOPosix
import Platform
import TestSupport
import Testing

@Suite("The JSON gateway of a member")
struct MemberGatewayTests {
    /// Asks on another thread: the member works on those of tests.
    private func ask(
        _ bench: MemberBench, _ path: String, _ body: String, method: String = "POST", within limit: Int = 10
    ) async throws -> LoopbackAnswer {
        let port = try #require(bench.clientURL.split(separator: ":").last.flatMap { Int($0) })
        return try await NIOThreadPool.singleton.runIfActive {
            try Loopback.exchange(method, path, body: body, within: limit, port: port)
        }
    }

    @Test("Calls are answered as by etcd")
    func calls() async throws {
        let bench = try await MemberBench.start()
        #expect(try await self.ask(bench, "/v3/kv/put", #"{"key":"YQ==","value":"MQ=="}"#).status == 200)
        for path in ["/v3/kv/range", "/v3beta/kv/range?x=y"] {
            let range = try await self.ask(bench, path, #"{"key":"YQ=="}"#)
            #expect(range.status == 200 && range.headers["content-type"] == "application/json")
            let key = #"{"key":"YQ==","create_revision":"2","mod_revision":"2","version":"1","value":"MQ=="}"#
            #expect(range.body.hasSuffix(#""kvs":[\#(key)],"count":"1"}"#))
        }
        let refused = try await self.ask(bench, "/v3/kv/put", "{}")
        let text = "etcdserver: key is not provided"
        #expect(refused.status == 400 && refused.body == #"{"error":"\#(text)","code":3,"message":"\#(text)"}"#)
        #expect(try await self.ask(bench, "/v3/kv/nothing", "{}").body == "Not Found\n")
        #expect(try await self.ask(bench, "/v3/kv/range", "", method: "GET").status == 405)
        #expect(try await self.ask(bench, "/v3alpha/kv/range", "{}").body == "404 page not found\n")
        try await bench.member.stop()
    }

    @Test("Values may be as large as over gRPC")
    func large() async throws {
        let bench = try await MemberBench.start()
        for (count, status) in [(1_500_000, 200), (1_600_000, 400), (3_000_000, 400)] {
            let value = String(repeating: "A", count: count / 3 * 4)
            #expect(try await self.ask(bench, "/v3/kv/put", #"{"key":"YQ==","value":"\#(value)"}"#).status == status)
        }
        try await bench.member.stop()
    }

    @Test("Streams have a line for each message")
    func streams() async throws {
        let bench = try await MemberBench.start()
        #expect(try await self.ask(bench, "/v3/lease/grant", #"{"ID":7,"TTL":100}"#).status == 200)
        let renewals = try await self.ask(bench, "/v3/lease/keepalive", #"{"ID":7}{"ID":"8"}"#).body.split(separator: "\n")
        #expect(renewals.count == 2 && renewals.allSatisfy { $0.hasPrefix(#"{"result":{"header":{"#) })
        #expect(renewals.first?.hasSuffix(#""ID":"7","TTL":"100"}}"#) == true)
        #expect(try await self.ask(bench, "/v3/lease/keepalive", "").body == "")
        #expect(try await self.ask(bench, "/v3/kv/put", #"{"key":"YQ==","value":"MQ=="}"#).status == 200)
        // A watch goes on: its answer is what came until nothing more did.
        let watch = #"{"create_request":{"key":"YQ==","start_revision":"2"}}"#
        let events = try await self.ask(bench, "/v3/watch", watch, within: 1).body.split(separator: "\n")
        #expect(events.count == 2 && events.first?.hasSuffix(#""created":true}}"#) == true)
        #expect(events.last?.contains(#""events":[{"kv":{"key":"YQ==""#) == true)
        let snapshot = try await self.ask(bench, "/v3/maintenance/snapshot", "").body.split(separator: "\n")
        #expect(snapshot.count >= 2 && snapshot.allSatisfy { $0.hasPrefix(#"{"result":{"#) })
        try await bench.member.stop()
    }

    @Test("A client that goes while it waits for a lock does not get it")
    func departure() async throws {
        let bench = try await MemberBench.start()
        let lock = #"{"name":"bQ=="}"#
        let first = try await self.ask(bench, "/v3/lock/lock", lock)
        let key = try #require(first.body.split(separator: #""key":""#).last?.prefix { $0 != "\"" })
        await #expect(throws: (any Error).self) { try await self.ask(bench, "/v3/lock/lock", lock, within: 1) }
        #expect(try await self.ask(bench, "/v3/lock/unlock", #"{"key":"\#(key)"}"#).status == 200)
        #expect(try await self.ask(bench, "/v3/lock/lock", lock).status == 200)
        try await bench.member.stop()
    }

    @Test("It can be turned off")
    func off() async throws {
        let bench = try await MemberBench.start { $0.hasGateway = false }
        #expect(try await self.ask(bench, "/v3/kv/range", "{}").body == "404 page not found\n")
        try await bench.member.stop()
    }
}
