internal import Platform
internal import Resources

/// The resource types and the requests to them, in OpenAPI. `kubectl explain` prints it; `kubectl apply` finds out here
/// whether the server checks fields; before 1.25 it uses this to check them itself.
enum OpenAPI {
    /// The documents of OpenAPI 3: one for each group.
    static let groups: Node = .mapping([
        "paths": .mapping([
            "apis/\(apiVersion)": .mapping(["serverRelativeURL": .string("/openapi/v3/apis/\(apiVersion)")])
        ])
    ])

    static let version3: Node = .mapping([
        "openapi": "3.0.0", "info": Self.info, "paths": .mapping(Self.paths(version: 3)),
        "components": .mapping(["schemas": .mapping(Self.schemas)]),
    ])

    static let version2: Node = .mapping([
        "swagger": "2.0", "info": Self.info, "paths": .mapping(Self.paths(version: 2)), "definitions": .mapping(Self.schemas),
    ])

    /// OpenAPI 2 is read by kubectl as protobuf alone, which it asks for with an `@` after `v2`.
    static func version2(_ request: APIRequest) -> APIResponse {
        guard request.accept.contains("com.github.proto-openapi.spec.v2") else { return .json(200, self.version2) }
        return .bytes(200, self.version2Message, type: "application/com.github.proto-openapi.spec.v2.v1.0+protobuf")
    }

    private static let version2Message = OpenAPIMessage.encode(Self.version2)

    private static let info: Node = .mapping(["title": "Quorate", "version": .string(Names.version)])

    /// By names such as `dev.quorate.v1alpha1.EtcdCluster`.
    private static var schemas: Mapping {
        let group = Names.group.split(separator: ".").reversed().joined(separator: ".")
        return Mapping(
            ResourceSchema.all.map { resource in
                var schema = resource.schema
                schema[self.typeKey] = .sequence([self.type(of: resource)])
                return ("\(group).\(Names.version).\(resource.kind)", .mapping(schema))
            })
    }

    private static let typeKey = "x-kubernetes-group-version-kind"

    private static func type(of resource: ResourceSchema) -> Node {
        .mapping(["group": .string(Names.group), "version": .string(Names.version), "kind": .string(resource.kind)])
    }

    private struct Parameter {
        var name: String
        var isInPath = false
        var note: String
    }

    private static let namespace = Parameter(name: "namespace", isInPath: true, note: "The object's namespace.")
    private static let name = Parameter(name: "name", isInPath: true, note: "The object's name.")
    /// kubectl uses a dry run, and leaves the check of fields to the server, only if these parameters are listed.
    private static let dryRun = Parameter(name: "dryRun", note: "With All, nothing is stored.")
    private static let fieldValidation = Parameter(
        name: "fieldValidation",
        note: "Strict refuses unknown fields of the metadata, Ignore skips them, Warn skips them with a warning. An unknown "
            + "field of the spec is always an error.")

    private static func paths(version: Int) -> Mapping {
        let documents = ["application/json", "application/yaml"]
        let patches = ["application/json-patch+json", "application/merge-patch+json", "application/apply-patch+yaml"]
        let paths = ResourceSchema.all.flatMap { resource -> [(String, Node)] in
            func operation(_ parameters: [Parameter], takes types: [String] = []) -> Node {
                var operation: Mapping = [self.typeKey: self.type(of: resource)]
                operation["parameters"] = .sequence(parameters.map { self.describe($0, version: version) })
                if !types.isEmpty {
                    operation[version == 2 ? "consumes" : "requestBody"] = self.body(types, version: version)
                }
                operation["responses"] = .mapping(["200": .mapping(["description": "OK"])])
                return .mapping(operation)
            }
            let all = "/apis/\(apiVersion)/namespaces/{namespace}/\(resource.plural)"
            let (object, changes) = ([self.namespace, self.name], [self.dryRun, self.fieldValidation])
            return [
                (
                    all,
                    .mapping([
                        "get": operation([self.namespace]),
                        "post": operation([self.namespace] + changes, takes: documents),
                    ])
                ),
                (
                    "\(all)/{name}",
                    .mapping([
                        "get": operation(object), "put": operation(object + changes, takes: documents),
                        "delete": operation(object + [self.dryRun]), "patch": operation(object + changes, takes: patches),
                    ])
                ),
            ]
        }
        return Mapping(paths)
    }

    private static func describe(_ parameter: Parameter, version: Int) -> Node {
        var fields: Mapping = [
            "name": .string(parameter.name), "in": parameter.isInPath ? "path" : "query",
            "description": .string(parameter.note), "required": .bool(parameter.isInPath),
        ]
        if version == 2 { fields["type"] = "string" } else { fields["schema"] = .mapping(["type": "string"]) }
        return .mapping(fields)
    }

    /// The types of a request's body.
    private static func body(_ types: [String], version: Int) -> Node {
        if version == 2 { return .sequence(types.map { .string($0) }) }
        let content = types.map { ($0, Node.mapping(["schema": .mapping(["type": "object"])])) }
        return .mapping(["content": .mapping(Mapping(content))])
    }
}
