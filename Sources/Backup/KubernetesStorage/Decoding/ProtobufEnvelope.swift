internal import EtcdWire

/// Kubernetes' `runtime.Unknown`, which follows the four-byte prefix of a protobuf value.
struct ProtobufEnvelope {
    var apiVersion = ""
    var kind = ""
    var object: [UInt8] = []

    init(_ value: [UInt8]) throws(WireError) {
        var reader = try ProtoReader(value.dropFirst(4))
        while let number = try reader.nextField() {
            switch number {
            case 1:
                var type = try reader.nested()
                while let number = try type.nextField() {
                    switch number {
                    case 1: self.apiVersion = try type.string()
                    case 2: self.kind = try type.string()
                    default: try type.skip()
                    }
                }
            case 2: self.object = try reader.bytes()
            default: try reader.skip()
            }
        }
    }
}

extension ProtoReader {
    /// A reader of the message in the current field.
    mutating func nested() throws(WireError) -> ProtoReader { try ProtoReader(self.bytes()) }

    /// A Go string, which need not be UTF-8.
    mutating func lossyString() throws(WireError) -> String { String(decoding: try self.bytes(), as: UTF8.self) }
}
