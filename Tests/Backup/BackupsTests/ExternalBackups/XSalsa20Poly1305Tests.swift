internal import Testing

@testable internal import Backups

@Suite("XSalsa20-Poly1305")
struct XSalsa20Poly1305Tests {
    private let key = [UInt8](repeating: 7, count: 32)
    private let nonce = [UInt8](0..<24)

    @Test("A box begins with its nonce, and opens to its message", arguments: [0, 1, 32, 33, 1000])
    func roundTrip(size: Int) throws {
        let message = [UInt8](repeating: 1, count: size)
        let box = try #require(XSalsa20Poly1305.seal(message, key: self.key, nonce: self.nonce))
        #expect(box.count == size + 40 && box.starts(with: self.nonce))
        #expect(XSalsa20Poly1305.open(box, key: self.key) == message)
    }

    @Test("A key, nonce or box that is too short never reaches the C library")
    func sizes() throws {
        let box = try #require(XSalsa20Poly1305.seal([], key: self.key, nonce: self.nonce))
        #expect(XSalsa20Poly1305.seal([], key: [7], nonce: self.nonce) == nil)
        #expect(XSalsa20Poly1305.seal([], key: self.key, nonce: [0]) == nil)
        #expect(XSalsa20Poly1305.open(box, key: [7]) == nil)
        #expect(XSalsa20Poly1305.open(Array(box.dropLast()), key: self.key) == nil)
    }
}
