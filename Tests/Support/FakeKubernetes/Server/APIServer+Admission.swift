internal import KubernetesClient
internal import Platform

/// What a document must be like, and what the server adds to it.
extension APIServer {
    /// Whether a body belongs where it was sent.
    func checkPlace(_ object: Node, _ route: Route, _ key: ObjectKey) throws(Refusal) {
        let kind = route.kind.kind
        guard object["kind"]?.string == kind.kind, object["apiVersion"]?.string == kind.apiVersion else {
            let given = "\(object["apiVersion"]?.string ?? "") \(object["kind"]?.string ?? "")"
            throw .badRequest("the body is of \"\(given)\", the path of \"\(kind.apiVersion) \(kind.kind)\"")
        }
        if !object.name.isEmpty, object.name != key.name {
            throw .badRequest("the name of the object (\(object.name)) does not match the name on the URL (\(key.name))")
        }
        if let namespace = object.metadata["namespace"]?.string, namespace != route.namespace ?? "" {
            throw .badRequest("the namespace of the provided object does not match the namespace sent on the request")
        }
        if kind.isNamespaced, route.namespace == nil { throw .unknownMethod }
    }

    /// Whether anything may be made in a namespace.
    func checkNamespace(_ route: Route) throws(Refusal) {
        if let definition = self.table[.definition(route.kind.resource)], definition.isBeingDeleted {
            throw Refusal(403, "Forbidden", "create not allowed while custom resource definition is terminating")
        }
        guard let name = route.namespace else { return }
        let key = ObjectKey(resource: "namespaces", namespace: "", name: name)
        guard let namespace = self.table[key] else { throw .notFound(key) }
        guard !namespace.isBeingDeleted else {
            let why = "unable to create new content in namespace \(name) because it is being terminated"
            throw Refusal(
                403, "Forbidden", why,
                causes: [
                    .init(
                        reason: "NamespaceTerminating", message: "namespace \(name) is being terminated",
                        field: "metadata.namespace")
                ])
        }
    }

    /// Drops what no schema knows, and refuses what has faults.
    func admitted(_ object: Node, _ route: Route, stored: Node?, _ write: Write) throws(Refusal) -> Node {
        let kind = route.kind
        var document = object
        var metadata = SchemaReader(dropsNull: true)
        document.set(metadata.read(object.metadata, Shapes.all["ObjectMeta"] ?? .any, at: "metadata"), "metadata")
        var reader = SchemaReader(dropsNull: !kind.isCustom)
        let admitted = reader.read(document, kind.schema, at: "").canonical
        let unknown = metadata.unknown + reader.unknown
        // Real servers drop what is misspelt in a pod, and say nothing.
        if !unknown.isEmpty, write.isStrict || !kind.isCustom {
            throw .badRequest("strict decoding error: " + unknown.map { "unknown field \"\($0)\"" }.joined(separator: ", "))
        }
        let faults = reader.faults
        if !kind.isCustom, let fault = faults.first(where: { $0.reason == "FieldValueTypeInvalid" }) {
            throw .badRequest("\(kind.kind.kind) cannot be handled: \(fault.field ?? ""): \(fault.message)")
        }
        let rules = KindRules(admitted, kind: kind.kind.kind, stored: stored) { name in
            self.table[.storageClass(name)]?["allowVolumeExpansion"] == true
        }
        let all = faults + MetadataRules(admitted, resource: kind.resource, stored: stored).faults + rules.faults
        guard all.isEmpty else { throw .invalid(kind.kind.kind, object.name, all) }
        return admitted
    }

    /// What the server decides itself where a document says nothing.
    mutating func fill(_ object: inout Node, _ kind: String, stored: Node?) {
        switch kind {
        case "Secret":
            for entry in object["stringData"]?.mapping?.entries ?? [] {
                object.set(.string(Base64.encode(Array((entry.value.string ?? "").utf8))), "data", entry.key)
            }
            object.set(nil, "stringData")
        case "Service":
            if object.at("spec", "clusterIP") == nil, object.at("spec", "type") != "ExternalName" {
                object.set(stored?.at("spec", "clusterIP") ?? .string(self.address("10.96")), "spec", "clusterIP")
            }
            object.set(object.at("spec", "clusterIP").map { [$0] }, "spec", "clusterIPs")
            guard let ports = object.at("spec", "ports")?.sequence else { break }
            object.set(.sequence(ports.map { Self.filled($0, "targetPort", $0["port"]) }), "spec", "ports")
        case "Pod": Self.fillPod(&object, isNew: stored == nil)
        case "PersistentVolumeClaim" where stored == nil:
            if object.at("spec", "storageClassName") == nil { object.set("standard", "spec", "storageClassName") }
            let others = object.finalizers.filter { $0 != Self.claimFinalizer }
            object.set(.sequence((others + [Self.claimFinalizer]).map { .string($0) }), "metadata", "finalizers")
            object.set("Pending", "status", "phase")
        case "Namespace" where stored == nil:
            object.set(.string(object.name), "metadata", "labels", "kubernetes.io/metadata.name")
            object.set(.mapping(["finalizers": ["kubernetes"]]), "spec")
            object.set("Active", "status", "phase")
        case "CustomResourceDefinition" where stored == nil:
            object.set([.string(Self.definitionFinalizer)], "metadata", "finalizers")
            object.set([.mapping(["type": "Established", "status": "True"])], "status", "conditions")
        default: break
        }
    }

    /// On claims until no pod uses them.
    static let claimFinalizer = "kubernetes.io/pvc-protection"
    /// On definitions until all their objects are gone.
    static let definitionFinalizer = "customresourcecleanup.apiextensions.k8s.io"

    private static func fillPod(_ pod: inout Node, isNew: Bool) {
        for list in ["containers", "initContainers"] {
            guard let containers = pod.at("spec", list)?.sequence else { continue }
            let filled = containers.map { container in
                let image = container["image"]?.string ?? ""
                let tag = image.split(separator: "/").last?.split(separator: ":").dropFirst().last
                return Self.filled(container, "imagePullPolicy", tag == nil || tag == "latest" ? "Always" : "IfNotPresent")
            }
            pod.set(.sequence(filled), "spec", list)
        }
        guard isNew else { return }
        var tolerations = pod.at("spec", "tolerations")?.sequence ?? []
        for key in ["node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"]
        where !tolerations.contains(where: { $0["key"]?.string == key }) {
            tolerations.append(
                .mapping(["key": .string(key), "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 300]))
        }
        pod.set(.sequence(tolerations), "spec", "tolerations")
        pod.set("Pending", "status", "phase")
    }

    private static func filled(_ node: Node, _ field: String, _ value: Node?) -> Node {
        var node = node
        if node[field] == nil { node.set(value, field) }
        return node
    }
}
