/// A client URL that names a Unix domain socket, as etcdctl takes it: `unix:///run/etcd.sock`, or `unixs://…` for TLS.
/// `unix://etcd.sock` and `unix:etcd.sock` are relative to the working directory.
package struct SocketURL: Sendable, Hashable, CustomStringConvertible {
    package var path: String
    package var usesTLS: Bool

    /// Nil if the URL has another scheme or no path. `unix:2379` is a host and a port.
    package init?(_ url: some StringProtocol) {
        let parts = String(url).split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2, parts[0] == "unix" || parts[0] == "unixs", UInt16(parts[1]) == nil else { return nil }
        self.usesTLS = parts[0] == "unixs"
        self.path = String(parts[1].dropFirst(parts[1].hasPrefix("//") ? 2 : 0))
        if self.path.isEmpty { return nil }
    }

    /// The host that the server's certificate must name. As in etcdctl, it is the file's name without a port, so
    /// `localhost` for `/run/localhost:2379`.
    package var serverName: String { String(self.path.split(separator: "/").last?.prefix { $0 != ":" } ?? "") }

    package var description: String { "\(self.usesTLS ? "unixs" : "unix")://\(self.path)" }
}
