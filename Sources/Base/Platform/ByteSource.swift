/// Bytes that are made only when somebody takes them, straight into the taker's memory. Their number is known before.
package protocol ByteSource: Sendable {
    /// Bytes that have not been taken.
    var left: Int { get }
    /// About how much memory the source keeps for itself until it goes away, in bytes. It never changes.
    var heldBytes: Int { get }

    /// Fills a part with the next bytes.
    ///
    /// - Parameter part: With room for no more than ``left``.
    /// - Throws: When the bytes cannot be had any more. What is in the part then is to be thrown away.
    mutating func fill(_ part: inout OutputRawSpan) throws
}

extension ByteSource {
    /// Fills all of `memory` with the next bytes.
    package mutating func fill(_ memory: UnsafeMutableRawBufferPointer) throws {
        precondition(memory.count <= self.left, "a source is asked for no more than it has")
        var part = unsafe OutputRawSpan(buffer: memory, initializedCount: 0)
        try self.fill(&part)
        let count = unsafe part.finalize(for: memory)
        precondition(count == memory.count, "a source fills its part")
    }

    /// A copy of the next `count` bytes.
    package mutating func take(_ count: Int) throws -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        unsafe try bytes.withUnsafeMutableBytes { unsafe try self.fill($0) }
        return bytes
    }
}

/// A part may end anywhere in a record. The source then writes the whole record again into the next part, and skips the bytes
/// that have gone out. Each call appends as much as fits.
extension OutputRawSpan {
    @inlinable
    package mutating func append(_ bytes: RawSpan, skipping skip: inout Int) {
        let start = min(skip, bytes.byteCount)
        skip -= start
        let count = min(bytes.byteCount - start, self.freeCapacity)
        guard count > 0 else { return }
        unsafe self.withUnsafeMutableBytes { target, filled in
            unsafe bytes.withUnsafeBytes {
                unsafe (target.baseAddress! + filled).copyMemory(from: $0.baseAddress! + start, byteCount: count)
            }
            filled += count
        }
    }

    @inlinable
    package mutating func append(_ byte: UInt8, skipping skip: inout Int) {
        if skip > 0 { skip -= 1 } else if self.freeCapacity > 0 { self.append(byte) }
    }

    /// Seven bits a byte, the lowest first, as protobuf has numbers.
    @inlinable
    package mutating func append(varint value: UInt64, skipping skip: inout Int) {
        var rest = value
        while rest >= 0x80 {
            self.append(UInt8(truncatingIfNeeded: rest) | 0x80, skipping: &skip)
            rest >>= 7
        }
        self.append(UInt8(truncatingIfNeeded: rest), skipping: &skip)
    }
}
