package import KubernetesClient
package import Network
package import Platform

/// Where a controller listens, as people write it: in the forms of `run --listen`, `127.0.0.1:7300` and
/// `unix:/run/quorate.sock`, as a socket's path alone, or as a URL: `http://127.0.0.1:7300`, `http+unix:///run/quorate.sock`
/// (or its path, percent-encoded, as the host).
package struct ServerAddress: Sendable, Hashable, CustomStringConvertible {
    /// As it was given.
    package var description: String
    /// What request paths are put after.
    package private(set) var base: String
    /// Who the client is there; nil without TLS, and where nothing but the system's authorities is asked for.
    package private(set) var files: TLSFiles?
    /// An operator in Kubernetes, which is reached by way of the API server; nil for an address of its own.
    package private(set) var place: OperatorLocation?
    /// Where objects are looked for; nil for the default.
    package var namespace: String?

    package init(_ place: OperatorLocation, namespace: String?) {
        self.description = "the operator in namespace \(place.namespace)"
        self.base = ""
        self.place = place
        self.namespace = namespace
    }

    /// The same once the way there is known.
    package func reached(at base: String) -> ServerAddress {
        var address = self
        address.base = base
        return address
    }

    /// - Parameter files: With them, `HOST:PORT` alone is `https`.
    package init(_ text: String, as files: TLSFiles? = nil) throws(CommandError) {
        self.description = text
        if text.hasPrefix("unix:") || text.hasPrefix("/") {
            let path = text.hasPrefix("/") ? text[...] : text.dropFirst("unix:".count)
            guard path.hasPrefix("/"), path != "/", !path.utf8.contains(0) else { throw Self.wrong(text) }
            self.base = "http+unix://" + PercentEncoding.component(path)
            return
        }
        if text.hasPrefix("http+unix://") {
            var path = text.dropFirst("http+unix://".count)
            while path.count > 1, path.hasSuffix("/") { path = path.dropLast() }
            guard !path.isEmpty, path != "/" else { throw Self.wrong(text) }
            // Encoded already when it does not begin with its slash.
            self.base = "http+unix://" + (path.hasPrefix("/") ? PercentEncoding.component(path) : String(path))
            return
        }
        let scheme = ["http://", "https://"].first(where: text.hasPrefix)
        var rest = text.dropFirst(scheme?.count ?? 0)
        while rest.hasSuffix("/") { rest = rest.dropLast() }
        let unfit: (Character) -> Bool = { $0.isWhitespace || "?#/@".contains($0) }
        guard !rest.isEmpty, !rest.contains(where: unfit), let parts = URLParts(rest), parts.port != 0 else {
            throw Self.wrong(text)
        }
        // A word without a scheme is an address only as `HOST:PORT`, where an IPv6 address stands in brackets.
        guard scheme != nil || parts.isStandard && !parts.isPortOnly && parts.port != nil else { throw Self.wrong(text) }
        self.base = (scheme ?? (files == nil ? "http://" : "https://")) + rest
        if self.base.hasPrefix("https://") { self.files = files }
    }

    /// Whether the controller runs on this host, as far as its address shows.
    package var isLocal: Bool {
        self.base.hasPrefix("http+unix://") || ["//127.0.0.1:", "//localhost:", "//[::1]:"].contains { self.base.contains($0) }
    }

    package func url(_ path: String) -> String {
        precondition(path.hasPrefix("/"), "a path begins with a slash")
        return self.base + path
    }

    private static func wrong(_ text: String) -> CommandError {
        CommandError(
            .usage,
            "\(text) is not a server: expected HOST:PORT, unix:/PATH, http://HOST:PORT or https://HOST:PORT, "
                + "with a port from 1 to 65535")
    }
}
