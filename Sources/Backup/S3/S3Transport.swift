/// Sends HTTP requests to an S3 service. The executable supplies the implementation.
///
/// It follows no redirection, for a signature holds for one host and one path, and sends headers as they are.
package protocol S3Transport: Sendable {
    /// Waits for the whole answer; blocks for as long as that takes.
    func send(_ call: S3HTTPRequest) throws(S3TransportError) -> S3HTTPResponse
}

/// A signed HTTP request.
package struct S3HTTPRequest: Sendable {
    package var method: String
    /// Encoded already.
    package var url: String
    /// `host` among them. Names in small letters.
    package var headers: [(name: String, value: String)]
    /// Nil where there is none; an empty one has a length too.
    package var body: [UInt8]?
    /// PEM: who may vouch for the store, besides those that the system trusts.
    package var authorities: [UInt8]?
    /// A longer answer is no answer.
    package var maxBytes: Int
    /// How long it may take, counted from when a part of the request or of the response was last transferred.
    package var limit: Duration
    /// Called, on any thread, whenever the network has accepted a part of the body.
    package var onProgress: (@Sendable () -> Void)?

    package init(
        method: String, url: String, headers: [(name: String, value: String)], body: [UInt8]? = nil,
        authorities: [UInt8]? = nil, maxBytes: Int, limit: Duration
    ) {
        self.method = method
        self.url = url
        self.headers = headers
        self.body = body
        self.authorities = authorities
        self.maxBytes = maxBytes
        self.limit = limit
    }
}

/// An HTTP response of an S3 service.
package struct S3HTTPResponse: Sendable {
    package var status: Int
    /// Names in small letters.
    package var headers: [String: String]
    package var body: [UInt8]

    package init(status: Int, headers: [String: String], body: [UInt8]) {
        self.status = status
        self.headers = headers
        self.body = body
    }
}

/// No complete response arrived. The request may have been carried out.
package struct S3TransportError: Error, Hashable {
    /// `it closed the connection`
    package var reason: String
    /// Whether the server's certificate was rejected. Nothing was sent, and another attempt would end the same way.
    var isUntrusted = false

    package init(_ reason: String) { self.reason = reason }
}
