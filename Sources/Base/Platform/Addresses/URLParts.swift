internal import FoundationEssentials

/// `[SCHEME://][USER[:PASSWORD]@]HOST[:PORT][/PATH]`, taken apart by `URLComponents`.
///
/// Each part is as it was written, neither decoded nor in lower case, because URLs are hashed into IDs and compared with
/// members' flags. `?` and `#` end no part, since passwords contain them. The caller decides which parts it allows.
package struct URLParts: Sendable, Hashable {
    package let scheme: String?
    /// The user and the password, as far as the URL has them.
    package let login: [String]
    /// Without brackets. It may be empty.
    package let host: String
    package let isBracketed: Bool
    package let port: Int?
    /// Everything from the first slash after the host.
    package let path: String
    /// False for an IPv6 address without brackets, a port with a sign, a colon without a port, or a stray `@` or bracket.
    package let isStandard: Bool

    /// Whether it is a port alone, as `:2379` is.
    package var isPortOnly: Bool { self.login.isEmpty && self.host.isEmpty && !self.isBracketed }

    /// Nil if the port is not a number from 0 to 65535. It takes microseconds, which is too long for a member's requests.
    /// - Parameter bareIPv6HasPort: Whether `fd00::1:80` is `[fd00::1]:80`, or an address alone.
    package init?(_ text: some StringProtocol, bareIPv6HasPort: Bool = true) {
        let (scheme, rest) = Self.splitScheme(text)
        let authority = rest.prefix { $0 != "/" }
        let standard = Self.components(Self.escaped(authority, keeping: ":@[]"))
        guard let parts = standard ?? Self.components(Self.standardized(authority, bareIPv6HasPort)) else { return nil }
        let host = Self.unescaped(parts.encodedHost ?? "")
        self.scheme = scheme.map { String($0) }
        self.login = [parts.percentEncodedUser, parts.percentEncodedPassword].compactMap { $0.map(Self.unescaped) }
        self.host = HostAndPort.withoutBrackets(host)
        self.isBracketed = self.host != host
        self.port = parts.port
        self.path = String(rest[authority.endIndex...])
        self.isStandard = standard != nil && !authority.hasSuffix(":")
    }

    /// What stands before and after `://`. Without one, the whole text is the rest.
    package static func splitScheme(_ text: some StringProtocol) -> (scheme: Substring?, rest: Substring) {
        let text = Substring(text)
        guard let separator = text.firstRange(of: "://") else { return (nil, text) }
        return (text[..<separator.lowerBound], text[separator.upperBound...])
    }

    /// `10.0.0.5` of `https://10.0.0.5:2379`, without brackets. Unlike `init`, it also reads a URL whose port is a name.
    package static func host(of url: String) -> String {
        HostAndPort.host(of: self.splitScheme(url).rest.split(separator: "/").first ?? "")
    }

    private static func components(_ authority: String) -> URLComponents? {
        guard let parts = URLComponents(string: "//" + authority, encodingInvalidCharacters: false) else { return nil }
        // It takes any number for a port, and reports one that overflows as missing.
        let digits = HostAndPort.split(authority.split(separator: "@", omittingEmptySubsequences: false).last ?? "").port ?? ""
        return digits.isEmpty || UInt16(digits) != nil ? parts : nil
    }

    /// Rewrites what flags and variables accept and `URLComponents` refuses: `::1:2379`, `host:+80` and `user:p@ss@host`.
    private static func standardized(_ authority: Substring, _ bareIPv6HasPort: Bool) -> String {
        let sign = authority.lastIndex(of: "@")
        let login = sign.map { self.escaped(authority[..<$0], keeping: ":") + "@" } ?? ""
        let place = sign.map { authority[$0...].dropFirst() } ?? authority
        let isAddressAlone = !bareIPv6HasPort && !place.hasPrefix("[") && place.count { $0 == ":" } > 1
        let (host, port) = isAddressAlone ? (place, nil) : HostAndPort.split(place)
        return login + self.escaped(host) + (port.map { ":" + (UInt16($0).map { String($0) } ?? self.escaped($0)) } ?? "")
    }

    /// Without this, `URLComponents` decodes `%41`, and where ICU is linked, it converts names to Punycode.
    private static func escaped(_ text: Substring, keeping delimiters: String = "") -> String {
        PercentEncoding.encode(text) { PercentEncoding.isUnreserved($0) || delimiters.utf8.contains($0) }
    }

    private static func unescaped(_ text: String) -> String {
        String(decoding: PercentEncoding.decode(text.utf8).bytes, as: UTF8.self)
    }
}
