package import Codecs
internal import KubernetesStorage

/// The keys of some encryption configurations, with which values are read whichever of them was in force.
package struct StorageKeys: Sendable {
    private let configurations: [EncryptionConfiguration]
    private let providers: [EncryptionConfiguration.Provider]

    /// Nil if none of them has a key.
    package init?(_ configurations: [EncryptionConfiguration]) {
        var seen: Set<EncryptionConfiguration> = []
        self.configurations = configurations.filter { seen.insert($0).inserted }
        var known: Set<EncryptionConfiguration.Provider> = [.identity]
        self.providers = self.configurations.flatMap { $0.providers(for: nil) }.filter { known.insert($0).inserted }
        guard self.providers.contains(where: { if case .key = $0 { true } else { false } }) else { return nil }
    }

    /// Nil if the value is not encrypted, or none of the keys decrypts it.
    package func decrypt(key: [UInt8], value: [UInt8]) -> (plaintext: [UInt8], provider: EncryptionConfiguration.Provider)? {
        guard value.starts(with: "k8s:enc:".utf8) else { return nil }
        for provider in self.providers {
            guard case .key(let cipher, _, let secret) = provider, case let prefix = "k8s:enc:\(provider.keyID):".utf8,
                value.starts(with: prefix),
                let plaintext = cipher.decrypt(Array(value.dropFirst(prefix.count)), secret: secret, etcdKey: key),
                // A wrong aescbc key yields valid padding for one value in 256.
                StorageEncoding(plaintext) == .protobuf || ObjectMetadata(plaintext) != nil
            else { continue }
            return (plaintext, provider)
        }
        return nil
    }

    /// Whether any of the configurations has a key for a resource, such as `secrets`.
    package func mayEncrypt(_ resource: String) -> Bool {
        self.configurations.contains { $0.providers(for: resource).contains { $0 != .identity } }
    }
}

extension HostFileStore {
    /// The encryption configurations in all versions that can be read, newest first.
    package func encryptionConfigurations(with identities: [AgeIdentity]) throws(BackupError) -> [EncryptionConfiguration] {
        guard !identities.isEmpty else { return [] }
        var found: [EncryptionConfiguration] = []
        for version in try self.versions().reversed() {
            do throws(BackupError) {
                let files = try self.read(version, with: identities).encryptionConfigurations.sorted { $0.key < $1.key }
                found += files.compactMap { try? EncryptionConfiguration($0.value, path: $0.key) }
            } catch {
                // An earlier version may be encrypted for an identity that is gone.
                if error.code == .unavailable { throw error }
            }
        }
        return found
    }
}

extension EncryptionConfiguration.Provider {
    /// The value as kube-apiserver would store it; nil for a KMS.
    package func encrypt(_ plaintext: [UInt8], etcdKey: [UInt8]) -> [UInt8]? {
        switch self {
        case .identity: plaintext
        case .kms: nil
        case .key(let cipher, _, let secret):
            cipher.encrypt(plaintext, secret: secret, etcdKey: etcdKey).map { "k8s:enc:\(self.keyID):".utf8 + $0 }
        }
    }
}
