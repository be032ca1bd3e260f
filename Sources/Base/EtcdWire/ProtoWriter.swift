/// Appends protobuf fields to bytes. A default value is left out, as proto3 does, unless `always` is set, as the messages
/// of etcd's WAL want it (gogo's "non-nullable").
package struct ProtoWriter: Sendable {
    package private(set) var bytes: [UInt8]

    /// - Parameter bytes: What the fields are appended to.
    package init(_ bytes: [UInt8] = []) {
        self.bytes = bytes
    }

    /// Makes room for the next message, in the same memory unless that is much.
    package mutating func removeAll() {
        self.bytes.removeAll(keepingCapacity: self.bytes.capacity <= 64 << 10)
    }

    /// Takes the message in an array of just its size, and makes room for the next. A writer that is used again and again in
    /// this way allocates once for each message, and not each time that one has doubled.
    package mutating func take() -> [UInt8] {
        defer { self.removeAll() }
        return unsafe self.bytes.withUnsafeBufferPointer { unsafe [UInt8]($0) }
    }

    package mutating func uint64(_ field: Int, _ value: UInt64, always: Bool = false) {
        guard always || value != 0 else { return }
        self.tag(field, .varint)
        self.varint(value)
    }

    package mutating func double(_ field: Int, _ value: Double) {
        guard value != 0 else { return }
        self.tag(field, .fixed64)
        for shift in stride(from: 0, to: 64, by: 8) {
            self.bytes.append(UInt8(truncatingIfNeeded: value.bitPattern >> UInt64(shift)))
        }
    }

    /// A negative value takes ten bytes.
    package mutating func int64(_ field: Int, _ value: Int64, always: Bool = false) {
        self.uint64(field, UInt64(bitPattern: value), always: always)
    }

    package mutating func uint32(_ field: Int, _ value: UInt32, always: Bool = false) {
        self.uint64(field, UInt64(value), always: always)
    }

    package mutating func bool(_ field: Int, _ value: Bool, always: Bool = false) {
        self.uint64(field, value ? 1 : 0, always: always)
    }

    package mutating func enumeration<Value: RawRepresentable>(_ field: Int, _ value: Value, always: Bool = false)
    where Value.RawValue == Int32 {
        self.int64(field, Int64(value.rawValue), always: always)
    }

    /// Packed, as proto3 writes repeated numbers.
    mutating func enumerations<Value: RawRepresentable>(_ field: Int, _ values: [Value]) where Value.RawValue == Int32 {
        guard !values.isEmpty else { return }
        self.message(field) { writer in
            for value in values {
                writer.varint(UInt64(bitPattern: Int64(value.rawValue)))
            }
        }
    }

    /// One field for each, as proto2 writes repeated numbers.
    package mutating func uint64s(_ field: Int, _ values: [UInt64]) {
        for value in values {
            self.uint64(field, value, always: true)
        }
    }

    package mutating func bytes(_ field: Int, _ value: [UInt8], always: Bool = false) {
        guard always || !value.isEmpty else { return }
        self.tag(field, .lengthDelimited)
        self.varint(UInt64(value.count))
        self.bytes.append(contentsOf: value)
    }

    package mutating func bytes(_ field: Int, _ values: [[UInt8]]) {
        for value in values {
            self.bytes(field, value, always: true)
        }
    }

    package mutating func string(_ field: Int, _ value: String, always: Bool = false) {
        guard always || !value.isEmpty else { return }
        self.tag(field, .lengthDelimited)
        self.varint(UInt64(value.utf8.count))
        self.bytes.append(contentsOf: value.utf8)
    }

    package mutating func string(_ field: Int, _ values: [String]) {
        for value in values {
            self.string(field, value, always: true)
        }
    }

    /// Writes the message even when all its fields are defaults: a message field has presence.
    package mutating func message<Message: WireMessage>(_ field: Int, _ value: Message) {
        self.message(field) { writer in
            value.encode(into: &writer)
        }
    }

    package mutating func message<Message: WireMessage>(_ field: Int, _ value: Message?) {
        guard let value else { return }
        self.message(field, value)
    }

    package mutating func message<Message: WireMessage>(_ field: Int, _ values: [Message]) {
        for value in values {
            self.message(field, value)
        }
    }

    /// Fields that were kept as they came.
    package mutating func raw(_ fields: [UInt8]) {
        self.bytes.append(contentsOf: fields)
    }

    /// How many bytes a number takes.
    @inlinable
    package static func size(ofVarint value: UInt64) -> Int {
        (UInt64.bitWidth - (value | 1).leadingZeroBitCount + 6) / 7
    }

    private mutating func tag(_ field: Int, _ wireType: ProtoReader.WireType) {
        self.varint(UInt64(field) << 3 | UInt64(wireType.rawValue))
    }

    @inline(__always)
    private mutating func varint(_ value: UInt64) {
        if value < 0x80 { self.bytes.append(UInt8(truncatingIfNeeded: value)) } else { self.longVarint(value) }
    }

    private mutating func longVarint(_ value: UInt64) {
        unsafe Self.withVarint(value) { unsafe self.bytes.append(contentsOf: $0) }
    }

    @inline(__always)
    private static func withVarint(_ value: UInt64, _ body: (UnsafeBufferPointer<UInt8>) -> Void) {
        unsafe withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 10) { bytes in
            let count = Self.size(ofVarint: value)
            for place in 0..<count { unsafe bytes[place] = UInt8(truncatingIfNeeded: value &>> (7 * place)) | 0x80 }
            unsafe bytes[count - 1] &= 0x7F
            unsafe body(UnsafeBufferPointer(rebasing: bytes[..<count]))
        }
    }

    /// What `body` writes, as one field.
    package mutating func message(_ field: Int, _ body: (inout ProtoWriter) -> Void) {
        self.tag(field, .lengthDelimited)
        // Two bytes are left for the length, so that messages of 128 bytes to 16 KiB need not be moved. Shorter ones move fast.
        let start = self.bytes.count
        self.bytes.append(0)
        self.bytes.append(0)
        body(&self)
        let length = self.bytes.count - start - 2
        guard length < 1 << 14 else {
            return unsafe Self.withVarint(UInt64(length)) { unsafe self.bytes.replaceSubrange(start..<(start + 2), with: $0) }
        }
        if length < 0x80 {
            self.bytes[start] = UInt8(length)
            self.bytes.remove(at: start + 1)
        } else {
            self.bytes[start] = UInt8(truncatingIfNeeded: length) | 0x80
            self.bytes[start + 1] = UInt8(length >> 7)
        }
    }
}
