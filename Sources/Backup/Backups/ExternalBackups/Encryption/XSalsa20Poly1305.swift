internal import CSodium

/// libsodium's `crypto_secretbox`, which swift-crypto lacks. A box is a nonce, a tag, and the ciphertext.
enum XSalsa20Poly1305 {
    static let keySize = Int(crypto_secretbox_KEYBYTES)
    static let nonceSize = Int(crypto_secretbox_NONCEBYTES)
    /// How many bytes longer a box is than its message.
    static let overhead = Self.nonceSize + Int(crypto_secretbox_MACBYTES)

    /// libsodium must be initialized before its first use.
    private static let isReady = sodium_init() >= 0

    /// Nil if the tag does not match, or the box or the key has an impossible size.
    static func open(_ box: [UInt8], key: [UInt8]) -> [UInt8]? {
        guard self.isReady, box.count >= self.overhead, key.count == self.keySize else { return nil }
        let (nonce, sealed) = (Array(box[..<self.nonceSize]), Array(box[self.nonceSize...]))
        var message = [UInt8](repeating: 0, count: box.count - self.overhead)
        let status = unsafe crypto_secretbox_open_easy(&message, sealed, UInt64(sealed.count), nonce, key)
        return status == 0 ? message : nil
    }

    /// Nil if the key or the nonce has the wrong size.
    static func seal(_ message: [UInt8], key: [UInt8], nonce: [UInt8]) -> [UInt8]? {
        guard self.isReady, key.count == self.keySize, nonce.count == self.nonceSize else { return nil }
        var sealed = [UInt8](repeating: 0, count: message.count + Int(crypto_secretbox_MACBYTES))
        let status = unsafe crypto_secretbox_easy(&sealed, message, UInt64(message.count), nonce, key)
        return status == 0 ? nonce + sealed : nil
    }
}
