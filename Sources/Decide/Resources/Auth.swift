/// etcd's users: authentication is enabled, and the controller comes as `root`. One of the two says with which password.
package struct AuthSpec: Sendable, Hashable, Fielded {
    /// A file of the controller's machine. A line break at its end does not count.
    package var rootPasswordFile: String?
    /// On Kubernetes.
    package var rootPasswordSecret: SecretKeySpec?
    /// Nil for etcd's simple tokens.
    package var jwt: JWTSpec?

    package init(rootPasswordFile: String? = nil, rootPasswordSecret: SecretKeySpec? = nil) {
        self.rootPasswordFile = rootPasswordFile
        self.rootPasswordSecret = rootPasswordSecret
    }

    /// Where the password is, for people.
    package var place: String {
        self.rootPasswordSecret.map { "the key \($0.key) of the Secret \($0.name)" } ?? self.rootPasswordFile ?? "spec.auth"
    }

    package static var blank: AuthSpec { AuthSpec() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "rootPasswordFile", &self.rootPasswordFile, .path,
            "A file on the controller's host with the root password. Changing the file changes the password.")
        list.field(
            "rootPasswordSecret", &self.rootPasswordSecret, .object,
            "On Kubernetes, instead of a file: a Secret in the cluster's namespace.")
        list.field("jwt", &self.jwt, .object, "On Kubernetes: members issue JSON Web Tokens instead of simple tokens.")
        list.rule(
            "rootPasswordFile", "rootPasswordSecret",
            message: (self.rootPasswordFile == nil) == (self.rootPasswordSecret == nil)
                ? "give either rootPasswordFile or, on Kubernetes, rootPasswordSecret" : nil)
    }
}

/// How members in pods sign and verify JSON Web Tokens: etcd's `--auth-token jwt`.
package struct JWTSpec: Sendable, Hashable, DefaultFielded {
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

    package mutating func fields(_ list: inout Fields) {
        // Both become part of a path in a flag with comma-separated options.
        let name = Format<String>.text { text in
            let isName = text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-._".contains($0)) }
            return isName && !text.hasPrefix("..") && text != "." ? nil : "expected only letters, digits, -, . and _"
        }
        list.field("secretName", &self.secretName, name, "A Secret in the cluster's namespace with the private key.", .required)
        list.field("secretKey", &self.secretKey, name, "The key in the Secret that holds the private key.")
        list.field("signMethod", &self.signMethod, .choice, "The algorithm that signs tokens.")
        list.field("ttl", &self.ttl, .duration(.seconds(1)...Duration.seconds(86_400 * 365)), "How long a token is valid.")
    }
}

/// A key of a Secret in the cluster's namespace.
package struct SecretKeySpec: Sendable, Hashable, Fielded {
    package var name: String
    package var key = "password"

    package init(name: String) {
        self.name = name
    }

    package static var blank: SecretKeySpec { SecretKeySpec(name: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("name", &self.name, .text, "The name of the Secret.", .required)
        list.field("key", &self.key, .text, "The key in the Secret that holds the password.")
    }
}
