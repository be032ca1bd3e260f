internal import Platform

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
        func refusal(_ reason: String) -> ActionError {
            ActionError(action: "Password", reason: .badPassword, message: "\(place) \(reason)")
        }
        // A repaired password would be another password.
        guard let text = String(saved: bytes), text.utf8.elementsEqual(bytes.withoutByteOrderMark) else {
            throw refusal(notSavedAsUTF8)
        }
        var password = Array(text.utf8)
        // Blank lines at the end are dropped. Spaces, quotes and `#` in the first line are part of the password.
        if let end = password.firstIndex(where: { $0 == 0x0A || $0 == 0x0D }), password[end...].allSatisfy({ $0 <= 0x20 }) {
            password.removeSubrange(end...)
        }
        guard !password.isEmpty else { throw refusal("is empty") }
        // bcrypt reads no further, and etcd refuses more.
        guard password.count <= 72 else { throw refusal("has \(password.count) bytes, and a password can have at most 72") }
        guard password.allSatisfy({ $0 >= 0x20 }) else {
            throw refusal("has more than one line, or control characters; it must hold only the password")
        }
        return String(decoding: password, as: UTF8.self)
    }
}
