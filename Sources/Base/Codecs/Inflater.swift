internal import CZlib

/// Decompresses gzip (RFC 1952), or the bare deflate data (RFC 1951) of a zip entry.
@safe final class Inflater: StreamDecoder {
    private static let outputSize = 1 << 20

    private let state: UnsafeMutableRawPointer
    private let isGzip: Bool
    private var input = InputBuffer()
    private var isBetweenStreams = false

    init(isGzip: Bool) {
        unsafe self.state = quorate_inflate_new(isGzip ? 1 : 0)
        self.isGzip = isGzip
    }

    private var format: String { self.isGzip ? "gzip" : "zip" }

    deinit {
        unsafe quorate_inflate_free(self.state)
    }

    func append(_ bytes: [UInt8]) { self.input.append(bytes) }

    func next(isAtEnd: Bool) throws(CodecError) -> [UInt8]? {
        while true {
            // Tapes and `dd conv=sync` pad a file with zeros, which `gzip -d` ignores.
            if self.isBetweenStreams, self.isGzip { self.input.consume(self.input.unread.prefix(while: { $0 == 0 }).count) }
            if self.isBetweenStreams, self.input.unread.isEmpty { break }
            var step = quorate_inflate_step()
            let output = unsafe [UInt8](unsafeUninitializedCapacity: Self.outputSize) { output, count in
                step = unsafe self.input.unread.withUnsafeBytes { input in
                    unsafe quorate_inflate(
                        self.state, input.baseAddress, UInt32(clamping: input.count), output.baseAddress,
                        UInt32(Self.outputSize))
                }
                count = step.written
            }
            guard step.status >= 0 else { throw CodecError(.damaged, "its \(self.format) data is damaged") }
            self.input.consume(step.read)
            self.isBetweenStreams = step.status == 1
            if !output.isEmpty { return output }
            if step.read == 0 { break }
        }
        guard self.isBetweenStreams || !isAtEnd else { throw CodecError(.damaged, "its \(self.format) data is truncated") }
        return nil
    }
}
