internal import Backups
internal import ClusterState
internal import Codecs
internal import Platform
package import Resources
internal import Workers

/// Checks a change of `spec.backup.encryption` before it is stored.
package enum IdentityCheck {
    /// The field that is wrong and why; nil if the change is accepted. No message quotes a private key.
    ///
    /// An identity file that cannot be read is accepted: it may be kept offline until a restore needs it.
    /// - Parameter base: Where relative paths start if the cluster has recorded no directory yet.
    package static func refusal(
        of new: EtcdCluster, was old: EtcdCluster?, base: String
    ) async throws -> (field: String, message: String)? {
        guard let encryption = new.spec.backup?.encryption, encryption != old?.spec.backup?.encryption else { return nil }
        let prefix = "spec.backup.encryption"
        let texts: [(field: String, text: String?)] = [
            ("identityFile", encryption.identityFile), ("identitySecret.name", encryption.identitySecret?.name),
            ("identitySecret.key", encryption.identitySecret?.key),
        ]
        if let pasted = texts.first(where: { AgeIdentity.appears(in: $0.text ?? "") }) {
            return ("\(prefix).\(pasted.field)", BackupEncryptionSpec.pastedKeyRefusal)
        }
        let recipients = encryption.recipients.compactMap { AgeRecipient($0) }
        guard !recipients.isEmpty, case .file(let path)? = ClusterPaths(new, base: base).identity else { return nil }
        let identities = try await blocking { IdentitySource.file(path).readIfAvailable(RealDisk(), nil) }
        if identities.isEmpty || identities.contains(where: { recipients.contains($0.recipient) }) { return nil }
        return (
            "\(prefix).identityFile",
            "no identity in \(path) matches a recipient, so it could not decrypt new backups: add a recipient's identity to "
                + "the file, or add the public key that age-keygen -y prints to recipients"
        )
    }
}
