internal import Platform

/// An access key, with which requests are signed.
struct Credentials: Sendable, Hashable, CustomStringConvertible {
    var key: String
    var secret: String
    /// The session token of temporary credentials.
    var token: String?
    /// Nil if they do not expire, or it is not known when.
    var expiration: Timestamp?

    /// Never contains the secret or the token.
    var description: String { self.key }

    init(key: String, secret: String, token: String? = nil) {
        self.key = key
        self.secret = secret
        self.token = token?.isEmpty == true ? nil : token
    }

    /// Reads three values, without the white space that `echo` and editors leave around them.
    /// - Parameter names: Of the key, the secret and the token.
    /// - Returns: Nil if the key or the secret is missing.
    init?(_ names: [String], in value: (String) -> String?) throws(CredentialsError) {
        // A Secret that was made from a file keeps the file's byte order mark.
        let values = names.map { trimmed(Substring((value($0) ?? "").utf8.withoutByteOrderMark)) }
        guard !values[0].isEmpty, !values[1].isEmpty else { return nil }
        // The key and the token become headers, and an HTTP client would quote an invalid header in its error.
        for index in [0, 2] where !isHeaderValue(values[index]) {
            throw CredentialsError("\(names[index]) contains a line break, or a character that is not ASCII")
        }
        self.init(key: values[0], secret: values[1], token: values[2])
    }

    init?(environment: [String: String]) throws(CredentialsError) {
        try self.init(["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"]) { environment[$0] }
    }
}

/// Why there are no credentials. The message never contains a secret or a token.
struct CredentialsError: Error, Hashable, CustomStringConvertible {
    let description: String
    /// Whether a service could not be reached, so that a later attempt may succeed.
    let isTransient: Bool

    init(_ description: String, isTransient: Bool = false) {
        self.description = description
        self.isTransient = isTransient
    }
}

func isHeaderValue(_ text: String) -> Bool { text.utf8.allSatisfy { (0x20..<0x7F).contains($0) } }
