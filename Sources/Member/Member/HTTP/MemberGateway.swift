internal import EtcdWire
internal import HTTPServer
internal import MemberCore
internal import NIOHTTP1
internal import Synchronization

/// etcd's API in JSON: makes a call of each request under `/v3/`, and answers as etcd's gateway does.
struct MemberGateway: Sendable {
    let calls: InProcessClient
    let style: GatewayStyle
    /// The largest JSON request in a streaming body.
    let maxRequestBytes: Int

    func handle(_ request: HTTP1Request, _ respond: @escaping @Sendable (HTTP1Response) -> Void) {
        let route: GatewayRoute
        do throws(GatewayRoute.Refusal) {
            let method = request.opensWebSocket ? "POST" : request.method.rawValue
            route = try GatewayRoute.find(method: method, path: request.path, self.style)
        } catch {
            guard self.style == .first else { return respond(HTTP1Response(error.error, self.style)) }
            switch error {
            case .unknownPath: return respond(.plain(.notFound, "Not Found\n"))
            case .wrongMethod: return respond(.plain(.methodNotAllowed, "Method Not Allowed\n"))
            }
        }
        guard let body = request.body else {
            return respond(HTTP1Response(GatewayError(code: 3, "etcdserver: request is too large"), self.style))
        }
        let (who, calls) = (Credentials(request), self.calls.forwarding(request.headers))
        guard route.form == .unary else { return self.stream(route, request, calls, who, respond) }
        let response = Task {
            do throws(GatewayError) {
                respond(.json(.ok, try await Self.call(route, body, calls, who)))
            } catch {
                respond(HTTP1Response(error, self.style))
            }
        }
        // Who waits for a lock and goes must not get it. What else was asked is carried out, as over HTTP everywhere here.
        if route.waits { request.departure.whenGone { response.cancel() } }
    }

    private static func call(
        _ route: GatewayRoute, _ body: [UInt8], _ calls: InProcessClient, _ who: Credentials?
    ) async throws(GatewayError) -> [UInt8] {
        let message = try route.message(fromJSON: body)
        let response: [UInt8]
        do throws(GRPCStatus) { response = try await calls.call(route.rpc, message, as: who) } catch {
            throw GatewayError(error)
        }
        return try route.json(fromMessage: response)
    }

    // MARK: Streams

    /// Starts a streaming call before it returns, so that no part of a streaming body is missed.
    private func stream(
        _ route: GatewayRoute, _ request: HTTP1Request, _ calls: InProcessClient, _ who: Credentials?,
        _ respond: @escaping @Sendable (HTTP1Response) -> Void
    ) {
        let pipe = ResponsePipe()
        let call: any OwnStream
        do throws(GRPCStatus) {
            call = try calls.stream(route.rpc, as: who) { await pipe.put($0) }
        } catch {
            return respond(HTTP1Response(GatewayError(error), self.style))
        }
        let requests = RequestFeed(route, to: call, maxRequestBytes: self.maxRequestBytes)
        let end = Task {
            let status = await call.status()
            pipe.end(requests.failure.map { GRPCStatus($0) } ?? status)
        }
        request.departure.whenGone { end.cancel() }
        request.bodyStream?.consume { requests.receive($0) }
        if request.opensWebSocket {
            let headers: HTTPHeaders = request.webSocketToken == nil ? [:] : ["sec-websocket-protocol": "Bearer"]
            return respond(
                HTTP1Response(.switchingProtocols, headers: headers) { try await self.write(nil, pipe, route, end, to: $0) })
        }
        Task {
            do throws(GatewayError) {
                if request.bodyStream == nil { try requests.send(whole: request.body ?? []) }
            } catch {
                end.cancel()
                return respond(HTTP1Response(error, self.style))
            }
            respond(await self.response(pipe, route, end))
        }
    }

    /// The response begins with the first message: until then its status may still be that of an error.
    private func response(_ pipe: ResponsePipe, _ route: GatewayRoute, _ end: Task<Void, Never>) async -> HTTP1Response {
        let first = await pipe.take()
        guard case .end(let status) = first else {
            return HTTP1Response(.ok, headers: HTTP1Response.ofJSON) { try await self.write(first, pipe, route, end, to: $0) }
        }
        guard status.code != .ok else { return .json(.ok, []) }
        let error = GatewayError(status)
        return .json(error.status(self.style), error.line(self.style))
    }

    /// Writes a line for each message of a call, and one for its error.
    /// - Parameter end: Cancelling it cancels the call.
    private func write(
        _ first: ResponsePipe.Item?, _ pipe: ResponsePipe, _ route: GatewayRoute, _ end: Task<Void, Never>,
        to writer: HTTP1Writer
    ) async throws {
        defer { end.cancel() }
        try await withTaskCancellationHandler {
            var next = if let first { first } else { await pipe.take() }
            while case .message(let message) = next {
                try await writer.write(try route.line(fromMessage: message))
                next = await pipe.take()
            }
            guard case .end(let status) = next, status.code != .ok else { return }
            try await writer.write(GatewayError(status).line(self.style))
        } onCancel: {
            end.cancel()
        }
    }
}

