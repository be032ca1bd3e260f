package import Platform

/// TLS for clients and between members. Without files of its own, the controller issues the certificates.
package struct TLSSpec: Sendable, Hashable, DefaultFielded {
    /// Whether clients may come without TLS too, on the same port.
    package var allowClearText = false
    /// How long issued certificates last. They are renewed after two thirds of it.
    package var certificateLifetime: Duration = .seconds(90 * 86_400)
    /// How long the authority that issues them lasts. Another one takes over in the last fifth.
    package var authorityLifetime: Duration = .seconds(3_650 * 86_400)
    /// What members show clients; nil for issued certificates.
    package var client: CertificateFiles?
    /// What members show each other.
    package var peer: CertificateFiles?
    /// Additional subject alternative names of issued server certificates, such as those of a load balancer.
    package var dnsNames: [String] = []
    package var ipAddresses: [String] = []

    /// Both lists, sorted and without duplicates.
    package var extraNames: [String] { Set(self.dnsNames + self.ipAddresses).sorted() }

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "allowClearText", &self.allowClearText, .bool,
            "While true, clients may also connect in plaintext on the same port, without a certificate.")
        list.field(
            "certificateLifetime", &self.certificateLifetime, .duration(.seconds(10)...longest),
            "The lifetime of issued certificates. They are renewed after two thirds of it.")
        list.field(
            "authorityLifetime", &self.authorityLifetime, .duration(.seconds(60)...longest * 5),
            "The lifetime of the CA. It is rotated during the last fifth.")
        list.rule(
            "authorityLifetime", "certificateLifetime",
            message: self.authorityLifetime < self.certificateLifetime * 5
                ? "authorityLifetime must be at least 5 times certificateLifetime, \((self.certificateLifetime * 5).text)" : nil
        )
        Self.certificate("client", &self.client, "The members' server certificate, and the CAs of their clients", &list)
        Self.certificate("peer", &self.peer, "The members' peer certificate", &list)
        list.field(
            "dnsNames", &self.dnsNames, .list(of: .dnsName),
            "Additional DNS names for issued server certificates, such as a load balancer's.", isOmitted: self.dnsNames.isEmpty)
        list.field(
            "ipAddresses", &self.ipAddresses, .list(of: .ipAddress), "Additional IP addresses for issued server certificates.",
            isOmitted: self.ipAddresses.isEmpty)
        for (field, names) in [("dnsNames", self.dnsNames), ("ipAddresses", self.ipAddresses)] {
            list.rule(
                field,
                message: self.client != nil && !names.isEmpty
                    ? "applies only to issued certificates: remove it, and add the names to your own certificate" : nil)
        }
        list.warning(
            "client", message: self.client.map { $0.caFile == nil } ?? false ? "without caFile, any client is accepted" : nil)
        list.warning(
            "peer",
            message: self.peer.map { $0.caFile == nil } ?? false ? "without caFile, anyone can connect as a member" : nil)
    }

    /// A certificate is given by one of two fields: `NAME` for files, `NAMESecret` for a Secret.
    private static func certificate(_ name: String, _ value: inout CertificateFiles?, _ note: String, _ list: inout Fields) {
        var secret = value?.secret
        var files = secret == nil ? value : nil
        list.field(name, &files, .object, "\(note). If omitted, the controller issues it.")
        list.field(
            "\(name)Secret", &secret, .object,
            "On Kubernetes, instead of \(name): a Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it.")
        list.rule("\(name)Secret", name, message: files != nil && secret != nil ? "give either \(name) or \(name)Secret" : nil)
        value = secret.map { CertificateFiles(secret: $0) } ?? files
    }
}

/// A port of the members that would admit anyone on the network, because the spec's own certificates lack their `caFile`.
package enum OpenPort: Sendable {
    case client, peer

    package var field: String { self == .client ? "spec.tls.client.caFile" : "spec.tls.peer.caFile" }
    package var danger: String { self == .client ? "anyone could read and write all keys" : "anyone could connect as a member" }
    /// To follow "until".
    package var remedy: String {
        self == .client
            ? "it names the clients' CA, or spec.auth requires passwords, or spec.tls.allowClearText admits everyone"
            : "it names the CA of the peer certificates"
    }
}

