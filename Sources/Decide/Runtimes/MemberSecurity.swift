package import Platform

/// How a member speaks TLS. One that has none speaks clear text.
package struct MemberSecurity: Sendable, Hashable, Codable {
    /// What clients may speak, on the member's one client port.
    package enum Clients: String, Sendable, Hashable, Codable {
        case clearText, either, tls
    }

    /// A certificate, its key, and the authorities that the other side's certificate must be by.
    package enum Files: Sendable, Hashable, Codable {
        /// Issued by the controller, in the member's own directory. `trust` names the authorities.
        case issued(trust: String)
        /// Given by the spec; absolute paths.
        case given(certificate: String, key: String, authorities: String?)

        /// Whether members with these and those files believe each other.
        package func isCompatible(with other: Files) -> Bool {
            switch (self, other) {
            case (.issued, .issued): true
            case (.given(_, _, let mine), .given(_, _, let theirs)): mine == theirs
            default: false
            }
        }

        /// False if the other side needs no certificate as a client, and one from the system's CAs as a server.
        package var namesAuthorities: Bool {
            if case .given(_, _, nil) = self { false } else { true }
        }

        /// The path of the file with the CAs.
        func authorities(in directory: MemberDirectory) -> String? {
            switch self {
            case .issued(let trust): directory.authorities(trust)
            case .given(_, _, let path): path
            }
        }
    }

    package var clients: Clients
    /// Whether other members reach it over TLS. It can reach those that speak TLS in any case.
    package var servesPeers: Bool
    package var clientFiles: Files
    package var peerFiles: Files
    /// True while members may show certificates that somebody else issued by the same authority, under any name. Else nil.
    package var takesAnyPeerName: Bool?
    /// While the cluster changes to peer certificates of another CA: the files whose CAs it trusts too. Otherwise nil.
    package var otherPeerFiles: [Files]?

    /// The files whose CAs it trusts for peers, its own first.
    package var trustedPeerFiles: [Files] { [self.peerFiles] + (self.otherPeerFiles ?? []) }

    package func trustsPeer(with files: Files) -> Bool { self.trustedPeerFiles.contains { $0.isCompatible(with: files) } }

    package init(clients: Clients, servesPeers: Bool, clientFiles: Files, peerFiles: Files) {
        self.clients = clients
        self.servesPeers = servesPeers
        self.clientFiles = clientFiles
        self.peerFiles = peerFiles
    }

    /// The common name of every certificate that the controller issues for members to show each other. Nobody else's has it, so
    /// that no client can pass for a member.
    package static let peerName = "etcd-peer"
}

/// Certificates that the controller issued to a member; PEM texts.
package struct MemberCertificates: Sendable, Codable {
    /// The certificate and key that it shows clients, and those that it shows members; empty where it keeps those that it has.
    package var server: String
    package var peer: String
    package var authorities: String
    package var mark: Mark

    /// What is remembered of them.
    package struct Mark: Sendable, Hashable, Codable {
        /// The authority that they are by.
        package var authority: String
        /// All authorities that come with them; see ``MemberSecurity/Files/issued(trust:)``.
        package var trust: String
        /// Seconds since 1970.
        private var endsAt: Int64
        /// The names from `spec.tls` in the server certificate, sorted. Nil if unknown, as when the CA's key is lost.
        package var extraNames: [String]?

        package var ends: Timestamp { Timestamp(seconds: self.endsAt) }

        package init(authority: String, trust: String, ends: Timestamp) {
            self.authority = authority
            self.trust = trust
            self.endsAt = ends.seconds
        }
    }

    package init(server: String, peer: String, authorities: String, mark: Mark) {
        self.server = server
        self.peer = peer
        self.authorities = authorities
        self.mark = mark
    }
}

extension MemberSecurity {
    /// etcd's flags. All of them are in 3.4 and 3.5 alike.
    func flags(in directory: MemberDirectory) -> [(name: String, value: String)] {
        let clientCAs = self.clientFiles.authorities(in: directory)
        let peerCAs = self.otherPeerFiles == nil ? self.peerFiles.authorities(in: directory) : directory.peerAuthorities
        let server = self.clients == .clearText ? [] : Self.flags(self.clientFiles, directory.serverCertificate, clientCAs, "")
        let peer = Self.flags(self.peerFiles, directory.peerCertificate, peerCAs, "peer-")
        guard case .issued = self.peerFiles, self.takesAnyPeerName != true, self.otherPeerFiles == nil else {
            return server + peer
        }
        return server + peer + [("peer-cert-allowed-cn", Self.peerName)]
    }

    private static func flags(
        _ files: Files, _ issued: String, _ authorities: String?, _ prefix: String
    ) -> [(name: String, value: String)] {
        let (certificate, key) =
            switch files {
            case .issued: (issued, issued)
            case .given(let certificate, let key, _): (certificate, key)
            }
        var flags = [(prefix + "cert-file", certificate), (prefix + "key-file", key)]
        if let authorities {
            flags += [(prefix + "trusted-ca-file", authorities), (prefix + "client-cert-auth", "true")]
        }
        return flags
    }
}
