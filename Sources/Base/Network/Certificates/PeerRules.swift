internal import Platform
internal import SwiftASN1
internal import X509

/// Which certificates are accepted of the other side of a connection: the one place where that is decided, for members, their
/// clients and the controller alike.
///
/// Checked are the chain to a trusted authority, dates and name constraints (RFC 5280), the use, the names, and the
/// revocation list. Source of what is checked when: etcd's `client/pkg/transport`.
struct PeerRules: Sendable {
    enum Use: Sendable, Hashable {
        /// The other side serves, and was called by this name or address.
        case server(host: String)
        case client
    }

    /// Nil for the authorities that the system trusts.
    var authorities: [Certificate]?
    var use: Use
    /// Common names, of which the certificate must have one. Empty for any.
    var allowedNames: [String] = []
    /// Hosts, for one of which the certificate must be. Empty for any.
    var allowedHosts: [String] = []
    /// Where a peer comes from: its certificate, if it names hosts, must name one that is there.
    var address: String?
    var revoked: RevocationList?

    /// - Parameter chain: The certificates that the other side showed, its own first.
    /// - Returns: Why it is refused; nil when it is accepted.
    func refusal(of chain: [Certificate]) async -> CertificateError? {
        guard let leaf = chain.first else { return CertificateError("no certificate was presented") }
        // Each is a way to try.
        guard chain.count <= 16 else { return CertificateError("\(chain.count) certificates were presented; the limit is 16") }
        let facts = CertificateFacts(leaf)
        let who = "the certificate of \"\(facts.name)\""
        if let revoked, chain.contains(where: revoked.holds) { return CertificateError("\(who) is revoked") }
        let roots = self.authorities.map { CertificateStore($0) } ?? CertificateStore.systemTrustRoots
        var verifier = Verifier(rootCertificates: roots) { PeerPolicy(rules: self) }
        switch await verifier.validate(leaf: leaf, intermediates: CertificateStore(chain.dropFirst())) {
        case .validCertificate:
            guard let address, !(await Self.names(leaf).hold(address)) else { return nil }
            return CertificateError(
                "\(who) is not for \(address), where the connection comes from; it is for \(Self.names(leaf))")
        case .couldNotValidate(let failures):
            guard let failure = failures.first else {
                return CertificateError("\(who) was issued by \"\(facts.issuer)\", which is not among the trusted CAs")
            }
            return CertificateError("\(who) \(failure.policyFailureReason)")
        }
    }

    /// The same for a connection that goes on with a session of before, in which no certificate is shown again: it may have
    /// ended since. What else there is to check stands in files, and with changed files no session is resumed.
    static func refusal(ofResumed certificate: Certificate, now: Timestamp = SystemClock().now()) -> CertificateError? {
        let facts = CertificateFacts(certificate)
        return facts.ends < now ? CertificateError("the certificate of \"\(facts.name)\" expired at \(facts.ends)") : nil
    }

    fileprivate static func names(_ leaf: Certificate) -> HostNames {
        HostNames((try? leaf.extensions.subjectAlternativeNames).map(Array.init) ?? [])
    }
}

/// What a chain that leads to a trusted authority must still fulfil.
private struct PeerPolicy: VerifierPolicy {
    let rules: PeerRules
    private let standard = RFC5280Policy()

    init(rules: PeerRules) { self.rules = rules }

    var verifyingCriticalExtensions: [ASN1ObjectIdentifier] {
        self.standard.verifyingCriticalExtensions + [
            .X509ExtensionID.subjectAlternativeName, .X509ExtensionID.extendedKeyUsage,
        ]
    }

    mutating func chainMeetsPolicyRequirements(chain: UnverifiedCertificateChain) -> PolicyEvaluationResult {
        if let reason = self.lifetime(chain) ?? self.use(chain.leaf) ?? self.names(chain) {
            return .failsToMeetPolicy(reason: reason)
        }
        return self.standard.chainMeetsPolicyRequirements(chain: chain)
    }

    /// Says when a certificate ended, which the standard policy does not.
    private func lifetime(_ chain: UnverifiedCertificateChain) -> String? {
        let now = SystemClock().now()
        for (number, certificate) in chain.enumerated() {
            let facts = CertificateFacts(certificate)
            let whose = number == 0 ? "" : "was issued by \"\(facts.name)\", whose own certificate "
            if facts.ends < now { return "\(whose)expired at \(facts.ends)" }
            if facts.begins > now { return "\(whose)is not valid before \(facts.begins): check the clocks" }
        }
        return nil
    }

    private func use(_ leaf: Certificate) -> String? {
        // Without the extension it may be used for anything.
        guard let uses = try? leaf.extensions.extendedKeyUsage, !uses.contains(.any) else { return nil }
        switch self.rules.use {
        case .server: return uses.contains(.serverAuth) ? nil : "is not for servers (extended key usage serverAuth)"
        case .client: return uses.contains(.clientAuth) ? nil : "is not for clients (extended key usage clientAuth)"
        }
    }

    private func names(_ chain: UnverifiedCertificateChain) -> String? {
        let name = CertificateFacts(chain.leaf).name
        if !self.rules.allowedNames.isEmpty, !self.rules.allowedNames.contains(name) {
            return "is refused: the common names allowed here are \(self.rules.allowedNames.joined(separator: ", "))"
        }
        let hosts = self.rules.allowedHosts
        if !hosts.isEmpty, !hosts.contains(where: { Self.isFor($0, chain) }) {
            return "is for \(PeerRules.names(chain.leaf)); allowed here are \(hosts.joined(separator: ", "))"
        }
        if case .server(let host) = self.rules.use, !Self.isFor(host, chain) {
            return "is not for \"\(host)\"; it is for \(PeerRules.names(chain.leaf))"
        }
        return nil
    }

    private static func isFor(_ host: String, _ chain: UnverifiedCertificateChain) -> Bool {
        let names = PeerRules.names(chain.leaf)
        if let address = IPAddressBytes(host) { return names.addresses.contains(address) }
        // The policy would take a certificate without any by its common name, as nobody does any more.
        guard !names.names.isEmpty else { return false }
        var policy = ServerIdentityPolicy(serverHostname: host, serverIP: nil)
        guard case .meetsPolicy = policy.chainMeetsPolicyRequirements(chain: chain) else { return false }
        return true
    }
}
