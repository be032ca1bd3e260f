internal import Platform

/// The names that a CustomResourceDefinition gives its resource.
package struct ResourceDefinition: Sendable, Hashable {
    package var resource: APIResource
    private var names: [String]
    private var versions: [String]

    /// - Parameter name: The name of the CRD, which is all that is known of an encrypted one.
    package init?(name: String, value: [UInt8]) {
        let parts = name.split(separator: ".", maxSplits: 1).map(String.init)
        guard parts.count == 2 else { return nil }
        let spec = (try? DecodedObject(value, revision: nil))?.node["spec"]
        let names = spec?["names"]
        let others = [names?["singular"], names?["kind"]] + (names?["shortNames"]?.sequence ?? [])
        self.resource = APIResource(group: parts[1], plural: parts[0])
        self.resource.isNamespaced = spec?["scope"]?.string.map { $0 == "Namespaced" }
        self.names = [parts[0]] + others.compactMap { $0?.string?.lowercased() }
        self.versions = (spec?["versions"]?.sequence ?? []).compactMap { $0["name"]?.string }
    }

    /// Whether kubectl takes a word for this resource, such as `zone`, `zones.example.com` or `Zone.v1.example.com`.
    package func matches(_ word: String) -> Bool {
        let parts = word.lowercased().split(separator: ".", maxSplits: 1).map(String.init)
        guard let name = parts.first, self.names.contains(name) else { return false }
        let group = self.resource.group
        return parts.count == 1 || parts[1] == group || self.versions.contains { "\($0).\(group)" == parts[1] }
    }
}
