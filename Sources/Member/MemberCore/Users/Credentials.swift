package import EtcdWire
package import Platform
package import Store

/// Who asks, as the connection says it. Nil where it says nothing.
package final class Credentials: Sendable {
    /// What ``AuthenticateResponse`` gave the client, without the scheme `Bearer`.
    package let token: String?
    /// Of the client's certificate. It counts only where clients must show one.
    package let commonName: String?

    package init(token: String?, commonName: String?) {
        self.token = token.map { String($0.trimmingPrefix("Bearer ")) }
        self.commonName = commonName
    }

    /// The member itself, and peers that ask on behalf of clients whom they have checked: they may do everything. Nobody else
    /// becomes it, whatever they say.
    package static let ofMember = Credentials(token: nil, commonName: nil)
}

/// A password to be compared with a user's bcrypt hash: that takes long, so another thread does it.
package struct PasswordCheck: Sendable {
    package let caller: MemberCore.Caller
    package let request: AuthenticateRequest
    package let hash: [UInt8]
    /// Of users and roles when the hash was read.
    package let authRevision: UInt64

    package init(caller: MemberCore.Caller, request: AuthenticateRequest, hash: [UInt8], authRevision: UInt64) {
        self.caller = caller
        self.request = request
        self.hash = hash
        self.authRevision = authRevision
    }
}

/// Tokens that say themselves whose they are, such as JWT.
package protocol TokenVerifier: Sendable {
    func sign(user: String, revision: UInt64, now: Timestamp) throws(StoreError) -> String
    /// - Returns: Nil for a token that is none, is not by the cluster, or has ended.
    func read(_ token: String, now: Timestamp) -> (user: String, revision: UInt64)?
}
