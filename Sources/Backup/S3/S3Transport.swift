/// Sends HTTP requests to an S3 service. The executable supplies the implementation.
///
/// It follows no redirection, for a signature holds for one host and one path, and sends headers as they are.
public protocol S3Transport: Sendable {
    /// Waits for the whole answer; blocks for as long as that takes.
    func send(_ call: S3HTTPRequest) throws(S3TransportError) -> S3HTTPResponse
}

/// A signed HTTP request.
public struct S3HTTPRequest: Sendable {
    public var method: String
    /// Encoded already.
    public var url: String
    /// `host` among them. Names in small letters.
    public var headers: [(name: String, value: String)]
    /// Nil where there is none; an empty one has a length too.
    public var body: [UInt8]?
    /// PEM: who may vouch for the store, besides those that the system trusts.
    public var authorities: [UInt8]?
    /// A longer answer is no answer.
    public var maxBytes: Int
    /// How long it may take, counted from when a part of the request or of the response was last transferred.
    public var limit: Duration
    /// Called, on any thread, whenever the network has accepted a part of the body.
    package var onProgress: (@Sendable () -> Void)?

    public init(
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
public struct S3HTTPResponse: Sendable {
    public var status: Int
    /// Names in small letters.
    public var headers: [String: String]
    public var body: [UInt8]

    public init(status: Int, headers: [String: String], body: [UInt8]) {
        self.status = status
        self.headers = headers
        self.body = body
    }
}

/// No complete response arrived. The request may have been carried out.
public struct S3TransportError: Error, Hashable {
    /// `it closed the connection`
    public var reason: String
    /// Whether the server's certificate was rejected. Nothing was sent, and another attempt would end the same way.
    package var isUntrusted = false

    public init(_ reason: String) { self.reason = reason }
}
