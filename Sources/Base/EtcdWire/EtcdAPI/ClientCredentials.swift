/// How a client shows who it is, and which servers it believes: PEM texts, and whom it logs in as.
///
/// Its description and its mirror leave the key and the password out, so that no log or report can hold them.
package struct ClientCredentials: Sendable, Hashable, CustomStringConvertible, CustomReflectable {
    /// The own certificate, and behind it those between it and its authority; nil when none is shown.
    package var certificate: String?
    package var key: String?
    /// The authorities that servers' certificates must be by; nil for those that the system trusts.
    package var authorities: String?
    /// Nil for nobody: etcd then goes by the certificate, if it asks for one.
    package var user: UserLogin?

    package init(certificate: String?, key: String?, authorities: String?, user: UserLogin? = nil) {
        self.certificate = certificate
        self.key = key
        self.authorities = authorities
        self.user = user
    }

    package var description: String {
        let certificate = self.certificate == nil ? "authorities alone" : "a certificate and its key"
        return self.user.map { "\(certificate), and \($0)" } ?? certificate
    }
    package var customMirror: Mirror { Mirror(self, children: []) }
}

/// A user of etcd, and the password. Description and mirror leave the password out.
package struct UserLogin: Sendable, Hashable, CustomStringConvertible, CustomReflectable {
    package var name: String
    package var password: String
    /// Whose user this is, in whichever words; empty where that is not known. A learner checks no passwords: it is shown a
    /// token that another member of the same cluster gave.
    package var cluster: String

    package init(name: String, password: String, cluster: String = "") {
        self.name = name
        self.password = password
        self.cluster = cluster
    }

    package var description: String { "the login of \(self.name)" }
    package var customMirror: Mirror { Mirror(self, children: []) }
}
