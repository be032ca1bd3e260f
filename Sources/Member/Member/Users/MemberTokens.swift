internal import MemberCore
internal import Network
package import Platform
package import Store

/// What `--auth-token` asks for besides simple tokens, which are the core's own.
enum MemberTokens {
    /// - Returns: Nil for simple tokens.
    /// - Throws: ``CertificateError`` which names the option or the file that cannot be used.
    static func verifier(
        _ configuration: MemberConfiguration, _ disk: any Disk
    ) throws(CertificateError) -> (any TokenVerifier)? {
        switch configuration.authToken.prefix(while: { $0 != "," }) {
        case "simple": nil
        case "": NoTokens()
        default: try JWTTokens(configuration.authToken, disk: disk)
        }
    }
}

extension JWTTokens: TokenVerifier {
    package func sign(user: String, revision: UInt64, now: Timestamp) throws(StoreError) -> String {
        let claims = TokenClaims(user: user, revision: revision)
        do throws(CertificateError) {
            return try self.sign(claims: claims.json(until: now + self.lifetime))
        } catch {
            throw StoreError(code: 2, message: error.message)
        }
    }

    package func read(_ token: String, now: Timestamp) -> (user: String, revision: UInt64)? {
        guard let (header, claims) = self.content(of: token) else { return nil }
        return TokenClaims(header: header, claims: claims, method: self.method, now: now).map { ($0.user, $0.revision) }
    }
}

/// With an empty setting nobody can log in by password.
private struct NoTokens: TokenVerifier {
    func sign(user: String, revision: UInt64, now: Timestamp) throws(StoreError) -> String { throw .authFailed }
    func read(_ token: String, now: Timestamp) -> (user: String, revision: UInt64)? { nil }
}
