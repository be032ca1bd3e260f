/// What an etcd that somebody started runs with, by the names of its flags.
enum FoundSettings {
    /// Of a command line without the program. etcd's switches stand without a value: then none follows that could be taken for
    /// one, since etcd takes nothing but flags.
    static func read(arguments: [String]) -> [String: String] {
        var settings: [String: String] = [:]
        var rest = arguments[...]
        while let argument = rest.popFirst() {
            let flag = argument.drop { $0 == "-" }
            guard argument.hasPrefix("-"), !flag.isEmpty else { continue }
            if let equals = flag.firstIndex(of: "=") {
                settings[String(flag[..<equals])] = String(flag[flag.index(after: equals)...])
            } else if let value = rest.first, !value.hasPrefix("-") {
                settings[String(flag)] = value
                rest.removeFirst()
            } else {
                settings[String(flag)] = "true"
            }
        }
        return settings
    }

    /// `ETCD_DATA_DIR` is `data-dir`. An empty variable is as if it were not there.
    static func read(environment: [String: String]) -> [String: String] {
        var settings: [String: String] = [:]
        for (name, value) in environment where name.hasPrefix("ETCD_") && !value.isEmpty {
            settings[name.dropFirst(5).lowercased().replacing("_", with: "-")] = value
        }
        return settings
    }

    /// Of a configuration file as people write them: a setting a line, and those of TLS indented below their section. Nil for
    /// one that says anything in another way, which YAML has many of.
    static func read(file: [UInt8]) -> [String: String]? {
        var settings: [String: String] = [:]
        var section: String?
        for line in String(decoding: file, as: UTF8.self).split(whereSeparator: \.isNewline) {
            let words = line.trimmed
            if words.isEmpty || words.hasPrefix("#") || words == "---" { continue }
            guard let colon = words.firstIndex(of: ":"), let value = self.value(words[words.index(after: colon)...]) else {
                return nil
            }
            let name = words[..<colon].trimmed.lowercased()
            let isInSection = line.first == " "
            if !isInSection { section = nil }
            guard !name.isEmpty, name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber) || $0 == "-" }),
                isInSection == (section != nil)
            else { return nil }
            if let section {
                let names = section.isEmpty ? self.clientNames : self.peerNames
                settings[section + (names[name] ?? name)] = value.isEmpty ? nil : value
            } else if let prefix = self.sections[name] {
                guard value.isEmpty else { return nil }
                section = prefix
            } else if !value.isEmpty {
                // A bare number is nanoseconds where a flag takes a duration.
                settings[name] = name.hasPrefix("grpc-keepalive-") && Int64(value) != nil ? value + "ns" : value
            }
        }
        return settings
    }

    /// A value on its line, without quotes and without what is remarked behind it; nil for what goes on over lines.
    private static func value(_ text: Substring) -> String? {
        let text = text.trimmed
        guard let first = text.first else { return "" }
        if first == "\"" || first == "'" {
            let rest = text.dropFirst()
            guard let end = rest.firstIndex(of: first), !rest[..<end].contains("\\") else { return nil }
            let remark = rest[rest.index(after: end)...].trimmed
            return remark.isEmpty || remark.hasPrefix("#") ? String(rest[..<end]) : nil
        }
        if first == "#" { return "" }
        let plain = text.firstRange(of: " #").map { text[..<$0.lowerBound].trimmed } ?? text
        if first == "[", plain.last == "]" {
            let items = plain.dropFirst().dropLast().split(separator: ",").map { self.value($0) }
            return items.contains(nil) ? nil : items.compactMap(\.self).joined(separator: ",")
        }
        guard !"[{|>&*!%@`".contains(first) else { return nil }
        return ["null", "~"].contains(plain) ? "" : String(plain)
    }

    /// Sections of the file, and what the flags of each begin with.
    private static let sections = ["client-transport-security": "", "peer-transport-security": "peer-"]
    /// Settings of the sections that have another name as flags.
    private static let clientNames = [
        "allowed-cn": "client-cert-allowed-cn", "allowed-hostname": "client-cert-allowed-hostname",
    ]
    private static let peerNames = [
        "allowed-cn": "cert-allowed-cn", "allowed-hostname": "cert-allowed-hostname", "client-crl-file": "crl-file",
    ]
}

extension Substring {
    fileprivate var trimmed: Substring {
        let start = self.drop { $0.isWhitespace }
        return start[..<(start.lastIndex { !$0.isWhitespace }.map { start.index(after: $0) } ?? start.startIndex)]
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
