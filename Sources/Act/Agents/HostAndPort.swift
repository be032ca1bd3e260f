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
        guard let colon = text.lastIndex(of: ":") else { return nil }
        let (host, port) = (String(text[..<colon]), text[text.index(after: colon)...])
        guard port.utf8.allSatisfy({ UInt8(ascii: "0")...UInt8(ascii: "9") ~= $0 }), let port = UInt16(port), port >= leastPort
        else { return nil }
        let bare = Self.withoutBrackets(host)
        let isBracketed = bare != host
        guard !bare.isEmpty, isBracketed == bare.contains(":"), !bare.contains(where: { "[]/@?#% ".contains($0) }) else {
            return nil
        }
        self.host = bare
        self.port = Int(port)
    }

    /// Whether it is no address to call, but stands for all those of a machine: `0.0.0.0` or `::`, however written.
    package var isEveryAddress: Bool {
        var (four, six) = (in_addr(), in6_addr())
        if unsafe inet_pton(AF_INET, self.host, &four) == 1 { return four.s_addr == 0 }
        guard unsafe inet_pton(AF_INET6, self.host, &six) == 1 else { return false }
        return unsafe withUnsafeBytes(of: six) { unsafe $0.allSatisfy { $0 == 0 } }
    }

    package var description: String {
        self.host.contains(":") ? "[\(self.host)]:\(self.port)" : "\(self.host):\(self.port)"
    }

    private static func withoutBrackets(_ host: String) -> String {
        host.hasPrefix("[") && host.hasSuffix("]") ? String(host.dropFirst().dropLast()) : host
    }
}
