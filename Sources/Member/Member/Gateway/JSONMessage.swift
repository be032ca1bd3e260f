internal import EtcdWire

/// Reads a message from a JSON object the way the first gateway does. Names may be those of the `.proto` files or in camel
/// case, numbers may be strings, and enums names or numbers; the last of several values counts; null and unknown names are
/// passed over.
struct JSONMessage {
    private let members: [JSONValue.Member]

    /// - Throws: What etcd 3.5 says of the first thing that is wrong.
    static func read<Message: ListedMessage>(_ value: JSONValue, as: Message.Type) throws(GatewayError) -> Message {
        var message = Message()
        switch value {
        case .null: break
        case .object(let members):
            var fields = JSONMessage(members: members)
            try message.visit(&fields)
        default: throw mismatch(value, "map[string]json.RawMessage")
        }
        return message
    }

    /// The value of a field, unless it has none.
    private func value(_ name: StaticString) -> JSONValue? {
        let name = name.description
        let camelCase = camelCase(name)
        let value = self.last(camelCase) ?? (camelCase == name ? nil : self.last(name))
        return value?.isNull == false ? value : nil
    }

    private func last(_ name: String) -> JSONValue? {
        self.members.last { $0.name.elementsEqual(name.utf8) }?.value
    }

    private func list(_ name: StaticString) throws(GatewayError) -> [JSONValue]? {
        guard let value = self.value(name) else { return nil }
        guard case .array(let elements) = value else { throw mismatch(value, "[]json.RawMessage") }
        return elements.map(\.value)
    }
}

extension JSONMessage: MessageFields {
    mutating func bytes(_: Int, _ name: StaticString, _ value: inout [UInt8]) throws(GatewayError) {
        if let given = self.value(name) { value = try readBytes(given) }
    }

    mutating func bytes(_: Int, _ name: StaticString, _ value: inout [UInt8]?) throws(GatewayError) {
        if let given = self.value(name) { value = try readBytes(given) }
    }

    mutating func bytes(_: Int, _ name: StaticString, _ values: inout [[UInt8]]) throws(GatewayError) {
        for element in try self.list(name) ?? [] { values.append(try readBytes(element)) }
    }

    mutating func string(_: Int, _ name: StaticString, _ value: inout String) throws(GatewayError) {
        if let given = self.value(name) { value = try readString(given) }
    }

    mutating func string(_: Int, _ name: StaticString, _ values: inout [String]) throws(GatewayError) {
        for element in try self.list(name) ?? [] { values.append(try readString(element)) }
    }

    mutating func int64(_: Int, _ name: StaticString, _ value: inout Int64) throws(GatewayError) {
        if let given = self.value(name) { value = try readNumber(given, "int64") }
    }

    mutating func int64(_: Int, _ name: StaticString, _ value: inout Int64?) throws(GatewayError) {
        if let given = self.value(name) { value = try readNumber(given, "int64") }
    }

    mutating func uint64(_: Int, _ name: StaticString, _ value: inout UInt64) throws(GatewayError) {
        if let given = self.value(name) { value = try readNumber(given, "uint64") }
    }

    mutating func uint32(_: Int, _ name: StaticString, _ value: inout UInt32) throws(GatewayError) {
        if let given = self.value(name) { value = try readNumber(given, "uint32") }
    }

    mutating func bool(_: Int, _ name: StaticString, _ value: inout Bool) throws(GatewayError) {
        guard let given = self.value(name) else { return }
        guard case .bool(let bool) = given else { throw mismatch(given, "bool") }
        value = bool
    }

    mutating func enumeration<Value: NamedValue>(_: Int, _ name: StaticString, _ value: inout Value) throws(GatewayError) {
        if let given = self.value(name) { value = try readEnumeration(given) }
    }

    mutating func enumeration<Value: NamedValue>(_: Int, _ name: StaticString, _ values: inout [Value]) throws(GatewayError) {
        for element in try self.list(name) ?? [] { values.append(try readEnumeration(element)) }
    }

    mutating func message<Message: ListedMessage>(
        _: Int, _ name: StaticString, _ value: inout Message
    ) throws(GatewayError) {
        if let given = self.value(name) { value = try Self.read(given, as: Message.self) }
    }

    mutating func message<Message: ListedMessage>(
        _: Int, _ name: StaticString, _ value: inout Message?
    ) throws(GatewayError) {
        if let given = self.value(name) { value = try Self.read(given, as: Message.self) }
    }

    mutating func message<Message: ListedMessage>(
        _: Int, _ name: StaticString, _ values: inout [Message]
    ) throws(GatewayError) {
        for element in try self.list(name) ?? [] { values.append(try Self.read(element, as: Message.self)) }
    }
}

/// `range_end` as `rangeEnd`.
func camelCase(_ name: String) -> String {
    guard name.utf8.contains(UInt8(ascii: "_")) else { return name }
    let words = name.split(separator: "_")
    return words.dropFirst().reduce(String(words[0])) { $0 + $1.prefix(1).uppercased() + $1.dropFirst() }
}

