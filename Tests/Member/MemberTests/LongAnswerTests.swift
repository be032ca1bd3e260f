import EtcdFiles
import EtcdWire
import HTTPServer
import Platform
import Store
import Testing

@testable import Member
@testable import MemberCore
@testable import Network

/// A client that reads frames by hand, and a store that answers it without threads or sockets.
private final class LongAnswerBench {
    private static let preface = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)
    private static let all = RangeRequest(key: [0], rangeEnd: [0])

    private let backend: BoltBackend
    private let store: Store
    private let calls = Mailbox<CallID>()
    private let batches = Mailbox<ReplyBatch>()
    private(set) var connection: DetachedConnection
    /// What came on each stream: the bytes of its DATA, and the last HEADERS.
    private(set) var received: [UInt32: [UInt8]] = [:]
    private(set) var trailers: [UInt32: [UInt8]] = [:]

    /// - Parameter valueBytes: Of each of 300 keys.
    init(valueBytes: Int) throws {
        self.backend = try BoltBackend(try BoltDatabase.open("/db", disk: SimulatedDisk(seed: 1)))
        var store = try Store(backend: self.backend)
        for index in 1...300 as ClosedRange<UInt64> {
            let put = PutRequest(key: Array("k\(index)".utf8), value: Array(repeating: UInt8(index % 251), count: valueBytes))
            let entry = RaftEntry(term: 1, index: index, data: InternalRaftRequest(operation: .put(put)).encoded())
            guard case .success = store.apply(entry, uptime: .zero) else { preconditionFailure("a put fails") }
        }
        try store.prepareCommit()
        try self.backend.commit()
        self.store = store
        var methods = MethodTable()
        methods.unary("/etcdserverpb.KV/Range") { [calls] _, call in
            calls.send(call.id)
            return .deferred
        }
        self.connection = DetachedConnection(methods, .init())
        self.send(Self.preface + Self.frame(4))
    }

    /// The answer as gRPC has it.
    func expected() throws -> [UInt8] {
        let message = try self.store.range(Self.all).encoded()
        return [0] + (0..<4).reversed().map { UInt8(truncatingIfNeeded: message.count >> ($0 * 8)) } + message
    }

    /// Asks for all keys. Nobody but who answers keeps the snapshot that is returned.
    func ask(_ stream: UInt32) throws -> () -> BoltReadTransaction? {
        let fields = [
            (":method", "POST"), (":scheme", "http"), (":path", "/etcdserverpb.KV/Range"), ("te", "trailers"),
            ("content-type", "application/grpc"),
        ]
        var block: [UInt8] = []
        for (name, value) in fields {
            block += [0, UInt8(name.utf8.count)] + Array(name.utf8)
            block += [UInt8(value.utf8.count)] + Array(value.utf8)
        }
        self.send(Self.frame(1, flags: 4, stream, block) + Self.frame(0, flags: 1, stream, [0, 0, 0, 0, 0]))
        guard let call = self.calls.receive(blocking: false)?.first else { preconditionFailure("the call has come") }
        guard case .long(let range) = try self.store.range(Self.all, committed: self.store.revision) else {
            preconditionFailure("300 keys are many")
        }
        let snapshot = try self.backend.snapshot()
        var batch = ReplyBatch()
        batch.reply(call, range, from: snapshot)
        self.batches.send(batch)
        return { [weak snapshot] in snapshot }
    }

    /// Lets the client take so much more.
    func open(_ stream: UInt32, _ count: Int) {
        let size = (0..<4).reversed().map { UInt8(truncatingIfNeeded: count >> ($0 * 8)) }
        self.send(Self.frame(8, 0, size) + Self.frame(8, stream, size))
    }

    func reset(_ stream: UInt32) { self.send(Self.frame(3, stream, [0, 0, 0, 8])) }
    func disconnect() { self.connection.end() }
    func wait(seconds: Int64) { self.connection.wait(seconds: seconds) }

    func closeDatabase() throws { try self.backend.close() }

    /// Does what the event loop would.
    func work() {
        for batch in self.batches.receive(blocking: false) ?? [] { self.connection.send(batch) }
        self.read()
    }

    private func send(_ bytes: [UInt8]) {
        self.connection.receive(bytes[...])
        self.read()
    }

    private func read() {
        var rest = self.connection.takeOutput()[...]
        while rest.count >= 9 {
            let head = Array(rest.prefix(9))
            let length = head[..<3].reduce(0) { $0 << 8 | Int($1) }
            let stream = head[5...].reduce(0 as UInt32) { $0 << 8 | UInt32($1) }
            let payload = rest.dropFirst(9).prefix(length)
            if head[3] == 0 { self.received[stream, default: []] += payload }
            if head[3] == 1, head[4] & 1 != 0 { self.trailers[stream] = Array(payload) }
            rest = rest.dropFirst(9 + length)
        }
    }

    private static func frame(_ type: UInt8, flags: UInt8 = 0, _ stream: UInt32 = 0, _ payload: [UInt8] = []) -> [UInt8] {
        let length = (0..<3).reversed().map { UInt8(truncatingIfNeeded: payload.count >> ($0 * 8)) }
        return length + [type, flags] + (0..<4).reversed().map { UInt8(truncatingIfNeeded: stream >> ($0 * 8)) } + payload
    }
}

