package import Backups
internal import EtcdWire
internal import KubernetesStorage
package import Recovery
internal import Synchronization

/// A cluster's encryption at rest, for one request. History is decrypted with any key that the backups have, current objects
/// only with those of the present configuration, and writes are encrypted as kube-apiserver would.
package final class ObjectEncryption: Sendable {
    private typealias Provider = EncryptionConfiguration.Provider

    private let current: EncryptionConfiguration
    private let allKeys: StorageKeys
    /// The providers that the history was found to use, by resource.
    private let used = Mutex<[String: Set<Provider>]>([:])
    private let chosen = Mutex<[String: Provider]>([:])

    /// Nil if there has never been a key, as with only a KMS.
    package init?(current: EncryptionConfiguration, earlier: [EncryptionConfiguration]) {
        guard let keys = StorageKeys([current] + earlier) else { return nil }
        self.current = current
        self.allKeys = keys
    }

    package var history: ValueDecryption {
        ValueDecryption {
            self.allKeys.mayEncrypt($0.resource.description)
        } decrypt: { key, value in
            guard let (plaintext, provider) = self.allKeys.decrypt(key: key, value: value) else { return nil }
            if let resource = StorageKey(key)?.resource {
                self.used.withLock { _ = $0["\(resource)", default: []].insert(provider) }
            }
            return plaintext
        }
    }

    /// What it leaves encrypted makes the check `encryption` hold a write back, because the configuration is not the one in use.
    var live: ValueDecryption {
        let keys = StorageKeys([self.current])
        return ValueDecryption { _ in
            keys != nil
        } decrypt: {
            keys?.decrypt(key: $0, value: $1)?.plaintext
        }
    }

    /// Chooses the provider for each resource that is to be written.
    /// - Parameters:
    ///   - stored: Reads the cluster without decrypting.
    ///   - isChecked: Whether to refuse a key that none of the resource's current objects uses.
    /// - Returns: Warnings about providers that kube-apiserver is not seen to use.
    func prepare(toWrite keys: [StorageKey], in stored: LiveObjects, isChecked: Bool) async throws -> [String] {
        var warnings: [String] = []
        for key in keys where self.chosen.withLock({ $0[key.resource.description] == nil }) {
            guard let (provider, isSeen) = try await self.provider(for: key, in: stored, isChecked: isChecked) else {
                throw RecoveryError(
                    .refused, "",
                    "\(key.argument) cannot be written, because kube-apiserver is not seen to use a key of this host's "
                        + "encryption configuration for \(key.resource). Restart it if that file has changed, and write one such "
                        + "object; or apply the output of `objects get --for-apply --show-secrets`")
            }
            self.chosen.withLock { $0[key.resource.description] = provider }
            guard !isSeen else { continue }
            warnings.append(
                "The \(key.resource) are written with \(provider.keyID), as this host's encryption configuration says. Check "
                    + "that every kube-apiserver has loaded that, or it cannot list them afterwards.")
        }
        return warnings
    }

    /// The value to store for an object. One that could not be decrypted stays as it is.
    func encrypt(_ value: [UInt8], as key: StorageKey, in stored: LiveObjects, isChecked: Bool) async throws -> [UInt8] {
        if case .encrypted? = StorageEncoding(value) { return value }
        _ = try await self.prepare(toWrite: [key], in: stored, isChecked: isChecked)
        guard let encrypted = self.chosen.withLock({ $0[key.resource.description] })?.encrypt(value, etcdKey: key.bytes) else {
            throw RecoveryError(.refused, "", "\(key.argument) could not be encrypted")
        }
        return encrypted
    }

    /// kube-apiserver writes with the first provider, but may not have loaded the file as it is now, and one value that it cannot
    /// read makes every list of the resource fail. So this is the first provider that it is seen to use.
    private func provider(
        for key: StorageKey, in stored: LiveObjects, isChecked: Bool
    ) async throws -> (provider: Provider, isSeen: Bool)? {
        let resource = key.resource.description
        guard self.allKeys.mayEncrypt(resource) else { return (.identity, true) }
        let configured = self.current.providers(for: resource)
        let earlier = self.used.withLock { $0[resource] ?? [] }
        // What was encrypted becomes plaintext only if that is how kube-apiserver writes now. Older objects may be in plaintext
        // merely because nothing has written them since encryption was enabled.
        let candidates = configured.filter {
            if case .kms = $0 { false } else { $0 != .identity || earlier.isEmpty || configured.first == .identity }
        }
        var (live, isEmpty) = (Set<Provider>(), true)
        try await stored.forEachObject(like: key) { object in
            isEmpty = false
            if case .encrypted? = StorageEncoding(object.value) {
                if let found = self.allKeys.decrypt(key: object.key, value: object.value) { live.insert(found.provider) }
            } else {
                live.insert(.identity)
            }
            return candidates.first.map(live.contains) == false
        }
        if let provider = candidates.first(where: live.contains) ?? candidates.first(where: earlier.contains) {
            return (provider, true)
        }
        guard isEmpty || !isChecked else { return nil }
        return (candidates.first { $0 == .identity && earlier.isEmpty } ?? candidates.first).map { ($0, false) }
    }
}
