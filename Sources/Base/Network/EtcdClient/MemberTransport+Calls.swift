internal import EtcdWire
internal import NIOCore

/// Calls for tasks. Messages are encoded and decoded by the task, so that a large one does not hold up the event loop.
extension MemberTransport {
    /// Sends one request and returns the one response.
    func call<Request: WireMessage, Response: WireMessage>(
        _ method: Method<Request, Response>, _ request: Request, _ options: CallOptions
    ) async throws(CallFailure) -> Response {
        var options = options
        if method.staysOpenUntilResponse { options.staysOpen = true }
        let call = CallHandler(method.path, request, options, over: self)
        let message = try await self.wait(for: call) {
            call.start()
            return method.staysOpenUntilResponse ? call.readFirst() : call.readOne()
        }
        return try Self.decode(message, of: call)
    }

    /// Sends one request, and passes on responses until `onResponse` returns false. The server is slowed to its pace.
    ///
    /// - Returns: Whether the server ended the call.
    @discardableResult
    func stream<Request: WireMessage, Response: WireMessage>(
        _ method: Method<Request, Response>, _ request: Request, _ options: CallOptions,
        onResponse: (Response) async throws(CallFailure) -> Bool
    ) async throws(CallFailure) -> Bool {
        let call = CallHandler(method.path, request, options, over: self)
        defer { self.eventLoop.execute { call.fail(.canceled) } }
        var messages = try await self.wait(for: call) {
            call.start()
            return call.read()
        }
        while !messages.isEmpty {
            for message in messages {
                guard !Task.isCancelled else { throw .canceled }
                guard try await onResponse(Self.decode(message, of: call)) else { return false }
            }
            messages = try await self.wait(for: call) { call.read() }
        }
        return true
    }

    static func decode<Response: WireMessage>(_ message: ByteBuffer, of call: CallHandler) throws(CallFailure) -> Response {
        do {
            return try Response(decoding: Array(buffer: message))
        } catch {
            throw call.invalidResponse("\(error)")
        }
    }

    /// Runs `step` on the event loop and waits for its result. Cancelling the task ends the call.
    private func wait<Value: Sendable>(
        for call: CallHandler, _ step: @escaping @Sendable () -> EventLoopFuture<Value>
    ) async throws(CallFailure) -> Value {
        do {
            return try await withTaskCancellationHandler {
                try await self.eventLoop.flatSubmit(step).get()
            } onCancel: {
                self.eventLoop.execute { call.fail(.canceled) }
            }
        } catch {
            throw error as? CallFailure ?? call.invalidResponse("\(error)")
        }
    }
}
