internal import EtcdWire
internal import Platform

/// Writes a message as JSON the way etcd's gateway does: names as in the `.proto` files, 64-bit numbers as strings, bytes as
/// base64, enums by name, defaults left out.
struct JSONText {
    private(set) var text = Array("{".utf8)
    private var isFirst = true
    private let style: GatewayStyle

    init(_ style: GatewayStyle) { self.style = style }

    /// `{"result":…}` and a line break.
    static func line(_ name: String, _ message: [UInt8], _ style: GatewayStyle) -> [UInt8] {
        // The second gateway escapes for HTML here alone.
        let message = style == .first ? message : escapedForHTML(message)
        return Array("{\"\(name)\":".utf8) + message + Array("}\n".utf8)
    }

    static func message(_ message: some ListedMessage, _ style: GatewayStyle) -> [UInt8] {
        var text = JSONText(style)
        var message = message
        message.visit(&text)
        text.end()
        return text.text
    }

    /// In the second gateway it is a `google.rpc.Status`.
    mutating func error(_ error: GatewayError) {
        if self.style == .first {
            self.name("error")
            self.quote(error.message)
        }
        if self.style == .first || error.code != 0 {
            self.name("code")
            self.append("\(error.code)")
        }
        if self.style == .first || !error.message.isEmpty {
            self.name("message")
            self.quote(error.message)
        }
        self.end()
    }

    mutating func streamError(_ error: GatewayError, reason: String) {
        self.name("error")
        var inner = JSONText(self.style)
        if error.code != 0 {
            inner.name("grpc_code")
            inner.append("\(error.code)")
        }
        inner.name("http_code")
        inner.append("\(error.httpStatus(self.style))")
        if !error.message.isEmpty {
            inner.name("message")
            inner.quote(error.message)
        }
        inner.name("http_status")
        inner.quote(reason)
        inner.end()
        self.text.append(contentsOf: inner.text)
        self.end()
        self.append("\n")
    }

    private mutating func end() { self.append("}") }

    private mutating func append(_ text: String) { self.text.append(contentsOf: text.utf8) }

    private mutating func name(_ name: String) {
        self.append(self.isFirst ? "\"" : ",\"")
        self.append(name)
        self.append("\":")
        self.isFirst = false
    }

    /// Escapes what Go escapes: in the first gateway also what would mean something in HTML.
    private mutating func quote(_ text: String) {
        self.append("\"")
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"", "\\": self.append("\\\(scalar)")
            case "\n": self.append("\\n")
            case "\r": self.append("\\r")
            case "\t": self.append("\\t")
            case "\u{8}" where self.style == .second: self.append("\\b")
            case "\u{C}" where self.style == .second: self.append("\\f")
            case "<", ">", "&", "\u{2028}", "\u{2029}":
                self.append(self.style == .first ? escaped(scalar) : String(scalar))
            case "\0"..<" ": self.append(escaped(scalar))
            default: self.append(String(scalar))
            }
        }
        self.append("\"")
    }

    private mutating func base64(_ value: [UInt8]) {
        self.append("\"")
        self.append(Base64.encode(value))
        self.append("\"")
    }

    private mutating func list<Value>(_ name: StaticString, _ values: [Value], _ write: (inout JSONText, Value) -> Void) {
        guard !values.isEmpty else { return }
        self.name(name.description)
        for (index, value) in values.enumerated() {
            self.append(index == 0 ? "[" : ",")
            write(&self, value)
        }
        self.append("]")
    }
}

extension JSONText: MessageFields {
    mutating func bytes(_: Int, _ name: StaticString, _ value: inout [UInt8]) {
        if !value.isEmpty { self.bytes(0, name, present: value) }
    }

    mutating func bytes(_: Int, _ name: StaticString, _ value: inout [UInt8]?) {
        if let value { self.bytes(0, name, present: value) }
    }

    private mutating func bytes(_: Int, _ name: StaticString, present value: [UInt8]) {
        self.name(name.description)
        self.base64(value)
    }

    mutating func bytes(_: Int, _ name: StaticString, _ values: inout [[UInt8]]) {
        self.list(name, values) { $0.base64($1) }
    }

    mutating func string(_: Int, _ name: StaticString, _ value: inout String) {
        guard !value.isEmpty else { return }
        self.name(name.description)
        self.quote(value)
    }

    mutating func string(_: Int, _ name: StaticString, _ values: inout [String]) {
        self.list(name, values) { $0.quote($1) }
    }

    mutating func int64(_: Int, _ name: StaticString, _ value: inout Int64) {
        guard value != 0 else { return }
        self.name(name.description)
        self.append("\"\(value)\"")
    }

    mutating func int64(_: Int, _ name: StaticString, _ value: inout Int64?) {
        guard let value else { return }
        self.name(name.description)
        self.append("\"\(value)\"")
    }

    mutating func uint64(_: Int, _ name: StaticString, _ value: inout UInt64) {
        guard value != 0 else { return }
        self.name(name.description)
        self.append("\"\(value)\"")
    }

    mutating func uint32(_: Int, _ name: StaticString, _ value: inout UInt32) {
        guard value != 0 else { return }
        self.name(name.description)
        self.append("\(value)")
    }

    mutating func bool(_: Int, _ name: StaticString, _ value: inout Bool) {
        guard value else { return }
        self.name(name.description)
        self.append("true")
    }

    mutating func enumeration<Value: NamedValue>(_: Int, _ name: StaticString, _ value: inout Value) {
        guard value.rawValue != 0 else { return }
        self.name(name.description)
        self.append("\"\(value.name)\"")
    }

    mutating func enumeration<Value: NamedValue>(_: Int, _ name: StaticString, _ values: inout [Value]) {
        self.list(name, values) { $0.append("\"\($1.name)\"") }
    }

    mutating func message<Message: ListedMessage>(_: Int, _ name: StaticString, _ value: inout Message) {
        self.name(name.description)
        self.text.append(contentsOf: Self.message(value, self.style))
    }

    mutating func message<Message: ListedMessage>(_ number: Int, _ name: StaticString, _ value: inout Message?) {
        if var present = value { self.message(number, name, &present) }
    }

    mutating func message<Message: ListedMessage>(_: Int, _ name: StaticString, _ values: inout [Message]) {
        self.list(name, values) { $0.text.append(contentsOf: Self.message($1, $0.style)) }
    }
}

private func escaped(_ scalar: Unicode.Scalar) -> String {
    let digits = String(scalar.value, radix: 16)
    return "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
}

/// JSON without `<`, `>`, `&`, U+2028 and U+2029, which stand only in its strings.
private func escapedForHTML(_ text: [UInt8]) -> [UInt8] {
    guard text.contains(where: { "<>&".utf8.contains($0) || $0 == 0xE2 }) else { return text }
    var escapedText = ""
    for scalar in String(decoding: text, as: UTF8.self).unicodeScalars {
        switch scalar {
        case "<", ">", "&", "\u{2028}", "\u{2029}": escapedText += escaped(scalar)
        default: escapedText.unicodeScalars.append(scalar)
        }
    }
    return Array(escapedText.utf8)
}
