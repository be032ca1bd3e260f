extension MemberSetting {
    private typealias Security = MemberConfiguration.Security
    private typealias Place = any WritableKeyPath<MemberConfiguration, Security> & Sendable

    static let security: [MemberSetting] =
        files("", \.clientSecurity) + files("peer-", \.peerSecurity) + [
            path("client-crl-file", \.clientSecurity, \.revokedFile),
            path("peer-crl-file", \.peerSecurity, \.revokedFile),
            used("client-cert-allowed-hostname") { (it, text) throws(Expected) in
                it.clientSecurity.allowedHosts = items(text)
            },
            used("peer-cert-allowed-cn") { (it, text) throws(Expected) in it.peerSecurity.allowedNames = items(text) },
            used("peer-cert-allowed-hostname") { (it, text) throws(Expected) in it.peerSecurity.allowedHosts = items(text) },
            bool("peer-skip-client-san-verification") { $0.peerSecurity.skipsHostCheck = $1 },
            bool("experimental-peer-skip-client-san-verification") { $0.peerSecurity.skipsHostCheck = $1 },
            used("cipher-suites") { (it, text) throws(Expected) in it.cipherSuites = items(text) },
            used("tls-min-version") { (it, text) throws(Expected) in it.minimumTLSVersion = try version(text) ?? .tls12 },
            used("tls-max-version") { (it, text) throws(Expected) in it.maximumTLSVersion = try version(text) },
            used("self-signed-cert-validity") { (it, text) throws(Expected) in
                it.selfSignedYears = max(1, Int(try number(text, 0...100)))
            },
            // Clients' names can be told in the file alone.
            MemberSetting(
                name: "client-cert-allowed-cn", isOnlyInFile: true,
                support: .used { (it, text) throws(Expected) in it.clientSecurity.allowedNames = items(text) }),
            MemberSetting(name: "client-skip-client-san-verification", isOnlyInFile: true, support: .ignored(why: "")),
        ]

    /// What both kinds of URLs have.
    private static func files(_ prefix: String, _ place: Place) -> [MemberSetting] {
        [
            path(prefix + "cert-file", place, \.certificateFile),
            path(prefix + "key-file", place, \.keyFile),
            path(prefix + "client-cert-file", place, \.clientCertificateFile),
            path(prefix + "client-key-file", place, \.clientKeyFile),
            path(prefix + "trusted-ca-file", place, \.trustedAuthoritiesFile),
            bool(prefix + "client-cert-auth") { $0[keyPath: place].requiresCertificate = $1 },
            bool(prefix + "auto-tls") { $0[keyPath: place].isAutomatic = $1 },
        ]
    }

    private static func path(
        _ name: String, _ place: Place, _ file: any WritableKeyPath<Security, String?> & Sendable
    ) -> MemberSetting {
        used(name) { (it, text) throws(Expected) in it[keyPath: place][keyPath: file] = text.isEmpty ? nil : text }
    }

    private static func version(_ text: String) throws(Expected) -> MemberConfiguration.TLSVersion? {
        guard !text.isEmpty else { return nil }
        guard let version = MemberConfiguration.TLSVersion(rawValue: text) else { throw Expected(what: "TLS1.2 or TLS1.3") }
        return version
    }
}

extension MemberConfiguration {
    /// What of the security does not fit together, as etcd would refuse it too.
    var securityProblems: [String] {
        self.clientSecurity.problems("") + self.peerSecurity.problems("peer-")
            + self.missing(self.listenClientURLs, "--listen-client-urls", self.clientSecurity, "")
            + self.missing(self.listenClientHTTPURLs, "--listen-client-http-urls", self.clientSecurity, "")
            + self.missing(self.listenMetricsURLs, "--listen-metrics-urls", self.clientSecurity, "")
            + self.missing(self.listenPeerURLs, "--listen-peer-urls", self.peerSecurity, "peer-")
            + self.versionProblems
    }

    private func missing(_ urls: [String], _ flag: String, _ security: Security, _ prefix: String) -> [String] {
        guard security.isEmpty, !security.isAutomatic else { return [] }
        return urls.filter { $0.hasPrefix("https:") || $0.hasPrefix("unixs:") }.map {
            "\(flag): \($0) needs a certificate: --\(prefix)cert-file and --\(prefix)key-file"
        }
    }

    private var versionProblems: [String] {
        if let maximum = self.maximumTLSVersion, maximum < self.minimumTLSVersion {
            return ["--tls-max-version: should not be below --tls-min-version"]
        }
        if self.minimumTLSVersion == .tls13, !self.cipherSuites.isEmpty {
            return ["--cipher-suites: the suites of TLS 1.3 cannot be chosen; leave out this flag, or --tls-min-version"]
        }
        return []
    }
}

extension MemberConfiguration.Security {
    fileprivate func problems(_ prefix: String) -> [String] {
        var problems: [String] = []
        if (self.certificateFile == nil) != (self.keyFile == nil) {
            problems.append("--\(prefix)cert-file: should be given together with --\(prefix)key-file")
        }
        if (self.clientCertificateFile == nil) != (self.clientKeyFile == nil) {
            problems.append("--\(prefix)client-cert-file: should be given together with --\(prefix)client-key-file")
        }
        if !self.allowedNames.isEmpty, !self.allowedHosts.isEmpty {
            problems.append("--\(prefix)cert-allowed-cn: should not be given together with --\(prefix)cert-allowed-hostname")
        }
        return problems
    }
}
