/// Percent-encoding, as in RFC 3986.
package enum PercentEncoding {
    /// Encodes every byte except letters, digits and `-_.~`.
    package static func component(_ text: some StringProtocol) -> String { self.encode(text, keeping: self.isUnreserved) }

    /// The same, and keeps `/`.
    package static func path(_ text: some StringProtocol) -> String {
        self.encode(text) { self.isUnreserved($0) || $0 == UInt8(ascii: "/") }
    }

    /// `a=&b=2`, sorted by encoded name and then by value, as AWS signatures require.
    package static func query(_ items: [(name: String, value: String)]) -> String {
        items.map { (self.component($0.name), self.component($0.value)) }.sorted(by: <).map { "\($0)=\($1)" }
            .joined(separator: "&")
    }

    /// - Parameter limit: No further byte is encoded once the result has this length.
    package static func encode(_ text: some StringProtocol, limit: Int = .max, keeping isKept: (UInt8) -> Bool) -> String {
        var encoded: [UInt8] = []
        for byte in text.utf8 {
            guard encoded.count < limit else { break }
            if isKept(byte) { encoded.append(byte) } else { encoded += "%\(hexadecimal([byte]).uppercased())".utf8 }
        }
        return String(decoding: encoded, as: UTF8.self)
    }

    /// - Parameter plusIsSpace: As in a query.
    /// - Returns: `isValid` is false if a `%` is not followed by two hexadecimal digits. Such a `%` is kept.
    package static func decode(_ text: some Collection<UInt8>, plusIsSpace: Bool = false) -> (bytes: [UInt8], isValid: Bool) {
        var (bytes, isValid, rest) = ([UInt8](), true, Array(text)[...])
        while let byte = rest.popFirst() {
            guard byte == UInt8(ascii: "%") else {
                bytes.append(plusIsSpace && byte == UInt8(ascii: "+") ? UInt8(ascii: " ") : byte)
                continue
            }
            let digits = rest.prefix(2).compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
            if digits.count == 2 { rest = rest.dropFirst(2) } else { isValid = false }
            bytes.append(digits.count == 2 ? UInt8(digits[0] << 4 | digits[1]) : byte)
        }
        return (bytes, isValid)
    }

    static func isUnreserved(_ byte: UInt8) -> Bool {
        (0x61...0x7A).contains(byte | 0x20) || (0x30...0x39).contains(byte) || "-_.~".utf8.contains(byte)
    }
}
