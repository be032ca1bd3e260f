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
