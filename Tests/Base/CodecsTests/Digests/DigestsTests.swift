import Codecs
import Testing

/// The examples of FIPS 180-4, and lengths around the end of a block, whatever computes the hashes in this build.
@Suite struct DigestsTests {
    private func hexadecimal(_ bytes: [UInt8]) -> String {
        bytes.map { String($0 >> 4, radix: 16) + String($0 & 15, radix: 16) }.joined()
    }

    private static let long = "abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq"

    @Test(arguments: [
        ("", "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"),
        ("abc", "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"),
        (Self.long, "248d6a61d20638b8e5c026930c3e6039a33ce45964ff2167f6ecedd419db06c1"),
    ])
    func sha256(text: String, hash: String) {
        #expect(self.hexadecimal(SHA256.hash(Array(text.utf8))) == hash)
    }

    @Test(arguments: [
        ("", "da39a3ee5e6b4b0d3255bfef95601890afd80709"),
        ("abc", "a9993e364706816aba3e25717850c26c9cd0d89d"),
        (Self.long, "84983e441c3bd26ebaae4aa1f95129e5e54670f1"),
    ])
    func sha1OfWhole(text: String, hash: String) {
        #expect(self.hexadecimal(sha1(Array(text.utf8))) == hash)
    }

    /// The hash of the hashes of 0 to 199 bytes, each in two parts; the value is what Python's hashlib says.
    @Test func everyLength() {
        var all = SHA256()
        for count in 0..<200 {
            var hash = SHA256()
            let bytes = (0..<count).map { UInt8($0) }
            hash.update(Array(bytes[..<(count / 3)]))
            hash.update(Array(bytes[(count / 3)...]))
            all.update(hash.finalize())
        }
        #expect(self.hexadecimal(all.finalize()) == "ba7b0fcea7d10c06b855b43d2b4dce1e3e842fff6be0acefb0faf4f2dd05bb47")
    }
}
