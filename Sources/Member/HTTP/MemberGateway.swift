internal import EtcdWire
internal import HTTPServer
internal import Gateway
internal import MemberCore
internal import NIOHTTP1
internal import Synchronization

/// etcd's API in JSON: makes a call of each request under `/v3/`, and answers as etcd's gateway does.
struct MemberGateway: Sendable {
    let calls: OwnCalls
    let style: GatewayStyle

    func handle(_ request: HTTP1Request, _ respond: @escaping @Sendable (HTTP1Response) -> Void) {
        let route: GatewayRoute
        do throws(GatewayRoute.Refusal) {
            route = try GatewayRoute.find(method: request.method.rawValue, path: request.path, self.style)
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
        let (who, departure) = (Credentials(request.headers), request.departure)
        let answer = Task {
            do throws(GatewayError) {
                if route.form == .unary {
                    respond(.json(.ok, try await self.call(route, body, who)))
                } else {
                    respond(try await self.stream(route, body, who, departure))
                }
            } catch {
                respond(HTTP1Response(error, self.style))
            }
        }
        // Who waits for a lock and goes must not get it. What else was asked is carried out, as over HTTP everywhere here.
        if route.waits { departure.whenGone { answer.cancel() } }
    }

    private func call(_ route: GatewayRoute, _ body: [UInt8], _ who: Credentials?) async throws(GatewayError) -> [UInt8] {
        let message = try route.message(fromJSON: body)
        let answer: [UInt8]
        do throws(GRPCStatus) { answer = try await self.calls.call(route.rpc, message, as: who) } catch {
            throw GatewayError(error)
        }
        return try route.json(fromMessage: answer)
    }

    /// The answer begins with the first message: until then its status may still be that of an error.
    private func stream(
        _ route: GatewayRoute, _ body: [UInt8], _ who: Credentials?, _ departure: Departure
    ) async throws(GatewayError) -> HTTP1Response {
        let messages = route.form == .answers ? [try route.message(fromJSON: body)] : try route.messages(fromJSON: body)
        let pipe = AnswerPipe()
        let call: any OwnStream
        do throws(GRPCStatus) {
            call = try self.calls.stream(route.rpc, as: who) { await pipe.put($0) }
        } catch {
            throw GatewayError(error)
        }
        for message in messages { call.send(message) }
        call.end()
        let end = Task { pipe.end(await call.status()) }
        departure.whenGone { end.cancel() }
        let first = await pipe.take()
        if case .end(let status) = first {
            guard status.code != .ok else { return .json(.ok, []) }
            let error = GatewayError(status)
            return .json(error.status(self.style), error.line(self.style))
        }
        return HTTP1Response(.ok, headers: HTTP1Response.ofJSON) { writer in
            defer { end.cancel() }
            try await withTaskCancellationHandler {
                var next = first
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
}

/// Hands the answers of a call over one by one: a client that reads slowly holds the call up.
private final class AnswerPipe: Sendable {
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
    /// As etcd's gateway passes them on: a field `Grpc-Metadata-Token`, else `Authorization`, without a scheme. Certificates do
    /// not count here.
    fileprivate convenience init?(_ headers: HTTPHeaders) {
        guard let token = headers.first(name: "grpc-metadata-token") ?? headers.first(name: "authorization") else { return nil }
        self.init(token: token, commonName: nil)
    }
}
