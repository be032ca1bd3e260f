internal import EtcdWire

/// Reads a message from a JSON object the way the second gateway does. Unlike the first it takes base64 without padding and
/// whole numbers such as `1e3`, and refuses a field that is given twice, and two alternatives at once.
///
/// Source: `encoding/protojson/decode.go` of google.golang.org/protobuf.
struct StrictJSONMessage {
    private let members: [JSONValue.Member]
    /// All of the request, by which places are told.
    private let request: ArraySlice<UInt8>

    /// - Throws: What etcd 3.6 says of a thing that is wrong.
    static func read<Message: ListedMessage>(
        _ element: JSONValue.Element, of request: ArraySlice<UInt8>, as: Message.Type
    ) throws(GatewayError) -> Message {
        guard case .object(let members) = element.value else { throw unexpected(element, request) }
        var message = Message()
        var fields = StrictJSONMessage(members: members, request: request)
        if let union = Self.union(of: Message.self) { try fields.check(union) }
        try message.visit(&fields)
        return message
    }

    private typealias Union = (name: String, fields: [String])

    /// Alternatives, of which a message has one.
    private static func union(of type: any ListedMessage.Type) -> Union? {
        if type == RequestOp.self {
            return (
                "etcdserverpb.RequestOp.request", ["request_range", "request_put", "request_delete_range", "request_txn"]
            )
        }
        if type == Compare.self {
            return ("etcdserverpb.Compare.target_union", ["version", "create_revision", "mod_revision", "value", "lease"])
        }
        guard type == WatchRequest.self else { return nil }
        return ("etcdserverpb.WatchRequest.request_union", ["create_request", "cancel_request", "progress_request"])
    }

    private func check(_ union: Union) throws(GatewayError) {
        let names = union.fields + union.fields.map(camelCase)
        let given = self.members.filter { member in
            !member.value.isNull && names.contains { member.name.elementsEqual($0.utf8) }
        }
        guard given.count > 1 else { return }
        let text = String(decoding: given[1].nameText, as: UTF8.self)
        throw wrong(given[1].nameText, self.request, "error parsing \(text), oneof \(union.name) is already set")
    }

    /// The value of a field, unless it has none.
    private func value(_ name: StaticString) throws(GatewayError) -> JSONValue.Element? {
        let name = name.description
        let names = [name, camelCase(name)]
        var found: JSONValue.Member?
        for member in self.members where names.contains(where: { member.name.elementsEqual($0.utf8) }) {
            guard found == nil else {
                let text = String(decoding: member.nameText, as: UTF8.self)
                throw wrong(member.nameText, self.request, "duplicate field \(text)")
            }
            found = member
        }
        guard let found, !found.value.isNull else { return nil }
        return JSONValue.Element(value: found.value, text: found.text)
    }

    private func list(_ name: StaticString) throws(GatewayError) -> [JSONValue.Element] {
        guard let element = try self.value(name) else { return [] }
        guard case .array(let elements) = element.value else { throw unexpected(element, self.request) }
        return elements
    }

    private func scalar<Value>(
        _ element: JSONValue.Element, _ kind: String, _ read: (JSONValue) -> Value?
    ) throws(GatewayError) -> Value {
        if let value = read(element.value) { return value }
        throw wrong(element.text, self.request, "invalid value for \(kind) type: \(token(element))")
    }

    private mutating func set<Value>(
        _ name: StaticString, _ value: inout Value, _ kind: String, _ read: (JSONValue) -> Value?
    ) throws(GatewayError) {
        if let given = try self.value(name) { value = try self.scalar(given, kind, read) }
    }
}

extension StrictJSONMessage: MessageFields {
    mutating func bytes(_: Int, _ name: StaticString, _ value: inout [UInt8]) throws(GatewayError) {
        try self.set(name, &value, "bytes", readBytes)
    }

    mutating func bytes(_: Int, _ name: StaticString, _ value: inout [UInt8]?) throws(GatewayError) {
        if let given = try self.value(name) { value = try self.scalar(given, "bytes", readBytes) }
    }

    mutating func bytes(_: Int, _ name: StaticString, _ values: inout [[UInt8]]) throws(GatewayError) {
        for element in try self.list(name) { values.append(try self.scalar(element, "bytes", readBytes)) }
    }

    mutating func string(_: Int, _ name: StaticString, _ value: inout String) throws(GatewayError) {
        try self.set(name, &value, "string", readString)
    }

    mutating func string(_: Int, _ name: StaticString, _ values: inout [String]) throws(GatewayError) {
        for element in try self.list(name) { values.append(try self.scalar(element, "string", readString)) }
    }

    mutating func int64(_: Int, _ name: StaticString, _ value: inout Int64) throws(GatewayError) {
        try self.set(name, &value, "int64", readNumber)
    }

    mutating func int64(_: Int, _ name: StaticString, _ value: inout Int64?) throws(GatewayError) {
        if let given = try self.value(name) { value = try self.scalar(given, "int64") { readNumber($0) as Int64? } }
    }

    mutating func uint64(_: Int, _ name: StaticString, _ value: inout UInt64) throws(GatewayError) {
        try self.set(name, &value, "uint64", readNumber)
    }

    mutating func uint32(_: Int, _ name: StaticString, _ value: inout UInt32) throws(GatewayError) {
        try self.set(name, &value, "uint32", readNumber)
    }

    mutating func bool(_: Int, _ name: StaticString, _ value: inout Bool) throws(GatewayError) {
        try self.set(name, &value, "bool") { if case .bool(let bool) = $0 { bool } else { nil } }
    }

    mutating func enumeration<Value: NamedValue>(_: Int, _ name: StaticString, _ value: inout Value) throws(GatewayError) {
        try self.set(name, &value, "enum", readEnumeration)
    }

