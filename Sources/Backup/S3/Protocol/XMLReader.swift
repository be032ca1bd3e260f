internal import Platform

/// An element of an S3 response.
struct XMLElement: Sendable, Hashable {
    /// Without a prefix.
    var name: String
    /// All of its own text.
    var text = ""
    var children: [XMLElement] = []

    /// The text of the first child of a name.
    subscript(_ name: String) -> String? { self.children.first { $0.name == name }?.text }

    func all(_ name: String) -> [XMLElement] { self.children.filter { $0.name == name } }
}

/// Parses the XML of S3 responses: elements and text. It skips attributes, and refuses entity definitions and everything else.
struct XMLReader {
    private static let deepest = 16
    private static let maxElements = 100_000

    private let bytes: [UInt8]
    private var position = 0
    private var count = 0

    private init(_ bytes: [UInt8]) {
        self.bytes = bytes
    }

    private var rest: ArraySlice<UInt8> { self.bytes[self.position...] }

    /// The root of a whole document, or nil where it is none.
    static func read(_ bytes: [UInt8]) -> XMLElement? {
        var reader = XMLReader(bytes)
        reader.position = bytes.withoutByteOrderMark.startIndex
        guard reader.skipMisc(), reader.skip("<"), let root = reader.element(depth: 1), reader.skipMisc(), reader.rest.isEmpty
        else { return nil }
        return root
    }

    /// What follows a `<` that begins an element.
    private mutating func element(depth: Int) -> XMLElement? {
        self.count += 1
        guard depth <= Self.deepest, self.count <= Self.maxElements, let tag = self.name() else { return nil }
        let local = tag.lastIndex(of: UInt8(ascii: ":")).map { tag[($0 + 1)...] } ?? tag
        var element = XMLElement(name: String(decoding: local, as: UTF8.self))
        guard let isEmpty = self.restOfTag() else { return nil }
        if isEmpty { return element }
        var text: [UInt8] = []
        while true {
            let run = self.take { $0 != UInt8(ascii: "<") }
            guard Self.unescape(run, into: &text) else { return nil }
            if self.skip("</") {
                guard self.name() == tag else { return nil }
                self.skipSpace()
                guard self.skip(">") else { return nil }
                element.text = String(decoding: text, as: UTF8.self)
                return element
            } else if self.skip("<!--") {
                guard self.skip(through: "-->") else { return nil }
            } else if self.skip("<![CDATA[") {
                guard let end = self.rest.firstRange(of: Array("]]>".utf8)) else { return nil }
                text += self.rest[..<end.lowerBound]
                self.position = end.upperBound
            } else {
                guard self.skip("<"), let child = self.element(depth: depth + 1) else { return nil }
                element.children.append(child)
            }
        }
    }

    /// Skips attributes up to the end of a tag. True for `/>`.
    private mutating func restOfTag() -> Bool? {
        while true {
            self.skipSpace()
            if self.skip("/>") { return true }
            if self.skip(">") { return false }
            guard self.name() != nil else { return nil }
            self.skipSpace()
            guard self.skip("=") else { return nil }
            self.skipSpace()
            guard let quote = self.rest.first, quote == UInt8(ascii: "\"") || quote == UInt8(ascii: "'"),
                let end = self.rest.dropFirst().firstIndex(of: quote)
            else { return nil }
            self.position = end + 1
        }
    }

    private mutating func take(while isIncluded: (UInt8) -> Bool) -> ArraySlice<UInt8> {
        let start = self.position
        while self.position < self.bytes.count, isIncluded(self.bytes[self.position]) { self.position += 1 }
        return self.bytes[start..<self.position]
    }

    private mutating func name() -> ArraySlice<UInt8>? {
        let name = self.take { byte in
            switch byte {
            case UInt8(ascii: "A")...UInt8(ascii: "Z"), UInt8(ascii: "a")...UInt8(ascii: "z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "_"), UInt8(ascii: "."),
                UInt8(ascii: ":"):
                true
            default: false
            }
        }
        return name.isEmpty ? nil : name
    }

    /// Space, comments and `<?xml …?>` around the root.
    private mutating func skipMisc() -> Bool {
        while true {
            self.skipSpace()
            if self.skip("<?") {
                guard self.skip(through: "?>") else { return false }
            } else if self.skip("<!--") {
                guard self.skip(through: "-->") else { return false }
            } else {
                return true
            }
        }
    }

    private mutating func skipSpace() {
        _ = self.take { $0 == 0x20 || $0 == 0x09 || $0 == 0x0A || $0 == 0x0D }
    }

    private mutating func skip(_ text: String) -> Bool {
        var end = self.position
        for byte in text.utf8 {
            guard end < self.bytes.count, self.bytes[end] == byte else { return false }
            end += 1
        }
        self.position = end
        return true
    }

    private mutating func skip(through text: String) -> Bool {
        guard let end = self.rest.firstRange(of: Array(text.utf8)) else { return false }
        self.position = end.upperBound
        return true
    }

    /// Appends text with its references resolved: the five names, and numbers of characters.
    private static func unescape(_ bytes: ArraySlice<UInt8>, into text: inout [UInt8]) -> Bool {
        var rest = bytes
        while let start = rest.firstIndex(of: UInt8(ascii: "&")) {
            text += rest[..<start]
            // The longest is `&#x10FFFF;`.
            guard let end = rest[start...].prefix(12).firstIndex(of: UInt8(ascii: ";")) else { return false }
            let name = String(decoding: rest[(start + 1)..<end], as: UTF8.self)
            switch name {
            case "amp": text.append(UInt8(ascii: "&"))
            case "lt": text.append(UInt8(ascii: "<"))
            case "gt": text.append(UInt8(ascii: ">"))
            case "quot": text.append(UInt8(ascii: "\""))
            case "apos": text.append(UInt8(ascii: "'"))
            default:
                let number = name.hasPrefix("#x") ? UInt32(name.dropFirst(2), radix: 16) : UInt32(name.dropFirst())
                guard name.hasPrefix("#"), let number, number > 0, let scalar = Unicode.Scalar(number) else { return false }
                text += Array(String(Character(scalar)).utf8)
            }
            rest = rest[(end + 1)...]
        }
        text += rest
        return true
    }
}

/// Text for the content of an XML element. Control characters are escaped too, because a parser would normalize line ends.
func xmlEscaped(_ text: String) -> String {
    var escaped = ""
    for scalar in text.unicodeScalars {
        switch scalar {
        case "&": escaped += "&amp;"
        case "<": escaped += "&lt;"
        case ">": escaped += "&gt;"
        case "\"": escaped += "&quot;"
        case _ where scalar.value < 32: escaped += "&#\(scalar.value);"
        default: escaped.unicodeScalars.append(scalar)
        }
    }
    return escaped
}
