/// A forward proxy, as `HTTPS_PROXY` or a kubeconfig's `proxy-url` names it.
package struct HTTPProxy: Sendable, Hashable, CustomStringConvertible {
    /// A proxy's URL cannot be used. The message never quotes the URL, which may contain a password.
    package struct Invalid: Error, Hashable, CustomStringConvertible {
        package let description: String
    }

    package let host: String
    package let port: Int
    package let isSOCKS: Bool
    /// The user and the password, as far as the URL has them.
    package let login: [String]

    /// `HOST:PORT`, without credentials.
    package var description: String { self.host.contains(":") ? "[\(self.host)]:\(self.port)" : "\(self.host):\(self.port)" }

    /// - Parameter url: `http://[USER:PASSWORD@]HOST[:PORT]`, the same without a scheme, or `socks5://HOST[:PORT]`.
    package init(_ url: String) throws(Invalid) {
        let parts = URLParts(url)
        self.isSOCKS = parts.scheme == "socks5" || parts.scheme == "socks5h"
        guard self.isSOCKS && parts.user == nil || parts.scheme == "http" || parts.scheme == "" else {
            throw Invalid(description: "only http:// proxies, and socks5:// proxies without a password, are supported")
        }
        guard !parts.host.isEmpty, !parts.host.contains(where: \.isWhitespace),
            let port = parts.port.isEmpty ? (self.isSOCKS ? 1080 : 80) : UInt16(parts.port), port > 0
        else { throw Invalid(description: "expected a URL such as http://proxy.example.com:3128") }
        self.host = parts.host
        self.port = Int(port)
        self.login = (parts.user?.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false) ?? []).map {
            String(decoding: PercentEncoding.decode($0.utf8).bytes, as: UTF8.self)
        }
    }

    /// The proxy that `HTTPS_PROXY` and `NO_PROXY`, or their lower-case forms, choose for a URL. As in Go, loopback addresses are
    /// never reached through a proxy.
    package static func chosen(for url: String, environment: [String: String]) throws(Invalid) -> HTTPProxy? {
        func variable(_ name: String) -> String {
            [environment[name], environment[name.lowercased()]].compactMap(\.self).first { !$0.isEmpty } ?? ""
        }
        let (target, proxy) = (URLParts(url), variable("HTTPS_PROXY"))
        let exceptions = ("localhost,::1,127.0.0.0/8," + variable("NO_PROXY")).split { $0 == "," || $0.isWhitespace }
        guard target.scheme == "https", !proxy.isEmpty, !exceptions.contains(where: target.matches) else { return nil }
        do { return try HTTPProxy(proxy) } catch { throw Invalid(description: "HTTPS_PROXY: \(error)") }
    }

    /// The HTTP request that opens a tunnel to `HOST:PORT`.
    package func connectRequest(to authority: String) -> String {
        let credentials = self.login.first.map { Base64.encode(Array("\($0):\(self.login.dropFirst().first ?? "")".utf8)) }
        let authorization = credentials.map { "Proxy-Authorization: Basic \($0)\r\n" } ?? ""
        return "CONNECT \(authority) HTTP/1.1\r\nHost: \(authority)\r\n\(authorization)\r\n"
    }
}

/// The scheme and authority of a URL. Parts that are missing are empty.
private struct URLParts {
    var scheme = ""
    var user: Substring?
    /// In lower case, and without the brackets of an IPv6 address.
    var host: String
    var port: Substring

    init(_ url: some StringProtocol) {
        var rest = Substring(url)
        if let separator = rest.firstRange(of: "://") {
            self.scheme = rest[..<separator.lowerBound].lowercased()
            rest = rest[separator.upperBound...]
        }
        rest = rest.prefix { $0 != "/" }
        if let sign = rest.lastIndex(of: "@") {
            self.user = rest[..<sign]
            rest = rest[sign...].dropFirst()
        }
        let isBareIPv6 = !rest.hasPrefix("[") && rest.count { $0 == ":" } > 1
        let end = isBareIPv6 ? nil : rest[(rest.lastIndex(of: "]") ?? rest.startIndex)...].firstIndex(of: ":")
        self.host = rest[..<(end ?? rest.endIndex)].filter { $0 != "[" && $0 != "]" }.lowercased()
        self.port = end.map { rest[$0...].dropFirst() } ?? ""
    }

    /// Whether an entry of `NO_PROXY` covers this host: `*`, an address, an IPv4 range, or a domain with its subdomains.
    /// A leading dot leaves out the domain itself, and a port restricts the entry to that port.
    func matches(_ entry: Substring) -> Bool {
        if entry == "*" { return true }
        let range = entry.split(separator: "/")
        if range.count == 2, let network = Self.ipv4(range[0]), let bits = Int(range[1]), (0...32).contains(bits) {
            return Self.ipv4(self.host[...]).map { $0 >> (32 - bits) == network >> (32 - bits) } ?? false
        }
        let pattern = URLParts(entry.hasPrefix("*.") ? entry.dropFirst() : entry)
        guard !pattern.host.isEmpty, pattern.port.isEmpty || pattern.port == (self.port.isEmpty ? "443" : self.port) else {
            return false
        }
        return self.host == pattern.host || self.host.hasSuffix(pattern.host.hasPrefix(".") ? pattern.host : ".\(pattern.host)")
    }

    private static func ipv4(_ text: Substring) -> UInt32? {
        let bytes = text.split(separator: ".", omittingEmptySubsequences: false).map { UInt8($0) }
        return bytes.count == 4 && !bytes.contains(nil) ? bytes.reduce(0) { $0 << 8 | UInt32($1 ?? 0) } : nil
    }
}
