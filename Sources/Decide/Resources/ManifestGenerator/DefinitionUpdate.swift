package import Platform

/// Brings a CRD of an earlier version up to date. The API server would drop the fields that it lacks from every status, and
/// apply its old defaults to new objects.
package struct DefinitionUpdate: Sendable {
    /// `etcdclusters.quorate.dev`
    package let name: String
    private let versions: Node

    /// One for each kind that the operator manages.
    package static var all: [DefinitionUpdate] {
        CustomResourceDefinitions.ofKubernetes.compactMap { file in
            guard let root = Node.read(yaml: Array(file.text.utf8)).first?.root, let name = root["metadata"]?["name"]?.string,
                let versions = root["spec"]?["versions"]
            else { return nil }
            return DefinitionUpdate(name: name, versions: versions)
        }
    }

    /// A merge patch.
    package var patch: Node { .mapping(["spec": .mapping(["versions": self.versions])]) }

    /// Whether an installed CRD lacks a field of this version. That of a later version has them all.
    package func isNeeded(by installed: Node) -> Bool {
        Self.lacksField(Self.schema(in: installed["spec"]?["versions"]), of: Self.schema(in: self.versions))
    }

    private static func schema(in versions: Node?) -> Node? { versions?[0]?["schema"]?["openAPIV3Schema"] }

    private static func lacksField(_ installed: Node?, of own: Node?) -> Bool {
        guard let own else { return false }
        guard let installed else { return true }
        let fields = own["properties"]?.mapping?.entries ?? []
        return fields.contains { self.lacksField(installed["properties"]?[$0.key], of: $0.value) }
            || ["items", "additionalProperties"].contains { self.lacksField(installed[$0], of: own[$0]) }
    }
}
