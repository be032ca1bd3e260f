extension BackupPolicy.Setting: Fielded {
    package static var blank: Self { Self(field: "", value: "", revision: 0, host: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("field", &self.field, .text, "The path of the field in the spec.", .required)
        list.field("value", &self.value, .text, "The value of that field, encoded as JSON.", .required)
        list.field("revision", &self.revision, .integer, "The higher revision wins. It is negative until the first edit.")
        list.field("host", &self.host, .text, "The host that set the value.")
    }
}

extension BackupPolicy: Fielded {
    package static var blank: Self { Self() }

    package mutating func fields(_ list: inout Fields) {
        list.field("id", &self.id, .text, "The policy's ID, once it has been stored.", isOmitted: self.id.isEmpty)
        list.field("origin", &self.origin, .text, "The store in which it was created.", isOmitted: self.origin.isEmpty)
        list.field(
            "settings", &self.settings, .list(of: .object), "The fields of spec.backup that all hosts share.",
            isOmitted: self.settings.isEmpty)
    }
}

extension BackupPolicyStatus: Fielded {
    package static var blank: Self { Self() }

    package mutating func fields(_ list: inout Fields) {
        list.field("shared", &self.shared, .object, "The policy in force. It overrides this host's spec.")
        list.field(
            "declared", &self.declared, .map(of: .text), "This host's own values, as JSON. A change of them is an edit.",
            isOmitted: self.declared.isEmpty)
        list.field(
            "migrating", &self.isMigrating, .bool, "Whether this host's settings from before an upgrade are yet to be added.",
            isOmitted: !self.isMigrating)
        list.field(
            "retiredRecipients", &self.retiredRecipients, .list(of: .text),
            "Former recipients, whose identities may no longer change the policy.", isOmitted: self.retiredRecipients.isEmpty)
        list.field(
            "missingFiles", &self.missingFiles, .list(of: .text), "Files that the policy names, and that this host lacks.",
            isOmitted: self.missingFiles.isEmpty)
        list.field("problem", &self.problem, .choice(unknown: .notStored), "Why this host and the store do not agree.")
        list.field("message", &self.message, .text, "The cause and the remedy.", isOmitted: self.message.isEmpty)
    }
}
