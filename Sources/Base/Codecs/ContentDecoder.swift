/// Decodes a stream in constant memory, however much it expands. The caller alternates between ``append(_:)`` and calling
/// ``next(isAtEnd:)`` until that returns nil.
package protocol StreamDecoder: AnyObject {
    func append(_ bytes: [UInt8])
    /// Returns the next decoded bytes, or nil if more input is needed.
    /// - Parameter isAtEnd: Whether all input was appended. Nil then means that the stream is complete.
    func next(isAtEnd: Bool) throws(CodecError) -> [UInt8]?
}

/// A compression or encryption format, recognized by the first bytes of a file.
package enum ContentFormat: Sendable, Hashable, CaseIterable {
    case age, zstd, gzip, zip

    /// How many bytes are needed to recognize any format.
    package static let prefixSize = 32

    /// Nil for anything else, which includes all of etcd's own files.
    package init?(of prefix: some Collection<UInt8>) {
        guard let format = Self.allCases.first(where: { $0.matches(prefix) }) else { return nil }
        self = format
    }

    private func matches(_ prefix: some Collection<UInt8>) -> Bool {
        switch self {
        case .age: return prefix.starts(with: "age-encryption.org/".utf8) || prefix.starts(with: ArmorDecoder.magic)
        case .zstd:
            // pzstd starts with a skippable frame, which has one of 16 magic numbers.
            let isSkippable = (prefix.first ?? 0) & 0xF0 == 0x50 && prefix.dropFirst().starts(with: [0x2A, 0x4D, 0x18])
            return isSkippable || prefix.starts(with: [0x28, 0xB5, 0x2F, 0xFD])
        case .gzip: return prefix.starts(with: [0x1F, 0x8B, 0x08])
        case .zip: return prefix.starts(with: [0x50, 0x4B, 0x03, 0x04])
        }
    }
}

/// Decodes whatever a stream turns out to be: age around zstd or gzip, one of them alone, or plain bytes. A zip archive is not
/// a stream; see ``ZipEntry``.
package final class ContentDecoder: StreamDecoder {
    /// Called only for an encrypted stream, so that a missing identity file does not stop a plain one.
    package typealias Identities = () throws(CodecError) -> [AgeIdentity]

    /// Nil inside an encrypted stream, where only compression is recognized.
    private let identities: Identities?
    private var prefix: [UInt8] = []
    private var outer: (any StreamDecoder)?
    /// Decodes what `outer` has decrypted, or taken out of its armor.
    private var inner: ContentDecoder?

    package init(identities: Identities?) {
        self.identities = identities
    }

    package func append(_ bytes: [UInt8]) {
        if let outer { outer.append(bytes) } else { self.prefix += bytes }
    }

    package func next(isAtEnd: Bool) throws(CodecError) -> [UInt8]? {
        if self.outer == nil, isAtEnd || self.prefix.count >= ContentFormat.prefixSize { self.recognize() }
        guard let outer else { return nil }
        guard let inner else { return try outer.next(isAtEnd: isAtEnd) }
        while true {
            if let bytes = try inner.next(isAtEnd: false) { return bytes }
            guard let decrypted = try outer.next(isAtEnd: isAtEnd) else { return try inner.next(isAtEnd: isAtEnd) }
            inner.append(decrypted)
        }
    }

    private func recognize() {
        switch (ContentFormat(of: self.prefix), self.identities) {
        case (.age, let identities?) where self.prefix.starts(with: ArmorDecoder.magic):
            self.outer = ArmorDecoder()
            self.inner = ContentDecoder(identities: identities)
        case (.age, let identities?):
            self.outer = AgeDecoder(identities: identities)
            self.inner = ContentDecoder(identities: nil)
        case (.zstd, _): self.outer = ZstdDecoder()
        case (.gzip, _): self.outer = Inflater(isGzip: true)
        default: self.outer = IdentityDecoder()
        }
        self.outer?.append(self.prefix)
        self.prefix = []
    }
}

/// Passes bytes on unchanged.
package final class IdentityDecoder: StreamDecoder {
    private var input: [UInt8] = []

    package init() {}

    package func append(_ bytes: [UInt8]) { self.input += bytes }

    package func next(isAtEnd: Bool) -> [UInt8]? {
        defer { self.input = [] }
        return self.input.isEmpty ? nil : self.input
    }
}

/// Input that a decoder has not consumed yet.
struct InputBuffer {
    private var bytes: [UInt8] = []
    private var start = 0

    var unread: ArraySlice<UInt8> { self.bytes[self.start...] }

    mutating func append(_ more: [UInt8]) {
        self.bytes = self.unread.isEmpty ? more : self.unread + more
        self.start = 0
    }

    mutating func consume(_ count: Int) { self.start += count }
}
