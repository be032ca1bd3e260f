internal import Platform

/// Where the API listens.
package enum ListenAddress: Sendable, Hashable, CustomStringConvertible {
    case tcp(host: String, port: Int)
    case unix(path: String)

    /// - Parameters:
    ///   - text: `127.0.0.1:7300`, `[::1]:7300` or `unix:/run/quorate.sock`.
    ///   - isSecured: Whether clients must show a certificate or a key. Else everybody who reaches the address can do
    ///     everything, and it must be one of this machine.
    package init(_ text: String, isSecured: Bool = false) throws(ListenError) {
        if text.hasPrefix("unix:") {
            let path = String(text.dropFirst("unix:".count))
            guard path.hasPrefix("/"), path.utf8.count <= 107, !path.utf8.contains(0) else {
                throw ListenError("\(text): a socket's path must be absolute, and at most 107 bytes long")
            }
            self = .unix(path: path)
            return
        }
        let (written, digits) = HostAndPort.split(text)
        guard !written.isEmpty, let port = digits.flatMap({ UInt16($0) }) else {
            throw ListenError("\(text): write HOST:PORT, such as 127.0.0.1:7300, or unix:/path")
        }
        let host = HostAndPort.withoutBrackets(written)
        guard isSecured || isLoopbackHost(host) else {
            throw ListenError(
                """
                \(text): other hosts can reach this address, and anyone there could change or delete every cluster. Require \
                client certificates with --tls-cert-file, --tls-private-key-file and --client-ca-file, or listen on 127.0.0.1, \
                ::1 or unix:/path
                """)
        }
        self = .tcp(host: host, port: Int(port))
    }

    package var description: String {
        switch self {
        case .tcp(let host, let port): HostAndPort(host: host, port: port).description
        case .unix(let path): "unix:\(path)"
        }
    }
}

/// Why the server cannot listen on an address.
package struct ListenError: Error, Hashable, CustomStringConvertible {
    package var message: String

    init(_ message: String) {
        self.message = message
    }

    package var description: String { self.message }
}
