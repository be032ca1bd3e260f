package import AsyncHTTPClient
internal import Platform

/// A URL cannot be requested. The message never quotes the URL, which may contain a secret.
struct UnusableURL: Error, CustomStringConvertible {
    var description: String
}

extension HTTPClient {
    /// Returns the URL if a request can be made from it. Every request needs this check: AsyncHTTPClient and SwiftNIO trap on a
    /// port above 65535, on a host that has only brackets, and behind a SOCKS proxy on a host of more than 255 bytes.
    package static func checked(_ url: String) throws -> String {
        // As AsyncHTTPClient finds it. For `URLParts`, `?` and `#` do not end it.
        let authority = url.utf8.drop { $0 != UInt8(ascii: "/") }.dropFirst(2).prefix { !"/?#".utf8.contains($0) }
        guard let parts = URLParts(String(decoding: authority, as: UTF8.self)) else {
            throw UnusableURL(description: "the URL's port must be a number from 1 to 65535")
        }
        let host = PercentEncoding.decode(parts.host.utf8).bytes
        guard host.count <= 255, host.contains(where: { !"[]".utf8.contains($0) }) else {
            throw UnusableURL(description: "the URL must have a host name or an IP address")
        }
        return url
    }
}
