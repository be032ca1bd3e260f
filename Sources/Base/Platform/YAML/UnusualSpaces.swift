/// Finds characters that look like a space, or like nothing, and are ordinary text to YAML. They come with text that is pasted
/// from a web page or a chat. They are valid, so they are only reported as the possible cause of another error.
package struct UnusualSpaces {
    /// Hints for the first such character of each line, by line number.
    private var hints: [Int: String] = [:]
    /// The same hints, for the following lines up to the next one that is neither blank nor a comment.
    private var precedingHints: [Int: String] = [:]

    package init(in bytes: [UInt8]) {
        guard let text = try? normalizedUTF8(bytes), text.contains(where: { $0 >= 0x80 }) else { return }
        var previous: String?
        // An error at the end of the text is in the line after the last one, even without a final line feed.
        for (number, line) in zip(1..., (text + [0x0A]).split(separator: 0x0A, omittingEmptySubsequences: false)) {
            self.precedingHints[number] = previous
            guard let first = line.first(where: { $0 > 0x20 }), first != UInt8(ascii: "#") else { continue }
            previous = Self.hint(for: String(decoding: line, as: UTF8.self), number: number)
            self.hints[number] = previous
        }
    }

    /// The text to append to the message of an error in a line. Empty if the line has no such character.
    package func hint(line: Int) -> String { self.hints[line] ?? "" }

    /// Adds the hint to a syntax error. The line before counts too: a missing space after `key:` is noticed at the next key.
    func annotate(_ error: YAMLError) -> YAMLError {
        var error = error
        error.message += self.precedingHints[error.mark.line] ?? self.hint(line: error.mark.line)
        return error
    }

    private static func hint(for line: String, number: Int) -> String? {
        var previous: Unicode.Scalar = " "
        for (column, scalar) in zip(1..., line.unicodeScalars) {
            if scalar == "#", previous == " " { break }
            previous = scalar
            let (name, remedy): (String, String)
            switch scalar.value {
            case 0xA0, 0x2007, 0x202F: (name, remedy) = ("non-breaking", "replace it with an ordinary space")
            case 0x2000...0x200A, 0x205F, 0x3000: (name, remedy) = ("typographic", "replace it with an ordinary space")
            case 0x200B, 0x2060, 0xFEFF: (name, remedy) = ("zero-width", "remove it")
            default: continue
            }
            return " (line \(number) has a \(name) space, \(codePoint(scalar.value)), in column \(column): \(remedy))"
        }
        return nil
    }
}
