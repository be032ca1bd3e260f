internal import YAML

/// The text of a file, in whichever of Unicode's forms an editor saved it.
enum SpecText {
    /// - Throws: When what looks like UTF-16 is none. What is no UTF-8 either, the YAML reader tells.
    static func utf8(_ bytes: [UInt8]) throws(YAMLError) -> [UInt8] {
        guard bytes.count >= 2 else { return bytes }
        let isMarked = bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF])
        // A spec begins with a character of ASCII: half of it is zero.
        guard isMarked || (bytes[0] == 0) != (bytes[1] == 0) else { return bytes }
        let isLittle = isMarked ? bytes[0] == 0xFF : bytes[1] == 0
        let text = isMarked ? bytes.dropFirst(2) : bytes[...]
        let units = stride(from: text.startIndex, to: text.endIndex - 1, by: 2).map { index in
            let (first, second) = (UInt16(text[index]), UInt16(text[index + 1]))
            return isLittle ? second << 8 | first : first << 8 | second
        }
        guard text.count % 2 == 0, !units.contains(0), let whole = String(validating: units, as: UTF16.self) else {
            throw YAMLError(
                mark: Mark(line: 1, column: 1),
                message: "begins as UTF-16, but is not valid UTF-16 throughout: it may be half written; save it as UTF-8")
        }
        return Array(whole.utf8)
    }
}
