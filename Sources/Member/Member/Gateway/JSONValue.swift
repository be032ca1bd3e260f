/// A value of a request, with its texts still as they came: what they mean depends on the field.
enum JSONValue {
    case null
    case bool(Bool)
    case number(ArraySlice<UInt8>)
    /// Without the quotes, escapes and all.
    case string(ArraySlice<UInt8>)
    case array([Element])
    case object([Member])

    struct Element {
        var value: JSONValue
        /// The value as it stands in the request.
        var text: ArraySlice<UInt8>
    }

    struct Member {
        var name: ArraySlice<UInt8>
        /// The name as it stands in the request, with its quotes.
        var nameText: ArraySlice<UInt8>
        var value: JSONValue
        var text: ArraySlice<UInt8>
    }

    /// As Go's errors call it.
    var kind: String {
        switch self {
        case .null: "null"
        case .bool: "bool"
        case .number: "number"
        case .string: "string"
        case .array: "array"
        case .object: "object"
        }
    }

    var isNull: Bool {
        if case .null = self { true } else { false }
    }
}

/// Reads JSON values one after another, and refuses what Go's `encoding/json` refuses, in its words: users of etcd know them.
///
/// Grammar: RFC 8259.
struct JSONScanner {
    /// Levels of values within values. etcd takes 10,000, but no message of its has half as many as this.
    static let maximumDepth = 500

    private let text: ArraySlice<UInt8>
    private var at: Int
    private let early: String

    init(_ text: ArraySlice<UInt8>, early: String = "unexpected EOF") {
        self.text = text
        self.at = text.startIndex
        self.early = early
    }

    /// The value that the whole text is.
    static func only(_ text: ArraySlice<UInt8>) throws(GatewayError) -> JSONValue {
        var scanner = JSONScanner(text, early: "unexpected end of JSON input")
        guard let value = try scanner.next() else { throw GatewayError(scanner.early) }
        scanner.skipSpace()
        guard scanner.at == text.endIndex else { throw scanner.unexpected("after top-level value") }
        return value
    }

    /// The next value, or nil at the end. What follows it is not looked at.
    mutating func next() throws(GatewayError) -> JSONValue? { try self.nextElement()?.value }

    mutating func nextElement() throws(GatewayError) -> JSONValue.Element? {
        self.skipSpace()
        return self.at < self.text.endIndex ? try self.element(depth: 1) : nil
    }

    private mutating func element(depth: Int) throws(GatewayError) -> JSONValue.Element {
        self.skipSpace()
        let start = self.at
        let value = try self.value(depth: depth)
        return JSONValue.Element(value: value, text: self.text[start..<self.at])
    }

    private mutating func value(depth: Int) throws(GatewayError) -> JSONValue {
        guard depth <= Self.maximumDepth else { throw GatewayError("exceeded max depth") }
        switch try self.byteAfterSpace() {
        case UInt8(ascii: "{"): return .object(try self.object(depth))
        case UInt8(ascii: "["): return .array(try self.array(depth))
        case UInt8(ascii: "\""): return .string(try self.string())
        case UInt8(ascii: "t"): return try self.literal("true", .bool(true))
        case UInt8(ascii: "f"): return try self.literal("false", .bool(false))
        case UInt8(ascii: "n"): return try self.literal("null", .null)
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"): return .number(try self.number())
        default: throw self.unexpected("looking for beginning of value")
        }
    }

    private mutating func object(_ depth: Int) throws(GatewayError) -> [JSONValue.Member] {
        var members: [JSONValue.Member] = []
        self.at += 1
        if try self.byteAfterSpace() == UInt8(ascii: "}") {
            self.at += 1
            return []
        }
        while true {
            guard try self.byteAfterSpace() == UInt8(ascii: "\"") else {
                throw self.unexpected("looking for beginning of object key string")
            }
            let start = self.at
            let name = try self.string()
            let nameText = self.text[start..<self.at]
            guard try self.byteAfterSpace() == UInt8(ascii: ":") else { throw self.unexpected("after object key") }
            self.at += 1
            let element = try self.element(depth: depth + 1)
            members.append(
                JSONValue.Member(
                    name: name.contains(UInt8(ascii: "\\")) ? unescaped(name)[...] : name, nameText: nameText,
                    value: element.value, text: element.text))
            let next = try self.byteAfterSpace()
            guard next == UInt8(ascii: ",") || next == UInt8(ascii: "}") else {
                throw self.unexpected("after object key:value pair")
            }
            self.at += 1
            if next == UInt8(ascii: "}") { return members }
        }
    }

    private mutating func array(_ depth: Int) throws(GatewayError) -> [JSONValue.Element] {
        var elements: [JSONValue.Element] = []
        self.at += 1
        if try self.byteAfterSpace() == UInt8(ascii: "]") {
            self.at += 1
            return []
        }
        while true {
            elements.append(try self.element(depth: depth + 1))
            let next = try self.byteAfterSpace()
            guard next == UInt8(ascii: ",") || next == UInt8(ascii: "]") else { throw self.unexpected("after array element") }
            self.at += 1
            if next == UInt8(ascii: "]") { return elements }
        }
    }