private func mismatch(_ value: JSONValue, _ type: String) -> GatewayError {
    GatewayError("json: cannot unmarshal \(value.kind) into Go value of type \(type)")
}

/// A number, or a string that has one.
private func readNumber<Number: FixedWidthInteger>(_ value: JSONValue, _ type: String) throws(GatewayError) -> Number {
    var value = value
    if case .string(let text) = value { value = try JSONScanner.only(text) }
    switch value {
    case .null: return 0
    case .number(let text):
        let text = String(decoding: text, as: UTF8.self)
        // Swift reads `-0` for an unsigned number too, which Go does not.
        guard let number = Number(text), Number.isSigned || !text.hasPrefix("-") else {
            throw GatewayError("json: cannot unmarshal number \(text) into Go value of type \(type)")
        }
        return number
    default: throw mismatch(value, type)
    }
}

private func readString(_ value: JSONValue) throws(GatewayError) -> String {
    switch value {
    case .null: return ""
    case .string(let text):
        return String(decoding: text.contains(UInt8(ascii: "\\")) ? unescaped(text)[...] : text, as: UTF8.self)
    default: throw mismatch(value, "string")
    }
}

private func readEnumeration<Value: NamedValue>(_ value: JSONValue) throws(GatewayError) -> Value {
    switch value {
    case .null: break
    case .string(let text):
        let name = String(decoding: text, as: UTF8.self)
        if let value = Value(name: name) { return value }
        throw GatewayError("unknown value \(quotedTwice(name)) for enum \(Value.fullName)")
    default:
        let number: Int32 = try readNumber(value, "protoreflect.EnumNumber")
        if let value = Value(rawValue: number) { return value }
        // etcd takes any number here, and then has no meaning for it.
        throw GatewayError("unknown value \(number) for enum \(Value.fullName)")
    }
    guard let first = Value(rawValue: 0) else { preconditionFailure("enums of etcd begin at 0") }
    return first
}

/// A JSON string as Go's `%q` prints it.
private func quotedTwice(_ text: String) -> String {
    let escaped = text.map { $0 == "\"" || $0 == "\\" ? "\\\($0)" : String($0) }.joined()
    return #""\"\#(escaped)\"""#
}

private func readBytes(_ value: JSONValue) throws(GatewayError) -> [UInt8] {
    switch value {
    case .null: return []
    case .string(let text): return try base64(text.contains(UInt8(ascii: "\\")) ? unescaped(text)[...] : text)
    case .array(let elements):
        var bytes: [UInt8] = []
        for element in elements.lazy.map(\.value) {
            if case .string = element { throw mismatch(element, "uint8") }
            bytes.append(try readNumber(element, "uint8"))
        }
        return bytes
    default: throw mismatch(value, "[]uint8")
    }
}

/// Base64 with padding, in the standard alphabet or in that of URLs; line breaks are passed over.
private func base64(_ text: ArraySlice<UInt8>) throws(GatewayError) -> [UInt8] {
    func wrong(_ place: Int) -> GatewayError { GatewayError("illegal base64 data at input byte \(place - text.startIndex)") }
    var bytes: [UInt8] = []
    bytes.reserveCapacity(text.count / 4 * 3)
    var (bits, count, at): (UInt32, Int, Int) = (0, 0, text.startIndex)
    func skipBreaks() { while at < text.endIndex, text[at] == 0x0A || text[at] == 0x0D { at += 1 } }
    while true {
        skipBreaks()
        guard at < text.endIndex else { break }
        if let digit = base64Digit(text[at]) {
            (bits, count, at) = (bits << 6 | digit, count + 1, at + 1)
            guard count == 4 else { continue }
            for shift: UInt32 in [16, 8, 0] { bytes.append(UInt8(truncatingIfNeeded: bits >> shift)) }
            (bits, count) = (0, 0)
            continue
        }
        guard text[at] == UInt8(ascii: "="), count >= 2 else { throw wrong(at) }
        at += 1
        if count == 2 {
            skipBreaks()
            guard at < text.endIndex else { throw wrong(text.endIndex) }
            guard text[at] == UInt8(ascii: "=") else { throw wrong(at - 1) }
            at += 1
        }
        skipBreaks()
        guard at == text.endIndex else { throw wrong(at) }
        bits <<= UInt32(6 * (4 - count))
        bytes.append(UInt8(truncatingIfNeeded: bits >> 16))
        if count == 3 { bytes.append(UInt8(truncatingIfNeeded: bits >> 8)) }
        return bytes
    }
    guard count == 0 else { throw wrong(text.endIndex - count) }
    return bytes
}

func base64Digit(_ byte: UInt8) -> UInt32? {
    switch byte {
    case UInt8(ascii: "A")...UInt8(ascii: "Z"): UInt32(byte) - 65
    case UInt8(ascii: "a")...UInt8(ascii: "z"): UInt32(byte) - 97 + 26
    case UInt8(ascii: "0")...UInt8(ascii: "9"): UInt32(byte) - 48 + 52
    case UInt8(ascii: "+"), UInt8(ascii: "-"): 62
    case UInt8(ascii: "/"), UInt8(ascii: "_"): 63
    default: nil
    }
}
