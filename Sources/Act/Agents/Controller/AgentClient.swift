internal import AsyncHTTPClient
internal import NIOCore
internal import NIOHTTP1
internal import NIOSSL
internal import Network
package import Runtimes

/// Calls one agent. A call can be waited for by a task, or by a thread that may block.
package protocol AgentCalls: Sendable {
    /// - Parameter timeout: Nil for what the kind of call usually takes.
    func ask<Value: Decodable>(
        _ request: AgentRequest, as type: Value.Type, bytes: [UInt8], timeout: Duration?
    ) async throws(RuntimeError) -> Value

    /// Waits on the calling thread, which must not be an event loop's, nor one of the cooperative pool.
    func wait<Value: Decodable>(
        _ request: AgentRequest, as type: Value.Type
    ) throws(RuntimeError) -> (value: Value, bytes: [UInt8])
}

/// Calls over HTTPS.
package struct AgentClient: AgentCalls {
    let http: HTTPClient
    /// `10.0.0.11:7302`
    let address: String
    let configuration: TLSConfiguration

    /// How long a look at a machine may take, and a change of one.
    static let lookTimeout: Duration = .seconds(2)
    static let changeTimeout: Duration = .seconds(60)

    package func ask<Value: Decodable>(
        _ request: AgentRequest, as type: Value.Type, bytes: [UInt8] = [], timeout: Duration? = nil
    ) async throws(RuntimeError) -> Value {
        let future = try self.send(request, bytes, timeout)
        do {
            return try Self.read(try await future.get(), type).value
        } catch {
            throw self.explain(error)
        }
    }

    /// Waits on the calling thread, which must not be an event loop's, nor one of the cooperative pool.
    package func wait<Value: Decodable>(
        _ request: AgentRequest, as type: Value.Type
    ) throws(RuntimeError) -> (value: Value, bytes: [UInt8]) {
        let future = try self.send(request, [], nil)
        do {
            return try Self.read(try future.wait(), type)
        } catch {
            throw self.explain(error)
        }
    }

    private func send(
        _ request: AgentRequest, _ bytes: [UInt8], _ timeout: Duration?
    ) throws(RuntimeError) -> EventLoopFuture<HTTPClient.Response> {
        let limit = timeout ?? (request.call.isReading ? Self.lookTimeout : Self.changeTimeout)
        do {
            let body = HTTPClient.Body.bytes(AgentMessage(request, bytes: bytes).encoded)
            let call = try HTTPClient.Request(
                url: HTTPClient.checked("https://\(self.address)/"), method: .POST, body: body,
                tlsConfiguration: self.configuration)
            return self.http.execute(request: call, deadline: .now() + TimeAmount(limit))
        } catch {
            throw RuntimeError(.other, "\(self.address) is not an agent's address: \(error)")
        }
    }

    private static func read<Value: Decodable>(
        _ response: HTTPClient.Response, _ type: Value.Type
    ) throws(RuntimeError) -> (value: Value, bytes: [UInt8]) {
        let body = response.body.map { Array($0.readableBytesView) } ?? []
        guard let message = AgentMessage(received: body) else {
            // The agent's server has no connection for another client, and says so in words.
            if [.tooManyRequests, .serviceUnavailable].contains(response.status) {
                let reason =
                    String(decoding: body.prefix(300), as: UTF8.self).split(separator: "\n").first
                    ?? "it has too many connections"
                throw RuntimeError(.unreachable, "the agent refuses the request: \(reason)")
            }
            throw RuntimeError(.other, "the server there is not an agent: status \(response.status.code)")
        }
        guard response.status == .ok else { throw try message.value(RuntimeError.self) }
        return (try message.value(type), message.bytes)
    }

    private func explain(_ error: any Error) -> RuntimeError {
        if let error = error as? RuntimeError { return error }
        return RuntimeError(
            .unreachable,
            "the agent at \(self.address) does not respond: \(Self.reason(error)); check that it is running and reachable")
    }

    /// Why a request between a controller and an agent got no response.
    static func reason(_ error: any Error) -> String {
        switch error as? HTTPClientError {
        case .connectTimeout?, .tlsHandshakeTimeout?, .getConnectionFromPoolTimeout?, .deadlineExceeded?:
            "the request timed out"
        case .remoteConnectionClosed?: "it closed the connection"
        case .cancelled?, .alreadyShutdown?: "the request was cancelled"
        default: ConnectionFailure.reason(error) ?? "\(error)"
        }
    }
}
