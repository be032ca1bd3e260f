internal import Platform
internal import TestSupport

/// Makes the writes of a ``RandomEditHistory`` in one namespace, with kubectl.
struct EditedNamespace {
    let cluster: ProtectedKubernetes
    private var state: [EditableObject: [EditableObject.Field: Node]] = [:]

    /// The fields that differ between two runs of the same writes, or that record how an object was written.
    private static let bookkeeping: [[EditableObject.Step]] =
        ["uid", "namespace", "resourceVersion", "generation", "creationTimestamp", "managedFields"].map { ["metadata", $0] } + [
            ["metadata", "annotations", "kubectl.kubernetes.io/last-applied-configuration"],
            ["metadata", "annotations", "deployment.kubernetes.io/revision"], ["spec", "clusterIP"], ["spec", "clusterIPs"],
        ]

    init(_ cluster: ProtectedKubernetes) {
        self.cluster = cluster
    }

    mutating func perform(_ write: RandomEditHistory.Write) async throws {
        let object = write.object
        switch write.action {
        case .create(let values, let method):
            self.state[object] = values
            _ = try await self.apply(object, isServerSide: method == .serverSideApply)
            // It has no metrics and stays idle, so the test can write to the scale subresource in its place.
            if object.kind == .deployment { try await self.cluster.kubectl("autoscale \(object.reference) --min 1 --max 3") }
        case .edit(let field, let value, let method):
            self.state[object]?[field] = value
            try await self.edit(object, field.steps, to: value, with: method)
        case .delete:
            self.state[object] = nil
            try await self.cluster.kubectl("delete \(object.reference)")
        case .scale(let replicas): try await self.update(object, "scale", #"{"spec": {"replicas": \#(replicas)}}"#)
        case .status(let count): try await self.update(object, "status", #"{"status": {"syncs": \#(count)}}"#)
        }
    }

    /// The objects that the API server returns, by name.
    func read() async throws -> [String: Node] {
        let kinds = EditableObject.Kind.allCases.map(\.rawValue).joined(separator: ",")
        let items = try await self.json("get \(kinds)")["items"]?.sequence ?? []
        return Dictionary(items.map { ($0["metadata"]?["name"]?.string ?? "", $0) }) { first, _ in first }
    }

    /// Like ``read()``, but throws if a write had another effect than intended, which would be blamed on the undo.
    func readVerified() async throws -> [String: Node] {
        let objects = try await self.read()
        for (object, values) in self.state {
            for field in object.fields {
                let actual = objects[object.name]?.value(at: field.steps)?.leaves(below: field.path) ?? []
                let intended = values[field]?.leaves(below: field.path) ?? []
                // The API server adds defaults to a container.
                guard actual.isEmpty == intended.isEmpty, intended.allSatisfy(actual.contains) else {
                    throw TestSupportError(
                        "kubectl left \(object.name) in \(self.cluster.namespace) with \(actual), not \(intended)")
                }
            }
        }
        return objects
    }

    /// The fields of an object apart from bookkeeping, as lines. Empty for a missing object.
    static func content(of object: Node?) -> Set<String> {
        guard let object else { return [] }
        // The status of a Deployment depends on its earlier rollouts.
        let ignored = Self.bookkeeping + (object["kind"] == "Deployment" ? [["status"]] : [])
        return Set(ignored.reduce(object) { $0.setting($1[...], to: nil) }.leaves(below: ""))
    }

    private func edit(
        _ object: EditableObject, _ steps: [EditableObject.Step], to value: Node?, with method: RandomEditHistory.Method
    ) async throws {
        let live: Node
        if method == .apply || method == .serverSideApply {
            live = try await self.apply(object, isServerSide: method == .serverSideApply)
            // An apply removes only what was applied in the same way. Other removals take a patch.
            if value != nil || live.value(at: steps) == nil { return }
        } else {
            live = try await self.json("get \(object.reference)")
        }
        var edited = live.setting(steps[...], to: value)
        if method == .replace {
            // Unconditional, because controllers update the status at any time. Custom resources do not allow that.
            if object.kind != .database { edited = edited.setting(["metadata", "resourceVersion"], to: nil) }
            let version = live["apiVersion"]?.string ?? ""
            let root = version == "v1" ? "/api/v1" : "/apis/\(version)"
            let path = "\(root)/namespaces/\(self.cluster.namespace)/\(object.kind)s/\(object.name)"
            // Without --raw, kubectl copies the resource version into its last-applied annotation, and the next apply fails.
            try await self.cluster.kubectl("replace --raw '\(path)?fieldManager=editor' -f -", input: edited.compactJSON)
        } else {
            // A merge patch replaces a list as a whole.
            let keys = steps.prefix { if case .key = $0 { true } else { false } }
            let patch = Node.null.setting(keys, to: edited.value(at: keys) ?? .null)
            try await self.cluster.kubectl("patch \(object.reference) --type merge -p '\(patch.compactJSON)'")
        }
    }

    private func apply(_ object: EditableObject, isServerSide: Bool) async throws -> Node {
        let flags = isServerSide ? "--server-side --field-manager git --force-conflicts" : ""
        return try await self.json("apply \(flags) -f -", input: object.manifest(with: self.state[object] ?? [:]).compactJSON)
    }

    /// Writes as K3s does, where all controllers share one field manager.
    private func update(_ object: EditableObject, _ subresource: String, _ patch: String) async throws {
        try await self.cluster.kubectl(
            "patch \(object.reference) --subresource \(subresource) --field-manager k3s --type merge -p '\(patch)'")
    }

    private func json(_ arguments: String, input: String = "") async throws -> Node {
        try Node.read(json: Array(try await self.cluster.kubectl("\(arguments) -o json", input: input).utf8))
    }
}
