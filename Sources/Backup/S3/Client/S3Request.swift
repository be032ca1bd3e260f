/// An S3 request before it is signed.
struct S3Request: Sendable {
    var method: String
    /// The object's name in the bucket; empty for the bucket itself.
    var key: String
    var query: [(name: String, value: String)] = []
    /// Names in small letters. All are signed.
    var headers: [(name: String, value: String)] = []
    var body: [UInt8]?
    /// Those of the body, where they are known.
    var hashes: BodyHashes?
    /// What a policy must allow for it.
    var right: String
    /// The root element of the answer, where that is XML.
    var root: String?
    /// The most bytes that a good answer has.
    var maxBytes = 16 << 20
    /// How many bytes of a file a good answer has.
    var brings = 0
    /// Whether the store has much to do for it.
    var isLong = false
    /// How often it is sent before it has failed.
    var tries = 4
    /// See ``S3HTTPRequest/onProgress``.
    var onProgress: (@Sendable () -> Void)?

    /// Bytes that travel for it, in either direction.
    var carries: Int { (self.body?.count ?? 0) + self.brings }

    /// Whether it writes an object or starts an upload. Only such requests may have encryption headers.
    var createsObject: Bool {
        self.method == "PUT" && self.query.isEmpty || self.method == "POST" && self.query.first?.name == "uploads"
    }

    /// As messages name it.
    var action: String {
        switch (self.method, self.query.first?.name) {
        case ("GET", "list-type"): "LIST"
        case ("GET", "versions"): "LIST of versions"
        case ("GET", "uploads"): "LIST of uploads"
        case ("POST", "delete"): "DELETE of several objects"
        case ("POST", "uploads"): "starting an upload"
        case ("POST", "uploadId"): "completing an upload"
        case ("DELETE", "uploadId"): "aborting an upload"
        case ("PUT", "partNumber"): "PUT of a part"
        default: self.method
        }
    }
}

/// Part sizes and timeouts of the client. Tests use smaller ones.
struct S3Limits: Sendable {
    /// How long an answer may take, besides the time in which bytes travel.
    var short: Duration = .seconds(10)
    /// The same of one for which the store has much to do.
    var long: Duration = .seconds(60)
    /// Bytes of each part of a large file but the last. S3 wants at least 5 MiB, and at most 10,000 parts. An upload has three
    /// of them in memory.
    var part = 8 << 20
}