/// Passes a call's responses on one at a time, so that a slow client applies back-pressure.
private final class ResponsePipe: Sendable {
    enum Item: Sendable {
        case message([UInt8])
        case end(GRPCStatus)
    }

    private struct State {
        /// Waits to be taken.
        var item: Item?
        /// Waits for an item.
        var taker: CheckedContinuation<Item, Never>?
        /// Waits until its message is taken.
        var giver: CheckedContinuation<Bool, Never>?
        var isCancelled = false
    }

    private let state = Mutex(State())

    /// - Returns: Whether the message was taken. False when the task is cancelled.
    func put(_ message: [UInt8]) async -> Bool {
        await withTaskCancellationHandler {
            await withCheckedContinuation { giver in
                let (taker, answer) = self.state.withLock { state -> (CheckedContinuation<Item, Never>?, Bool?) in
                    if state.isCancelled { return (nil, false) }
                    if let taker = state.taker {
                        state.taker = nil
                        return (taker, true)
                    }
                    state.item = .message(message)
                    state.giver = giver
                    return (nil, nil)
                }
                taker?.resume(returning: .message(message))
                if let answer { giver.resume(returning: answer) }
            }
        } onCancel: {
            let giver = self.state.withLock { state in
                state.isCancelled = true
                defer { state.giver = nil }
                return state.giver
            }
            giver?.resume(returning: false)
        }
    }

    /// Nothing comes after it.
    func end(_ status: GRPCStatus) {
        let taker = self.state.withLock { state in
            defer { state.taker = nil }
            if state.taker == nil { state.item = .end(status) }
            return state.taker
        }
        taker?.resume(returning: .end(status))
    }

    func take() async -> Item {
        await withCheckedContinuation { taker in
            let (item, giver) = self.state.withLock { state in
                defer { (state.item, state.giver) = (nil, nil) }
                if state.item == nil { state.taker = taker }
                return (state.item, state.giver)
            }
            giver?.resume(returning: true)
            if let item { taker.resume(returning: item) }
        }
    }
}

extension GRPCStatus {
    fileprivate init(_ error: GatewayError) {
        self.init(GRPCStatus.Code(rawValue: UInt8(clamping: error.code)), error.message)
    }
}

extension GatewayError {
    fileprivate init(_ status: GRPCStatus) {
        self.init(code: Int(status.code.rawValue), status.message)
    }

    fileprivate func status(_ style: GatewayStyle) -> HTTPResponseStatus {
        HTTPResponseStatus(statusCode: self.httpStatus(style))
    }

    fileprivate func line(_ style: GatewayStyle) -> [UInt8] {
        self.line(reason: self.status(style).reasonPhrase, style)
    }
}

extension HTTP1Response {
    fileprivate static let ofJSON: HTTPHeaders = ["content-type": "application/json"]

    fileprivate static func json(_ status: HTTPResponseStatus, _ body: [UInt8]) -> HTTP1Response {
        HTTP1Response(status, headers: self.ofJSON, body: body)
    }

    fileprivate init(_ error: GatewayError, _ style: GatewayStyle) {
        self = .json(error.status(style), error.body(style))
        // Unauthenticated.
        if style == .second, error.code == 16 { self.headers.add(name: "www-authenticate", value: error.message) }
    }
}

extension Credentials {
    /// As etcd's gateway passes them on: the header `Grpc-Metadata-Token`, else `Authorization`. Certificates do not count here.
    fileprivate convenience init?(_ request: HTTP1Request) {
        let header = request.headers.first(name: "grpc-metadata-token") ?? request.headers.first(name: "authorization")
        guard let token = header ?? request.webSocketToken else { return nil }
        self.init(token: token, commonName: nil)
    }
}

extension HTTP1Request {
    /// Browsers cannot set headers on a WebSocket, so they offer the subprotocols `Bearer, TOKEN`.
    fileprivate var webSocketToken: String? {
        let protocols = self.headers[canonicalForm: "sec-websocket-protocol"]
        return self.opensWebSocket && protocols.count == 2 && protocols[0] == "Bearer" ? String(protocols[1]) : nil
    }
}

extension InProcessClient {
    /// With the metadata of a gateway request.
    fileprivate func forwarding(_ headers: HTTPHeaders) -> InProcessClient {
        var calls = self
        calls.requiresLeader = headers.first(name: "grpc-metadata-hasleader") == "true"
        calls.timeout = headers.first(name: "grpc-timeout")
        return calls
    }
}
