/// etcd's users: authentication is enabled, and the controller comes as `root`. One of the two says with which password.
public struct AuthSpec: Sendable, Hashable {
    /// A file of the controller's machine. A line break at its end does not count.
    public var rootPasswordFile: String?
    /// On Kubernetes.
    public var rootPasswordSecret: SecretKeySpec?
    /// Nil for etcd's simple tokens.
    package var jwt: JWTSpec?

    public init(rootPasswordFile: String? = nil, rootPasswordSecret: SecretKeySpec? = nil) {
        self.rootPasswordFile = rootPasswordFile
        self.rootPasswordSecret = rootPasswordSecret
    }

    /// Where the password is, for people.
    public var place: String {
        self.rootPasswordSecret.map { "the key \($0.key) of the Secret \($0.name)" } ?? self.rootPasswordFile ?? "spec.auth"
    }
}

/// How members in pods sign and verify JSON Web Tokens: etcd's `--auth-token jwt`.
package struct JWTSpec: Sendable, Hashable {
    package enum SignMethod: String, Sendable, Hashable, CaseIterable {
        case rs256 = "RS256"
        case rs384 = "RS384"
        case rs512 = "RS512"
        case ps256 = "PS256"
        case ps384 = "PS384"
        case ps512 = "PS512"
        case es256 = "ES256"
        case es384 = "ES384"
        case es512 = "ES512"
        case hs256 = "HS256"
        case hs384 = "HS384"
        case hs512 = "HS512"
        case edDSA = "EdDSA"
    }

    /// The Secret in the cluster's namespace that has the private key, and its key there.
    package var secretName = ""
    package var secretKey = "jwt-token.pem"
    package var signMethod = SignMethod.rs256
    /// How long a token is valid.
    package var ttl = Duration.seconds(300)

    package init() {}
}

/// A key of a Secret in the cluster's namespace.
public struct SecretKeySpec: Sendable, Hashable {
    public var name: String
    public var key = "password"

    public init(name: String) {
        self.name = name
    }
}