extension EtcdClusterSpec {
    /// The ports that are open although the spec does not ask for that.
    package var openPorts: [OpenPort] {
        guard let tls = self.tls, self.listensOnNetwork else { return [] }
        var ports: [OpenPort] = []
        if let client = tls.client, client.caFile == nil, self.auth == nil, !tls.allowClearText { ports.append(.client) }
        if let peer = tls.peer, peer.caFile == nil { ports.append(.peer) }
        return ports
    }
}

/// A certificate of one's own; PEM files.
package struct CertificateFiles: Sendable, Hashable, Fielded {
    package var certFile: String
    package var keyFile: String
    /// The authorities whose certificates the other side may have; anybody comes in when nil.
    package var caFile: String?
    /// The Secret of the cluster's namespace whose keys the three names are; nil if they are paths.
    package private(set) var secret: SecretNameSpec?

    /// The keys of a Secret as cert-manager writes it.
    package init(secret: SecretNameSpec) {
        self.init(certFile: "tls.crt", keyFile: "tls.key", caFile: "ca.crt")
        self.secret = secret
    }

    package init(certFile: String, keyFile: String, caFile: String?) {
        self.certFile = certFile
        self.keyFile = keyFile
        self.caFile = caFile
    }

    package static var blank: CertificateFiles { CertificateFiles(certFile: "", keyFile: "", caFile: nil) }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "certFile", &self.certFile, .path,
            "The certificate, in PEM. It must be valid for server and client authentication, and for the members' addresses.",
            .required)
        list.field("keyFile", &self.keyFile, .path, "The certificate's unencrypted key, in PEM.", .required)
        list.field("caFile", &self.caFile, .path, "The CAs that may have issued the other side's certificate.")
    }
}

/// The certificates of a cluster, as they were last seen.
package struct TLSStatus: Sendable, Hashable, DefaultFielded {
    /// Whose certificates members accept, oldest first.
    package var authorities: [AuthorityStatus] = []
    /// When the first certificate ends.
    package var certificateExpiry: Timestamp?

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "authorities", &self.authorities, .list(of: .object), "The CAs that members trust, oldest first.")
        list.field("certificateExpiry", &self.certificateExpiry, .timestamp, "When the first certificate expires.")
    }
}

/// An authority that the controller made for one cluster.
package struct AuthorityStatus: Sendable, Hashable, Fielded {
    /// The first digits of the SHA-256 of its certificate, hexadecimal.
    package var id: String
    package var ends: Timestamp
    /// Since when certificates are issued by it; nil while members only learn to trust it.
    package var signsSince: Timestamp?
    /// When the last certificate ends that a client got by it; nil where none did.
    package var neededUntil: Timestamp?
    /// Whether it came with a cluster that was adopted: others issued certificates by it, also to members.
    package var isAdopted = false

    package init(id: String, ends: Timestamp, signsSince: Timestamp?, neededUntil: Timestamp? = nil) {
        self.id = id
        self.ends = ends
        self.signsSince = signsSince
        self.neededUntil = neededUntil
    }

    package static var blank: AuthorityStatus { AuthorityStatus(id: "", ends: Timestamp(nanoseconds: 0), signsSince: nil) }

    package mutating func fields(_ list: inout Fields) {
        list.field("id", &self.id, .text, "The start of its certificate's SHA-256.", .required)
        list.field("ends", &self.ends, .timestamp, "When the CA's certificate expires.", .required)
        list.field("signsSince", &self.signsSince, .timestamp, "When it started to issue certificates.")
        list.field(
            "neededUntil", &self.neededUntil, .timestamp, "When the last client certificate that it issued expires.")
        list.field("adopted", &self.isAdopted, .bool, "Whether it came with an adopted cluster.")
    }
}
