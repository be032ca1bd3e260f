internal import Platform

/// Decodes the ASCII armor that `age --armor` writes: base64 between a BEGIN and an END line (RFC 7468). It is lenient about
/// white space and line lengths, because age authenticates what is inside.
final class ArmorDecoder: StreamDecoder {
    /// The start of the first line. It fits in ``ContentFormat/prefixSize``.
    static let magic = Array("-----BEGIN AGE ENCRYPTED FILE".utf8)
    private static let header = Array("-----BEGINAGEENCRYPTEDFILE-----".utf8)
    private static let footer = Array("-----ENDAGEENCRYPTEDFILE-----".utf8)

    /// The input without its white space.
    private var input = InputBuffer()
    private var isInBody = false

    func append(_ bytes: [UInt8]) { self.input.append(bytes.filter { $0 != 0x20 && !(0x09...0x0D).contains($0) }) }

    func next(isAtEnd: Bool) throws(CodecError) -> [UInt8]? {
        let damaged = CodecError(.damaged, "its age armor is truncated or damaged")
        if !self.isInBody {
            guard isAtEnd || self.input.unread.count >= Self.header.count else { return nil }
            guard self.input.unread.starts(with: Self.header) else { throw damaged }
            self.input.consume(Self.header.count)
            self.isInBody = true
        }
        let rest = self.input.unread
        // The last bytes may be the footer, so they always stay.
        let count = max(0, rest.count - Self.footer.count) / 4 * 4
        guard count > 0 else {
            guard !isAtEnd || rest.elementsEqual(Self.footer) else { throw damaged }
            return nil
        }
        guard let bytes = Base64.decode(rest.prefix(count)) else { throw damaged }
        self.input.consume(count)
        return bytes
    }
}
