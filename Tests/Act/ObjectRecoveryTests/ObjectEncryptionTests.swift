import Backups
import KubernetesStorage
import Platform
import Recovery
import Testing

@testable import ObjectRecovery

@Suite("Objects that are encrypted at rest")
struct ObjectEncryptionTests {
    private static let path = "secrets/shop/db"

    /// Each name is that of a secretbox key, or `identity`.
    private static func configuration(_ names: [String]) throws -> EncryptionConfiguration {
        let providers = names.map { name in
            let secret = Base64.encode(Array(String(repeating: name, count: 32).utf8.prefix(32)))
            return name == "identity" ? "{identity: {}}" : "{secretbox: {keys: [{name: \(name), secret: '\(secret)'}]}}"
        }
        let text =
            "{kind: EncryptionConfiguration, resources: [{resources: [secrets], providers: [\(providers.joined(separator: ","))]}]}"
        return try EncryptionConfiguration(Array(text.utf8), path: "keys.yaml")
    }

    private static func put(_ path: String, key: String, metadata: String = "", in cluster: ObjectCluster) async throws {
        let json =
            #"{"apiVersion":"v1","kind":"Secret","metadata":{"name":"db","uid":"\#(path)"\#(metadata)},"data":{"a":"cA=="}}"#
        let provider = try #require(try self.configuration([key]).providers(for: "secrets").first)
        try await cluster.put(path, value: try #require(provider.encrypt(Array(json.utf8), etcdKey: ObjectCluster.key(path))))
    }

    @Test(
        "A Secret comes back with the first key that kube-apiserver is seen to use",
        arguments: [
            // The deleted Secret's key, another Secret's, the configuration, and the key that is written with.
            ("old", "new", ["new"], "new"), ("old", "old", ["unloaded", "old"], "old"),
            ("old", nil, ["new", "identity"], "new"),
            ("new", "identity", ["new", "identity"], "new"), ("identity", "identity", ["unloaded", "identity"], "identity"),
            ("old", "new", ["unloaded"], nil),
        ] as [(String, String?, [String], String?)])
    func rotation(deleted: String, other: String?, configured: [String], expected: String?) async throws {
        try await ObjectCluster.run { cluster in
            cluster.encryption = ObjectEncryption(
                current: try Self.configuration(configured), earlier: [try Self.configuration(["old", "new"])])
            try await cluster.put("namespaces/shop")
            if let other { try await Self.put("secrets/shop/other", key: other, in: cluster) }
            try await Self.put(Self.path, key: deleted, in: cluster)
            try await Self.put(Self.path, key: deleted, metadata: #","deletionTimestamp":"2026-01-01T00:00:00Z""#, in: cluster)
            try await cluster.delete(Self.path)

            var request = ObjectRequest(.undelete, "secret/db")
            request.isApproved = true
            try await cluster.recover(request)
            guard let value = try await cluster.contents()[Self.path] else { return #expect(expected == nil) }
            let key = try #require(expected)
            let read = StorageKeys([try Self.configuration([key])])?.decrypt(key: ObjectCluster.key(Self.path), value: value)
            let object = try DecodedObject(key == "identity" ? value : try #require(read?.plaintext), revision: nil).node
            #expect(object["data"]?["a"]?.string == "cA==" && object["metadata"]?["deletionTimestamp"] == nil)
        }
    }

    @Test("A Secret whose key is gone is not written in plaintext, although older ones are")
    func noPlaintext() async throws {
        try await ObjectCluster.run { cluster in
            cluster.encryption = ObjectEncryption(
                current: try Self.configuration(["new", "identity"]), earlier: [try Self.configuration(["old"])])
            try await cluster.put("namespaces/shop")
            try await Self.put("secrets/shop/other", key: "identity", in: cluster)
            try await Self.put(Self.path, key: "old", in: cluster)
            try await cluster.delete(Self.path)
            var request = ObjectRequest(.undelete, "secret/db")
            request.isApproved = true
            await #expect(throws: RecoveryError.self) { try await cluster.recover(request) }
            #expect(try await cluster.contents()[Self.path] == nil)

            request.allowsUnusedKey = true
            #expect(try await cluster.recover(request).plan.warnings.contains { $0.contains("secretbox:v1:new") })
            #expect(
                try await cluster.contents()[Self.path].flatMap(StorageEncoding.init) == .encrypted(keyID: "secretbox:v1:new"))
        }
    }

    @Test("A record has the digest of the encrypted value, and is undone")
    func record() async throws {
        try await ObjectCluster.run { cluster in
            cluster.encryption = ObjectEncryption(current: try Self.configuration(["new"]), earlier: [])
            cluster.archivesRecoveries = true
            try await cluster.put("namespaces/shop")
            try await Self.put(Self.path, key: "new", in: cluster)
            try await cluster.delete(Self.path)
            var request = ObjectRequest(.undelete, "secret/db")
            request.isApproved = true
            let id = try #require(try await cluster.recover(request).result?.record)
            let value = try #require(try await cluster.contents()[Self.path])
            #expect(try cluster.records.read(id).writes.map(\.digest) == [RecoveryRecord.digest(of: value)])

            var undo = ObjectRequest(.undo)
            undo.record = id
            undo.isApproved = true
            try await cluster.recover(undo)
            #expect(try await cluster.contents()[Self.path] == nil)
        }
    }
}
