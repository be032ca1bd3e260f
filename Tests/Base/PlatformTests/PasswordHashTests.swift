import Testing

@testable import Platform

@Suite("Password hashes")
struct PasswordHashTests {
    /// Made by etcd 3.5.1 with `--bcrypt-cost 4`.
    static let byEtcd: [(password: String, hash: String)] = [
        ("correct horse battery staple", "$2a$04$WtzELSUaRHIti8mZMNhb6eaNsUe3GG9vVaFPgIW7WNP3ZHu5Dh5j6"),
        ("", "$2a$04$IdCxtejFKB1HyVPvVXX4h.R5QEAVVRKWO3wJ/6iIIZE/ICVnmGmJu"),
        ("pässwörd", "$2a$04$OJzVt.32To4af1IuoJKvx.zhVp1vl0R.BKjYHZY9bQ8lZSqd8CHCy"),
        ("\u{FF}\u{A3}", "$2a$04$QxrJG6mtOxFZNJCZIT7u.O/eONXquWjGiBvRbOyhFRHv.U6O/gpiC"),
        (String(repeating: "a", count: 71), "$2a$04$90v.e8QXS9Uae6CG2LRVyeRUxSJP6d8hVpBivZcrzfesRQKY2xIGO"),
        (String(repeating: "b", count: 72), "$2a$04$BkOdJWn5tebMp4EeLup9lOQeThKxVPD0Dw8Jy4IMNhU0uF.6lU5kC"),
        (String(repeating: "c", count: 73), "$2a$04$PILquch0jqC41xHW59DHoOEJubaAOlgzx4zraKDpr0N5vmUqp8mAK"),
        (String(repeating: "d", count: 300), "$2a$04$8WEPBStTRuN5TDrbEwac/OREWeDuynDRmy2yA27Na5FCCJtZAtzn."),
        ("a\0b", "$2a$04$9tPJcWJ1QS/9/SB2NScOu.MCNE7SY6kNVFxM/zzruQijZaQdXa1bW"),
        ("\0", "$2a$04$wjg5VdaTJrh33zIYVaZdH.wqeZLrtHGR6TEu8d8Qw3LF8bHsiKJOG"),
        ("Ünï©ødé — 密码 🔑", "$2a$04$5x5SLQF4RFVOgBCG88Br8u45gXX5DwkZcdLs8B2YePW3/7AM/1C/."),
        (String(repeating: "\u{FF}", count: 36), "$2a$04$eFmAHEMaACQu1JWx3f6GsOh7Hr6NSMWWGI1wqYfN0TABdsyHLC0te"),
    ]

    @Test("etcd's hashes are read", arguments: Self.byEtcd)
    func read(password: String, hash: String) {
        #expect(PasswordHash.matches(password, hash))
        #expect(!PasswordHash.matches("x" + password, hash))
        // Other programs' name for the same.
        #expect(PasswordHash.matches(password, "$2b$" + hash.dropFirst(4)))
        #expect(PasswordHash.matches(password, "$2y$" + hash.dropFirst(4)))
        #expect(PasswordHash.matches(password, "$2$" + hash.dropFirst(4)))
    }

    @Test("With one salt we make what etcd makes", arguments: Self.byEtcd.filter { $0.password.utf8.count <= 72 })
    func write(password: String, hash: String) throws {
        let salt = try #require(Self.bytes(of: hash.utf8.dropFirst(7).prefix(22)))
        #expect(try PasswordHash.make(password, cost: 4, salt: salt) == hash)
    }

    @Test("A fresh salt each time; a cost that is none is the default")
    func fresh() throws {
        let (one, other) = (try PasswordHash.make("secret", cost: 4), try PasswordHash.make("secret", cost: 4))
        #expect(one != other && one.hasPrefix("$2a$04$") && one.utf8.count == 60)
        #expect(PasswordHash.matches("secret", one) && PasswordHash.matches("secret", other))
        #expect(!PasswordHash.matches("Secret", one))
        #expect(try PasswordHash.make("secret", cost: 3).hasPrefix("$2a$10$"))
    }

    @Test("A zero is a byte like any other")
    func zero() throws {
        let hash = try PasswordHash.make("a\0b", cost: 4)
        #expect(PasswordHash.matches("a\0b", hash) && !PasswordHash.matches("a", hash) && !PasswordHash.matches("a\0c", hash))
    }

    @Test("More than 72 bytes have no hash, in Go's words and without the password")
    func tooLong() {
        let password = String(repeating: "ä", count: 37)
        let error = #expect(throws: PasswordHashError.tooLong) { try PasswordHash.make(password, cost: 4) }
        #expect(error?.description == "bcrypt: password length exceeds 72 bytes")
    }

    @Test(
        "What is no bcrypt hash matches nothing",
        arguments: [
            "", "$", "secret", "$2a$04$", "$2a$04$WtzELSUaRHIti8mZMNhb6eaNsUe3GG9vVaFPgIW7WNP3ZHu5Dh5j",
            "$2a$03$WtzELSUaRHIti8mZMNhb6eaNsUe3GG9vVaFPgIW7WNP3ZHu5Dh5j6",
            "$2a$32$WtzELSUaRHIti8mZMNhb6eaNsUe3GG9vVaFPgIW7WNP3ZHu5Dh5j6",
            "$2a$xx$WtzELSUaRHIti8mZMNhb6eaNsUe3GG9vVaFPgIW7WNP3ZHu5Dh5j6",
            "$2a$04$WtzELSUaRHIti8mZ:Nhb6eaNsUe3GG9vVaFPgIW7WNP3ZHu5Dh5j6",
            "$6$saltsalt$WtzELSUaRHIti8mZMNhb6eaNsUe3GG9vVaFPgIW7WNP3ZHu5Dh5j6",
        ])
    func noHash(text: String) {
        #expect(!PasswordHash.matches("correct horse battery staple", text))
    }

    /// The 16 bytes that 22 characters of bcrypt's base 64 stand for.
    private static func bytes(of characters: some Collection<UInt8>) -> [UInt8]? {
        let alphabet = Array("./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789".utf8)
        var bytes: [UInt8] = []
        var (bits, count) = (0, 0)
        for character in characters {
            guard let value = alphabet.firstIndex(of: character) else { return nil }
            (bits, count) = ((bits << 6 | value) & 0xFFFF, count + 6)
            if count >= 8 {
                count -= 8
                bytes.append(UInt8(truncatingIfNeeded: bits >> count))
            }
        }
        return bytes
    }
}
