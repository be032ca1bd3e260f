internal import Platform

/// Signs requests as AWS's signature version 4 says: nobody on the way can change what is signed, and the secret never travels.
struct Signer: Sendable {
    var credentials: Credentials
    var region: String
    var service = "s3"

    /// What a signature covers.
    struct Request: Sendable {
        var method: String
        /// Encoded already; begins with `/`.
        var path: String
        /// Encoded and sorted already; empty without one.
        var query: String = ""
        /// `host` and all that begin with `x-amz-` must be among them. Names in small letters.
        var headers: [(name: String, value: String)]
        /// SHA-256 of the body, hexadecimal.
        var bodyHash: String
    }

    /// The value of the header `authorization`.
    /// - Parameter time: As ``stamp(_:)`` writes it, and as the header `x-amz-date` has it.
    func authorization(_ request: Request, time: String) -> String {
        let headers = request.headers.sorted { $0.name < $1.name }
        let names = headers.map(\.name).joined(separator: ";")
        let canonical = [
            request.method, request.path, request.query,
            headers.map { "\($0.name):\(Self.trimmed($0.value))\n" }.joined(), names, request.bodyHash,
        ].joined(separator: "\n")
        let day = String(time.prefix(8))
        let scope = "\(day)/\(self.region)/\(self.service)/aws4_request"
        let text = ["AWS4-HMAC-SHA256", time, scope, sha256(canonical)].joined(separator: "\n")
        let key = [day, self.region, self.service, "aws4_request"].reduce(Array("AWS4\(self.credentials.secret)".utf8)) {
            authenticationCode($1, key: $0)
        }
        let signature = hexadecimal(authenticationCode(text, key: key))
        return "AWS4-HMAC-SHA256 Credential=\(self.credentials.key)/\(scope), SignedHeaders=\(names), Signature=\(signature)"
    }

    /// `20261122T230256Z`
    static func stamp(_ time: Timestamp) -> String {
        time.description.filter { $0 != "-" && $0 != ":" }
    }

    /// Without spaces at the ends, and with one where there are several.
    private static func trimmed(_ value: String) -> String {
        value.split(separator: " ").joined(separator: " ")
    }
}
