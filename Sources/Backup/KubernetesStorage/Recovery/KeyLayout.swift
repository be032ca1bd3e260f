/// Where one kube-apiserver keeps its objects. Several can share an etcd cluster, each with its own `--etcd-prefix`.
package struct KeyLayout: Sendable, Hashable {
    package static let defaultPrefix = "/registry"

    /// The prefix of the built-in resources, with a slash at each end.
    package let root: String
    private let roots: [String]

    package init(prefix: String = Self.defaultPrefix) {
        self.root = "/" + prefix.split(separator: "/").map { "\($0)/" }.joined()
        // An OpenShift namespace has objects under both.
        let openShift = ["/kubernetes.io/", "/openshift.io/"]
        self.roots = openShift.contains(self.root) ? openShift : [self.root]
    }

    /// Nil if the key is not that of an object of this API server.
    package func parse(_ key: [UInt8]) -> StorageKey? { StorageKey(key, roots: self.roots) }

    package func key(_ resource: APIResource, namespace: String = "", name: String) -> StorageKey {
        StorageKey(root: self.root, resource: resource, namespace: namespace, name: name)
    }

    /// What the keys of all objects of a resource start with.
    package func prefix(of resource: APIResource) -> [UInt8] { Array("\(self.root)\(resource.path)/".utf8) }
}

extension APIResource {
    package static let namespaces = Self.known("namespaces")
    package static let definitions = Self.known("customresourcedefinitions")
    package static let services = Self.known("services")
    static let endpoints = Self.known("endpoints")
    static let volumes = Self.known("persistentvolumes")

    /// Whether its objects are written all the time, and are of no use after a deletion.
    package var isTransient: Bool { self.kind == "Event" || self.kind == "Lease" }

    private static func known(_ name: String) -> APIResource {
        guard let resource = Self.builtIn(named: name) else { preconditionFailure("\(name) is a built-in resource") }
        return resource
    }
}

extension StorageKey {
    /// As a command line names the object, such as `deployments.apps/web -n shop`.
    package var argument: String { "\(self.resource)/\(self.name)" + (self.namespace.isEmpty ? "" : " -n \(self.namespace)") }

    /// The name of the CRD that defines the object; nil for a built-in resource.
    var definitionName: String? {
        self.resource.kind == nil && !self.resource.group.isEmpty ? "\(self.resource.plural).\(self.resource.group)" : nil
    }
}
