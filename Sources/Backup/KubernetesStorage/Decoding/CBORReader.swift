internal import Platform

/// Reads the part of CBOR (RFC 8949) that the API server writes: definite lengths, string keys, and text in byte strings.
struct CBORReader {
    private var rest: ArraySlice<UInt8>
    private var nodes = 0

    static func read(_ bytes: [UInt8]) throws(ObjectDecodingError) -> Node {
        var reader = CBORReader(rest: bytes[...])
        let node = try reader.item(depth: 0)
        guard reader.rest.isEmpty else { throw .malformed }
        return node
    }

    /// Finds a member of a self-described map.
    /// - Returns: Its value, and where the bytes of that are.
    static func member(_ name: String, of bytes: [UInt8]) throws(ObjectDecodingError) -> (node: Node, range: Range<Int>) {
        var reader = CBORReader(rest: bytes.dropFirst(3))
        let map = try reader.head()
        guard map.major == 5 else { throw .notAnObject }
        for _ in 0..<map.argument {
            let key = try reader.item(depth: 1)
            let start = reader.rest.startIndex
            let node = try reader.item(depth: 1)
            if key.string == name { return (node, start..<bytes.count - reader.rest.count) }
        }
        throw .notAnObject
    }

    private mutating func item(depth: Int) throws(ObjectDecodingError) -> Node {
        self.nodes += 1
        guard depth <= Limits.storedObject.depth, self.nodes <= Limits.storedObject.nodes else { throw .malformed }
        let (major, info, argument) = try self.head()
        switch major {
        case 0: return .int(argument)
        case 1: return .int(-1 - Int128(argument))
        case 2, 3: return .string(String(decoding: try self.take(argument), as: UTF8.self))
        case 4:
            var elements: [Node] = []
            for _ in 0..<argument { elements.append(try self.item(depth: depth + 1)) }
            return .sequence(elements)
        case 5:
            var mapping = Mapping()
            for _ in 0..<argument {
                guard let key = try self.item(depth: depth + 1).string, mapping[key] == nil else { throw .malformed }
                mapping[key] = try self.item(depth: depth + 1)
            }
            return .mapping(mapping)
        case 6 where argument == 22:  // Bytes that are base64 in JSON.
            let content = try self.head()
            guard content.major == 2 else { throw .malformed }
            return .string(Base64.encode(Array(try self.take(content.argument))))
        case 6 where argument == 55799: return try self.item(depth: depth + 1)  // Self-described CBOR.
        case 7 where info == 20 || info == 21: return .bool(info == 21)
        case 7 where info == 22: return .null
        case 7 where info == 25: return try Self.number(Double(Float16(bitPattern: UInt16(argument))))
        case 7 where info == 26: return try Self.number(Double(Float(bitPattern: UInt32(argument))))
        case 7 where info == 27: return try Self.number(Double(bitPattern: argument))
        default: throw .malformed
        }
    }

    /// Go's JSON has `2` for 2.0.
    private static func number(_ value: Double) throws(ObjectDecodingError) -> Node {
        guard value.isFinite else { throw .malformed }
        return value.magnitude <= 0x1p53 && value == value.rounded() ? .int(Int64(value)) : .float(value)
    }

    private mutating func head() throws(ObjectDecodingError) -> (major: UInt8, info: UInt8, argument: UInt64) {
        guard let first = self.rest.popFirst(), first & 31 < 28 else { throw .malformed }
        let info = first & 31
        guard info >= 24 else { return (first >> 5, info, UInt64(info)) }
        let argument: UInt64 = try self.take(1 << (info - 24)).reduce(0) { $0 << 8 | UInt64($1) }
        return (first >> 5, info, argument)
    }

    private mutating func take(_ count: UInt64) throws(ObjectDecodingError) -> ArraySlice<UInt8> {
        guard count <= self.rest.count else { throw .malformed }
        defer { self.rest = self.rest.dropFirst(Int(count)) }
        return self.rest.prefix(Int(count))
    }
}
