package import ArgumentParser
internal import Platform
package import Resources

/// A kind of object, under any of the names that people give it.
package enum ResourceKind: String, CaseIterable, Sendable, ExpressibleByArgument {
    case cluster = "ec"
    case snapshot = "es"
    case restore = "er"
    case drill = "ed"
    case host = "eh"

    package init?(argument: String) {
        let argument = argument.lowercased()
        guard let kind = Self.allCases.first(where: { $0.names.contains(argument) }) else { return nil }
        self = kind
    }

    /// The kind of that name.
    /// - Throws: What to type instead.
    package static func named(_ word: String) throws(ValidationError) -> ResourceKind {
        if let kind = Self(argument: word) { return kind }
        let near = OneTimeRequests.nearest(word, in: Self.allValueStrings)
        let kinds = Self.allCases.map { "\($0.rawValue) (\($0.names[4]))" }.joined(separator: ", ")
        let remedy = near.map { "did you mean \($0)?" } ?? "the kinds are \(kinds)."
        throw ValidationError("There is no kind \(quoted(word)); \(remedy)")
    }

    package static var allValueStrings: [String] { Self.allCases.flatMap { $0.names } }

    package var type: any NamedObject.Type {
        switch self {
        case .cluster: EtcdCluster.self
        case .snapshot: EtcdSnapshot.self
        case .restore: EtcdRestore.self
        case .drill: EtcdDrill.self
        case .host: EtcdHost.self
        }
    }

    /// The short name, the singular and the plural, and both without `etcd`.
    package var names: [String] {
        let (singular, plural) = (self.type.kind.lowercased(), self.type.plural)
        return [self.type.shortName, singular, plural, String(singular.dropFirst(4)), String(plural.dropFirst(4))]
    }
}

/// A resource that the command prints.
package protocol NamedObject: ShownResource, Documented {}

extension NamedObject {
    /// `etcdcluster/orders`
    package var reference: String { "\(Self.kind.lowercased())/\(self.metadata.name)" }

    /// How a condition stands; nil where it is as wanted.
    package func state(of type: String, _ status: String) -> String? {
        let document = self.document
        let conditions = document["status"]?["conditions"]?.sequence ?? []
        let types = conditions.compactMap { $0["type"]?.string }
        guard let condition = conditions.first(where: { $0["type"]?.string?.lowercased() == type.lowercased() }) else {
            let near = OneTimeRequests.nearest(type, in: types).map { "; did you mean \($0)?" }
            return "it has no condition \(type)" + (near ?? (types.isEmpty ? "" : "; it has \(types.joined(separator: ", "))"))
        }
        let present = condition["status"]?.string ?? "Unknown"
        // What was found of an older spec says nothing about this one.
        if let seen = condition["observedGeneration"]?.int, seen < Int128(self.metadata.generation) {
            return "the controller has not observed its latest spec yet"
        }
        if present.lowercased() == status.lowercased() { return nil }
        return "\(type) is \(present): \(condition["message"]?.string ?? "")"
    }
}

extension EtcdCluster: NamedObject {}
extension EtcdSnapshot: NamedObject {}
extension EtcdRestore: NamedObject {}
extension EtcdDrill: NamedObject {}
extension EtcdHost: NamedObject {}
