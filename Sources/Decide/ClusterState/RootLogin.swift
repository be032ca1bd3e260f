/// How the controller comes in as etcd's user root, where the spec has `auth`.
package struct RootObservation: Sendable, Hashable {
    package enum Login: Sendable, Hashable {
        /// Nobody answered.
        case untried
        /// With the password that the spec names, or because nobody is asked for one.
        case asSpecified
        /// With an earlier password, or by certificate alone.
        case otherwise
        /// Not at all.
        case refused
    }

    package var login = Login.untried
    /// Why the password that the spec names cannot be used: a sentence without its full stop.
    package var failure: String?
    /// Whether it is kept, for the time when the spec names another.
    package var isKept = true
    /// Whether root has another password in a standby's replica.
    package var differsFromReplica = false

    package init() {}
}

/// The passwords of root that a controller knows. Description and mirror leave them out.
package struct RootPasswords: Sendable, CustomStringConvertible, CustomReflectable {
    /// What the spec names, or why that cannot be used.
    package var wanted: Result<String, ActionError>
    /// What was kept, newest first. Root may still have one of them, and so may data that is restored.
    package var kept: [String]

    package init(wanted: Result<String, ActionError>, kept: [String]) {
        self.wanted = wanted
        self.kept = kept
    }

    package var description: String { "root passwords" }
    package var customMirror: Mirror { Mirror(self, children: []) }

    /// All of them, those first that are most likely right.
    package var all: [String] {
        guard let wanted = try? self.wanted.get() else { return self.kept }
        return [wanted] + self.kept.filter { $0 != wanted }
    }

    /// Makes a password of what a file or a Secret has.
    /// - Parameter place: Where it stands, for people.
    package static func read(_ bytes: [UInt8], from place: String) throws(ActionError) -> String {
        var bytes = bytes.dropFirst(bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0)
        // Blank lines at the end are dropped. Spaces, quotes and `#` in the first line are part of the password.
        if let end = bytes.firstIndex(where: { $0 == 0x0A || $0 == 0x0D }),
            bytes[end...].allSatisfy({ (1...0x20).contains($0) })
        {
            bytes = bytes[..<end]
        }
        let refusal: String?
        switch bytes.count {
        case 0: refusal = "is empty"
        case _ where bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF]):
            refusal = "is UTF-16; save it as UTF-8"
        // bcrypt reads no further, and etcd refuses more.
        case 73...: refusal = "has \(bytes.count) bytes, and a password can have at most 72"
        default:
            refusal =
                bytes.contains { $0 < 0x20 }
                ? "has more than one line, or control characters; it must hold only the password" : nil
        }
        guard refusal == nil, let text = String(validating: bytes, as: UTF8.self) else {
            throw ActionError(
                action: "Password", reason: "BadPassword", message: "\(place) \(refusal ?? "is not UTF-8 text")")
        }
        return text
    }
}
