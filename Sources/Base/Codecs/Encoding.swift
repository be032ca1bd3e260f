/// How backups are stored: compressed with zstd, then encrypted with age. Either step is optional.
package struct Encoding: Sendable, Hashable {
    package var compresses: Bool
    /// Empty for no encryption. The identity of any one of them decrypts.
    package var recipients: [AgeRecipient]

    package static let plain = Encoding()

    package init(compresses: Bool = false, recipients: [AgeRecipient] = []) {
        self.compresses = compresses
        self.recipients = recipients
    }

    package var isPlain: Bool { self == .plain }

    /// Encodes bytes that are all in memory.
    package func encode(_ bytes: [UInt8]) throws(CodecError) -> [UInt8] {
        try ContentEncoder(self).encode(bytes, isLast: true)
    }
}

/// Encodes one stream in constant memory.
package final class ContentEncoder {
    private let compressor: ZstdEncoder?
    private let encryptor: AgeEncoder?

    package init(_ encoding: Encoding) throws(CodecError) {
        self.compressor = encoding.compresses ? ZstdEncoder() : nil
        self.encryptor = encoding.recipients.isEmpty ? nil : try AgeEncoder(to: encoding.recipients)
    }

    /// Returns the encoded bytes that are ready, which may be none unless `isLast`.
    package func encode(_ bytes: [UInt8], isLast: Bool) throws(CodecError) -> [UInt8] {
        let compressed = try self.compressor?.encode(bytes, isLast: isLast) ?? bytes
        return try self.encryptor?.encode(compressed, isLast: isLast) ?? compressed
    }
}
