internal import Platform

/// What a member keeps of the time before it was taken over: where its data is, where clients and members reach it, and the
/// settings that no spec has. Its own directory has a link to the data.
struct TakenMember: Codable, Hashable, Sendable {
    /// Absolute and without links.
    var dataDirectory: String
    /// What etcd's member list calls it: that stays so.
    var name: String
    /// As its process had them. It may listen elsewhere than where it says that it is reached.
    var listenClientURLs: [String]
    var clientURLs: [String]
    var listenPeerURLs: [String]
    var peerURLs: [String]
    /// How it spoke then: while it does, its URLs stay word for word.
    var security: MemberSecurity?
    var tuning: MemberTuning
    /// By the names of etcd's flags.
    var settings: [String: String]
    /// The minor release that had them: `3.5`
    var level: String
    /// The program that it ran, for its next start. Nil where others than root and the controller could change it.
    var program: String?

    init(_ process: FoundProcess, _ command: FoundCommand) {
        self.dataDirectory = process.dataDirectory
        self.name = process.name
        self.clientURLs = process.clientURLs
        self.peerURLs = process.peerURLs
        self.listenClientURLs = command.urls("listen-client-urls", "http://localhost:2379")
        self.listenPeerURLs = command.urls("listen-peer-urls", "http://localhost:2380")
        self.security = MemberSecurity(
            settings: process.settings, clientURLs: process.clientURLs, peerURLs: process.peerURLs, absolute: command.absolute)
        self.tuning = MemberTuning(settings: process.settings)
        self.level = (process.version ?? "").split(separator: ".").prefix(2).joined(separator: ".")
        self.program = isOurs(process.program) ? process.program : nil
        self.settings = process.settings.filter { Self.keeps($0.key) }
        for name in Self.files { self.settings[name] = self.settings[name].map(command.absolute) }
    }

    // MARK: Where it is reached

    struct URLs: Hashable {
        var listenClients: String
        var clients: String
        var listenPeers: String
    }

    func urls(_ security: MemberSecurity?) -> URLs {
        func join(_ urls: [String]) -> String { urls.joined(separator: ",") }
        return URLs(
            listenClients: join(self.clients(self.listenClientURLs, security)),
            clients: join(self.clients(self.clientURLs, security)),
            listenPeers: join(self.peers(self.listenPeerURLs, security)))
    }

    func place(of name: String, _ security: MemberSecurity?, in directory: MemberDirectory) -> MemberLocation {
        let clients = self.clients(self.clientURLs, security)
        let scheme = (security?.clients ?? .clearText) == .clearText ? "http://" : "https://"
        return MemberLocation(
            name: name, clientURL: clients.first { $0.hasPrefix(scheme) } ?? clients.first ?? "",
            peerURL: self.peers(self.peerURLs, security).first ?? "", dataDirectory: directory.data)
    }

    private func clients(_ urls: [String], _ security: MemberSecurity?) -> [String] {
        let kind = security?.clients ?? .clearText
        guard kind != self.security?.clients ?? .clearText else { return urls }
        let schemes = [MemberSecurity.Clients.clearText: ["http"], .either: ["http", "https"], .tls: ["https"]][kind] ?? []
        return Self.change(urls, to: schemes)
    }

    private func peers(_ urls: [String], _ security: MemberSecurity?) -> [String] {
        let isSecure = security?.servesPeers ?? false
        return isSecure == self.security?.servesPeers ?? false ? urls : Self.change(urls, to: [isSecure ? "https" : "http"])
    }

    /// The same addresses, each once, with other schemes.
    private static func change(_ urls: [String], to schemes: [String]) -> [String] {
        var seen: Set<Substring> = []
        let addresses = urls.map { URLParts.splitScheme($0) }.compactMap { $0.scheme == nil ? nil : $0.rest }
            .filter { seen.insert($0).inserted }
        return schemes.flatMap { scheme in addresses.map { "\(scheme)://\($0)" } }
    }

    // MARK: Its other settings

    /// The flags that a start adds. Another release or another program gets only those that each takes.
    func flags(for engine: EngineProgram, _ security: MemberSecurity?) -> [String] {
        let isSame = engine.type == .etcd && engine.version.split(separator: ".").prefix(2).joined(separator: ".") == self.level
        return self.settings.sorted { $0.key < $1.key }.compactMap { name, value in
            guard isSame || Self.common.contains(name) else { return nil }
            // What was said of certificates holds for those that were there then.
            if name.hasPrefix("peer-") || name.hasPrefix("experimental-peer-") {
                guard security?.peerFiles == self.security?.peerFiles else { return nil }
                // The certificates of another CA have other names.
                if name.hasPrefix("peer-cert-allowed-"), security?.otherPeerFiles != nil { return nil }
            } else if name.hasPrefix("client-") {
                guard security?.clientFiles == self.security?.clientFiles else { return nil }
            }
            return "--\(name)=\(value)"
        }
    }

    /// Taken by etcd 3.4 to 3.7 and by `quorate member`.
    private static let common: Set<String> = [
        "auth-token", "auth-token-ttl", "auto-compaction-mode", "auto-compaction-retention", "bcrypt-cost", "cipher-suites",
        "client-crl-file", "cors", "enable-pprof", "grpc-keepalive-interval", "grpc-keepalive-min-time",
        "grpc-keepalive-timeout", "host-whitelist", "initial-election-tick-advance", "listen-metrics-urls", "max-request-bytes",
        "max-snapshots", "max-txn-ops", "max-wals", "metrics", "peer-cert-allowed-cn", "peer-cert-allowed-hostname",
        "peer-crl-file", "pre-vote",
    ]

    private static let files = ["client-crl-file", "peer-crl-file"]

    /// Whether a setting is neither the controller's to choose nor one that would do harm when it is there at each start.
    private static func keeps(_ name: String) -> Bool {
        if name == "initial-election-tick-advance" { return true }
        let others = ["initial-", "discovery", "proxy", "log-", "force-new-cluster", "unsafe-"]
        return !self.own.contains(name) && !others.contains { name.hasPrefix($0) }
    }

    private static let own: Set<String> = [
        "name", "data-dir", "wal-dir", "config-file", "listen-client-urls", "advertise-client-urls", "listen-peer-urls",
        "quota-backend-bytes", "heartbeat-interval", "election-timeout", "snapshot-count", "strict-reconfig-check",
        "logger", "debug", "enable-log-rotation", "version", "cert-file", "key-file", "trusted-ca-file", "client-cert-auth",
        "ca-file", "auto-tls", "peer-cert-file", "peer-key-file", "peer-trusted-ca-file", "peer-client-cert-auth",
        "peer-ca-file", "peer-auto-tls", "unsupported-arch",
    ]
}
