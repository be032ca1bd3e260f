/// The key and position of an age payload: chunks of 64 KiB, each sealed with a nonce that has its number, and a flag on the
/// last. So chunks cannot be changed, reordered or cut off unnoticed.
private struct Payload {
    static let chunkSize = 64 << 10
    static let tagSize = 16
    static let saltSize = 16

    let key: [UInt8]
    private(set) var count: UInt64 = 0

    init(fileKey: [UInt8], salt: [UInt8]) {
        self.key = AgePrimitives.deriveKey(fileKey, salt: salt, info: "payload")
    }

    mutating func nextNonce(isLast: Bool) -> [UInt8] {
        defer { self.count += 1 }
        return [0, 0, 0] + (0..<8).reversed().map { UInt8(truncatingIfNeeded: self.count >> ($0 * 8)) } + [isLast ? 1 : 0]
    }
}

/// Encrypts a stream into an age file.
final class AgeEncoder {
    /// The header and the salt, until they are returned.
    private var prefix: [UInt8]
    private var payload: Payload
    private var input = InputBuffer()

    init(to recipients: [AgeRecipient]) throws(CodecError) {
        let (fileKey, salt) = (randomBytes(16), randomBytes(Payload.saltSize))
        self.prefix = try AgeHeader(fileKey: fileKey, recipients: recipients).bytes + salt
        self.payload = Payload(fileKey: fileKey, salt: salt)
    }

    func encode(_ bytes: [UInt8], isLast: Bool) throws(CodecError) -> [UInt8] {
        self.input.append(bytes)
        var output = self.prefix
        self.prefix = []
        output.reserveCapacity(output.count + self.input.unread.count + self.input.unread.count / 4096 + Payload.tagSize)
        // A full chunk waits for more input, because the last chunk may be empty only in an empty file.
        while self.input.unread.count > Payload.chunkSize { try self.seal(into: &output, isLast: false) }
        if isLast { try self.seal(into: &output, isLast: true) }
        return output
    }

    private func seal(into output: inout [UInt8], isLast: Bool) throws(CodecError) {
        let chunk = self.input.unread.prefix(Payload.chunkSize)
        try AgePrimitives.seal(chunk, key: self.payload.key, nonce: self.payload.nextNonce(isLast: isLast), into: &output)
        self.input.consume(chunk.count)
    }
}

/// Decrypts an age file. It returns only chunks that were authenticated.
final class AgeDecoder: StreamDecoder {
    private let identities: ContentDecoder.Identities
    private var input = InputBuffer()
    private var payload: Payload?
    /// Where the unread input starts in the file.
    private var offset = 0
    private var isComplete = false

    init(identities: @escaping ContentDecoder.Identities) {
        self.identities = identities
    }

    func append(_ bytes: [UInt8]) { self.input.append(bytes) }

    func next(isAtEnd: Bool) throws(CodecError) -> [UInt8]? {
        if self.payload == nil { try self.readHeader(isAtEnd: isAtEnd) }
        let sealedSize = Payload.chunkSize + Payload.tagSize
        let isLast = self.input.unread.count <= sealedSize
        guard var payload = self.payload, !self.isComplete, isAtEnd || !isLast else { return nil }
        let sealed = self.input.unread.prefix(sealedSize)
        guard let chunk = AgePrimitives.open(sealed, key: payload.key, nonce: payload.nextNonce(isLast: isLast)),
            !chunk.isEmpty || payload.count == 1
        else { throw CodecError(.damaged, "its encrypted data was changed or truncated after byte \(self.offset)") }
        self.payload = payload
        self.isComplete = isLast
        self.consume(sealed.count)
        return chunk
    }

    private func readHeader(isAtEnd: Bool) throws(CodecError) {
        let header = try AgeHeader(parsing: self.input.unread)
        let size = header?.bytes.count ?? 0
        let salt = self.input.unread.dropFirst(size).prefix(Payload.saltSize)
        guard let header, salt.count == Payload.saltSize else {
            guard !isAtEnd, self.input.unread.count < AgeHeader.maxSize + Payload.saltSize else {
                throw CodecError(.damaged, "its age header is truncated or damaged")
            }
            return
        }
        self.payload = Payload(fileKey: try header.fileKey(self.identities), salt: Array(salt))
        self.consume(size + salt.count)
    }

    private func consume(_ count: Int) {
        self.input.consume(count)
        self.offset += count
    }
}
