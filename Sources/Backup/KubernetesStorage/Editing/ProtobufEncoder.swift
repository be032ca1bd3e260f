internal import EtcdWire
internal import Platform

/// Converts the result of a lossless ``ProtobufDecoder`` back to protobuf. It omits the zeros that JSON omits.
struct ProtobufEncoder {
    /// A value that is a message in protobuf only, such as a quantity.
    struct Wrapped: Hashable {
        var type: ProtobufSchema.Scalar
        var node: Node
    }

    /// Begins the name of a member that holds the occurrences of an unknown field, in base64. No valid key begins so.
    static let unknownMarker = "#"

    /// The bytes from which each value was decoded. Controllers compare embedded JSON byte for byte, so it must not be reformatted.
    var originals: [Wrapped: [UInt8]] = [:]

    /// The field number follows. The message is named because inlined messages share one JSON object.
    static func unknownPrefix(of message: String) -> String { "\(Self.unknownMarker)\(message):" }

    func message(_ node: Node, type: String) throws(ObjectDecodingError) -> [UInt8] {
        let schema = ProtobufSchema.builtIn.messages[type] ?? .init()
        var writer = ProtoWriter()
        for (number, field) in schema.fields.sorted(by: { $0.key < $1.key }) {
            guard let value = field.name.isEmpty ? node : node[field.name] else { continue }
            if value.isNull, schema.nullable.contains(field.name) { continue }
            if field.isMap {
                for entry in value.entries {
                    var pair = ProtoWriter()
                    pair.string(1, entry.key, always: true)
                    try self.write(entry.value, field, number: 2, to: &pair)
                    writer.bytes(number, pair.bytes, always: true)
                }
            } else {
                for element in field.isRepeated ? value.sequence ?? [] : [value] {
                    try self.write(element, field, number: number, to: &writer)
                }
            }
        }
        let prefix = Self.unknownPrefix(of: type)
        for entry in node.entries where entry.key.hasPrefix(prefix) {
            for occurrence in entry.value.sequence ?? [] { writer.raw(try Self.bytes(occurrence)) }
        }
        return writer.bytes
    }

    private func write(
        _ node: Node, _ field: ProtobufSchema.Field, number: Int, to writer: inout ProtoWriter
    ) throws(ObjectDecodingError) {
        switch (field.scalar, node.value) {
        case (nil, _): writer.bytes(number, try self.message(node, type: field.type), always: true)
        case (.string, .string(let text)): writer.string(number, text, always: true)
        case (.bytes, _): writer.bytes(number, try Self.bytes(node), always: true)
        case (.bool, .bool(let flag)): writer.bool(number, flag, always: true)
        case (.integer, _): writer.int64(number, try Self.integer(node), always: true)
        case (let type?, _): writer.bytes(number, try self.wrapped(node, type: type), always: true)
        }
    }

    private func wrapped(_ node: Node, type: ProtobufSchema.Scalar) throws(ObjectDecodingError) -> [UInt8] {
        if let original = self.originals[Wrapped(type: type, node: node)] { return original }
        var writer = ProtoWriter()
        switch (type, node.string) {
        case (.embeddedJSON, _): writer.bytes(1, node.json())
        case (.quantity, let text?): writer.string(1, text, always: true)
        case (.intOrString, nil): writer.int64(2, try Self.integer(node))
        case (.intOrString, let text?):
            writer.int64(1, 1)
            writer.string(3, text)
        case (.time, let text?):
            guard let time = Timestamp(pasted: text) else { throw .malformed }
            writer.int64(1, time.seconds, always: true)
        default: throw .malformed
        }
        return writer.bytes
    }

    private static func integer(_ node: Node) throws(ObjectDecodingError) -> Int64 {
        guard let wide = node.int, let number = Int64(exactly: wide) else { throw .malformed }
        return number
    }

    private static func bytes(_ node: Node) throws(ObjectDecodingError) -> [UInt8] {
        guard let text = node.string, let bytes = Base64.decode(text.utf8) else { throw .malformed }
        return bytes
    }
}
