internal import NIOCore
package import NIOHTTP1

/// A request that is not gRPC, on the port that gRPC is served on: over HTTP/1, or over HTTP/2 and told as HTTP/1 would.
package struct HTTP1Request: Sendable {
    package var method: HTTPMethod
    /// Path and query as they came: `/health?exclude=NOSPACE`.
    package var target: String
    package var headers: HTTPHeaders
    /// Nil when it was larger than ``HTTPServerConfiguration/Limits/maxHTTP1Body``.
    package var body: [UInt8]?
    /// As ``CallContext/peer``.
    package var peer: String
    /// Of the client, while it has not the whole answer.
    package let departure = ClientDisconnect()
    /// Whether it came over TLS.
    package var isSecure = false
    /// Set in place of ``body`` where ``HTTPServerConfiguration/streamsBody`` says so and the body's length is not known.
    package var bodyStream: RequestBodyStream?
    /// Whether it opens a WebSocket, whose messages are the lines of ``bodyStream``. A response with status 101 and a streaming
    /// body accepts that.
    package var opensWebSocket = false
    /// As ``CallContext/commonName``.
    package var commonName: String?

    package var path: Substring {
        self.target.prefix { $0 != "?" }
    }
}

/// The answer to a request that is not gRPC.
package struct HTTP1Response: Sendable {
    package enum Body: Sendable {
        /// `content-length` is added.
        case whole([UInt8])
        /// What a function writes until it returns, in chunks. Its task is cancelled when the client goes or the server shuts
        /// down. When it throws, the connection is closed, by which the client sees that something is missing.
        case stream(@Sendable (HTTP1Writer) async throws -> Void)
    }

    package var status: HTTPResponseStatus
    package var headers: HTTPHeaders
    package var body: Body

    package init(_ status: HTTPResponseStatus, headers: HTTPHeaders = [:], body: [UInt8] = []) {
        self.status = status
        self.headers = headers
        self.body = .whole(body)
    }

    package init(_ status: HTTPResponseStatus, _ contentType: String, _ text: String) {
        self.init(status, headers: ["content-type": contentType], body: Array(text.utf8))
    }

    package init(
        _ status: HTTPResponseStatus, headers: HTTPHeaders = [:], stream: @escaping @Sendable (HTTP1Writer) async throws -> Void
    ) {
        self.status = status
        self.headers = headers
        self.body = .stream(stream)
    }
}

/// Writes the body of an answer, part by part. Of use until the function that it was given to returns.
package struct HTTP1Writer: Sendable {
    /// Resumed when there is room for the next part, or with an error when there never will be.
    typealias Continuation = CheckedContinuation<Void, any Error>

    /// Hands a part to the connection, from any thread.
    let send: @Sendable (_ bytes: [UInt8], _ hasRoom: Continuation) -> Void

    /// Sends a part, and returns when there is room for the next: a client that does not read is waited for.
    ///
    /// - Throws: `CancellationError` when the client is gone, or when the server shuts down and the client does not read.
    package func write(_ bytes: [UInt8]) async throws {
        try await withCheckedThrowingContinuation { self.send(bytes, $0) }
    }
}

/// Answers requests that are not gRPC. Runs on the event loop of the connection: `respond` may be called at once, or later from
/// any thread; once.
package typealias HTTP1Handler =
    @Sendable (
        _ request: HTTP1Request, _ respond: @escaping @Sendable (HTTP1Response) -> Void
    ) -> Void
