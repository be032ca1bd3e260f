/// Carries requests to an API server. `quorate` has the one over HTTPS; tests have a server in memory.
package protocol KubernetesConnection: Sendable {
    /// - Throws: ``KubernetesError`` with code `unavailable` where no answer came. A change may have been made all the same.
    func send(_ request: KubernetesRequest) async throws(KubernetesError) -> KubernetesResponse
    /// Hands over each line of an answer that goes on, as those of watches do. Returns when the server ends it.
    func stream(
        _ request: KubernetesRequest, onLine: @escaping @Sendable ([UInt8]) async -> Void
    ) async throws(KubernetesError)
}

/// One request to an API server.
package struct KubernetesRequest: Sendable, Hashable {
    /// `GET`, `POST`, `PUT`, `PATCH`, `DELETE`
    package var method: String
    /// `/api/v1/namespaces/shop/pods/orders-1`
    package var path: String
    /// Not escaped yet.
    package var query: [String: String]
    package var contentType: String
    package var body: [UInt8]
    /// Within which an answer must begin; for streams, the longest silence.
    package var timeout: Duration

    package init(
        _ method: String, _ path: String, query: [String: String] = [:], contentType: String = "application/json",
        body: [UInt8] = [], timeout: Duration = .seconds(30)
    ) {
        self.method = method
        self.path = path
        self.query = query
        self.contentType = contentType
        self.body = body
        self.timeout = timeout
    }
}

/// A response of the API server.
package struct KubernetesResponse: Sendable, Hashable {
    package var status: Int
    package var body: [UInt8]
    /// From the header `Retry-After`.
    package var retryAfter: Duration?

    package init(status: Int, body: [UInt8], retryAfter: Duration? = nil) {
        self.status = status
        self.body = body
        self.retryAfter = retryAfter
    }
}

/// What an API server refused, or why it could not be asked.
package struct KubernetesError: Error, Hashable, CustomStringConvertible {
    package enum Code: String, Sendable, Hashable {
        /// 401: the credentials are not accepted, or not any more.
        case unauthorized
        /// 403: a right is missing, or the namespace is being deleted.
        case forbidden
        /// 404: the object, or its whole kind.
        case notFound
        /// 409 `AlreadyExists`.
        case alreadyExists
        /// 409 `Conflict`: the object was changed meanwhile, or is another one.
        case conflict
        /// 410: the history is gone, list again.
        case gone
        /// 422: the object has faults that the message names.
        case invalid
        /// 429, or an eviction that a disruption budget refuses.
        case tooMany
        /// No answer, or a server that cannot answer now.
        case unavailable
        case other
    }

    package var code: Code
    /// The server's own words.
    package var message: String
    /// The `reason` of the server's `Status`, such as `NamespaceTerminating` in a cause.
    package var reason: String
    package var retryAfter: Duration?

    package init(_ code: Code, _ message: String, reason: String = "", retryAfter: Duration? = nil) {
        self.code = code
        self.message = message
        self.reason = reason
        self.retryAfter = retryAfter
    }

    package var description: String { self.message }
}
