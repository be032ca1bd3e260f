internal import NIOCore
internal import Platform
internal import Synchronization

/// What a call of this process says of itself besides its messages.
package struct InnerRequest: Sendable {
    /// Its header fields, in lower case. `grpc-timeout` ends the call as it would end a client's.
    package var metadata: [(String, String)]
    /// As ``CallContext/commonName``.
    package var commonName: String?

    package init(metadata: [(String, String)] = [], commonName: String? = nil) {
        self.metadata = metadata
        self.commonName = commonName
    }
}

extension HTTPServer {
    /// Calls a unary method of this server from within the process, as a client would. A cancelled task cancels the call.
    ///
    /// - Throws: The status of a call that failed.
    package func call(_ path: String, _ message: [UInt8], _ request: InnerRequest) async throws(GRPCStatus) -> [UInt8] {
        guard message.count <= self.configuration.limits.maxMessageSize else {
            let limit = self.configuration.limits.maxMessageSize
            throw GRPCStatus(.resourceExhausted, "grpc: received message larger than max (\(message.count) vs. \(limit))")
        }
        let place = try self.innerPlace(path)
        let outcome = InnerOutcome()
        await withTaskCancellationHandler {
            await withCheckedContinuation { (ended: CheckedContinuation<Void, Never>) in
                let caller = InnerCall.Caller(
                    message: { outcome.reply($0) }, longReply: { outcome.reply(from: $0) },
                    end: {
                        outcome.end($0)
                        ended.resume()
                    })
                place.begin(self, request, message, caller)
                // There was nothing to cancel before it had begun.
                if Task.isCancelled { place.cancel() }
            }
        } onCancel: {
            place.cancel()
        }
        let (reply, status) = outcome.all
        if let status, status.code != .ok { throw status }
        guard var source = outcome.takeSource() else { return reply }
        do { return try source.take(source.left) } catch { throw .unreadable }
    }

    /// Begins a streaming call to a method of this server from within the process.
    ///
    /// - Parameter onMessage: Is given the answers one by one: the next one when it has returned. Meanwhile the method's writer
    ///   is told to wait, once ``HTTPServerConfiguration/Limits/streamHighMark`` is reached. False cancels the call.
    /// - Throws: The status of a call that cannot begin.
    package func stream(
        _ path: String, _ request: InnerRequest, onMessage: @escaping @Sendable ([UInt8]) async -> Bool
    ) throws(GRPCStatus) -> InnerStream {
        InnerStream(self, try self.innerPlace(path), request, onMessage)
    }

    private func innerPlace(_ path: String) throws(GRPCStatus) -> InnerCallHandle {
        guard let route = self.methods.numbers[path] else { throw self.methods.refusal(of: path) }
        guard !self.hasEnded else { throw self.configuration.farewell }
        return InnerCallHandle(mailbox: self.nextMailbox(), route: route)
    }
}

/// What came of a call: written on its event loop, and read by its caller.
private final class InnerOutcome: Sendable {
    private let state = Mutex<(reply: [UInt8], status: GRPCStatus?)>(([], nil))
    private let source = Mutex<(any ByteSource)?>(nil)

    var all: (reply: [UInt8], status: GRPCStatus?) { self.state.withLock { $0 } }

    func reply(_ message: [UInt8]) { self.state.withLock { $0.reply = message } }
    func reply(from source: any ByteSource) { self.source.withLock { $0 = source } }
    func takeSource() -> (any ByteSource)? { self.source.withLock { $0.take() } }
    func end(_ status: GRPCStatus) { self.state.withLock { $0.status = status } }
}

/// Identifies an ``InnerCall`` from outside its event loop.
struct InnerCallHandle: Sendable {
    private let mailbox: LoopMailbox
    private let route: Int
    private let call: NIOLoopBoundBox<InnerCall?>

    init(mailbox: LoopMailbox, route: Int) {
        self.mailbox = mailbox
        self.route = route
        self.call = .makeEmptyBox(eventLoop: mailbox.loop)
    }

    func begin(_ server: HTTPServer, _ request: InnerRequest, _ message: [UInt8]?, _ caller: InnerCall.Caller) {
        let (mailbox, route, box) = (self.mailbox, self.route, self.call)
        let isSubmitted = mailbox.gate.execute {
            let call = InnerCall(server, mailbox.connections.value, route: route, request, caller)
            box.value = call
            call.begin(message, on: mailbox.loop)
        }
        if !isSubmitted { caller.end(server.configuration.farewell) }
    }

    func turn(_ body: @escaping @Sendable (InnerCall) -> Void) {
        let box = self.call
        self.mailbox.gate.execute { if let call = box.value { body(call) } }
    }

    func cancel() { self.turn { $0.cancel() } }
}

/// A streaming call that this process makes to its own server. It goes on until either side ends it, whoever keeps this.
package final class InnerStream: Sendable {
    private let place: InnerCallHandle
    /// Gives the answers to the caller.
    private let reader: Task<GRPCStatus, Never>

    fileprivate init(
        _ server: HTTPServer, _ place: InnerCallHandle, _ request: InnerRequest,
        _ onMessage: @escaping @Sendable ([UInt8]) async -> Bool
    ) {
        self.place = place
        let (messages, source) = AsyncStream.makeStream(of: [UInt8].self)
        let outcome = InnerOutcome()
        let caller = InnerCall.Caller(
            message: { source.yield($0) },
            end: {
                outcome.end($0)
                source.finish()
            })
        place.begin(server, request, nil, caller)
        // So seldom that the event loop has other things to do, and often enough that the writer need not wait for it.
        let step = server.configuration.limits.streamLowMark / 4
        self.reader = Task {
            var taken = 0
            for await message in messages {
                guard await onMessage(message), !Task.isCancelled else { break }
                taken += message.count
                guard taken >= step else { continue }
                place.turn { [taken] in $0.taken(taken) }
                taken = 0
            }
            if let status = outcome.all.status { return status }
            place.cancel()
            return GRPCStatus(.cancelled, "context canceled")
        }
    }

    /// Sends a message. After the end of the call, or of this side of it, there is nobody to take it.
    package func send(_ message: [UInt8]) { self.place.turn { $0.send(message) } }

    /// Says that no more messages come.
    package func end() { self.place.turn { $0.end() } }

    package func cancel() { self.reader.cancel() }

    /// Waits until the last answer has been taken, and says how the call ended. A waiting task that is cancelled cancels it.
    package func status() async -> GRPCStatus {
        await withTaskCancellationHandler {
            await self.reader.value
        } onCancel: {
            self.cancel()
        }
    }
}
