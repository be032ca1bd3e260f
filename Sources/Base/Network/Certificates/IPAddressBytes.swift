internal import Glibc
internal import NIOCore

/// An address as certificates hold it: 4 or 16 bytes in network order. One of IPv4 has 4, also where a socket of IPv6 says it.
struct IPAddressBytes: Hashable, Sendable, CustomStringConvertible {
    var bytes: [UInt8]

    init(bytes: [UInt8]) {
        let isMapped = bytes.count == 16 && bytes.starts(with: Self.mapped)
        self.bytes = isMapped ? Array(bytes.suffix(4)) : bytes
    }

    private static let mapped: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF]

    /// Nil where `text` is a name.
    init?(_ text: String) {
        var four = in_addr()
        var sixteen = in6_addr()
        if unsafe inet_pton(AF_INET, text, &four) == 1 {
            self.init(bytes: unsafe withUnsafeBytes(of: four) { unsafe [UInt8]($0) })
        } else if unsafe inet_pton(AF_INET6, text, &sixteen) == 1 {
            self.init(bytes: unsafe withUnsafeBytes(of: sixteen) { unsafe [UInt8]($0) })
        } else {
            return nil
        }
    }

    var description: String {
        (try? SocketAddress(packedIPAddress: ByteBuffer(bytes: self.bytes), port: 0).ipAddress) ?? "\(self.bytes)"
    }
}
