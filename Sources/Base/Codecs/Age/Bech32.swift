/// The text form of age's keys: a prefix, `1`, the data in groups of five bits, and a checksum. Format: BIP 173.
enum Bech32 {
    private static let alphabet = Array("qpzry9x8gf2tvdw0s3jn54khce6mua7l".utf8)

    /// In lowercase.
    static func encode(_ bytes: [UInt8], prefix: String) -> String {
        let groups = self.regroup(bytes, from: 8, to: 5)
        let sum = self.checksum(prefix, groups + [0, 0, 0, 0, 0, 0]) ^ 1
        let all = groups + (0..<6).map { UInt8(sum >> (5 * (5 - $0)) & 31) }
        return "\(prefix)1" + String(decoding: all.map { self.alphabet[Int($0)] }, as: UTF8.self)
    }

    /// The 32 bytes of a key; nil unless the text is exactly their lowercase encoding.
    static func decodeKey(_ text: String, prefix: String) -> [UInt8]? {
        let groups = text.utf8.dropFirst(prefix.utf8.count + 1).prefix(52).map { self.alphabet.firstIndex(of: $0) ?? 0 }
        let key = Array(self.regroup(groups.map(UInt8.init), from: 5, to: 8).prefix(32))
        return key.count == 32 && self.encode(key, prefix: prefix) == text ? key : nil
    }

    /// The last group is padded with zeros.
    private static func regroup(_ values: [UInt8], from: Int, to: Int) -> [UInt8] {
        let bits = values.flatMap { value in (0..<from).reversed().map { value >> $0 & 1 } }
        return stride(from: 0, to: bits.count, by: to).map { start in
            (start..<start + to).reduce(0) { $0 << 1 | ($1 < bits.count ? bits[$1] : 0) }
        }
    }

    private static func checksum(_ prefix: String, _ groups: [UInt8]) -> UInt32 {
        let generator: [UInt32] = [0x3B6A_57B2, 0x2650_8E6D, 0x1EA1_19FA, 0x3D42_33DD, 0x2A14_62B3]
        let expanded: [UInt8] = prefix.utf8.map { $0 >> 5 } + [0] + prefix.utf8.map { $0 & 31 }
        var sum: UInt32 = 1
        for group in expanded + groups {
            let top = sum >> 25
            sum = (sum & 0x1FF_FFFF) << 5 ^ UInt32(group)
            for bit in 0..<5 where top >> bit & 1 == 1 { sum ^= generator[bit] }
        }
        return sum
    }
}
