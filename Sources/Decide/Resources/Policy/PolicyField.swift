internal import Platform

/// A field of the spec that all controllers of an external cluster share. Its values are compact JSON, with `null` for an
/// omitted field and with lists sorted, so that equal settings have equal text.
package enum PolicyField: String, Sendable, CaseIterable {
    case keepLast = "backup.retention.keepLast"
    case hourly = "backup.retention.hourly"
    case daily = "backup.retention.daily"
    case weekly = "backup.retention.weekly"
    case monthly = "backup.retention.monthly"
    case yearly = "backup.retention.yearly"
    case window = "backup.retention.window"
    case walOnlyInWindow = "backup.retention.walOnlyInWindow"
    case schedule = "backup.schedule"
    case timeZone = "backup.timeZone"
    case suspend = "backup.suspend"
    case verification = "backup.verification"
    case disable = "backup.disable"
    case recipients = "backup.encryption.recipients"
    case copies = "backup.copies"
    case hostFiles = "external.hostFiles"

    /// Whether it decides who can read which of the host's files. Only a spec file may change that, never a client of the API.
    package var isRestricted: Bool { [.recipients, .copies, .hostFiles].contains(self) }

    fileprivate var path: [String] { self.rawValue.split(separator: ".").map(String.init) }

    fileprivate static func text(_ node: Node?) -> String {
        guard let items = node?.sequence else { return String(decoding: (node ?? .null).json(), as: UTF8.self) }
        return items.isEmpty ? "null" : "[\(Set(items.map { self.text($0) }).sorted().joined(separator: ","))]"
    }

    static func node(_ text: String) -> Node? { (try? Node.read(json: Array(text.utf8))).flatMap { $0.isNull ? nil : $0 } }

    /// The value after a host has changed its spec from `old` to `new`. A list gets only the entries that the edit adds or
    /// removes: if another host has replaced the recipient A with B, an edit from [A] to [A, C] gives [B, C].
    package func value(_ current: String, editedFrom old: String, to new: String) -> String {
        guard self.isRestricted else { return new }
        let (before, after) = (Self.node(old)?.sequence ?? [], Self.node(new)?.sequence ?? [])
        let added = after.filter { !before.contains($0) }
        let touched = (added + before.filter { !after.contains($0) }).map { $0["name"] ?? $0 }
        let result = (Self.node(current)?.sequence ?? []).filter { !touched.contains($0["name"] ?? $0) } + added
        // Encryption is turned off by a spec without recipients, and by nothing else.
        return self == .recipients && (result.isEmpty || after.isEmpty) ? new : Self.text(.sequence(result))
    }
}

extension EtcdClusterSpec {
    /// The value of every shared field.
    package var policyValues: [PolicyField: String] {
        let document: Node? = self.written
        return PolicyField.allCases.reduce(into: [:]) { values, field in
            values[field] = PolicyField.text(field.path.reduce(document) { $0?[$1] })
        }
    }

    /// The spec with other values in shared fields. Edits on two hosts can contradict each other, so a value that would make
    /// the spec invalid is skipped.
    package func setting(_ values: [PolicyField: String]) -> EtcdClusterSpec {
        let own = self.policyValues
        var pending = PolicyField.allCases.filter { values[$0] != nil && values[$0] != own[$0] }
        // Only a host's own spec turns its encryption off: a new host cannot tell that a policy from before encryption is old.
        if values[.recipients] == "null" { pending.removeAll { $0 == .recipients } }
        var spec = self
        // A field can depend on a later one: the window can be removed only after `walOnlyInWindow`.
        for _ in 0..<2 {
            pending.removeAll { field in
                let document = Self.replacing(field.path[...], in: spec.written, with: values[field].flatMap(PolicyField.node))
                guard let changed = try? Self.read(stored: document, file: "") else { return false }
                spec.backup = changed.backup
                spec.external = changed.external
                return true
            }
        }
        return spec
    }

    private static func replacing(_ path: ArraySlice<String>, in node: Node?, with value: Node?) -> Node {
        var mapping = node?.mapping ?? [:]
        if let key = path.first {
            let child = path.count == 1 ? value : self.replacing(path.dropFirst(), in: mapping[key], with: value)
            mapping[key] = child
        }
        return .mapping(mapping)
    }
}