    private mutating func string() throws(GatewayError) -> ArraySlice<UInt8> {
        self.at += 1
        let start = self.at
        while true {
            let byte = try self.byte()
            if byte == UInt8(ascii: "\"") {
                self.at += 1
                return self.text[start..<(self.at - 1)]
            }
            guard byte >= 0x20 else { throw self.unexpected("in string literal") }
            self.at += 1
            guard byte == UInt8(ascii: "\\") else { continue }
            let escape = try self.byte()
            guard "\"\\/bfnrtu".utf8.contains(escape) else { throw self.unexpected("in string escape code") }
            self.at += 1
            for _ in 0..<(escape == UInt8(ascii: "u") ? 4 : 0) {
                guard hexDigit(try self.byte()) != nil else { throw self.unexpected("in \\u hexadecimal character escape") }
                self.at += 1
            }
        }
    }

    private mutating func number() throws(GatewayError) -> ArraySlice<UInt8> {
        let start = self.at
        if self.text[self.at] == UInt8(ascii: "-") { self.at += 1 }
        if try self.byte() == UInt8(ascii: "0") { self.at += 1 } else { try self.digits("in numeric literal") }
        if self.isNext(".") {
            self.at += 1
            try self.digits("after decimal point in numeric literal")
        }
        if self.isNext("eE") {
            self.at += 1
            if self.isNext("+-") { self.at += 1 }
            try self.digits("in exponent of numeric literal")
        }
        return self.text[start..<self.at]
    }

    private mutating func digits(_ place: String) throws(GatewayError) {
        guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(try self.byte()) else { throw self.unexpected(place) }
        while self.isNext("0123456789") { self.at += 1 }
    }

    private func isNext(_ bytes: String) -> Bool {
        self.at < self.text.endIndex && bytes.utf8.contains(self.text[self.at])
    }

    private mutating func literal(_ word: String, _ value: JSONValue) throws(GatewayError) -> JSONValue {
        for letter in word.utf8 {
            guard try self.byte() == letter else {
                throw self.unexpected("in literal \(word) (expecting '\(Character(Unicode.Scalar(letter)))')")
            }
            self.at += 1
        }
        return value
    }

    private func byte() throws(GatewayError) -> UInt8 {
        guard self.at < self.text.endIndex else { throw GatewayError(self.early) }
        return self.text[self.at]
    }

    private mutating func byteAfterSpace() throws(GatewayError) -> UInt8 {
        self.skipSpace()
        return try self.byte()
    }

    private mutating func skipSpace() {
        while self.isNext(" \t\r\n") { self.at += 1 }
    }

    private func unexpected(_ place: String) -> GatewayError {
        GatewayError("invalid character \(quotedByte(self.text[self.at])) \(place)")
    }
}

/// A byte as Go's errors show it.
private func quotedByte(_ byte: UInt8) -> String {
    switch byte {
    case UInt8(ascii: "'"): return #"'\''"#
    case UInt8(ascii: "\\"): return #"'\\'"#
    case 0x07...0x0D: return #"'\"# + ["a", "b", "t", "n", "v", "f", "r"][Int(byte) - 0x07] + "'"
    case 0..<0x20, 0x7F: return #"'\x"# + hex(byte) + "'"
    case 0x80...0xA0, 0xAD: return #"'\u00"# + hex(byte) + "'"
    default: return "'\(Character(Unicode.Scalar(byte)))'"
    }
}

private func hex(_ byte: UInt8) -> String {
    (byte < 0x10 ? "0" : "") + String(byte, radix: 16)
}

private func hexDigit(_ byte: UInt8) -> UInt16? {
    Character(Unicode.Scalar(byte)).hexDigitValue.map(UInt16.init)
}

/// What a string says, in UTF-8: the scanner has checked its escapes. Half a surrogate pair becomes U+FFFD.
func unescaped(_ text: ArraySlice<UInt8>) -> [UInt8] {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(text.count)
    var at = text.startIndex
    func unit(_ start: Int) -> UInt16 {
        text[start..<(start + 4)].reduce(0) { $0 << 4 | (hexDigit($1) ?? 0) }
    }
    while at < text.endIndex {
        guard text[at] == UInt8(ascii: "\\") else {
            bytes.append(text[at])
            at += 1
            continue
        }
        let escape = text[at + 1]
        at += 2
        switch escape {
        case UInt8(ascii: "b"): bytes.append(0x08)
        case UInt8(ascii: "f"): bytes.append(0x0C)
        case UInt8(ascii: "n"): bytes.append(0x0A)
        case UInt8(ascii: "r"): bytes.append(0x0D)
        case UInt8(ascii: "t"): bytes.append(0x09)
        case UInt8(ascii: "u"):
            var units = [unit(at)]
            at += 4
            if UTF16.isLeadSurrogate(units[0]), text[at...].starts(with: #"\u"#.utf8), UTF16.isTrailSurrogate(unit(at + 2)) {
                units.append(unit(at + 2))
                at += 6
            }
            bytes.append(contentsOf: String(decoding: units, as: UTF16.self).utf8)
        default: bytes.append(escape)
        }
    }
    return bytes
}