@Suite("Long answers")
struct LongAnswerTests {
    private static let ok = Array("\0\u{b}grpc-status\u{1}0".utf8)

    @Test(
        "It comes whole, of any size, in small windows, and little of it is in memory", arguments: [10, 1_000, 3_400, 10_000])
    func whole(valueBytes: Int) throws {
        let bench = try LongAnswerBench(valueBytes: valueBytes)
        let snapshot = try bench.ask(1)
        bench.work()
        var limit = 0
        for _ in 0..<200 where bench.trailers[1] == nil {
            limit = max(limit, bench.connection.heldBytes)
            bench.open(1, 20_000)
            bench.work()
        }
        #expect(try bench.received[1] == bench.expected())
        #expect(bench.trailers[1] == Self.ok && snapshot() == nil)
        #expect(limit <= 300 * 16, "where the rows are, and none of them")
    }

    @Test("A client that takes nothing holds up no other, and is read for no more")
    func slow() throws {
        let bench = try LongAnswerBench(valueBytes: 10_000)
        let snapshots = [try bench.ask(1), try bench.ask(3)]
        bench.work()
        for _ in 0..<50 where bench.trailers[3] == nil {
            bench.open(3, 100_000)
            bench.work()
        }
        #expect(try bench.received[3] == bench.expected())
        #expect(bench.received[1]?.count ?? 0 < 70_000 && snapshots[0]() != nil && snapshots[1]() == nil)
    }

    @Test("Its snapshot ends with the call, whichever way", arguments: ["cancelled", "early", "gone", "stuck", "stopping"])
    func ends(how: String) throws {
        let bench = try LongAnswerBench(valueBytes: 10_000)
        let snapshot = try bench.ask(1)
        if how != "early" { bench.work() }
        #expect(snapshot() != nil)
        switch how {
        case "cancelled", "early": bench.reset(1)
        case "gone": bench.disconnect()
        case "stuck": bench.wait(seconds: 121)
        default:
            let before = bench.received[1]
            try bench.closeDatabase()
            bench.open(1, 50_000)
            // Another may write to the file now. 14: unavailable.
            #expect(bench.received[1] == before)
            #expect(bench.trailers[1]?.starts(with: Array("\0\u{b}grpc-status\u{2}14".utf8)) == true)
        }
        bench.work()
        #expect(snapshot() == nil)
    }

    @Test("A member gives it to a client as its store has it")
    func served() async throws {
        let bench = try await MemberBench.start()
        let member = try RemoteMember(bench.clientURL)
        let keys = (100..<300).map { Array("k\($0)".utf8) }
        for key in keys {
            _ = try await member.call(Methods.put, PutRequest(key: key, value: Array(repeating: key[3], count: 20_000)))
        }
        for _ in 0..<3 {
            let response = try await member.call(Methods.range, RangeRequest(key: [0], rangeEnd: [0]))
            #expect(response.kvs.map(\.key) == keys && response.count == 200)
            #expect(response.kvs.allSatisfy { $0.value == Array(repeating: $0.key[3], count: 20_000) })
        }
        await member.close()
        try await bench.member.stop()
    }
}
