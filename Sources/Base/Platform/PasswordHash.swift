internal import CPlatform

/// Passwords as etcd stores them: hashed with bcrypt, 60 characters that begin with `$2a$` and the cost.
///
/// A hash takes a while on purpose: with cost 10 some 50 ms, and twice as long with each cost more. Keep it off threads that
/// others wait for.
package enum PasswordHash {
    package static let costs = 4...31
    package static let defaultCost = 10
    /// Bytes of a password that bcrypt looks at.
    static let maximumLength = 72

    /// Hashes a password with a fresh salt.
    ///
    /// - Parameter cost: One that is not in ``costs`` is taken for ``defaultCost``, as by etcd.
    /// - Throws: ``PasswordHashError/tooLong`` where the password has more bytes than ``maximumLength``.
    package static func make(_ password: String, cost: Int) throws(PasswordHashError) -> String {
        var random = SystemRandomNumberGenerator()
        let salt = (0..<16).map { _ in UInt8.random(in: .min ... .max, using: &random) }
        return try self.make(password, cost: cost, salt: salt)
    }

    /// - Parameter salt: 16 bytes.
    static func make(_ password: String, cost: Int, salt: [UInt8]) throws(PasswordHashError) -> String {
        guard password.utf8.count <= self.maximumLength else { throw .tooLong }
        let cost = self.costs.contains(cost) ? cost : self.defaultCost
        let digits = [UInt8(ascii: "0") + UInt8(cost / 10), UInt8(ascii: "0") + UInt8(cost % 10)]
        let salt = self.characters(of: salt)
        let sum = try self.sum(of: password, cost: digits, salt: salt)
        return String(decoding: Array("$2a$".utf8) + digits + Array("$".utf8) + salt + sum, as: UTF8.self)
    }

    /// Whether the password is the one that was hashed. Of a longer one than ``maximumLength`` only so many bytes count. No
    /// password is right where the text is no bcrypt hash.
    package static func matches(_ password: String, _ hash: String) -> Bool {
        guard let hash = Parts(hash) else { return false }
        guard let sum = try? self.sum(of: password, cost: hash.cost, salt: hash.salt) else { return false }
        // In the same time wherever they differ.
        return zip(sum, hash.sum).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }

    /// The last 31 characters of a hash.
    private static func sum(of password: String, cost: [UInt8], salt: [UInt8]) throws(PasswordHashError) -> [UInt8] {
        let bytes = password.utf8.prefix(self.maximumLength).map { CChar(truncatingIfNeeded: $0) }
        // 2b is bcrypt as Go has it, whatever the hash calls itself. libcrypt has a 2a of its own, which differs for some
        // passwords that are not ASCII.
        let setting = (Array("$2b$".utf8) + cost + Array("$".utf8) + salt + [0]).map { CChar(truncatingIfNeeded: $0) }
        var hash = [CChar](repeating: 0, count: 61)
        let code = unsafe quorate_bcrypt(bytes, bytes.count, setting, &hash)
        guard code == 0 else { throw .refused(code: code) }
        return hash[29..<60].map { UInt8(truncatingIfNeeded: $0) }
    }

    /// bcrypt's own base 64.
    private static func characters(of bytes: [UInt8]) -> [UInt8] {
        let alphabet = Array("./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789".utf8)
        var characters: [UInt8] = []
        var (bits, count) = (0, 0)
        for byte in bytes {
            (bits, count) = ((bits << 8 | Int(byte)) & 0xFFFF, count + 8)
            while count >= 6 {
                count -= 6
                characters.append(alphabet[bits >> count & 63])
            }
        }
        if count > 0 { characters.append(alphabet[bits << (6 - count) & 63]) }
        return characters
    }

    /// What a hash consists of, read as Go reads it: any letter or none after the 2, and nothing counts after 31 characters.
    private struct Parts {
        let cost: [UInt8]
        let salt: [UInt8]
        let sum: [UInt8]

        init?(_ hash: String) {
            var rest = Array(hash.utf8)[...]
            guard rest.count >= 59, rest.starts(with: "$2".utf8) else { return nil }
            rest = rest.dropFirst(rest[2] == UInt8(ascii: "$") ? 3 : 4)
            guard rest.count >= 3 + 22 + 31 else { return nil }
            let cost = Array(rest.prefix(2))
            guard let number = Int(String(decoding: cost, as: UTF8.self)), PasswordHash.costs.contains(number) else {
                return nil
            }
            self.cost = cost
            self.salt = Array(rest.dropFirst(3).prefix(22))
            self.sum = Array(rest.dropFirst(25).prefix(31))
        }
    }
}

/// Why a password has no hash. It never says the password.
package enum PasswordHashError: Error, Hashable, CustomStringConvertible {
    case tooLong
    case refused(code: Int32)

    package var description: String {
        switch self {
        // As etcd says it.
        case .tooLong: "bcrypt: password length exceeds 72 bytes"
        case .refused(let code): "the system's libcrypt refuses bcrypt with error \(code)"
        }
    }
}
