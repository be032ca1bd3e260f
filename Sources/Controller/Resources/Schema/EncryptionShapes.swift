internal import Codecs
internal import YAML

extension BackupEncryptionSpec: Fielded {
    /// Each recipient adds about 120 bytes to every file.
    private static let maxRecipients = 32

    package static var blank: BackupEncryptionSpec { BackupEncryptionSpec(recipients: []) }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "recipients", &self.recipients, .list(of: .ageRecipient),
            "The age public keys to encrypt new backups for. Existing backups keep their recipients.", .required)
        list.field(
            "identityFile", &self.identityFile, .path,
            "A file on the controller's host with age private keys. Only restores and verification need it.")
        list.field(
            "identitySecret", &self.identitySecret, .object,
            "On Kubernetes, instead of a file: a Secret in the cluster's namespace.")
        list.rule(
            "recipients",
            message: (1...Self.maxRecipients).contains(self.recipients.count)
                ? nil : "give 1 to \(Self.maxRecipients) public keys; age-keygen makes one")
        list.rule(
            "identityFile", "identitySecret",
            message: self.identityFile != nil && self.identitySecret != nil ? "give either identityFile or identitySecret" : nil
        )
    }
}

extension IdentitySecretSpec: Fielded {
    package static var blank: IdentitySecretSpec { IdentitySecretSpec(name: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("name", &self.name, .text, "The name of the Secret.", .required)
        list.field("key", &self.key, .text, "The key in the Secret that holds the identities.")
    }
}

extension Format where Value == String {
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
