internal import Crypto

/// A fresh key (P-256) for someone whose certificate is issued elsewhere; PEM texts.
package struct KeyPair: Sendable {
    package let privateKey: String
    package let publicKey: String

    package init() {
        let key = P256.Signing.PrivateKey()
        self.privateKey = key.pemRepresentation + "\n"
        self.publicKey = key.publicKey.pemRepresentation
    }

    /// The pair of a private key that is there already; nil where the text is none of this kind.
    package init?(privateKey text: String) {
        guard let key = try? P256.Signing.PrivateKey(pemRepresentation: text) else { return nil }
        self.privateKey = text
        self.publicKey = key.publicKey.pemRepresentation
    }
}
