extension Mark {
    /// The place of a byte in a text; only the bytes before it are looked at.
    init(offset: Int, in bytes: [UInt8]) {
        var (line, column) = (1, 1)
        for byte in bytes.prefix(offset) {
            if byte == 0x0A {
                (line, column) = (line + 1, 1)
            } else if byte & 0xC0 != 0x80 {
                column += 1
            }
        }
        self.init(line: line, column: column)
    }
}

/// The first place where a text is not UTF-8, or has a character that YAML (section 5.1) does not allow unescaped.
func encodingError(_ bytes: [UInt8]) -> YAMLError? {
    var (decoder, input, offset) = (UTF8(), bytes.makeIterator(), 0)
    while true {
        switch decoder.decode(&input) {
        case .emptyInput: return nil
        case .error: return YAMLError(mark: Mark(offset: offset, in: bytes), message: "not UTF-8")
        case .scalarValue(let scalar):
            switch scalar.value {
            case 0x20..<0x7F, 0x09, 0x0A, 0x0D, 0x85, 0xA0..<0xFFFE, 0x10000...: offset += UTF8.width(scalar)
            default:
                let message = "control character \(codePoint(scalar.value)) is not allowed"
                return YAMLError(mark: Mark(offset: offset, in: bytes), message: message)
            }
        }
    }
}

func codePoint(_ scalar: UInt32) -> String {
    let digits = String(scalar, radix: 16, uppercase: true)
    return "U+" + String(repeating: "0", count: max(0, 4 - digits.count)) + digits
}

/// Converts a text to UTF-8 without a byte order mark. Windows tools often save UTF-16.
/// - Throws: If the text starts as UTF-16 and is not valid. Invalid UTF-8 is left for ``encodingError(_:)`` to report.
func normalizedUTF8(_ bytes: [UInt8]) throws(YAMLError) -> [UInt8] {
    if bytes.withoutByteOrderMark.count < bytes.count { return Array(bytes.withoutByteOrderMark) }
    guard bytes.count >= 2 else { return bytes }
    let hasMark = bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF])
    // Without a mark the first character is taken to be ASCII, so one of its two bytes is zero.
    guard hasMark || (bytes[0] == 0) != (bytes[1] == 0) else { return bytes }
    let isLittleEndian = hasMark ? bytes[0] == 0xFF : bytes[1] == 0
    let text = hasMark ? bytes.dropFirst(2) : bytes[...]
    let units = stride(from: text.startIndex, to: text.endIndex - 1, by: 2).map { index in
        let (first, second) = (UInt16(text[index]), UInt16(text[index + 1]))
        return isLittleEndian ? second << 8 | first : first << 8 | second
    }
    guard text.count % 2 == 0, !units.contains(0), let whole = String(validating: units, as: UTF16.self) else {
        throw YAMLError(
            mark: Mark(line: 1, column: 1),
            message: "begins as UTF-16, but is not valid UTF-16 throughout: it may be half written; save it as UTF-8")
    }
    return Array(whole.utf8)
}
