/// NaCl's `crypto_secretbox`, which swift-crypto lacks. It is not constant-time, and serves no one who lacks the key.
enum XSalsa20Poly1305 {
    /// - Parameters:
    ///   - box: A nonce of 24 bytes, a tag of 16, and the ciphertext.
    ///   - key: 32 bytes.
    /// - Returns: Nil if the tag does not match.
    static func open(_ box: [UInt8], key: [UInt8]) -> [UInt8]? {
        guard box.count >= 40, key.count == 32 else { return nil }
        let ciphertext = box[40...]
        let stream = self.stream(key: key, nonce: box[..<24], count: 32 + ciphertext.count)
        guard self.poly1305(ciphertext, key: stream[..<32]) == self.littleEndian(box[24..<40]) else { return nil }
        return zip(ciphertext, stream[32...]).map { $0 ^ $1 }
    }

    /// The box that ``open(_:key:)`` takes.
    static func seal(_ message: [UInt8], key: [UInt8], nonce: [UInt8]) -> [UInt8] {
        precondition(key.count == 32 && nonce.count == 24, "secretbox has a key of 32 bytes, and a nonce of 24")
        let stream = self.stream(key: key, nonce: nonce[...], count: 32 + message.count)
        let ciphertext = zip(message, stream[32...]).map { $0 ^ $1 }
        let tag = self.poly1305(ciphertext[...], key: stream[..<32])
        return nonce + (0..<16).map { UInt8(truncatingIfNeeded: tag >> (8 * $0)) } + ciphertext
    }

    /// At least `count` bytes of the key stream.
    private static func stream(key: [UInt8], nonce: ArraySlice<UInt8>, count: Int) -> [UInt8] {
        let nonce = self.words(nonce)
        // HSalsa20 derives a key from the first 16 bytes of the nonce.
        let derived = self.rounds(self.state(key: self.words(key[...]), input: Array(nonce[..<4])))
        var state = self.state(key: [0, 5, 10, 15, 6, 7, 8, 9].map { derived[$0] }, input: [nonce[4], nonce[5], 0, 0])
        var stream: [UInt8] = []
        while stream.count < count {
            for (mixed, initial) in zip(self.rounds(state), state) {
                for byte in 0..<4 { stream.append(UInt8(truncatingIfNeeded: (mixed &+ initial) >> (8 * byte))) }
            }
            state[8] &+= 1
        }
        return stream
    }

    private static let constants = Self.words(Array("expand 32-byte k".utf8)[...])
    /// The words of each quarter round: four columns, then four rows.
    private static let quarterRounds: [(Int, Int, Int, Int)] = [
        (0, 4, 8, 12), (5, 9, 13, 1), (10, 14, 2, 6), (15, 3, 7, 11), (0, 1, 2, 3), (5, 6, 7, 4), (10, 11, 8, 9),
        (15, 12, 13, 14),
    ]

    private static func state(key: [UInt32], input: [UInt32]) -> [UInt32] {
        var state = [UInt32](repeating: 0, count: 16)
        for index in 0..<4 {
            state[5 * index] = self.constants[index]
            state[1 + index] = key[index]
            state[6 + index] = input[index]
            state[11 + index] = key[4 + index]
        }
        return state
    }

    private static func rounds(_ state: [UInt32]) -> [UInt32] {
        func rotate(_ word: UInt32, _ bits: UInt32) -> UInt32 { word << bits | word >> (32 - bits) }
        var words = state
        for _ in 0..<10 {
            for (a, b, c, d) in self.quarterRounds {
                words[b] ^= rotate(words[a] &+ words[d], 7)
                words[c] ^= rotate(words[b] &+ words[a], 9)
                words[d] ^= rotate(words[c] &+ words[b], 13)
                words[a] ^= rotate(words[d] &+ words[c], 18)
            }
        }
        return words
    }

    /// RFC 8439, section 2.5. The accumulator is `high * 2^128 + low`, and `high` stays below 8.
    static func poly1305(_ message: ArraySlice<UInt8>, key: ArraySlice<UInt8>) -> UInt128 {
        let factor = self.littleEndian(key.prefix(16)) & 0x0fff_fffc_0fff_fffc_0fff_fffc_0fff_ffff
        var (high, low): (UInt128, UInt128) = (0, 0)
        func add(_ value: UInt128) {
            low &+= value
            if low < value { high += 1 }
        }
        for start in stride(from: message.startIndex, to: message.endIndex, by: 16) {
            let block = message[start...].prefix(16)
            add(self.littleEndian(block))
            if block.count == 16 { high += 1 } else { add(1 << UInt128(8 * block.count)) }
            let product = low.multipliedFullWidth(by: factor)
            let upper = product.high + high * factor
            low = product.low
            high = upper & 3
            // 2^130 is 5 modulo the prime.
            add((upper >> 2) * 5)
        }
        if high > 3 || (high == 3 && low > UInt128.max - 5) { low &+= 5 }
        return low &+ self.littleEndian(key.suffix(16))
    }

    private static func littleEndian(_ bytes: ArraySlice<UInt8>) -> UInt128 {
        bytes.reversed().reduce(0) { $0 << 8 | UInt128($1) }
    }

    private static func words(_ bytes: ArraySlice<UInt8>) -> [UInt32] {
        stride(from: bytes.startIndex, to: bytes.endIndex, by: 4).map { UInt32(self.littleEndian(bytes[$0...].prefix(4))) }
    }
}
