internal import Platform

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

    /// The layout of the API server that stored a key, whatever its prefix; nil if nothing suggests a Kubernetes object.
    package init?(inferredFrom key: [UInt8], value: [UInt8]) {
        let metadata = ObjectMetadata(value)
        func fits(_ candidate: StorageKey) -> Bool {
            let resource = candidate.resource
            guard let metadata else { return resource.kind != nil || candidate.definitionName != nil }
            return candidate.name == metadata.name && candidate.namespace == metadata.namespace
                && (resource.kind == metadata.kind || metadata.apiVersion.hasPrefix("\(resource.group)/"))
        }
        if metadata != nil || StoredFormat.encryptionKey(of: value) != nil {
            // A root can look like a group, as `/example.com/` does, so built-in resources are preferred.
            let roots = key.indices.lazy.filter { key[$0] == UInt8(ascii: "/") }.prefix(16)
            let candidates = Array(roots).compactMap { StorageKey(key, roots: [String(decoding: key[...$0], as: UTF8.self)]) }
            let fitting = candidates.filter { fits($0) && KeyLayout(prefix: $0.root).root == $0.root }
            let isStandard = metadata == nil && StorageKey(key) != nil
            if !isStandard, let best = fitting.first(where: { $0.resource.kind != nil }) ?? fitting.last {
                self.init(prefix: best.root)
                return
            }
        }
        guard let root = StorageKey(key)?.root else { return nil }
        self.init(prefix: root)
    }

    /// The layout in which a key is that of the namespace `kube-system`, which every API server creates; nil for other keys.
    package init?(systemNamespace key: [UInt8]) {
        let suffix = "/namespaces/kube-system".utf8
        guard key.suffix(suffix.count).elementsEqual(suffix) else { return nil }
        self.init(prefix: String(decoding: key.dropLast(suffix.count), as: UTF8.self))
    }

    /// Compares the roots, so that OpenShift's two prefixes give the same layout.
    package static func == (left: Self, right: Self) -> Bool { left.roots == right.roots }

    /// Hashes the roots.
    package func hash(into hasher: inout Hasher) { hasher.combine(self.roots) }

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
    static let endpointSlices = Self.known("endpointslices")
    static let serviceCIDRs = Self.known("servicecidrs")
    static let nodes = Self.known("nodes")
    package static let volumes = Self.known("persistentvolumes")
    static let claims = Self.known("persistentvolumeclaims")
    static let resourceClaims = Self.known("resourceclaims")
    static let priorityClasses = Self.known("priorityclasses")

    /// Whether its objects are written all the time, and are of no use after a deletion.
    package var isTransient: Bool { self.kind == "Event" || self.kind == "Lease" }

    /// Whether only Kubernetes writes its objects, so that an undo has no reason to.
    package var isMaintained: Bool {
        self.isTransient
            || [
                "IPAddress", "VolumeAttachment", "CSINode", "CSIStorageCapacity", "ResourceSlice", "StorageVersion",
                "LeaseCandidate", "CertificateSigningRequest",
            ].contains(self.kind)
    }

    /// Whether its objects commonly own others.
    package var hasDependents: Bool {
        [nil, "Deployment", "StatefulSet", "DaemonSet", "CronJob", "Service"].contains(self.kind)
    }

    /// Whether controllers create and delete its objects all the time.
    package var hasTurnover: Bool {
        self.isMaintained
            || ["Pod", "ReplicaSet", "ControllerRevision", "Job", "Endpoints", "EndpointSlice"]
                .contains(self.kind)
    }

    private static func known(_ name: String) -> APIResource {
        guard let resource = Self.builtIn(named: name) else { preconditionFailure("\(name) is a built-in resource") }
        return resource
    }
}

extension StorageKey {
    /// As a command line names the object, such as `deployments.apps/web -n shop`.
    package var argument: String {
        shellCommand(["\(self.resource)/\(self.name)"] + (self.namespace.isEmpty ? [] : ["-n", self.namespace]))
    }

    /// The name of the CRD that defines the object; nil for a built-in resource.
    package var definitionName: String? {
        self.resource.kind == nil && !self.resource.group.isEmpty ? "\(self.resource.plural).\(self.resource.group)" : nil
    }

    var definitionKey: StorageKey? {
        self.definitionName.map { StorageKey(root: self.root, resource: .definitions, namespace: "", name: $0) }
    }

    /// Whether it is a namespace or a CRD, whose deletion takes all its objects along.
    package var isContainer: Bool { self.resource == .namespaces || self.resource == .definitions }

    /// For the key of a CRD: the resource that it defines.
    var definedResource: APIResource? {
        let parts = self.name.split(separator: ".", maxSplits: 1).map(String.init)
        return self.resource == .definitions && parts.count == 2 ? APIResource(group: parts[1], plural: parts[0]) : nil
    }

    /// The key of the object of another resource that has the same namespace and name.
    func sibling(_ resource: APIResource) -> StorageKey {
        StorageKey(root: self.root, resource: resource, namespace: self.namespace, name: self.name)
    }
}
