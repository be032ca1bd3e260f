extension AgeIdentity {
    /// A MAC that only this identity and the peer's can compute: HMAC-SHA256, keyed by HKDF of their X25519 secret. Encrypting
    /// for a recipient authenticates nothing, because anybody can. The peer may be this identity's own recipient.
    /// - Parameter purpose: Separates the key from that of every other use.
    /// - Returns: Nil if the peer is not a usable public key.
    package func authenticationCode(for message: [UInt8], peer: AgeRecipient, purpose: String) -> [UInt8]? {
        AgePrimitives.sharedSecret(self.key, peer.key).map {
            AgePrimitives.authenticate(message, key: AgePrimitives.deriveKey($0, salt: [], info: purpose))
        }
    }
}
