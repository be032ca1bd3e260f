internal import EtcdWire

/// The fields of a protobuf message, for changing some of them. The others keep their bytes, also those that are unknown.
struct ProtobufFields {
    /// Each with its tag.
    private var fields: [(number: Int, bytes: [UInt8])] = []

    init(_ message: ArraySlice<UInt8>) throws(WireError) {
        var reader = try ProtoReader(message)
        while let number = try reader.nextField() { self.fields.append((number, try reader.skipped())) }
    }

    var bytes: [UInt8] { self.fields.flatMap(\.bytes) }

    /// Replaces a field with one length-delimited occurrence for each value. Fields stay in the order of their numbers.
    mutating func set(_ number: Int, to values: [[UInt8]]) {
        self.fields.removeAll { $0.number == number }
        var writer = ProtoWriter()
        for value in values { writer.bytes(number, value, always: true) }
        let position = self.fields.firstIndex { $0.number > number } ?? self.fields.endIndex
        self.fields.insert((number, writer.bytes), at: position)
    }

    /// Changes a nested message, which is created if it is absent.
    mutating func edit(_ number: Int, _ body: (inout ProtobufFields) throws -> Void) throws {
        var content: [UInt8] = []
        for field in self.fields where field.number == number {
            var reader = try ProtoReader(field.bytes)
            while try reader.nextField() != nil { content += try reader.bytes() }
        }
        var nested = try ProtobufFields(content[...])
        try body(&nested)
        self.set(number, to: [nested.bytes])
    }
}
