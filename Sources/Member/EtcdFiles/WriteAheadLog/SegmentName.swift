internal import Platform

/// The name of a segment: its sequence number, and the index its entries begin at.
/// `%016x-%016x.wal`, as etcd names them.
package struct SegmentName: Sendable, Hashable, Comparable, CustomStringConvertible {
    package var sequence: UInt64
    package var index: UInt64

    package init(sequence: UInt64, index: UInt64) {
        self.sequence = sequence
        self.index = index
    }

    /// Nil for any other file name.
    package init?(_ name: String) {
        let bytes = Array(name.utf8)
        guard bytes.count == 37, bytes[16] == UInt8(ascii: "-"), bytes[33...].elementsEqual(".wal".utf8),
            let sequence = Self.value(bytes[..<16]), let index = Self.value(bytes[17..<33])
        else { return nil }
        self.init(sequence: sequence, index: index)
    }

    package var description: String {
        "\(hexadecimal(self.sequence, digits: 16))-\(hexadecimal(self.index, digits: 16)).wal"
    }

    /// Whether `next` is the segment written after this one.
    func isFollowed(by next: SegmentName) -> Bool {
        self.sequence < .max && next.sequence == self.sequence + 1
    }

    package static func < (left: SegmentName, right: SegmentName) -> Bool {
        (left.sequence, left.index) < (right.sequence, right.index)
    }

    private static func value(_ digits: ArraySlice<UInt8>) -> UInt64? {
        var value: UInt64 = 0
        for digit in digits {
            switch digit {
            case 0x30...0x39: value = value << 4 | UInt64(digit - 0x30)
            case 0x61...0x66: value = value << 4 | UInt64(digit - 0x61 + 10)
            default: return nil
            }
        }
        return value
    }
}
