/// The etcd key of a Kubernetes object: the root, the resource's path, the namespace if there is one, and the name.
package struct StorageKey: Sendable, Hashable, Comparable {
    /// The key prefixes of Kubernetes and OpenShift.
    package static let roots = ["/registry/", "/kubernetes.io/", "/openshift.io/"]

    package var root: String
    package var resource: APIResource
    /// Empty if the object is cluster-scoped.
    package var namespace: String
    package var name: String

    package init(root: String, resource: APIResource, namespace: String, name: String) {
        self.root = root
        self.resource = resource
        self.namespace = namespace
        self.name = name
    }

    /// Nil for keys outside the roots, and for the API server's own records, such as its allocated node ports.
    package init?(_ key: [UInt8], roots: [String] = Self.roots) {
        guard let root = roots.first(where: { key.starts(with: $0.utf8) }) else { return nil }
        var rest = key.dropFirst(root.utf8.count)
        guard let resource = Self.takeResource(&rest) else { return nil }
        let namespace = Self.takeDirectory(&rest) ?? ""
        guard resource.isNamespaced != namespace.isEmpty, !rest.isEmpty, !rest.contains(UInt8(ascii: "/")),
            let name = String(validating: rest, as: UTF8.self)
        else { return nil }
        self.init(root: root, resource: resource, namespace: namespace, name: name)
    }

    package var bytes: [UInt8] {
        Array("\(self.root)\(self.resource.path)/\(self.namespace)\(self.namespace.isEmpty ? "" : "/")\(self.name)".utf8)
    }

    /// Orders by resource, namespace and name.
    package static func < (left: Self, right: Self) -> Bool {
        (left.resource.path, left.namespace, left.name, left.root) < (
            right.resource.path, right.namespace, right.name, right.root
        )
    }

    private static func takeResource(_ rest: inout ArraySlice<UInt8>) -> APIResource? {
        guard let first = Self.takeDirectory(&rest) else { return nil }
        if let resource = APIResource.builtInsByPath[first] { return resource }
        switch first {
        case "ranges", "masterleases", "peerserverleases", "health": return nil
        case "services": return Self.takeDirectory(&rest).flatMap { APIResource.builtInsByPath["services/" + $0] }
        case "oauth":
            guard let second = Self.takeDirectory(&rest) else { return nil }
            var resource = APIResource(group: "oauth.openshift.io", plural: "oauth" + second)
            resource.path = "oauth/" + second
            return resource
        default:
            // A CRD's group has a dot. Anything else is built into OpenShift or a later Kubernetes.
            guard first.utf8.contains(UInt8(ascii: ".")) else { return APIResource(group: "", plural: first) }
            guard let plural = Self.takeDirectory(&rest) else { return nil }
            let resource = APIResource(group: first, plural: plural)
            return APIResource.builtInsByPath[resource.path] ?? resource
        }
    }

    /// Removes a path segment and the slash after it. Removes nothing if the segment is empty, the last, or not UTF-8.
    private static func takeDirectory(_ rest: inout ArraySlice<UInt8>) -> String? {
        guard let slash = rest.firstIndex(of: UInt8(ascii: "/")), slash > rest.startIndex,
            let segment = String(validating: rest[..<slash], as: UTF8.self)
        else { return nil }
        rest = rest[(slash + 1)...]
        return segment
    }
}
