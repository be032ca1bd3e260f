internal import Platform

/// A JSON Schema (draft 7) of spec files, with which editors complete and check fields.
enum EditorSchema {
    static var file: CustomResourceDefinitions.File {
        let kinds = ResourceSchema.all.filter { $0.kind != EtcdHost.kind }
        let schema: Mapping = [
            "$schema": "http://json-schema.org/draft-07/schema#", "title": "Quorate spec file", "type": "object",
            "required": ["apiVersion", "kind", "metadata"],
            "properties": .mapping([
                "apiVersion": .mapping(["const": .string(apiVersion)]),
                "kind": .mapping(["enum": .sequence(kinds.map { .string($0.kind) })]),
                "metadata": .mapping(["type": "object", "required": ["name"]]),
            ]),
            "allOf": .sequence(
                kinds.map { resource in
                    let kind = Node.mapping(["kind": .mapping(["const": .string(resource.kind)])])
                    let spec = Node.mapping(["spec": self.converted(resource.schema["properties"]?["spec"] ?? .null)])
                    return .mapping(["if": .mapping(["properties": kind]), "then": .mapping(["properties": spec])])
                }),
        ]
        let text = String(decoding: Node.mapping(schema).json(isPretty: true), as: UTF8.self)
        return CustomResourceDefinitions.File(name: "quorate.schema.json", text: text)
    }

    /// Replaces Kubernetes' extensions, and rejects unknown fields, as `quorate validate` does.
    private static func converted(_ schema: Node) -> Node {
        guard var fields = schema.mapping else { return schema }
        if fields["x-kubernetes-int-or-string"] != nil {
            fields["x-kubernetes-int-or-string"] = nil
            fields["type"] = ["integer", "string"]
        }
        fields["x-kubernetes-preserve-unknown-fields"] = nil
        for key in ["items", "additionalProperties"] { fields[key] = fields[key].map(self.converted) }
        if let properties = fields["properties"]?.mapping {
            fields["properties"] = .mapping(Mapping(properties.entries.map { ($0.key, self.converted($0.value)) }))
            fields["additionalProperties"] = fields["additionalProperties"] ?? false
        }
        return .mapping(fields)
    }
}
