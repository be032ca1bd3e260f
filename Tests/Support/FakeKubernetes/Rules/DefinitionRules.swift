internal import Platform

/// Whether a `CustomResourceDefinition` is one that `v1` takes: well named, with structural schemas.
struct DefinitionRules {
    private(set) var faults: [Refusal.Cause] = []

    init(_ definition: Node) {
        let spec = definition["spec"] ?? .null
        let name = "\(spec.at("names", "plural")?.string ?? "").\(spec["group"]?.string ?? "")"
        if definition.name != name { self.fault("metadata.name", "Invalid value: must be spec.names.plural+\".\"+spec.group") }
        if spec["preserveUnknownFields"] == true { self.fault("spec.preserveUnknownFields", "Invalid value: must be false") }
        let versions = spec["versions"]?.sequence ?? []
        if versions.count(where: { $0["storage"] == true }) != 1 {
            self.fault("spec.versions", "Invalid value: must have exactly one version marked as storage version")
        }
        for (index, version) in versions.enumerated() {
            let path = "spec.versions[\(index)].schema.openAPIV3Schema"
            guard let schema = version.at("schema", "openAPIV3Schema") else {
                self.fault(path, "Required value: schemas are required")
                continue
            }
            if schema["type"] != "object" { self.fault("\(path).type", "Invalid value: must be object at the root") }
            if schema["additionalProperties"] != nil { self.fault("\(path).additionalProperties", "Forbidden: at the root") }
            let metadata = schema.at("properties", "metadata", "properties")?.mapping?.keys ?? []
            if !Set(metadata).isSubset(of: ["name", "generateName"]) {
                self.fault("\(path).properties[metadata]", "Forbidden: must not specify anything other than name")
            }
            self.checkStructure(schema, path)
        }
    }

    private mutating func checkStructure(_ schema: Node, _ path: String) {
        let isFree = schema["x-kubernetes-int-or-string"] == true || schema["x-kubernetes-preserve-unknown-fields"] == true
        if schema["type"] == nil, !isFree {
            self.fault("\(path).type", "Required value: must not be empty for specified fields")
        }
        if schema["properties"] != nil, schema["additionalProperties"] != nil {
            self.fault("\(path).additionalProperties", "Forbidden: additionalProperties and properties are mutual exclusive")
        }
        if schema["type"] == "array", schema["items"] == nil {
            self.fault("\(path).items", "Required value: must be specified")
        }
        for entry in schema["properties"]?.mapping?.entries ?? [] {
            self.checkStructure(entry.value, "\(path).properties[\(entry.key)]")
        }
        if let items = schema["items"] { self.checkStructure(items, "\(path).items") }
        if let values = schema["additionalProperties"], values.mapping != nil {
            self.checkStructure(values, "\(path).additionalProperties")
        }
    }

    private mutating func fault(_ field: String, _ message: String) {
        self.faults.append(Refusal.Cause(reason: "FieldValueInvalid", message: message, field: field))
    }
}
