internal import HTTPServer
internal import MemberCore
internal import NIOCore
internal import NIOPosix
internal import Network
internal import Platform

/// Where a member listens, or is reached, as its settings say: `http://HOST:PORT` or `unix://PATH`, and `https:` and `unixs:`
/// for the same with TLS.
enum MemberURL {
    static func address(_ url: String) throws(MemberError) -> HTTPServerConfiguration.Address {
        let (scheme, rest) = URLParts.splitScheme(url)
        if scheme == "unix" || scheme == "unixs" { return .unix(path: String(rest)) }
        guard scheme == "http" || scheme == "https" else {
            throw MemberError(.configuration, "\(url): is neither an http:// nor an https:// URL")
        }
        let (host, digits) = HostAndPort.split(rest.prefix { $0 != "/" })
        guard let port = digits.flatMap({ UInt16($0) }) else { throw MemberError(.configuration, "\(url): has no port") }
        return .tcp(host: HostAndPort.withoutBrackets(host), port: Int(port))
    }

    /// Whether TLS is spoken there.
    static func isSecure(_ url: String) -> Bool { url.hasPrefix("https:") || url.hasPrefix("unixs:") }

    /// What goes into `Host`.
    static func host(_ url: String) -> String {
        let (scheme, rest) = URLParts.splitScheme(url)
        return scheme?.hasPrefix("unix") == true ? "localhost" : String(rest.prefix { $0 != "/" })
    }
}

extension HTTPServerConfiguration {
    /// - Parameter security: What is spoken on URLs with TLS. Where an address is in a URL without it as well, clients choose.
    init(urls: [String], security: ServerSecurity?) throws(MemberError) {
        var clear: Set<Address> = []
        var secured: [Address: ServerSecurity] = [:]
        self.init(addresses: [])
        for url in urls {
            let address = try MemberURL.address(url)
            if !self.addresses.contains(address) { self.addresses.append(address) }
            guard MemberURL.isSecure(url) else {
                clear.insert(address)
                continue
            }
            guard let security else { throw MemberError(.configuration, "\(url): needs a certificate and its key") }
            secured[address] = security
        }
        for (address, tls) in secured { self.security[address] = Security(tls: tls, allowsClearText: clear.contains(address)) }
    }
}
