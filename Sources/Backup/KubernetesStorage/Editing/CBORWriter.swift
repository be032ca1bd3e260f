internal import Platform

/// Writes CBOR (RFC 8949) as the API server does: definite lengths, and text in byte strings.
struct CBORWriter {
    private(set) var bytes: [UInt8] = []

    mutating func write(_ node: Node) throws(ObjectDecodingError) {
        if let text = node.string {
            self.head(2, UInt64(text.utf8.count))
            self.bytes += text.utf8
        } else if let number = node.int {
            guard let argument = UInt64(exactly: number < 0 ? ~number : number) else { throw .malformed }
            self.head(number < 0 ? 1 : 0, argument)
        } else if let elements = node.sequence {
            self.head(4, UInt64(elements.count))
            for element in elements { try self.write(element) }
        } else if let entries = node.mapping?.entries {
            self.head(5, UInt64(entries.count))
            for entry in entries {
                try self.write(.string(entry.key))
                try self.write(entry.value)
            }
        } else if case .float(let number) = node.value {
            self.bytes.append(0xFB)
            self.append(number.bitPattern, count: 8)
        } else {
            self.head(7, node.bool.map { $0 ? 21 : 20 } ?? 22)
        }
    }

    private mutating func head(_ major: UInt8, _ argument: UInt64) {
        guard argument >= 24 else { return self.bytes.append(major << 5 | UInt8(argument)) }
        let size: Int = (0..<3).first { (exponent: Int) in argument >> (8 << exponent) == 0 } ?? 3
        self.bytes.append(major << 5 | UInt8(24 + size))
        self.append(argument, count: 1 << size)
    }

    private mutating func append(_ value: UInt64, count: Int) {
        self.bytes += (0..<count).reversed().map { UInt8(truncatingIfNeeded: value >> (8 * $0)) }
    }
}
