@testable internal import Backups
internal import Codecs
internal import Platform
internal import Testing

@Suite("Decryption of Secrets")
struct SecretDecryptionTests {
    // Values as kube-apiserver 1.34.3 stored them, each with a key named key1 that has this secret.
    private static let secret = "gXQJloeiZiH04s3XzAOz2s7bP7liJVsar9Azyr6DFTA="
    private static let aescbc = """
        azhzOmVuYzphZXNjYmM6djE6a2V5MToBjYwlp9sTkao1uPgtCDIqwFH7VlfdsJFDDn0kSO5oZDiwKi8Rz7B+YFa6wRgFGX3oRcXiQwR+7/C2cugk\
        s2CEbQJpKiTpXT+zmagC61bufzwdHo5kKVHq61v7C2TJLfIW4KmZSfgyDXEPFa/jf0Ff7SUUIUCj4r65/+xXAnr2Iy3iLbPkDG+4lY26tYo9+s3a\
        hpG2bnzLcmdQVB+lLwhzQtrLbPlQ9l5HgSpGvxsKkmtYwlex8klDLt5f8/3CrzvLR+NZ+DAkqeROE99l/Wf63w9vU3vMlAgqKloFPJq6RlTvr5pZ\
        dpcLzUvnALShJiA=
        """
    private static let aesgcm = """
        azhzOmVuYzphZXNnY206djE6a2V5MToVLCkUEaHbycTkLKsTp7khyPJlcxS74D3dsm80n8i60FAw7xEwK1c3mGFa5SfOAQ49y4+caKGlJV7izwpz\
        xblCegmY3QOMI6xrPQWh1Ob+1fktkRd1YDZjFzIfxgmeB2rPOyx+gZzrPGqE2sZEw8BrBdAkPD76+PW+zYP/8elnPGJVpzGKo5NRRCIce4d/8qZr\
        sLfvX+vmReTThxSbAfMzzf2W1Rfu5uPzdXhFb7YrqA/XsWAOwHzVK0FDRdt+lenzLqWvPyzESi2NvHiTF7bZhbedZRFmqJ2GkBWK9KNNDNLYEQ==
        """
    private static let secretbox = """
        azhzOmVuYzpzZWNyZXRib3g6djE6a2V5MTraXA0Ib4lkXJ5TeCm/Fk7NI56aiU68hBO18hKc8Ea8T4aZ0diBMgF/kme3ftOrgZzw6+vm6o/Rw2U2\
        PMHDUihoIDyKhZ5tOoyK1u/bxV7PvydZvg+KDyvYuE65H+AfiNjbP/f7ttE7MaEMOafu4/XPXtN/HgKYWib0xrBNQ0sA3z6ZkTWo7b1Phy4kDHWt\
        PQ==
        """
    private static let otherSecret = Base64.encode([UInt8](repeating: 7, count: 32))
    static let providers = ["aescbc", "aesgcm", "secretbox"]

    private typealias Row = (key: [UInt8], value: [UInt8])

    private func row(_ provider: String) -> Row {
        let (resource, text) =
            switch provider {
            case "aescbc": ("secrets", Self.aescbc)
            case "aesgcm": ("configmaps", Self.aesgcm)
            default: ("serviceaccounts", Self.secretbox)
            }
        return (Array("/registry/\(resource)/default/db".utf8), Base64.decode(text.utf8) ?? [])
    }

    private func secretRow(_ value: String) -> Row { (Array("/registry/secrets/default/a".utf8), Array(value.utf8)) }

    private func key(_ provider: String, name: String = "key1", secret: String = Self.secret) -> String {
        "{\(provider): {keys: [{name: \(name), secret: '\(secret)'}]}}"
    }

    private func configuration(_ rules: KeyValuePairs<String, String>) throws -> EncryptionConfiguration {
        let entries = rules.map { "- {resources: ['\($0.key)'], providers: [\($0.value)]}\n" }.joined()
        return try EncryptionConfiguration(
            Array("kind: EncryptionConfiguration\nresources:\n\(entries)".utf8), path: "enc.yaml")
    }

    private func check(_ row: Row, _ configuration: EncryptionConfiguration) -> SecretDecryption {
        var result = SecretDecryption(configuration: configuration)
        result.add(key: row.key, value: row.value)
        return result
    }

