internal import CZstd

/// Compresses a stream into one zstd frame (RFC 8878) with a checksum.
@safe final class ZstdEncoder {
    /// The fastest regular level: a snapshot holds a read transaction open on its member while it is compressed.
    private static let level: Int32 = 1

    private let context: OpaquePointer

    init() {
        unsafe self.context = ZSTD_createCCtx()
        unsafe ZSTD_CCtx_setParameter(self.context, ZSTD_c_compressionLevel, Self.level)
        unsafe ZSTD_CCtx_setParameter(self.context, ZSTD_c_checksumFlag, 1)
    }

    deinit {
        unsafe ZSTD_freeCCtx(self.context)
    }

    func encode(_ bytes: [UInt8], isLast: Bool) throws(CodecError) -> [UInt8] {
        var (rest, all) = (bytes[...], [UInt8]())
        while true {
            var step = quorate_zstd_step()
            let capacity = ZSTD_compressBound(rest.count) + ZSTD_CStreamOutSize()
            let output = unsafe [UInt8](unsafeUninitializedCapacity: capacity) { output, count in
                step = unsafe rest.withUnsafeBytes { input in
                    unsafe quorate_zstd_compress(
                        self.context, input.baseAddress, input.count, output.baseAddress, capacity, isLast ? 1 : 0)
                }
                count = step.written
            }
            try requireSuccess(step, "zstd cannot compress")
            if all.isEmpty { all = output } else { all += output }
            rest = rest.dropFirst(step.read)
            if rest.isEmpty, !isLast || step.status == 0 { return all }
        }
    }
}

/// Decompresses any number of zstd frames. Its memory is bounded by the frame's window, and by the size of the content.
@safe final class ZstdDecoder: StreamDecoder {
    private static let outputSize = 1 << 20
    /// The base-2 logarithm of the largest window: 2 GiB, as `zstd --long=31` writes. Quorate's own files need 512 KiB.
    private static let maxWindowLog: Int32 = 31

    private let context: OpaquePointer
    private var input = InputBuffer()
    private var isBetweenFrames = false

    init() {
        unsafe self.context = ZSTD_createDCtx()
        unsafe ZSTD_DCtx_setParameter(self.context, ZSTD_d_windowLogMax, Self.maxWindowLog)
    }

    deinit {
        unsafe ZSTD_freeDCtx(self.context)
    }

    func append(_ bytes: [UInt8]) { self.input.append(bytes) }

    func next(isAtEnd: Bool) throws(CodecError) -> [UInt8]? {
        while !(self.isBetweenFrames && self.input.unread.isEmpty) {
            var step = quorate_zstd_step()
            let output = unsafe [UInt8](unsafeUninitializedCapacity: Self.outputSize) { output, count in
                step = unsafe self.input.unread.withUnsafeBytes { input in
                    unsafe quorate_zstd_decompress(
                        self.context, input.baseAddress, input.count, output.baseAddress, Self.outputSize)
                }
                count = step.written
            }
            guard quorate_zstd_is_out_of_memory(step.status) == 0 else {
                throw CodecError(
                    unsupported: "there is not enough memory for its zstd window; unpack it with zstd -d --long=31")
            }
            try requireSuccess(step, "its zstd data is damaged")
            self.input.consume(step.read)
            self.isBetweenFrames = step.status == 0
            if !output.isEmpty { return output }
            if step.read == 0 { break }
        }
        guard self.isBetweenFrames || !isAtEnd else { throw CodecError(.damaged, "its zstd data is truncated") }
        return nil
    }
}

private func requireSuccess(_ step: quorate_zstd_step, _ failure: String) throws(CodecError) {
    guard ZSTD_isError(step.status) != 0 else { return }
    throw CodecError(.damaged, "\(failure): \(unsafe String(cString: ZSTD_getErrorName(step.status)))")
}
