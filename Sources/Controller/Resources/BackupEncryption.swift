/// `spec.backup.compression`.
public enum BackupCompression: String, Sendable, Hashable, CaseIterable {
    case zstd
}

/// `spec.backup.encryption`: snapshots and the WAL archive are encrypted with age.
public struct BackupEncryptionSpec: Sendable, Hashable {
    /// Public keys, `age1…`. The identity of any one of them decrypts.
    public var recipients: [String]
    /// A file on the controller's host with the private keys. Only restores and verification read it.
    public var identityFile: String?
    /// On Kubernetes, instead of `identityFile`.
    public var identitySecret: IdentitySecretSpec?

    public init(recipients: [String]) {
        self.recipients = recipients
    }
}

/// The key of a Secret, in the cluster's namespace, that holds age identities.
public struct IdentitySecretSpec: Sendable, Hashable {
    public var name: String
    public var key = "identity"

    public init(name: String) {
        self.name = name
    }
}
