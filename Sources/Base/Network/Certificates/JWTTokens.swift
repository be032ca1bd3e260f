package import Platform

/// Tokens that say themselves whose they are: JSON Web Tokens (RFC 7519), as etcd signs them with `--auth-token jwt,…`.
/// Members need not remember them.
package struct JWTTokens: Sendable {
    /// `RS256` and so on: what a token's header must say.
    package let method: String
    /// How long a token is good.
    package let lifetime: Duration
    private let key: TokenKey

    /// - Parameter setting: `jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=10m`. With `HS…` the private key is the
    ///   file's bytes. With a public key alone, tokens are read and none are signed.
    /// - Throws: ``CertificateError`` which names the option or the file that cannot be used.
    package init(_ setting: String, disk: any Disk) throws(CertificateError) {
        let options = try Self.options(of: setting)
        guard let method = options["sign-method"].flatMap(TokenMethod.init) else {
            let all = TokenMethod.allCases.map(\.rawValue).joined(separator: ", ")
            throw CertificateError("--auth-token jwt: sign-method must be one of \(all)")
        }
        self.method = method.rawValue
        let ttl = options["ttl", default: ""]
        guard let lifetime = goDuration(ttl.isEmpty ? "5m" : ttl) else {
            throw CertificateError("--auth-token jwt: ttl must be a duration such as 10m")
        }
        self.lifetime = lifetime
        func file(_ option: String) throws(CertificateError) -> TokenKey.File? {
            guard let path = options[option], !path.isEmpty else { return nil }
            return TokenKey.File(path: path, bytes: try TLSFiles.read(path, disk))
        }
        self.key = try TokenKey.read(method, private: try file("priv-key"), public: try file("pub-key"))
    }

    /// A token with these claims, which are JSON.
    ///
    /// - Throws: ``CertificateError`` where there is only a public key.
    package func sign(claims: [UInt8]) throws(CertificateError) -> String {
        // As etcd says it.
        guard let sign = self.key.sign else { throw CertificateError("auth: token signing attempted with verify-only key") }
        let header = Array(#"{"alg":"\#(self.method)","typ":"JWT"}"#.utf8)
        let text = Self.encode(header) + "." + Self.encode(claims)
        guard let signature = sign(Array(text.utf8)) else {
            throw CertificateError("the private key of --auth-token cannot sign with \(self.method)")
        }
        return text + "." + Self.encode(signature)
    }

    /// The header and the claims of a token, both JSON; nil where it is none, or is not signed with the key by ``method``.
    /// Whether they hold is for the caller to say.
    package func content(of token: String) -> (header: [UInt8], claims: [UInt8])? {
        let parts = token.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard parts.count == 3, let header = Self.decode(parts[0]), let claims = Self.decode(parts[1]),
            let signature = Self.decode(parts[2]),
            self.key.verify(signature, Array(token.utf8.prefix(parts[0].count + 1 + parts[1].count)))
        else { return nil }
        return (header, claims)
    }

    /// What stands behind `jwt`, by name.
    private static func options(of setting: String) throws(CertificateError) -> [String: String] {
        let parts = setting.split(separator: ",", omittingEmptySubsequences: false)
        guard parts.first == "jwt" else { throw CertificateError("--auth-token: expected jwt and its options") }
        var options: [String: String] = [:]
        for part in parts.dropFirst() {
            let pair = part.split(separator: "=", omittingEmptySubsequences: false)
            guard pair.count == 2 else {
                throw CertificateError("--auth-token jwt: expected comma-separated options such as ttl=10m")
            }
            guard options.updateValue(String(pair[1]), forKey: String(pair[0])) == nil else {
                throw CertificateError("--auth-token jwt: \(pair[0]) is given twice")
            }
        }
        return options
    }

    /// Base 64 for URLs, without padding (RFC 4648, section 5).
    private static func encode(_ bytes: [UInt8]) -> String {
        String(decoding: Base64.encode(bytes).utf8.filter { $0 != UInt8(ascii: "=") }.map(self.safe), as: UTF8.self)
    }

    private static func decode(_ text: Substring.UTF8View) -> [UInt8]? {
        guard !text.contains(where: { "+/=".utf8.contains($0) }) else { return nil }
        return Base64.decode(
            text.map { character in
                switch character {
                case UInt8(ascii: "-"): UInt8(ascii: "+")
                case UInt8(ascii: "_"): UInt8(ascii: "/")
                default: character
                }
            })
    }

    private static func safe(_ character: UInt8) -> UInt8 {
        switch character {
        case UInt8(ascii: "+"): UInt8(ascii: "-")
        case UInt8(ascii: "/"): UInt8(ascii: "_")
        default: character
        }
    }
}
