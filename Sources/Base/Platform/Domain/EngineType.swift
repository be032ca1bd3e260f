/// What kind of program runs a member. Specs, members' places and agents all spell it as its raw value.
package enum EngineType: String, Sendable, Hashable, Codable, CaseIterable {
    /// `quorate member`.
    case native = "Native"
    /// etcd's own.
    case etcd = "Etcd"
}
