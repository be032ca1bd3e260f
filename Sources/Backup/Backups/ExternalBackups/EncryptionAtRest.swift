internal import KubernetesStorage

/// The keys with which kube-apiserver has encrypted a sample of a cluster's values.
package struct EncryptionAtRest: Sendable, Hashable {
    /// The values to sample: the first Secrets, which is what most clusters encrypt.
    package static let samplePrefix = Array("/registry/secrets/".utf8)
    package static let sampleSize: Int64 = 10

    /// Each as `PROVIDER:VERSION:NAME`, such as `aescbc:v1:key1`. Sorted.
    package let keyIDs: [String]
    /// The smallest value for each key ID, by its etcd key. They are decrypted again whenever the host files are compared.
    private let samples: [[UInt8]: [UInt8]]

    package init(_ rows: [(key: [UInt8], value: [UInt8])]) {
        var ids: Set<String> = []
        var samples: [[UInt8]: [UInt8]] = [:]
        for (key, value) in rows.sorted(by: { $0.value.count < $1.value.count }) {
            if case .encrypted(let id)? = StorageEncoding(value), ids.insert(id).inserted { samples[key] = value }
        }
        self.keyIDs = ids.sorted()
        self.samples = samples
    }

    /// Why a restore after the loss of the hosts could not decrypt the values; nil if it could, or only a KMS is needed.
    package func missingKeys(in files: HostFiles?) -> String? {
        var missing = self.keyIDs
        for (path, bytes) in files?.encryptionConfigurations ?? [:] where !missing.isEmpty {
            guard let configuration = try? EncryptionConfiguration(bytes, path: path) else { continue }
            var decryption = SecretDecryption(configuration: configuration)
            for (key, value) in self.samples { decryption.add(key: key, value: value) }
            missing = missing.filter(decryption.missingKeyIDs.contains)
        }
        guard !missing.isEmpty else { return nil }
        return "Secrets are encrypted at rest with \(missing.joined(separator: ", ")), and this host's host files have "
            + "no encryption configuration with that key. Unless an earlier backup has one, they cannot be decrypted if the hosts are lost."
    }

    /// What to keep for values that a KMS protects; nil if there are none.
    package var kmsAdvice: String? { Self.kmsAdvice(for: self.keyIDs) }

    fileprivate static func kmsAdvice(for keyIDs: [String]) -> String? {
        let providers = Set(keyIDs).filter { $0.hasPrefix("kms:") }.sorted()
        guard !providers.isEmpty else { return nil }
        return "Secrets are encrypted at rest through a KMS (\(providers.joined(separator: ", "))), which Quorate cannot back "
            + "up. Keep its keys, including the rotated ones that older backups need, and the plugin with its credentials."
    }
}

extension EncryptionConfiguration {
    /// What to keep for its KMS providers; nil if it has none.
    package var kmsAdvice: String? { EncryptionAtRest.kmsAdvice(for: self.providers(for: nil).map(\.keyID)) }
}

extension HostFiles {
    /// The files that configure kube-apiserver's encryption at rest, by path.
    package var encryptionConfigurations: [String: [UInt8]] {
        self.contents.filter { String(decoding: $0.value, as: UTF8.self).contains("EncryptionConfig") }
    }
}
