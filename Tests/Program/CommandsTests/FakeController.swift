internal import ArgumentParser
internal import CLITestSupport
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import Synchronization
internal import TestSupport

@testable import Client
@testable internal import Commands
@testable internal import Platform

/// A request as a controller gets it.
struct FakeRequest: Sendable {
    var method: HTTPMethod
    /// With its query.
    var path: String
    var body: [UInt8]
    var headers: HTTPHeaders = [:]

    var text: String { String(decoding: self.body, as: UTF8.self) }
}

struct FakeAnswer: Sendable {
    var code = 200
    var body: [UInt8] = []
    /// Whether the connection closes before the end of the response.
    var isTruncated = false
    /// The target of a redirect.
    var location: String?

    static func ok(_ body: [UInt8]) -> FakeAnswer { FakeAnswer(body: body) }

    static func ok(_ text: String) -> FakeAnswer { .ok(Array(text.utf8)) }

    static func status(_ code: Int, _ reason: String, _ message: String) -> FakeAnswer {
        FakeAnswer(
            code: code,
            body: Array(
                #"{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"\#(reason)","message":"\#(message)"}"#.utf8))
    }
}

/// An HTTP server on a free port of 127.0.0.1 that answers as a test says, and remembers what it was asked.
final class FakeController: Sendable {
    typealias Answer = @Sendable (FakeRequest) -> FakeAnswer

    private let answer: Answer
    private let seen = Mutex<[FakeRequest]>([])

    private init(_ response: @escaping Answer) {
        self.answer = response
    }

    var requests: [FakeRequest] { self.seen.withLock { $0 } }

    fileprivate func reply(to request: FakeRequest) -> FakeAnswer {
        self.seen.withLock { $0.append(request) }
        return self.answer(request)
    }

    /// Serves while `body` runs.
    static func run(
        _ response: @escaping Answer, _ body: (FakeController, ServerAddress) async throws -> Void
    ) async throws {
        let controller = FakeController(response)
        let server = try await ServerBootstrap(group: .singletonMultiThreadedEventLoopGroup)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.configureHTTPServerPipeline()
                    try channel.pipeline.syncOperations.addHandler(Handler(controller))
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        let port = server.localAddress?.port ?? 0
        do {
            try await body(controller, ServerAddress("http://127.0.0.1:\(port)"))
            try await server.close().get()
        } catch {
            try? await server.close().get()
            throw error
        }
    }

    private final class Handler: ChannelInboundHandler {
        typealias InboundIn = HTTPServerRequestPart
        typealias OutboundOut = HTTPServerResponsePart

        private let controller: FakeController
        private var request = FakeRequest(method: .GET, path: "", body: [])

        init(_ controller: FakeController) {
            self.controller = controller
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            switch self.unwrapInboundIn(data) {
            case .head(let head):
                self.request = FakeRequest(method: head.method, path: head.uri, body: [], headers: head.headers)
            case .body(let part): self.request.body += part.readableBytesView
            case .end:
                let answer = self.controller.reply(to: self.request)
                let length = answer.body.count + (answer.isTruncated ? 1 : 0)
                var head = HTTPResponseHead(
                    version: .http1_1, status: .init(statusCode: answer.code),
                    headers: ["Content-Length": "\(length)", "Content-Type": "application/json"])
                if let location = answer.location { head.headers.add(name: "Location", value: location) }
                context.write(self.wrapOutboundOut(.head(head)), promise: nil)
                context.write(self.wrapOutboundOut(.body(.byteBuffer(ByteBuffer(bytes: answer.body)))), promise: nil)
                context.writeAndFlush(self.wrapOutboundOut(.end(nil)), promise: nil)
                if answer.isTruncated { context.close(promise: nil) }
            }
        }
    }
}

/// Runs commands and records their output. Every pause ends at once, and after `waits` of them the command is cancelled as
/// Ctrl-C would cancel it.
final class Recorder: Sendable {
    private let texts = Mutex<(out: String, notes: String)>(("", ""))
    let clock: TestClock

    init(waits: Int = 100) {
        let count = Atomic(0)
        self.clock = TestClock(now: Samples.now) { _ in
            guard count.add(1, ordering: .relaxed).newValue <= waits else { throw CancellationError() }
            return true
        }
    }

    var out: String { self.texts.withLock { $0.out } }
    var notes: String { self.texts.withLock { $0.notes } }

    /// Runs a command line against a controller.
    func run(_ arguments: [String], at address: ServerAddress, answer: String? = nil) async -> CommandStatus {
        do {
            guard let command = try Quorate.parseAsRoot(KubectlAliases.parted(arguments)) as? any ControllerCommand else {
                return .failed
            }
            var ask: (@Sendable (String) -> String?)?
            if let answer { ask = { _ in answer } }
            var address = address
            if let namespace = command.server.namespace { address.namespace = namespace }
            try await ControllerClient.with(address) { client in
                try await command.run(
                    in: Context(
                        client: client, clock: self.clock, terminal: .none, ask: ask,
                        write: { text in self.texts.withLock { $0.out += text } },
                        note: { text in self.texts.withLock { $0.notes += text } }))
            }
            return .done
        } catch {
            let ending = Entry.ending(of: error, in: arguments)
            self.texts.withLock { $0.notes += ending.text }
            return ending.status
        }
    }
}
