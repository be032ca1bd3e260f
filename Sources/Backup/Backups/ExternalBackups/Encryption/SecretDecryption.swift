internal import KubernetesStorage

/// Which stored values a kube-apiserver with a given configuration can read: Secrets, and any other resource that is encrypted
/// at rest. Values are really decrypted, because two keys can have the same name. No plaintext is kept.
///
///     var result = SecretDecryption(configuration: current)
///     for row in rows { result.add(key: row.key, value: row.value) }
///     let merged = current.adding(result.missing.keys, from: stored)
package struct SecretDecryption: Sendable, Hashable {
    /// The values of one resource that name one key.
    package struct Group: Sendable, Hashable, Comparable {
        /// As a configuration names it: `secrets`, `deployments.apps`. Nil if the etcd key does not tell.
        package var resource: String?
        /// `PROVIDER:VERSION:NAME`, or ``SecretDecryption/identity`` for plaintext.
        package var keyID: String

        package static func < (left: Self, right: Self) -> Bool {
            (left.resource ?? "", left.keyID) < (right.resource ?? "", right.keyID)
        }
    }

    /// The number of values in a group, and the etcd key of one.
    package struct Tally: Sendable, Hashable {
        package var count = 0
        package var example: String
    }

    /// The key ID of values that are not encrypted.
    package static let identity = "identity"
    /// Further groups are counted as one, so that arbitrary values cannot exhaust memory.
    private static let maxGroups = 4096

    package let configuration: EncryptionConfiguration
    /// Values that decrypt to a Kubernetes object.
    package private(set) var decrypted: [Group: Tally] = [:]
    /// Values whose key or provider the configuration lacks. It may have another key of that name.
    package private(set) var missing: [Group: Tally] = [:]
    /// Values of a KMS provider that the configuration names. Only its plugin could decrypt them.
    package private(set) var unchecked: [Group: Tally] = [:]
    /// Values that name a key of the configuration, but have a length that no key decrypts. Adding keys does not help.
    package private(set) var damaged: [Group: Tally] = [:]
    /// The number of readable Secrets that are not encrypted.
    private(set) var plaintextSecrets = 0

    package init(configuration: EncryptionConfiguration) {
        self.configuration = configuration
    }

    /// Checks one value. Values that are not from Kubernetes are ignored.
    /// - Returns: The object as the API server reads it; nil if it cannot be read here.
    @discardableResult
    package mutating func add(key: [UInt8], value: [UInt8]) -> [UInt8]? {
        guard let encoding = StorageEncoding(value) else { return nil }
        let resource = Self.resource(of: key)
        let providers = self.configuration.providers(for: resource)
        guard case .encrypted(let keyID) = encoding else {
            guard providers.contains(.identity) else {
                Self.count(key, Group(resource: resource, keyID: Self.identity), in: &self.missing)
                return nil
            }
            if resource == "secrets" { self.plaintextSecrets += 1 }
            return value
        }
        let group = Group(resource: resource, keyID: keyID)
        for provider in providers where provider != .identity {
            let prefix = "k8s:enc:\(provider.keyID):".utf8
            guard value.starts(with: prefix) else { continue }
            guard case .key(let cipher, _, let secret) = provider else {
                Self.count(key, group, in: &self.unchecked)
                return nil
            }
            guard cipher.isPossible(size: value.count - prefix.count) else {
                Self.count(key, group, in: &self.damaged)
                return nil
            }
            guard let plaintext = cipher.decrypt(Array(value.dropFirst(prefix.count)), secret: secret, etcdKey: key) else {
                continue
            }
            // A wrong aescbc key yields valid padding for one value in 256. The API server then tries no further key.
            guard StorageEncoding(plaintext) == .protobuf || ObjectMetadata(plaintext) != nil else { break }
            Self.count(key, group, in: &self.decrypted)
            return plaintext
        }
        Self.count(key, group, in: &self.missing)
        return nil
    }

    /// The IDs of the keys that the configuration lacks, sorted.
    package var missingKeyIDs: [String] { Set(self.missing.keys.map(\.keyID)).sorted() }

    /// What can be read: a sentence for each key, without its full stop.
    package var checks: [String] {
        Self.describe(self.decrypted) { "\($1) can be decrypted with \($0.keyID)" }
            + (self.plaintextSecrets > 0 ? ["\(Self.counted(self.plaintextSecrets, "Secret")) can be read without a key"] : [])
    }

    /// What could not be checked, in the same form.
    package var skippedChecks: [String] {
        Self.describe(self.unchecked) { "\($1) encrypted with \($0.keyID), which only the KMS plugin can decrypt" }
    }

    /// What cannot be read, in the same form: first ``missing``, then ``damaged``.
    package var problems: [String] {
        let missing = Self.describe(self.missing, showsExample: true) { group, values in
            if group.keyID == Self.identity { return "\(values) in plaintext cannot be read without the identity provider" }
            let isNamed = self.configuration.providers(for: group.resource).contains { $0.keyID == group.keyID }
            return "\(values) cannot be decrypted: the configuration "
                + (isNamed ? "has a different key under the name \(group.keyID)" : "lacks \(group.keyID)")
        }
        return missing
            + Self.describe(self.damaged, showsExample: true) { "\($1) cannot be decrypted: invalid length for \($0.keyID)" }
    }

    private static func resource(of key: [UInt8]) -> String? {
        // The API server keeps its own records, such as `/registry/ranges`, in plaintext even under `*.*`.
        guard let resource = StorageKey(key)?.resource else { return nil }
        return resource.kind == nil && resource.group.isEmpty ? nil : resource.description
    }

    private static func count(_ key: [UInt8], _ group: Group, in groups: inout [Group: Tally]) {
        let group = groups.count < self.maxGroups || groups[group] != nil ? group : Group(resource: nil, keyID: "further keys")
        groups[group, default: Tally(example: String(decoding: key.prefix(300).filter { $0 >= 0x20 }, as: UTF8.self))].count +=
            1
    }

    private static func counted(_ count: Int, _ noun: String) -> String { "\(count) \(noun)\(count == 1 ? "" : "s")" }

    private static func describe(
        _ groups: [Group: Tally], showsExample: Bool = false, _ sentence: (Group, _ values: String) -> String
    ) -> [String] {
        let byKey = Dictionary(grouping: groups.sorted { $0.key < $1.key }, by: \.key.keyID)
        return byKey.sorted { $0.key < $1.key }.map { _, entries in
            let secrets = entries.first { $0.key.resource == "secrets" }?.value.count ?? 0
            let others = entries.reduce(0) { $0 + $1.value.count } - secrets
            let parts = [(secrets, "Secret"), (others, secrets > 0 ? "other object" : "object")].filter { $0.0 > 0 }
            let values = parts.map { self.counted($0.0, $0.1) }.joined(separator: " and ")
            return sentence(entries[0].key, values) + (showsExample ? " (such as \(entries[0].value.example))" : "")
        }
    }
}