    @Test("A value decrypts with its key, and not with another of the same name", arguments: Self.providers)
    func decrypts(provider: String) throws {
        let (row, right) = (self.row(provider), try self.configuration(["*.*": self.key(provider)]))
        var result = SecretDecryption(configuration: right)
        let plaintext = result.add(key: row.key, value: row.value) ?? []
        #expect(String(decoding: plaintext, as: UTF8.self).contains(provider == "secretbox" ? "ServiceAccount" : "hunter2"))
        #expect(result.problems.isEmpty && result.checks.count == 1)

        let wrong = try self.configuration(["*.*": self.key(provider, secret: Self.otherSecret)])
        #expect(self.check(row, wrong).problems.first?.contains("a different key under the name \(provider):v1:key1") == true)
        let stored = [right, wrong].map { HostFiles(host: "", contents: ["/enc.yaml": Array($0.yaml.utf8)]) }
        #expect(
            [stored[0], stored[1], nil].map { EncryptionAtRest([row]).missingKeys(in: $0) == nil } == [true, false, false])
    }

    @Test("A changed or truncated value does not decrypt", arguments: Self.providers.filter { $0 != "aescbc" })
    func authenticates(provider: String) throws {
        let (row, configuration) = (self.row(provider), try self.configuration(["*.*": self.key(provider)]))
        for index in row.value.indices {
            var changed = row.value
            changed[index] ^= 1
            #expect(self.check((row.key, changed), configuration).decrypted.isEmpty)
            #expect(self.check((row.key, Array(row.value[..<index])), configuration).decrypted.isEmpty)
        }
        #expect(self.check((row.key + [0x32], row.value), configuration).decrypted.isEmpty == (provider == "aesgcm"))
    }

    @Test("Only the providers of the most specific entry apply")
    func resources() throws {
        let (row, key) = (self.row("secretbox"), self.key("secretbox"))
        for (name, applies) in [("serviceaccounts", true), ("*.", true), ("*.apps", false), ("secrets", false)] {
            #expect(self.check(row, try self.configuration([name: key])).missing.isEmpty == applies, "\(name)")
        }
        #expect(self.check(row, try self.configuration(["serviceaccounts": "{identity: {}}", "*.*": key])).decrypted.isEmpty)
    }

    @Test("Added keys make the values readable, and do not change how new ones are written")
    func adding() throws {
        let (row, old) = (self.row("secretbox"), try self.configuration(["*.*": self.key("secretbox")]))
        let rotated = try self.configuration(["*.": self.key("secretbox", name: "key2", secret: Self.otherSecret)])
        for (current, first) in [(rotated, "secretbox:v1:key2"), (EncryptionConfiguration(), "identity")] {
            let merged = current.adding(self.check(row, current).missing.keys, from: old)
            #expect(merged.description == "\(first), secretbox:v1:key1")
            #expect(self.check(row, try EncryptionConfiguration(Array(merged.yaml.utf8), path: "")).decrypted.count == 1)
        }
    }

    @Test("Plaintext needs the identity provider, a KMS is not checked, and no key helps a value of an impossible length")
    func otherOutcomes() throws {
        let kms = "{kms: {apiVersion: v2, name: vault, endpoint: 'unix:///kms.sock'}}"
        let configuration = try self.configuration(["secrets": "\(kms), \(self.key("aescbc"))"])
        #expect(self.check(self.secretRow("{}"), configuration).missingKeyIDs == ["identity"])
        #expect(self.check(self.secretRow("{}"), EncryptionConfiguration()).plaintextSecrets == 1)
        #expect(self.check(self.secretRow("k8s:enc:aescbc:v1:key1:short"), configuration).damaged.count == 1)
        let row = self.secretRow("k8s:enc:kms:v2:vault:data")
        let result = self.check(row, configuration)
        #expect(result.checks.isEmpty && result.problems.isEmpty && result.skippedChecks.count == 1)
        #expect(self.check(row, configuration.withoutKMS).missingKeyIDs == ["kms:v2:vault"])
        #expect(EncryptionAtRest([row]).kmsAdvice?.contains("kms:v2:vault") == true)
    }

    @Test("An invalid configuration is rejected without quoting it")
    func invalid() {
        for provider in [self.key("aescbc", secret: "c2VjcmV0"), "{c2VjcmV0: {}}", "{c2VjcmV0", ""] {
            let error = #expect(throws: BackupError.self) { try self.configuration(["secrets": provider]) }
            #expect(error?.message.contains("c2VjcmV0") == false)
        }
    }
}
