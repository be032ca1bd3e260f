public import Platform

/// TLS for clients and between members. Without files of its own, the controller issues the certificates.
public struct TLSSpec: Sendable, Hashable {
    /// Whether clients may come without TLS too, on the same port.
    public var allowClearText = false
    /// How long issued certificates last. They are renewed after two thirds of it.
    public var certificateLifetime: Duration = .seconds(90 * 86_400)
    /// How long the authority that issues them lasts. Another one takes over in the last fifth.
    public var authorityLifetime: Duration = .seconds(3_650 * 86_400)
    /// What members show clients; nil for issued certificates.
    public var client: CertificateFiles?
    /// What members show each other.
    public var peer: CertificateFiles?
    /// Additional subject alternative names of issued server certificates, such as those of a load balancer.
    package var dnsNames: [String] = []
    package var ipAddresses: [String] = []

    /// Both lists, sorted and without duplicates.
    package var extraNames: [String] { Set(self.dnsNames + self.ipAddresses).sorted() }

    public init() {}
}

/// A certificate of one's own; PEM files.
public struct CertificateFiles: Sendable, Hashable {
    public var certFile: String
    public var keyFile: String
    /// The authorities whose certificates the other side may have; anybody comes in when nil.
    public var caFile: String?
    /// The Secret of the cluster's namespace whose keys the three names are; nil if they are paths.
    public private(set) var secret: SecretNameSpec?

    /// The keys of a Secret as cert-manager writes it.
    public init(secret: SecretNameSpec) {
        self.init(certFile: "tls.crt", keyFile: "tls.key", caFile: "ca.crt")
        self.secret = secret
    }

    public init(certFile: String, keyFile: String, caFile: String?) {
        self.certFile = certFile
        self.keyFile = keyFile
        self.caFile = caFile
    }
}

/// The certificates of a cluster, as they were last seen.
public struct TLSStatus: Sendable, Hashable {
    /// Whose certificates members accept, oldest first.
    public var authorities: [AuthorityStatus] = []
    /// When the first certificate ends.
    public var certificateExpiry: Timestamp?

    public init() {}
}

/// An authority that the controller made for one cluster.
public struct AuthorityStatus: Sendable, Hashable {
    /// The first digits of the SHA-256 of its certificate, hexadecimal.
    public var id: String
    public var ends: Timestamp
    /// Since when certificates are issued by it; nil while members only learn to trust it.
    public var signsSince: Timestamp?
    /// When the last certificate ends that a client got by it; nil where none did.
    public var neededUntil: Timestamp?
    /// Whether it came with a cluster that was adopted: others issued certificates by it, also to members.
    public var isAdopted = false

    public init(id: String, ends: Timestamp, signsSince: Timestamp?, neededUntil: Timestamp? = nil) {
        self.id = id
        self.ends = ends
        self.signsSince = signsSince
        self.neededUntil = neededUntil
    }
}
