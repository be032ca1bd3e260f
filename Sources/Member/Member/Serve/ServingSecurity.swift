internal import HTTPServer
internal import MemberCore
internal import NIOSSL
internal import Network
internal import Platform

/// The TLS of a member, made of its settings: towards clients, towards peers that call, and towards those that it calls.
///
/// Source of what is checked when: etcd's `server/embed` and `client/pkg/transport`.
struct ServingSecurity: Sendable {
    /// Nil without a certificate; then there is no URL that needs it.
    var clients: ServerSecurity?
    var peers: ServerSecurity?
    var dialer: PeerDialer
    /// Nil for simple tokens.
    var tokens: (any TokenVerifier)?

    /// - Throws: ``MemberError`` which names the file that cannot be used.
    init(
        _ configuration: MemberConfiguration, _ disk: any Disk, _ clock: any WallClock,
        _ log: @escaping @Sendable (String) -> Void
    ) throws(MemberError) {
        let automatic = AutomaticCertificates(configuration, disk, clock)
        do throws(CertificateError) {
            let urls = configuration.listenClientURLs + configuration.listenClientHTTPURLs
            let clients = try automatic.complete(configuration.clientSecurity, "client", urls)
            let peers = try automatic.complete(configuration.peerSecurity, "peer", configuration.listenPeerURLs)
            // Proxies offer both, and pass gRPC on over what is agreed: as with etcd that is h2. Between peers there is none.
            self.clients = try Self.server(clients, configuration, ["h2", "http/1.1"], comparesAddress: false, disk, log)
            self.peers = try Self.server(
                peers, configuration, ["http/1.1"], comparesAddress: !peers.skipsHostCheck, disk
            ) {
                log("for the peer URLs: \($0)")
            }
            let files = TLSFiles(
                certificate: peers.clientCertificateFile ?? peers.certificateFile, key: peers.clientKeyFile ?? peers.keyFile,
                authorities: peers.trustedAuthoritiesFile, revoked: peers.revokedFile)
            let security = try ClientSecurity(
                files: files, disk: disk, allowedNames: peers.allowedNames, allowedHosts: peers.allowedHosts,
                verifies: !peers.isAutomatic, log: log)
            self.dialer = PeerDialer(security: security, refusals: RefusalLog(log))
            self.tokens = try MemberTokens.verifier(configuration, disk)
        } catch {
            throw MemberError(.configuration, error.message)
        }
    }

    private static func server(
        _ security: MemberConfiguration.Security, _ configuration: MemberConfiguration, _ protocols: [String],
        comparesAddress: Bool, _ disk: any Disk, _ log: @escaping @Sendable (String) -> Void
    ) throws(CertificateError) -> ServerSecurity? {
        guard !security.isEmpty else { return nil }
        let files = TLSFiles(
            certificate: security.certificateFile, key: security.keyFile, authorities: security.trustedAuthoritiesFile,
            revoked: security.revokedFile)
        // Authorities alone already ask for a certificate.
        let isAsked = security.requiresCertificate || security.trustedAuthoritiesFile != nil
        var rules = ServerSecurity.Rules(files: files, requiresCertificate: isAsked)
        rules.allowedNames = security.allowedNames
        rules.allowedHosts = security.allowedHosts
        rules.comparesAddress = comparesAddress
        rules.cipherSuites = configuration.cipherSuites
        rules.protocols = protocols
        // As in etcd, a peer or client that does not return the `close_notify` must not delay the member's exit.
        rules.closeTimeoutSeconds = 0
        rules.minimumVersion = TLSVersion(configuration.minimumTLSVersion)
        rules.maximumVersion = configuration.maximumTLSVersion.map(TLSVersion.init)
        return try ServerSecurity(rules, disk: disk, log: log)
    }
}

extension TLSVersion {
    fileprivate init(_ version: MemberConfiguration.TLSVersion) {
        switch version {
        case .tls12: self = .tlsv12
        case .tls13: self = .tlsv13
        }
    }
}

/// Certificates that a member makes for itself, where etcd keeps its own: they keep listeners out, and do not say who it is.
private struct AutomaticCertificates {
    let configuration: MemberConfiguration
    let disk: any Disk
    let now: Timestamp

    init(_ configuration: MemberConfiguration, _ disk: any Disk, _ clock: any WallClock) {
        self.configuration = configuration
        self.disk = disk
        self.now = clock.now()
    }

    /// The same settings, with a certificate where they ask for one and name none. As with etcd nothing is then left of the
    /// others: nobody is checked.
    func complete(
        _ security: MemberConfiguration.Security, _ kind: String, _ urls: [String]
    ) throws(CertificateError) -> MemberConfiguration.Security {
        guard security.isAutomatic, security.isEmpty else {
            var security = security
            security.isAutomatic = false
            return security
        }
        let directory = "\(self.configuration.dataDirectory)/fixtures/\(kind)"
        var own = MemberConfiguration.Security()
        own.certificateFile = "\(directory)/cert.pem"
        own.keyFile = "\(directory)/key.pem"
        own.isAutomatic = true
        do throws(DiskError) {
            if try self.isGood("\(directory)/cert.pem"), try self.disk.stat("\(directory)/key.pem") != nil { return own }
        } catch {
            throw CertificateError(error.description)
        }
        let (certificate, key) = try self.make(urls)
        do throws(DiskError) {
            try self.disk.makeDirectory(directory)
            try self.write(key, "\(directory)/key.pem")
            try self.write(certificate, "\(directory)/cert.pem")
            try self.disk.syncDirectory(directory)
        } catch {
            throw CertificateError(error.description)
        }
        return own
    }

    /// Whether there is one that has not ended.
    private func isGood(_ path: String) throws(DiskError) -> Bool {
        guard try self.disk.stat(path) != nil else { return false }
        let file = try self.disk.open(path, .read)
        let text = String(decoding: try file.read(at: 0, count: 1 << 20), as: UTF8.self)
        try file.close()
        let facts = try? CertificateFacts.read(text, from: path).first
        return facts.map { $0.ends > self.now } ?? false
    }

    private func make(_ urls: [String]) throws(CertificateError) -> (certificate: String, key: String) {
        let ends = self.now + .seconds(Int64(self.configuration.selfSignedYears) * 365 * 86_400)
        var hosts: [String] = []
        for case .tcp(let host, _)? in urls.map({ try? MemberURL.address($0) }) where !hosts.contains(host) {
            hosts.append(host)
        }
        let request = Authority.Request(name: self.configuration.name, hosts: hosts, isServer: true, ends: ends)
        let authority = try Authority(name: "\(self.configuration.name) itself", now: self.now, ends: ends)
        let both = try authority.issue(request, now: self.now)
        guard let key = both.firstRange(of: "-----BEGIN PRIVATE KEY") else {
            throw CertificateError("a certificate was made without its key")
        }
        return (both[..<key.lowerBound] + authority.certificate, String(both[key.lowerBound...]))
    }

    private func write(_ text: String, _ path: String) throws(DiskError) {
        let file = try self.disk.open(path, .create)
        try file.truncate(to: 0)
        try file.write(Array(text.utf8), at: 0)
        try file.sync()
        try file.close()
    }
}
