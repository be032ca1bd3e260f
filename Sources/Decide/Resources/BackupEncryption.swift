internal import Codecs
internal import Platform

/// `spec.backup.compression`.
package enum BackupCompression: String, Sendable, Hashable, CaseIterable {
    case zstd
}

/// `spec.backup.encryption`: snapshots and the WAL archive are encrypted with age.
package struct BackupEncryptionSpec: Sendable, Hashable, Fielded {
    /// Public keys, `age1…`. The identity of any one of them decrypts.
    package var recipients: [String]
    /// A file on the controller's host with the private keys. Only restores and verification read it.
    package var identityFile: String?
    /// On Kubernetes, instead of `identityFile`.
    package var identitySecret: IdentitySecretSpec?

    package init(recipients: [String]) {
        self.recipients = recipients
    }

    /// Each recipient adds about 120 bytes to every file.
    private static let maxRecipients = 32

    package static var blank: BackupEncryptionSpec { BackupEncryptionSpec(recipients: []) }

    package mutating func fields(_ list: inout Fields) {
        let isPlaintext = self.recipients.isEmpty
        list.field(
            "recipients", &self.recipients, .list(of: .ageRecipient),
            "The age public keys to encrypt new backups for. Existing backups keep their recipients.",
            isOmitted: isPlaintext)
        list.field(
            "identityFile", &self.identityFile, .identityPath,
            "A file on the controller's host with age private keys. Only restores and verification need it.")
        list.field(
            "identitySecret", &self.identitySecret, .object,
            "On Kubernetes, instead of a file: a Secret in the cluster's namespace.")
        // An identity alone opens existing backups, after encryption was turned off or to restore another cluster's.
        let onlyDecrypts = self.recipients.isEmpty && (self.identityFile != nil || self.identitySecret != nil)
        list.rule(
            "recipients",
            message: onlyDecrypts || (1...Self.maxRecipients).contains(self.recipients.count)
                ? nil : "give 1 to \(Self.maxRecipients) public keys; age-keygen makes one")
        list.warning("recipients", message: onlyDecrypts ? "none are given, so new backups are not encrypted" : nil)
        list.rule(
            "identityFile", "identitySecret",
            message: self.identityFile != nil && self.identitySecret != nil ? "give either identityFile or identitySecret" : nil
        )
    }
}

/// The key of a Secret, in the cluster's namespace, that holds age identities.
package struct IdentitySecretSpec: Sendable, Hashable, Fielded {
    package var name: String
    package var key = "identity"

    package init(name: String) {
        self.name = name
    }

    package static var blank: IdentitySecretSpec { IdentitySecretSpec(name: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("name", &self.name, .text, "The name of the Secret.", .required)
        list.field("key", &self.key, .text, "The key in the Secret that holds the identities.")
    }
}

extension BackupEncryptionSpec {
    /// Why a private key is refused in a field that says where identities are.
    package static let pastedKeyRefusal =
        "this is a private key, and the spec is copied into the backup store: put the key in a file or a Secret, and name that"
}

extension Format where Value == String {
    /// A path. A private key is refused only in a user's file, because a stored object that has one must still open.
    fileprivate static var identityPath: Format {
        let plain = Format.path(expandsHome: false)
        return Format(
            schema: plain.schema(false),
            read: { node, reading in
                guard reading.origin == .file, AgeIdentity.appears(in: node.string ?? "") else {
                    return plain.read(node, &reading)
                }
                reading.fail(node.mark, BackupEncryptionSpec.pastedKeyRefusal)
                return nil
            }, write: plain.write)
    }

    /// A refusal does not quote the value, which may be a private key pasted by mistake.
    fileprivate static var ageRecipient: Format {
        Format(schema: ["type": "string", "pattern": "^age1[02-9ac-hj-np-z]{58}$"]) { node, reading in
            if let text = node.string, AgeRecipient(text) != nil { return text }
            let isPrivate = node.string?.uppercased().hasPrefix("AGE-SECRET-KEY-") == true
            reading.fail(
                node.mark,
                isPrivate
                    ? "this is a private key: remove it from the spec, and give the public key that age-keygen -y prints"
                    : "must be an X25519 public key, age1…, as age-keygen -y prints it")
            return nil
        } write: {
            .string($0)
        }
    }
}