    mutating func enumeration<Value: NamedValue>(_: Int, _ name: StaticString, _ values: inout [Value]) throws(GatewayError) {
        for element in try self.list(name) { values.append(try self.scalar(element, "enum", readEnumeration)) }
    }

    mutating func message<Message: ListedMessage>(
        _: Int, _ name: StaticString, _ value: inout Message
    ) throws(GatewayError) {
        if let given = try self.value(name) { value = try Self.read(given, of: self.request, as: Message.self) }
    }

    mutating func message<Message: ListedMessage>(
        _: Int, _ name: StaticString, _ value: inout Message?
    ) throws(GatewayError) {
        if let given = try self.value(name) { value = try Self.read(given, of: self.request, as: Message.self) }
    }

    mutating func message<Message: ListedMessage>(
        _: Int, _ name: StaticString, _ values: inout [Message]
    ) throws(GatewayError) {
        for element in try self.list(name) { values.append(try Self.read(element, of: self.request, as: Message.self)) }
    }
}

/// - Parameter text: What is wrong, a part of the request.
private func wrong(_ text: ArraySlice<UInt8>, _ request: ArraySlice<UInt8>, kind: String = "", _ what: String) -> GatewayError {
    let before = request[request.startIndex..<text.startIndex]
    let line = before.count { $0 == 0x0A } + 1
    let start = before.lastIndex(of: 0x0A).map { $0 + 1 } ?? before.startIndex
    let column = String(decoding: before[start...], as: UTF8.self).unicodeScalars.count + 1
    return GatewayError("proto: \(kind)(line \(line):\(column)): \(what)")
}

private func unexpected(_ element: JSONValue.Element, _ request: ArraySlice<UInt8>) -> GatewayError {
    wrong(element.text, request, kind: "syntax error ", "unexpected token \(token(element))")
}

/// A value as errors show it: of an object or a list only how it begins.
private func token(_ element: JSONValue.Element) -> String {
    switch element.value {
    case .object: "{"
    case .array: "["
    default: String(decoding: element.text, as: UTF8.self)
    }
}

private func readString(_ value: JSONValue) -> String? {
    guard case .string(let text) = value else { return nil }
    return String(validating: text.contains(UInt8(ascii: "\\")) ? unescaped(text)[...] : text, as: UTF8.self)
}

/// A whole number, or a string that has one.
private func readNumber<Number: FixedWidthInteger>(_ value: JSONValue) -> Number? {
    var value = value
    if case .string = value {
        // No space before or after it.
        guard let text = readString(value), let edge = text.utf8.first, let end = text.utf8.last, edge > 0x20, end > 0x20,
            let inner = try? JSONScanner.only(Array(text.utf8)[...])
        else { return nil }
        value = inner
    }
    guard case .number(let text) = value, let digits = wholeNumber(String(decoding: text, as: UTF8.self)) else { return nil }
    return Number.isSigned || !digits.hasPrefix("-") ? Number(digits) : nil
}

/// `1.5e1` as `15`; nil where there is a fraction, or more than 20 digits.
private func wholeNumber(_ text: String) -> String? {
    let parts = text.split(separator: #/[eE]/#, omittingEmptySubsequences: false)
    let digits = parts[0].split(separator: ".")
    if digits == ["0"] { return "0" }
    let exponent = parts.count > 1 ? Int(parts[1]) : 0
    guard let exponent, (-20...20).contains(exponent) else { return nil }
    var (whole, fraction) = (String(digits[0]), digits.count > 1 ? String(digits[1]) : "")
    while fraction.hasSuffix("0") { fraction.removeLast() }
    guard fraction.count <= max(exponent, 0), whole.count <= 21 else { return nil }
    for _ in 0..<max(-exponent, 0) {
        guard whole.hasSuffix("0") else { return nil }
        whole.removeLast()
    }
    return whole + fraction + String(repeating: "0", count: max(exponent, 0) - fraction.count)
}

private func readEnumeration<Value: NamedValue>(_ value: JSONValue) -> Value? {
    if case .string = value { return readString(value).flatMap { Value(name: $0) } }
    // etcd takes any number here, and then has no meaning for it.
    guard case .number = value, let number: Int32 = readNumber(value) else { return nil }
    return Value(rawValue: number)
}

/// Base64 in the standard alphabet or in that of URLs, with padding or without.
private func readBytes(_ value: JSONValue) -> [UInt8]? {
    guard case .string(let text) = value else { return nil }
    let isEscaped = text.contains(UInt8(ascii: "\\"))
    let all = isEscaped ? unescaped(text)[...] : text
    let isForURLs = all.contains { "-_".utf8.contains($0) }
    guard !isForURLs || !all.contains(where: { "+/".utf8.contains($0) }) else { return nil }
    // Only what is a multiple of four with its padding may have one.
    let padding = all.count.isMultiple(of: 4) ? all.suffix(2).count { $0 == UInt8(ascii: "=") } : 0
    let digits = all.dropLast(padding)
    guard digits.count % 4 != 1, padding == 0 || (digits.count + padding).isMultiple(of: 4) else { return nil }
    var bytes: [UInt8] = []
    bytes.reserveCapacity(digits.count / 4 * 3 + 2)
    var (bits, count): (UInt32, Int) = (0, 0)
    for byte in digits {
        guard let digit = base64Digit(byte) else { return nil }
        (bits, count) = (bits << 6 | digit, count + 6)
        guard count >= 8 else { continue }
        count -= 8
        bytes.append(UInt8(truncatingIfNeeded: bits >> UInt32(count)))
    }
    return bytes
}
