internal import Glibc

/// Where something is reached: `10.0.0.10:7301`, `[fd00::1]:7301` or `name:7301`.
package struct HostAndPort: Sendable, Hashable, CustomStringConvertible {
    /// A name or an address, without brackets.
    package var host: String
    package var port: Int

    /// - Parameter host: With or without brackets.
    package init(host: String, port: Int) {
        self.host = Self.withoutBrackets(host)
        self.port = port
    }

    /// Nil where the text is none. An IPv6 address without brackets is none either: its end could be the port.
    /// - Parameter leastPort: 0 where the text says where to listen, and any free port will do.
    package init?(_ text: String, leastPort: UInt16 = 1) {
        guard let parts = URLParts(text), parts.scheme == nil, parts.login.isEmpty, parts.path.isEmpty, parts.isStandard,
            let port = parts.port, port >= leastPort, !parts.host.isEmpty, parts.isBracketed == parts.host.contains(":"),
            !parts.host.contains(where: { "[]?#% ".contains($0) })
        else { return nil }
        self.host = parts.host
        self.port = port
    }

    /// Whether it is no address to call, but stands for all those of a machine: `0.0.0.0` or `::`, however written.
    package var isEveryAddress: Bool {
        var (four, six) = (in_addr(), in6_addr())
        if unsafe inet_pton(AF_INET, self.host, &four) == 1 { return four.s_addr == 0 }
        guard unsafe inet_pton(AF_INET6, self.host, &six) == 1 else { return false }
        return unsafe withUnsafeBytes(of: six) { unsafe $0.allSatisfy { $0 == 0 } }
    }

    package var description: String { "\(Self.bracketed(self.host)):\(self.port)" }

    /// A host as URLs have it: an IPv6 address gets brackets.
    package static func bracketed(_ host: String) -> String { host.contains(":") ? "[\(host)]" : host }

    package static func withoutBrackets(_ host: some StringProtocol) -> String {
        host.hasPrefix("[") && host.hasSuffix("]") ? String(host.dropFirst().dropLast()) : String(host)
    }

    /// What stands before and after the last colon, unchecked, for a caller that says which of the two is wrong.
    package static func split(_ text: some StringProtocol) -> (host: Substring, port: Substring?) {
        let text = Substring(text)
        guard let colon = text.lastIndex(of: ":"), !text.hasSuffix("]") else { return (text, nil) }
        return (text[..<colon], text[colon...].dropFirst())
    }

    /// `::1` of `[::1]:2379`, and `name` of `name`. It checks nothing, and is cheap enough for each request's `Host` header.
    package static func host(of authority: some StringProtocol) -> String {
        String(authority.hasPrefix("[") ? authority.dropFirst().prefix { $0 != "]" } : authority.prefix { $0 != ":" })
    }
}

/// Whether a host name or address stays on this machine.
package func isLoopbackHost(_ host: String) -> Bool {
    if host == "::1" || host.lowercased() == "localhost" { return true }
    let parts = host.split(separator: ".", omittingEmptySubsequences: false)
    return parts.count == 4 && parts[0] == "127" && parts.allSatisfy { UInt8($0) != nil && $0.first != "+" }
}

/// Whether a host means whichever machine it is used on: it is a loopback address, or stands for all addresses.
package func meansThisMachine(_ host: String) -> Bool {
    // `127.1` and `127.0.0.1.nip.io` lead there too, although they are not trusted to.
    let beginsAsLoopback = host.hasPrefix("127.") && host.split(separator: ".").prefix(4).allSatisfy { UInt8($0) != nil }
    return beginsAsLoopback || isLoopbackHost(host) || HostAndPort(host: host, port: 0).isEveryAddress
}
