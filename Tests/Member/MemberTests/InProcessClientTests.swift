import EtcdWire
import HTTPServer
import MemberCore
import Platform
import Store
import Synchronization
import TestSupport
import Testing

@testable import Member

extension InProcessClient {
    fileprivate init(_ bench: MemberBench) {
        self.init()
        self.connect(to: bench.member.server)
    }

    /// Makes a call of a service, such as `KV/Range`.
    fileprivate func ask<Answer: WireMessage>(
        _ method: String, _ request: some WireMessage, as who: Credentials? = nil
    ) async throws -> Answer {
        try Answer(decoding: try await self.call("/etcdserverpb.\(method)", request.encoded(), as: who)[...])
    }

    fileprivate func put(_ key: String, as who: Credentials? = nil) async throws {
        let _: PutResponse = try await self.ask("KV/Put", PutRequest(key: Array(key.utf8), value: [1]), as: who)
    }

    /// Makes root, whose password is `secret`, and has requests need a user.
    fileprivate func enableUsers() async throws {
        let _: HeaderResponse = try await self.ask("Auth/UserAdd", AuthUserAddRequest(name: "root", password: "secret"))
        let _: HeaderResponse = try await self.ask("Auth/RoleAdd", AuthRoleAddRequest(name: "root"))
        let _: HeaderResponse = try await self.ask("Auth/UserGrantRole", AuthUserGrantRoleRequest(user: "root", role: "root"))
        let _: HeaderResponse = try await self.ask("Auth/AuthEnable", AuthEnableRequest())
    }

    fileprivate func logIn(_ name: String, _ password: String) async throws -> Credentials {
        let request = AuthenticateRequest(name: name, password: password)
        let response: AuthenticateResponse = try await self.ask("Auth/Authenticate", request)
        return Credentials(token: response.token, commonName: nil)
    }
}

/// Keeps the messages of a stream.
private final class Messages<Message: WireMessage>: Sendable {
    private let messages = Mutex<[Message]>([])

    var all: [Message] { self.messages.withLock { $0 } }

    func take(_ bytes: [UInt8]) async -> Bool {
        guard let message = try? Message(decoding: bytes[...]) else { return false }
        self.messages.withLock { $0.append(message) }
        return true
    }
}

@Suite("Calls of a member to itself, and who makes them", .serialized)
struct InProcessClientTests {
    private static let everything = WatchRequest.create(WatchCreateRequest(key: [0], rangeEnd: [0], startRevision: 1))

    @Test("Keys, a watch, a lease and a snapshot", .timeLimit(.minutes(5)))
    func services() async throws {
        let bench = try await MemberBench.start()
        let calls = InProcessClient(bench)
        let events = Messages<WatchResponse>()
        let watch = try calls.stream("/etcdserverpb.Watch/Watch", as: nil, onMessage: events.take)
        watch.send(Self.everything.encoded())
        for number in 0..<20 { try await calls.put("k\(number)") }
        let range: RangeResponse = try await calls.ask("KV/Range", RangeRequest(key: [0], rangeEnd: [0], countOnly: true))
        #expect(range.count == 20)
        _ = try await poll("all events came") { events.all.flatMap(\.events).count == 20 ? true : nil }
        let end = Task { await watch.status() }
        end.cancel()
        #expect(await end.value.code == .cancelled)

        let lease: LeaseGrantResponse = try await calls.ask("Lease/LeaseGrant", LeaseGrantRequest(ttl: 100))
        let renewals = Messages<LeaseKeepAliveResponse>()
        let keepAlive = try calls.stream("/etcdserverpb.Lease/LeaseKeepAlive", as: nil, onMessage: renewals.take)
        for _ in 0..<3 { keepAlive.send(LeaseKeepAliveRequest(id: lease.id).encoded()) }
        keepAlive.end()
        #expect(await keepAlive.status() == .ok)
        #expect(renewals.all.map(\.ttl) == [100, 100, 100])

        let parts = Messages<SnapshotResponse>()
        let snapshot = try calls.stream("/etcdserverpb.Maintenance/Snapshot", as: nil, onMessage: parts.take)
        snapshot.send([])
        #expect(await snapshot.status() == .ok)
        let size = parts.all.dropLast().reduce(0) { $0 + $1.blob.count }
        #expect(size > 0 && parts.all.first.map { Int($0.remainingBytes) + $0.blob.count } == size)
        #expect(parts.all.last?.blob.count == 32)
        try await bench.member.stop()
    }

