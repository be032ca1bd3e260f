extension String {
    /// The text of a file that a person saved: UTF-8, with or without a byte order mark. Other bytes become U+FFFD, so that a
    /// comment in another encoding does not lock anyone out of the keys beside it. UTF-16 is refused, by its zero bytes.
    package init?(saved bytes: [UInt8]) {
        guard !bytes.contains(0) else { return nil }
        self.init(decoding: bytes.withoutByteOrderMark, as: UTF8.self)
    }
}

/// What to say, after a file's name, if `String(saved:)` refuses it.
package let notSavedAsUTF8 = "is not UTF-8 text; save it as UTF-8"

extension Collection<UInt8> {
    /// Without the mark that some editors put before UTF-8.
    package var withoutByteOrderMark: SubSequence { self.dropFirst(self.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0) }
}

/// Without the white space around it.
package func trimmed(_ text: some StringProtocol) -> String {
    let start = text.drop { $0.isWhitespace }
    guard let end = start.lastIndex(where: { !$0.isWhitespace }) else { return "" }
    return String(start[...end])
}
