/// `spec.bootstrap.adopt`: an etcd cluster that runs already, and that this one takes the place of, member by member.
public struct AdoptSpec: Sendable, Hashable {
    /// Client URLs of its members. The others are found by them.
    public var endpoints: [String] = []
    /// Hexadecimal. Naming it is the approval: that cluster, and no other. Nil: the controller looks, says what it found, and
    /// changes nothing.
    public var clusterID: String?
    /// What to show its members; nil where they let everybody in.
    public var client: CertificateFiles?
    /// The certificate and the key of its authority: new members get certificates by it, so that old ones accept them.
    public var authority: CertificateFiles?
    /// The file with the password of its user root; nil where it asks for no user.
    public var passwordFile: String?
    /// On Kubernetes, in place of `client`: a Secret with `tls.crt`, `tls.key` and `ca.crt`.
    public var clientSecret: SecretNameSpec?
    /// In place of `authority`: a Secret with `tls.crt` and `tls.key`.
    public var authoritySecret: SecretNameSpec?
    /// In place of `passwordFile`.
    public var passwordSecret: SecretKeySpec?
    /// Whether its processes and their data stay where they are.
    public var inPlace = false
    /// Whether one old member stays in the cluster, for clients that do not have the new endpoints yet.
    package var keepLastMember = false

    public init() {}
}

/// A Secret in the cluster's namespace whose keys have the names that Kubernetes gives them.
public struct SecretNameSpec: Sendable, Hashable {
    public var name: String

    public init(name: String) {
        self.name = name
    }
}

extension AdoptSpec {
    /// Whether new members can get certificates by the authority of the old ones.
    public var namesAuthority: Bool { self.authority != nil || self.authoritySecret != nil }
}
