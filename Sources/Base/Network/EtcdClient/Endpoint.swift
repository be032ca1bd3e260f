internal import Platform

/// A member's client URL: `http://host:port`, or `unix:///path`.
struct Endpoint: Hashable, Sendable, CustomStringConvertible {
    var scheme: Scheme
    /// A name or an address; an IPv6 address without its brackets.
    var host: String
    /// Zero for a Unix domain socket.
    var port: Int
    private let socket: SocketURL?

    var socketPath: String? { self.socket?.path }

    /// How bytes travel.
    enum Scheme: String, Hashable, Sendable {
        case http, https
    }

    /// Reads a URL. The scheme may be left out, as with `etcdctl --endpoints`, and is `http` then.
    init(_ url: String) throws(EndpointError) {
        let socket = SocketURL(url)
        self.socket = socket
        if let socket {
            guard socket.path.utf8.count < 108 else { throw EndpointError(url, "a socket's path can have at most 107 bytes") }
            self.scheme = socket.usesTLS ? .https : .http
            self.host = socket.serverName
            self.port = 0
            return
        }
        let (name, rest) = URLParts.splitScheme(url)
        guard let scheme = Scheme(rawValue: name?.lowercased() ?? "http") else {
            throw EndpointError(url, "the scheme must be http or https, or unix or unixs with a path")
        }
        let (host, digits) = HostAndPort.split(rest.dropLast(rest.hasSuffix("/") ? 1 : 0))
        guard let digits else { throw EndpointError(url, "the port is missing") }
        guard isDigits(digits), let port = UInt16(digits), port > 0 else {
            throw EndpointError(url, "the port must be a number from 1 to 65535")
        }
        self.scheme = scheme
        self.port = Int(port)
        self.host = try Self.host(host, of: url)
    }

    var description: String { self.socket?.description ?? "\(self.scheme.rawValue)://\(self.authority)" }

    /// The host and port, as in a URL.
    var authority: String {
        guard self.socket == nil else { return "localhost" }
        return HostAndPort(host: self.host, port: self.port).description
    }

    private static func host(_ text: Substring, of url: String) throws(EndpointError) -> String {
        let host = HostAndPort.withoutBrackets(text)
        let isIPv6 = host != text
        guard !host.isEmpty else { throw EndpointError(url, "the host is missing") }
        let forbidden = isIPv6 ? "/?#@[] " : "/?#@[]: "
        guard !host.contains(where: { forbidden.contains($0) || !$0.isASCII }) else {
            throw EndpointError(url, "only scheme, host and port are allowed, as in http://host:2379")
        }
        return host.lowercased()
    }
}

/// Lists of client URLs, as `--store` takes them.
package enum Endpoints {
    /// Reads a comma-separated list. Each URL comes out in one spelling, once, in the order given.
    package static func parse(_ list: String) throws(EndpointError) -> [String] {
        var endpoints: [String] = []
        for item in list.split(separator: ",", omittingEmptySubsequences: false) {
            let url = String(item.drop { $0 == " " }.reversed().drop { $0 == " " }.reversed())
            guard !url.isEmpty else { throw EndpointError(list, "an endpoint is empty") }
            let endpoint = try Endpoint(url).description
            if !endpoints.contains(endpoint) { endpoints.append(endpoint) }
        }
        return endpoints
    }
}

/// Why a text is not a client URL.
package struct EndpointError: Error, Hashable, CustomStringConvertible {
    /// The text as given.
    package var text: String
    package var reason: String

    package init(_ text: String, _ reason: String) {
        self.text = text
        self.reason = reason
    }

    package var description: String { "\"\(self.text)\": \(self.reason)" }
}
