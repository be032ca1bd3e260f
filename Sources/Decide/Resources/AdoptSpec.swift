internal import Platform

/// `spec.bootstrap.adopt`: an etcd cluster that runs already, and that this one takes the place of, member by member.
package struct AdoptSpec: Sendable, Hashable, DefaultFielded {
    /// Client URLs of its members. The others are found by them.
    package var endpoints: [String] = []
    /// Hexadecimal. Naming it is the approval: that cluster, and no other. Nil: the controller looks, says what it found, and
    /// changes nothing.
    package var clusterID: String?
    /// What to show its members; nil where they let everybody in.
    package var client: CertificateFiles?
    /// The certificate and the key of its authority: new members get certificates by it, so that old ones accept them.
    package var authority: CertificateFiles?
    /// The file with the password of its user root; nil where it asks for no user.
    package var passwordFile: String?
    /// On Kubernetes, in place of `client`: a Secret with `tls.crt`, `tls.key` and `ca.crt`.
    package var clientSecret: SecretNameSpec?
    /// In place of `authority`: a Secret with `tls.crt` and `tls.key`.
    package var authoritySecret: SecretNameSpec?
    /// In place of `passwordFile`.
    package var passwordSecret: SecretKeySpec?
    /// Whether its processes and their data stay where they are.
    package var inPlace = false
    /// Whether one old member stays in the cluster, for clients that do not have the new endpoints yet.
    package var keepLastMember = false

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "endpoints", &self.endpoints, .list(of: .endpoint),
            "Client URLs of the running cluster. One is enough to find the other members.", .required)
        list.field(
            "clusterID", &self.clusterID, .clusterID,
            "The ID of the running cluster, in hexadecimal. Setting it approves the adoption; until then the "
                + "cluster is only inspected.")
        list.field("client", &self.client, .object, "The client certificate for its members, if they require one.")
        list.field(
            "authority", &self.authority, .object,
            "The certificate and key of its CA, which issues the new members' certificates.")
        list.rule(
            "authority", message: self.authority?.caFile != nil ? "is the CA itself: remove its caFile" : nil)
        list.field("passwordFile", &self.passwordFile, .path, "A file with its root password.")
        self.secrets(&list)
        list.field(
            "inPlace", &self.inPlace, .bool,
            "Keep the existing processes and their data in place, instead of replacing the members.")
        list.field(
            "keepLastMember", &self.keepLastMember, .bool,
            "Keep the old member at the first endpoint while clients move. Set it to false to finish the adoption.",
            isOmitted: !self.keepLastMember)
        list.rule("endpoints", message: self.endpoints.isEmpty ? "give at least one client URL of the running cluster" : nil)
    }

    private mutating func secrets(_ list: inout Fields) {
        list.field(
            "clientSecret", &self.clientSecret, .object,
            "On Kubernetes, instead of client: a Secret with tls.crt, tls.key and ca.crt.")
        list.field(
            "authoritySecret", &self.authoritySecret, .object,
            "On Kubernetes, instead of authority: a Secret with tls.crt and tls.key.")
        list.field(
            "passwordSecret", &self.passwordSecret, .object,
            "On Kubernetes, instead of passwordFile: a Secret with the password.")
        let pairs = [
            ("client", self.client != nil, "clientSecret", self.clientSecret != nil),
            ("authority", self.authority != nil, "authoritySecret", self.authoritySecret != nil),
            ("passwordFile", self.passwordFile != nil, "passwordSecret", self.passwordSecret != nil),
        ]
        for (file, hasFile, secret, hasSecret) in pairs {
            list.rule(
                secret, file,
                message: hasFile && hasSecret ? "give either \(file) or, on Kubernetes, \(secret)" : nil)
        }
    }
}

/// A Secret in the cluster's namespace whose keys have the names that Kubernetes gives them.
package struct SecretNameSpec: Sendable, Hashable, Fielded {
    package var name: String

    package init(name: String) {
        self.name = name
    }

    package static var blank: SecretNameSpec { SecretNameSpec(name: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("name", &self.name, .objectName, "The name of a Secret in the cluster's namespace.", .required)
    }
}

extension AdoptSpec {
    /// Whether new members can get certificates by the authority of the old ones.
    package var namesAuthority: Bool { self.authority != nil || self.authoritySecret != nil }
}

extension Format where Value == String {
    /// The client URL of a member: a scheme, a host and a port, and nothing more.
    static var endpoint: Format { .endpoint(allowsSocket: false) }

    /// - Parameter allowsSocket: Whether it may also be the URL of a Unix domain socket, with an absolute path.
    static func endpoint(allowsSocket: Bool) -> Format {
        let pattern = "^https?://[^/?#@ ]+:[0-9]{1,5}$" + (allowsSocket ? "|^unixs?:///." : "")
        return .text(schema: ["pattern": Node(stringLiteral: pattern)]) { text in
            if allowsSocket, ["unix:///", "unixs:///"].contains(where: { text.hasPrefix($0) && text != $0 }) { return nil }
            let complaint = "must be a client URL with a port, such as https://10.0.0.5:2379"
            guard let url = URLParts(text), url.scheme == "http" || url.scheme == "https", url.isHostAndPortOnly else {
                return complaint
            }
            // The pattern allows five digits.
            return url.port != nil && text.suffix(6).contains(":") ? nil : complaint
        }
    }

    /// What etcd prints as a cluster's id.
    static var clusterID: Format {
        .text(schema: ["pattern": "^[0-9a-f]{1,16}$"]) { text in
            let isNumber =
                (1...16).contains(text.utf8.count)
                && text.utf8.allSatisfy {
                    (0x30...0x39).contains($0) || (0x61...0x66).contains($0)
                }
            return isNumber && UInt64(text, radix: 16) ?? 0 != 0
                ? nil : "must be a cluster ID as etcd prints it: 1 to 16 hexadecimal digits in lower case"
        }
    }
}
