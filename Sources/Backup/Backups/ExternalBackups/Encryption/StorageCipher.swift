internal import Crypto
internal import CryptoExtras
internal import FoundationEssentials

/// A provider of kube-apiserver's encryption at rest whose keys are in the configuration file.
package enum StorageCipher: String, Sendable, CaseIterable {
    case aescbc, aesgcm, secretbox

    /// In bytes.
    var keySizes: [Int] { self == .secretbox ? [XSalsa20Poly1305.keySize] : [16, 24, 32] }

    /// Whether any key could have produced a payload of this many bytes.
    func isPossible(size: Int) -> Bool {
        switch self {
        case .aescbc: size >= 32 && size % 16 == 0
        case .aesgcm: size >= 28
        case .secretbox: size >= XSalsa20Poly1305.overhead
        }
    }

    /// The counterpart of ``decrypt(_:secret:etcdKey:)``, with a random IV or nonce.
    func encrypt(_ plaintext: [UInt8], secret: [UInt8], etcdKey: [UInt8]) -> [UInt8]? {
        func random(_ count: Int) -> [UInt8] { (0..<count).map { _ in UInt8.random(in: .min ... .max) } }
        if self == .secretbox {
            return XSalsa20Poly1305.seal(plaintext, key: secret, nonce: random(XSalsa20Poly1305.nonceSize))
        }
        let key = SymmetricKey(data: secret)
        if self == .aesgcm {
            return (try? AES.GCM.seal(plaintext, using: key, authenticating: etcdKey).combined).map { Array($0) }
        }
        let vector = random(16)
        return try? vector + AES._CBC.encrypt(plaintext, using: key, iv: .init(ivBytes: vector))
    }

    /// Nil if the tag or the padding is wrong.
    /// - Parameters:
    ///   - payload: The stored value without its prefix. It starts with the IV or nonce.
    ///   - etcdKey: The value's key in etcd, which `aesgcm` authenticates.
    func decrypt(_ payload: [UInt8], secret: [UInt8], etcdKey: [UInt8]) -> [UInt8]? {
        guard self.isPossible(size: payload.count) else { return nil }
        if self == .secretbox { return XSalsa20Poly1305.open(payload, key: secret) }
        let key = SymmetricKey(data: secret)
        if self == .aesgcm {
            return try? Array(AES.GCM.open(.init(combined: payload), using: key, authenticating: etcdKey))
        }
        // The API server accepts padding that is longer than a block, so it is removed here by the same rule.
        let padded = try? Array(
            AES._CBC.decrypt(Array(payload[16...]), using: key, iv: .init(ivBytes: payload[..<16]), noPadding: true))
        guard let padded, let last = padded.last, last > 0, Int(last) <= padded.count,
            padded.suffix(Int(last)).allSatisfy({ $0 == last })
        else { return nil }
        return Array(padded.dropLast(Int(last)))
    }
}
