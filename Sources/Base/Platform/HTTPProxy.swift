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
    package var description: String { HostAndPort(host: self.host, port: self.port).description }

    /// - Parameter url: `http://[USER:PASSWORD@]HOST[:PORT]`, the same without a scheme, or `socks5://HOST[:PORT]`.
    package init(_ url: String) throws(Invalid) {
        let (scheme, rest) = URLParts.splitScheme(url)
        let (kind, parts) = (scheme?.lowercased() ?? "", URLParts(url, bareIPv6HasPort: false))
        let hasLogin = parts.map { !$0.login.isEmpty } ?? rest.contains("@")
        self.isSOCKS = kind == "socks5" || kind == "socks5h"
        guard self.isSOCKS && !hasLogin || kind == "http" || kind == "" else {
            throw Invalid(description: "only http:// proxies, and socks5:// proxies without a password, are supported")
        }
        guard let parts, !parts.name.isEmpty, !parts.name.contains(where: \.isWhitespace), parts.port != 0 else {
            throw Invalid(description: "expected a URL such as http://proxy.example.com:3128")
        }
        self.host = parts.name
        self.port = parts.port ?? (self.isSOCKS ? 1080 : 80)
        self.login = parts.login.map { String(decoding: PercentEncoding.decode($0.utf8).bytes, as: UTF8.self) }
    }

    /// The proxy that `HTTPS_PROXY` and `NO_PROXY`, or their lower-case forms, choose for a URL. As in Go, loopback addresses are
    /// never reached through a proxy.
    package static func chosen(for url: String, environment: [String: String]) throws(Invalid) -> HTTPProxy? {
        func variable(_ name: String) -> String {
            [environment[name], environment[name.lowercased()]].compactMap(\.self).first { !$0.isEmpty } ?? ""
        }
        let proxy = variable("HTTPS_PROXY")
        let exceptions = ("localhost,::1,127.0.0.0/8," + variable("NO_PROXY")).split { $0 == "," || $0.isWhitespace }
        guard !proxy.isEmpty, URLParts.splitScheme(url).scheme?.lowercased() == "https" else { return nil }
        if let target = URLParts(url, bareIPv6HasPort: false), exceptions.contains(where: target.matches) { return nil }
        do { return try HTTPProxy(proxy) } catch { throw Invalid(description: "HTTPS_PROXY: \(error)") }
    }

    /// The HTTP request that opens a tunnel to `HOST:PORT`.
    package func connectRequest(to authority: String) -> String {
        let credentials = self.login.first.map { Base64.encode(Array("\($0):\(self.login.dropFirst().first ?? "")".utf8)) }
        let authorization = credentials.map { "Proxy-Authorization: Basic \($0)\r\n" } ?? ""
        return "CONNECT \(authority) HTTP/1.1\r\nHost: \(authority)\r\n\(authorization)\r\n"
    }
}

extension URLParts {
    /// The host in lower case. Stray brackets, as in `NO_PROXY=[a,b]`, are ignored.
    fileprivate var name: String { self.host.filter { $0 != "[" && $0 != "]" }.lowercased() }

    /// Whether an entry of `NO_PROXY` covers this host: `*`, an address, an IPv4 range, or a domain with its subdomains.
    /// A leading dot leaves out the domain itself, and a port restricts the entry to that port.
    fileprivate func matches(_ entry: Substring) -> Bool {
        if entry == "*" { return true }
        let range = entry.split(separator: "/")
        if range.count == 2, let network = Self.ipv4(range[0]), let bits = Int(range[1]), (0...32).contains(bits) {
            return Self.ipv4(self.name[...]).map { $0 >> (32 - bits) == network >> (32 - bits) } ?? false
        }
        guard let pattern = URLParts(entry.hasPrefix("*.") ? entry.dropFirst() : entry, bareIPv6HasPort: false),
            !pattern.name.isEmpty, pattern.port == nil || pattern.port == self.port ?? 443
        else { return false }
        let (host, domain) = (self.name, pattern.name)
        return host == domain || host.hasSuffix(domain.hasPrefix(".") ? domain : ".\(domain)")
    }

    private static func ipv4(_ text: Substring) -> UInt32? {
        let bytes = text.split(separator: ".", omittingEmptySubsequences: false).map { UInt8($0) }
        return bytes.count == 4 && !bytes.contains(nil) ? bytes.reduce(0) { $0 << 8 | UInt32($1 ?? 0) } : nil
    }
}
