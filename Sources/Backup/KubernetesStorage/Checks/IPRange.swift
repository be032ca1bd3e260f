/// An IPv4 or IPv6 address block. A single address is a block of one.
struct IPRange: Sendable, Hashable {
    /// As it was written, such as `10.244.1.0/24`.
    let text: String
    private let isIPv6: Bool
    private let addresses: ClosedRange<UInt128>

    /// Reads an address, or a block in CIDR notation.
    init?(_ text: String) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        let isIPv6 = text.contains(":")
        let width = isIPv6 ? 128 : 32
        guard parts.count <= 2, let address = isIPv6 ? Self.ipv6(parts[0]) : Self.ipv4(parts[0]),
            let length = parts.count == 2 ? Int(parts[1]) : width, (0...width).contains(length)
        else { return nil }
        let hostBits = UInt128.max >> (128 - width + length)
        self.text = text
        self.isIPv6 = isIPv6
        self.addresses = (address & ~hostBits)...(address | hostBits)
    }

    func overlaps(_ other: IPRange) -> Bool { self.isIPv6 == other.isIPv6 && self.addresses.overlaps(other.addresses) }

    /// Whether a Service can have an address of this block. The first is reserved, as is the broadcast address of IPv4.
    func canAllocate(_ address: IPRange) -> Bool {
        let value = address.addresses.lowerBound
        return self.overlaps(address) && value != self.addresses.lowerBound
            && (self.isIPv6 || value != self.addresses.upperBound)
    }

    private static func ipv4(_ text: Substring) -> UInt128? {
        let bytes = text.split(separator: ".", omittingEmptySubsequences: false).map { UInt8($0) }
        guard bytes.count == 4, !bytes.contains(nil) else { return nil }
        return bytes.reduce(0) { $0 << 8 | UInt128($1 ?? 0) }
    }

    private static func ipv6(_ text: Substring) -> UInt128? {
        let fields = text.split(separator: ":", omittingEmptySubsequences: false)
        let head = fields.prefix { !$0.isEmpty }.map { UInt16($0, radix: 16) }
        let tail = fields.dropFirst(head.count).filter { !$0.isEmpty }.map { UInt16($0, radix: 16) }
        let omitted = 8 - head.count - tail.count
        guard omitted >= 0, (omitted > 0) == (head.count < fields.count) else { return nil }
        let groups: [UInt16?] = head + Array(repeating: 0, count: omitted) + tail
        return groups.contains(nil) ? nil : groups.reduce(0) { $0 << 16 | UInt128($1 ?? 0) }
    }
}
