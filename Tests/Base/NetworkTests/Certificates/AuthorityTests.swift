import Network
import Platform
import Testing

@Suite("Certificates")
struct AuthorityTests {
    static let now = SystemClock().now()
    static let year = Duration.seconds(365 * 86_400)

    static func authority(_ name: String = "orders") throws -> Authority {
        try Authority(name: name, now: self.now, ends: self.now + self.year)
    }

    @Test("an authority is read back from its certificate and key")
    func roundTrip() throws {
        let authority = try Self.authority()
        let again = try Authority(certificate: authority.certificate, privateKey: authority.privateKey)
        #expect(again.facts == authority.facts)
        #expect(again.facts.name == "orders")
        #expect(again.facts.ends.seconds == (Self.now + Self.year).seconds)
    }

    @Test("a certificate ends no later than its authority")
    func clamped() throws {
        let text = try Self.authority().issue(
            Authority.Request(name: "m1", hosts: ["127.0.0.1"], isServer: true, ends: Self.now + Self.year * 2), now: Self.now)
        let facts = try #require(try CertificateFacts.read(text, from: "m1").first)
        #expect(facts.ends.seconds == (Self.now + Self.year).seconds)
        #expect(facts.issuer == "orders")
    }

    @Test("The authority of others issues certificates, also once it was stored", arguments: ["rsa", "p256", "p384"])
    func foreign(kind: String) throws {
        let (certificate, key) = (try #require(GoldenAuthorities.certificates[kind]), try #require(GoldenTokens.keys[kind]))
        let own = try Self.authority()
        // Others may stand in the same file.
        let read = try Authority(
            certificate: own.certificate + certificate, key: key, from: ("/pki/ca.crt", "/pki/ca.key"), now: Self.now)
        #expect(read.facts.name == "etcd-ca")
        #expect(read.certificate == certificate)
        #expect((read.privateKey.count == 32) == (kind == "p256"))
        let stored = try Authority(certificate: read.certificate, privateKey: read.privateKey)
        let text = try stored.issue(
            .init(name: "m1", hosts: ["127.0.0.1"], isServer: true, ends: Self.now + Self.year), now: Self.now)
        #expect(try CertificateFacts.read(text, from: "m1").first?.issuer == "etcd-ca")
        // A younger one is led to by it.
        #expect(try CertificateFacts.read(own.signed(by: stored), from: "the link").first?.issuer == "etcd-ca")
    }

    @Test("What is no authority, or has another's key, is refused with the files' names")
    func notForeign() throws {
        let (own, key) = (try Self.authority(), try #require(GoldenTokens.keys["rsa"]))
        func refusal(_ certificate: String, _ key: String, _ now: Timestamp = Self.now) -> String {
            do throws(CertificateError) {
                _ = try Authority(certificate: certificate, key: key, from: ("/pki/ca.crt", "/pki/ca.key"), now: now)
                return ""
            } catch {
                return error.message
            }
        }
        #expect(refusal(own.certificate, key) == "/pki/ca.key: is not the key of the certificate in /pki/ca.crt")
        let member = try own.issue(.init(name: "m1", ends: Self.now + Self.year), now: Self.now)
        #expect(refusal(member, member).hasPrefix("/pki/ca.crt: cannot issue certificates"))
        #expect(refusal(own.certificate, own.certificate) == "/pki/ca.key: holds no private key (PEM)")
        let certificate = try #require(GoldenAuthorities.certificates["rsa"])
        #expect(refusal(certificate, key, Self.now + Self.year * 200).hasPrefix("/pki/ca.crt: the CA expired at "))
    }

    @Test("a secret opens with its key file and its context alone")
    func secrets() throws {
        let disk = SimulatedDisk(seed: 1)
        let box = try SecretBox(file: "/keys/a", disk: disk)
        let sealed = box.seal([1, 2, 3], for: "default/orders")
        #expect(try SecretBox(file: "/keys/a", disk: disk).open(sealed, for: "default/orders") == [1, 2, 3])
        #expect(throws: CertificateError.self) { try box.open(sealed, for: "default/other") }
        let other = try SecretBox(file: "/keys/b", disk: disk)
        #expect(throws: CertificateError.self) { try other.open(sealed, for: "default/orders") }
        #expect(throws: CertificateError.self) { try box.open([], for: "default/orders") }
    }
}

@Suite("Tokens to join with")
struct JoinTokenTests {
    @Test("A token is good until it ends, for the authority that made it, and as it was")
    func token() throws {
        let now = Timestamp(seconds: 1_800_000_000)
        let (own, other) = (
            try Authority(name: "a", now: now, ends: now + .seconds(86_400)),
            try Authority(name: "b", now: now, ends: now + .seconds(86_400))
        )
        let text = "\(JoinToken(by: own, ends: now + .seconds(60)))"
        let token = try #require(JoinToken(text))
        #expect(token.fingerprint == JoinToken.fingerprint(of: own.certificate))
        #expect(token.refusal(by: own, now: now) == nil)
        #expect(token.refusal(by: other, now: now)?.contains("not issued by this controller") == true)
        #expect(token.refusal(by: own, now: now + .seconds(60))?.contains("has expired") == true)
        // A later end takes another proof.
        let longer = try #require(JoinToken("z" + text))
        #expect(longer.refusal(by: own, now: now) != nil)
        #expect(JoinToken("") == nil && JoinToken(String(text.dropLast())) == nil)
    }
}
