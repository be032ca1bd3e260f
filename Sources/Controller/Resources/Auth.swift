/// etcd's users: authentication is enabled, and the controller comes as `root`. One of the two says with which password.
public struct AuthSpec: Sendable, Hashable {
    /// A file of the controller's machine. A line break at its end does not count.
    public var rootPasswordFile: String?
    /// On Kubernetes.
    public var rootPasswordSecret: SecretKeySpec?

    public init(rootPasswordFile: String? = nil, rootPasswordSecret: SecretKeySpec? = nil) {
        self.rootPasswordFile = rootPasswordFile
        self.rootPasswordSecret = rootPasswordSecret
    }

    /// Where the password is, for people.
    public var place: String {
        self.rootPasswordSecret.map { "the key \($0.key) of the Secret \($0.name)" } ?? self.rootPasswordFile ?? "spec.auth"
    }
}

/// A key of a Secret in the cluster's namespace.
public struct SecretKeySpec: Sendable, Hashable {
    public var name: String
    public var key = "password"

    public init(name: String) {
        self.name = name
    }
}
