import Network
import Platform
import Testing

@Suite("JSON Web Tokens")
struct JWTTokensTests {
    private static func disk() throws -> SimulatedDisk {
        let disk = SimulatedDisk(seed: 1)
        try disk.makeDirectory("/keys")
        for (name, text) in GoldenTokens.keys {
            let file = try disk.open("/keys/\(name)", .create)
            try file.write(Array(text.utf8), at: 0)
            try file.close()
        }
        return disk
    }

    @Test("etcd's tokens are read, and ours are the same where a signature has no chance in it", arguments: GoldenTokens.all)
    func golden(method: String, key: String, token: String) throws {
        let tokens = try JWTTokens("jwt,sign-method=\(method),priv-key=/keys/\(key)", disk: try Self.disk())
        #expect(tokens.method == method && tokens.lifetime == .seconds(300))
        let (header, claims) = try #require(tokens.content(of: token))
        #expect(String(decoding: header, as: UTF8.self) == #"{"alg":"\#(method)","typ":"JWT"}"#)
        #expect(String(decoding: claims, as: UTF8.self).hasSuffix(#","revision":4,"username":"alice"}"#))
        let own = try tokens.sign(claims: claims)
        #expect(tokens.content(of: own)?.claims == claims)
        if method.hasPrefix("HS") || method.hasPrefix("RS") { #expect(own == token) }
    }

    @Test("A token that was changed anywhere is none", arguments: GoldenTokens.all)
    func changed(method: String, key: String, token: String) throws {
        let tokens = try JWTTokens("jwt,sign-method=\(method),priv-key=/keys/\(key)", disk: try Self.disk())
        var random = SeededRandom(seed: 1)
        for _ in 0..<50 {
            var bytes = Array(token.utf8)
            // The last character of a part has bits that say nothing.
            let place = Int.random(in: 0..<bytes.count - 2, using: &random)
            guard bytes[place] != UInt8(ascii: "."), bytes[place + 1] != UInt8(ascii: ".") else { continue }
            bytes[place] = bytes[place] == UInt8(ascii: "A") ? UInt8(ascii: "B") : UInt8(ascii: "A")
            #expect(tokens.content(of: String(decoding: bytes, as: UTF8.self)) == nil, "changed at \(place)")
        }
        for text in ["", ".", "..", "...", "a.b.c", token + ".", String(token.dropLast(9)), "Bearer " + token] {
            #expect(tokens.content(of: text) == nil)
        }
    }

    @Test("With a public key alone tokens are read, and none is signed", arguments: [("RS256", "rsa"), ("ES256", "p256")])
    func publicKey(method: String, key: String) throws {
        let tokens = try JWTTokens("jwt,sign-method=\(method),pub-key=/keys/\(key)-public,ttl=1h30m", disk: try Self.disk())
        let token = try #require(GoldenTokens.all.first { $0.method == method }?.token)
        #expect(tokens.content(of: token) != nil && tokens.lifetime == .seconds(5400))
        let error = #expect(throws: CertificateError.self) { try tokens.sign(claims: []) }
        #expect(error?.message == "auth: token signing attempted with verify-only key")
    }

    @Test(
        "A setting that cannot be used says what is wrong, and nothing of a key",
        arguments: [
            ("jwt", "sign-method must be one of HS256"),
            ("jwt,sign-method=none,priv-key=/keys/rsa", "sign-method must be one of HS256"),
            ("jwt,sign-method=EdDSA,priv-key=/keys/rsa", "/keys/rsa: expected an Ed25519 key"),
            ("jwt,sign-method=RS256", "needs priv-key or pub-key"),
            ("jwt,sign-method=HS256", "needs priv-key"),
            ("jwt,sign-method=RS256,priv-key", "expected comma-separated options such as ttl=10m"),
            ("jwt,sign-method=RS256,sign-method=RS512", "sign-method is given twice"),
            ("jwt,sign-method=RS256,priv-key=/keys/rsa,ttl=soon", "ttl must be a duration"),
            ("jwt,sign-method=RS256,priv-key=/keys/none", "/keys/none"),
            ("jwt,sign-method=RS256,priv-key=/keys/p256", "/keys/p256: expected an RSA key"),
            ("jwt,sign-method=ES256,priv-key=/keys/p384", "/keys/p384: expected a key on the curve P-256"),
            ("jwt,sign-method=RS256,priv-key=/keys/secret", "/keys/secret"),
        ])
    func mistakes(setting: String, expected: String) throws {
        let disk = try Self.disk()
        let error = #expect(throws: CertificateError.self) { try JWTTokens(setting, disk: disk) }
        let message = error?.message ?? ""
        #expect(message.contains(expected), "\(message)")
        #expect(!message.contains("a shared secret") && !message.contains("BEGIN"))
    }
}