    @Test("The member's end ends its calls", .timeLimit(.minutes(5)))
    func end() async throws {
        let bench = try await MemberBench.start()
        let calls = InProcessClient(bench)
        let watch = try calls.stream("/etcdserverpb.Watch/Watch", as: nil) { _ in true }
        watch.send(Self.everything.encoded())
        try await calls.put("a")
        try await bench.member.stop()
        #expect(await watch.status() == GRPCStatus(.stopped))
        await #expect(throws: GRPCStatus(.stopped)) { try await calls.put("a") }
        await #expect(throws: GRPCStatus(.stopped)) { try await InProcessClient().put("a") }
    }

    @Test("While users are on, a call does what its user may", .timeLimit(.minutes(5)))
    func users() async throws {
        let bench = try await MemberBench.start { $0.passwordCost = 4 }
        let calls = InProcessClient(bench)
        try await calls.put("before")
        try await calls.enableUsers()
        await #expect(throws: GRPCStatus(.userEmpty)) { try await calls.put("a") }
        await #expect(throws: GRPCStatus(.authFailed)) { try await calls.logIn("root", "wrong") }
        let root = try await calls.logIn("root", "secret")
        try await calls.put("a", as: root)
        // No certificate was asked for, so none counts.
        let named = Credentials(token: nil, commonName: "root")
        await #expect(throws: GRPCStatus(.userEmpty)) { try await calls.put("a", as: named) }

        for (who, isRoot) in [(nil, false), (root, true)] as [(Credentials?, Bool)] {
            let responses = Messages<WatchResponse>()
            let watch = try calls.stream("/etcdserverpb.Watch/Watch", as: who, onMessage: responses.take)
            watch.send(Self.everything.encoded())
            let first = try await poll("the watch is answered") { responses.all.first }
            #expect(first.canceled != isRoot)
            let snapshot = try calls.stream("/etcdserverpb.Maintenance/Snapshot", as: who) { _ in true }
            snapshot.send([])
            let status = await snapshot.status()
            #expect((status == .ok) == isRoot, "\(status)")
            let hash: HashKVResponse? = try? await calls.ask("Maintenance/HashKV", HashKVRequest(), as: who)
            #expect((hash != nil) == isRoot)
        }
        try await bench.member.stop()
    }

    @Test("Passwords are changed, and many users log in at once", .timeLimit(.minutes(5)))
    func passwords() async throws {
        let bench = try await MemberBench.start { $0.passwordCost = 4 }
        let calls = InProcessClient(bench)
        try await calls.enableUsers()
        let root = try await calls.logIn("root", "secret")
        let change = AuthUserChangePasswordRequest(name: "root", password: "next")
        let _: HeaderResponse = try await calls.ask("Auth/UserChangePassword", change, as: root)
        await #expect(throws: GRPCStatus(.authFailed)) { try await calls.logIn("root", "secret") }
        let tokens = try await withThrowingTaskGroup(of: String?.self) { group in
            for _ in 0..<50 { group.addTask { try await calls.logIn("root", "next").token } }
            return try await group.reduce(into: Set<String>()) { if let token = $1 { $0.insert(token) } }
        }
        #expect(tokens.count == 50)
        let long = AuthUserAddRequest(name: "long", password: String(repeating: "x", count: 73))
        let again = try await calls.logIn("root", "next")
        await #expect(throws: GRPCStatus(.unknown, "bcrypt: password length exceeds 72 bytes")) {
            let _: HeaderResponse = try await calls.ask("Auth/UserAdd", long, as: again)
        }
        try await bench.member.stop()
    }
}
