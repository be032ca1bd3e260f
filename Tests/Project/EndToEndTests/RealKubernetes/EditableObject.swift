internal import Platform

/// An object that `RandomUndoTests` edits, and the fields that it may add, change or remove.
struct EditableObject: Hashable {
    /// One step of the path to a field.
    enum Step: Hashable, ExpressibleByStringLiteral {
        case key(String)
        /// The list item with this `name`.
        case item(String)

        init(stringLiteral key: String) { self = .key(key) }
    }

    /// A unit that Kubernetes merges independently of all others.
    struct Field: Hashable {
        enum Shape: Hashable {
            case string, requiredString, integer
            /// A list without a merge key.
            case atomicList
            /// A map that is replaced as a whole.
            case atomicMap
            /// A list item with a name and this one other key.
            case item(valueKey: String)
        }

        var steps: [Step]
        var shape = Shape.string

        /// As Quorate reports it: `spec.template.spec.containers[app].image`.
        var path: String {
            let parts = self.steps.map { step in
                switch step {
                case .key(let key): ".\(key)"
                case .item(let name): "[\(name)]"
                }
            }
            return String(parts.joined().dropFirst())
        }
    }

    enum Kind: String, CaseIterable {
        case deployment, service, configmap, secret, database
    }

    var kind: Kind
    /// Unique across kinds.
    var name: String

    var reference: String { "\(self.kind)/\(self.name)" }

    var fields: [Field] {
        func entries(_ map: [Step]) -> [Field] { ["a", "b", "c"].map { Field(steps: map + [.key($0)]) } }
        func items(_ list: [Step], _ key: String) -> [Field] {
            ["a", "b", "c"].map { Field(steps: list + [.item($0)], shape: .item(valueKey: key)) }
        }
        var fields = entries(["metadata", "labels"]) + [Field(steps: ["metadata", "annotations", "note"])]
        switch self.kind {
        case .deployment:
            let pod: [Step] = ["spec", "template", "spec"]
            let container = pod + ["containers", .item("app")]
            fields += items(container + ["env"], "value")
            fields += [
                Field(steps: container + ["image"], shape: .requiredString),
                Field(steps: container + ["args"], shape: .atomicList),
                Field(steps: container + ["workingDir"]),
                Field(steps: pod + ["containers", .item("sidecar")], shape: .item(valueKey: "image")),
                Field(steps: ["spec", "minReadySeconds"], shape: .integer),
            ]
        case .service: fields.append(Field(steps: ["spec", "selector"], shape: .atomicMap))
        case .configmap, .secret: fields += entries(["data"])
        case .database:
            fields += entries(["spec", "parameters"]) + items(["spec", "users"], "role")
            fields += [
                Field(steps: ["spec", "connections"], shape: .integer),
                Field(steps: ["spec", "extensions"], shape: .atomicList),
            ]
        }
        return fields
    }

    func manifest(with values: [Field: Node]) -> Node {
        let text =
            switch self.kind {
            case .deployment:
                """
                apiVersion: apps/v1, kind: Deployment, spec: {selector: {matchLabels: {app: \(self.name)}},
                template: {metadata: {labels: {app: \(self.name)}}, spec: {containers: [{name: app}]}}}
                """
            case .service: "apiVersion: v1, kind: Service, spec: {ports: [{port: 80}]}"
            case .configmap: "apiVersion: v1, kind: ConfigMap"
            case .secret: "apiVersion: v1, kind: Secret"
            case .database: "apiVersion: example.com/v1, kind: Database, spec: {}"
            }
        let base = Node.read(yaml: Array("{\(text), metadata: {name: \(self.name)}}".utf8)).first?.root ?? .null
        return self.fields.reduce(base) { $0.setting($1.steps[...], to: values[$1]) }
    }
}

extension Node {
    /// The value at a path, or nil if there is none.
    func value(at steps: some Sequence<EditableObject.Step>) -> Node? {
        steps.reduce(Optional(self)) { node, step in
            switch step {
            case .key(let key): node?[key]
            case .item(let name): node?.sequence?.first { $0["name"]?.string == name }
            }
        }
    }

    /// A copy with a value at a path, whose missing parents are created. Nil removes the value.
    func setting(_ steps: ArraySlice<EditableObject.Step>, to value: Node?) -> Node {
        guard let step = steps.first, value != nil || self.value(at: steps) != nil else { return self }
        let child = steps.count == 1 ? value : (self.value(at: [step]) ?? .null).setting(steps.dropFirst(), to: value)
        switch step {
        case .key(let key):
            var mapping = self.mapping ?? Mapping()
            mapping[key] = child
            return .mapping(mapping)
        case .item(let name):
            // Sorted, so that applying a manifest does not also reorder a list.
            let items = (self.sequence ?? []).filter { $0["name"]?.string != name } + [child].compactMap(\.self)
            return .sequence(items.sorted { ($0["name"]?.string ?? "") < ($1["name"]?.string ?? "") })
        }
    }

    /// A line `path: value` for each scalar. Items that have a name are identified by it, so their order is ignored.
    func leaves(below path: String) -> [String] {
        if let mapping = self.mapping { return mapping.entries.flatMap { $0.value.leaves(below: "\(path).\($0.key)") } }
        if let items = self.sequence {
            return items.enumerated().flatMap { $1.leaves(below: "\(path)[\($1["name"]?.string ?? String($0))]") }
        }
        return self.isNull ? [] : ["\(path): \(self.compactJSON)"]
    }

    var compactJSON: String { String(decoding: self.json(), as: UTF8.self) }
}
