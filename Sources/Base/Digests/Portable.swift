#if !canImport(Crypto)
    /// SHA-256 for builds that leave swift-crypto out, as `scripts/test core` does: a tenth of its speed, and nothing to
    /// compile. What users run never has it.
    struct PortableSHA256: Sendable {
        private var state: [UInt32] = [
            0x6a09_e667, 0xbb67_ae85, 0x3c6e_f372, 0xa54f_f53a, 0x510e_527f, 0x9b05_688c, 0x1f83_d9ab, 0x5be0_cd19,
        ]
        private var rest: [UInt8] = []
        private var count: UInt64 = 0

        mutating func update(bufferPointer bytes: UnsafeRawBufferPointer) {
            self.count += UInt64(bytes.count)
            unsafe self.rest += bytes
            var start = 0
            while self.rest.count - start >= 64 {
                self.block(self.rest[start..<start + 64])
                start += 64
            }
            self.rest.removeFirst(start)
        }

        func finalize() -> [UInt8] {
            var last = self
            let padding = padding(after: self.count)
            unsafe padding.withUnsafeBytes { unsafe last.update(bufferPointer: $0) }
            return last.state.flatMap(bigEndian)
        }

        private mutating func block(_ bytes: ArraySlice<UInt8>) {
            var w = words(bytes)
            for i in 16..<64 {
                let a = w[i - 15].rotated(right: 7) ^ w[i - 15].rotated(right: 18) ^ w[i - 15] >> 3
                let b = w[i - 2].rotated(right: 17) ^ w[i - 2].rotated(right: 19) ^ w[i - 2] >> 10
                w.append(w[i - 16] &+ a &+ w[i - 7] &+ b)
            }
            var s = self.state
            for i in 0..<64 {
                let e = s[4].rotated(right: 6) ^ s[4].rotated(right: 11) ^ s[4].rotated(right: 25)
                let one = s[7] &+ e &+ (s[4] & s[5] ^ ~s[4] & s[6]) &+ Self.constants[i] &+ w[i]
                let a = s[0].rotated(right: 2) ^ s[0].rotated(right: 13) ^ s[0].rotated(right: 22)
                let two = a &+ (s[0] & s[1] ^ s[0] & s[2] ^ s[1] & s[2])
                for j in (1..<8).reversed() { s[j] = s[j - 1] }
                s[4] &+= one
                s[0] = one &+ two
            }
            for i in 0..<8 { self.state[i] &+= s[i] }
        }

        private static let constants: [UInt32] = [
            0x428a_2f98, 0x7137_4491, 0xb5c0_fbcf, 0xe9b5_dba5, 0x3956_c25b, 0x59f1_11f1, 0x923f_82a4, 0xab1c_5ed5,
            0xd807_aa98, 0x1283_5b01, 0x2431_85be, 0x550c_7dc3, 0x72be_5d74, 0x80de_b1fe, 0x9bdc_06a7, 0xc19b_f174,
            0xe49b_69c1, 0xefbe_4786, 0x0fc1_9dc6, 0x240c_a1cc, 0x2de9_2c6f, 0x4a74_84aa, 0x5cb0_a9dc, 0x76f9_88da,
            0x983e_5152, 0xa831_c66d, 0xb003_27c8, 0xbf59_7fc7, 0xc6e0_0bf3, 0xd5a7_9147, 0x06ca_6351, 0x1429_2967,
            0x27b7_0a85, 0x2e1b_2138, 0x4d2c_6dfc, 0x5338_0d13, 0x650a_7354, 0x766a_0abb, 0x81c2_c92e, 0x9272_2c85,
            0xa2bf_e8a1, 0xa81a_664b, 0xc24b_8b70, 0xc76c_51a3, 0xd192_e819, 0xd699_0624, 0xf40e_3585, 0x106a_a070,
            0x19a4_c116, 0x1e37_6c08, 0x2748_774c, 0x34b0_bcb5, 0x391c_0cb3, 0x4ed8_aa4a, 0x5b9c_ca4f, 0x682e_6ff3,
            0x748f_82ee, 0x78a5_636f, 0x84c8_7814, 0x8cc7_0208, 0x90be_fffa, 0xa450_6ceb, 0xbef9_a3f7, 0xc671_78f2,
        ]
    }

    func portableSHA1(_ bytes: [UInt8]) -> [UInt8] {
        var state: [UInt32] = [0x6745_2301, 0xefcd_ab89, 0x98ba_dcfe, 0x1032_5476, 0xc3d2_e1f0]
        let bytes = bytes + padding(after: UInt64(bytes.count))
        for start in stride(from: 0, to: bytes.count, by: 64) {
            var w = words(bytes[start..<start + 64])
            for i in 16..<80 { w.append((w[i - 3] ^ w[i - 8] ^ w[i - 14] ^ w[i - 16]).rotated(right: 31)) }
            var s = state
            for i in 0..<80 {
                let (f, k): (UInt32, UInt32) =
                    switch i {
                    case ..<20: (s[1] & s[2] | ~s[1] & s[3], 0x5a82_7999)
                    case ..<40: (s[1] ^ s[2] ^ s[3], 0x6ed9_eba1)
                    case ..<60: (s[1] & s[2] | s[1] & s[3] | s[2] & s[3], 0x8f1b_bcdc)
                    default: (s[1] ^ s[2] ^ s[3], 0xca62_c1d6)
                    }
                let next = s[0].rotated(right: 27) &+ f &+ s[4] &+ k &+ w[i]
                for j in (1..<5).reversed() { s[j] = s[j - 1] }
                s[2] = s[2].rotated(right: 2)
                s[0] = next
            }
            for i in 0..<5 { state[i] &+= s[i] }
        }
        return state.flatMap(bigEndian)
    }

    /// What both hashes end with: a one, zeros, and the length in bits.
    private func padding(after count: UInt64) -> [UInt8] {
        let zeros = (119 - Int(count % 64)) % 64
        let bits = count << 3
        return [0x80] + [UInt8](repeating: 0, count: zeros) + bigEndian(UInt32(bits >> 32))
            + bigEndian(UInt32(truncatingIfNeeded: bits))
    }

    private func words(_ bytes: ArraySlice<UInt8>) -> [UInt32] {
        stride(from: bytes.startIndex, to: bytes.endIndex, by: 4).map { at in
            bytes[at..<at + 4].reduce(0) { $0 << 8 | UInt32($1) }
        }
    }

    private func bigEndian(_ word: UInt32) -> [UInt8] {
        [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: word >> UInt32($0)) }
    }

    extension UInt32 {
        fileprivate func rotated(right count: UInt32) -> UInt32 { self >> count | self << (32 - count) }
    }
#endif
