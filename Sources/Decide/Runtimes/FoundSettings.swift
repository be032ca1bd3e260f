extension FoundProcess {
    /// Its TLS configuration; nil if it has none.
    package var security: MemberSecurity? {
        MemberSecurity(settings: self.settings, clientURLs: self.clientURLs, peerURLs: self.peerURLs) { $0 }
    }
}

extension MemberTuning {
    /// What an etcd with these settings runs with.
    init(settings: [String: String]) {
        func number(_ name: String, _ otherwise: Int64) -> Int64 {
            settings[name].flatMap { Int64($0) }.flatMap { $0 == 0 ? nil : $0 } ?? otherwise
        }
        // Without a quota it is 2 GiB, and a negative one is none at all.
        let quota = number("quota-backend-bytes", 2 << 30)
        self.init(
            quota: quota < 0 ? .max : quota, heartbeatInterval: .milliseconds(number("heartbeat-interval", 100)),
            electionTimeout: .milliseconds(number("election-timeout", 1000)),
            snapshotCount: Int(clamping: number("snapshot-count", 100_000)))
    }
}

extension MemberSecurity {
    /// How an etcd with these settings speaks TLS; nil where it does not.
    /// - Parameter absolute: Completes a path that its process was given.
    init?(
        settings: [String: String], clientURLs: [String], peerURLs: [String], absolute: (String) -> String
    ) {
        func files(_ prefix: String) -> Files? {
            guard let certificate = settings[prefix + "cert-file"], let key = settings[prefix + "key-file"] else { return nil }
            return .given(
                certificate: absolute(certificate), key: absolute(key),
                authorities: settings[prefix + "trusted-ca-file"].map(absolute))
        }
        let (clients, peers) = (files(""), files("peer-"))
        let isSecure = clients != nil && clientURLs.contains { $0.hasPrefix("https://") }
        let servesPeers = peers != nil && peerURLs.contains { $0.hasPrefix("https://") }
        guard isSecure || servesPeers, let first = clients ?? peers, let last = peers ?? clients else { return nil }
        self.init(clients: isSecure ? .tls : .clearText, servesPeers: servesPeers, clientFiles: first, peerFiles: last)
    }
}
