import EtcdWire
import Platform
import Resources
import Testing

@testable import APIServer

/// What the API says of its types, as `kubectl apply` and `kubectl explain` look for it.
@Suite struct OpenAPITests {
    private static let kinds = ["EtcdCluster", "EtcdSnapshot", "EtcdRestore", "EtcdDrill", "EtcdHost"]
    private static let names = kinds.map { "dev.quorate.v1alpha1.\($0)" }
    private static let typeKey = "x-kubernetes-group-version-kind"

    private static func type(_ kind: String) -> Node {
        .mapping(["group": "quorate.dev", "version": "v1alpha1", "kind": .string(kind)])
    }

    @Test(arguments: [2, 3]) func describesEveryTypeAndItsRequests(version: Int) async throws {
        try await Server.run { server async throws in
            let groups = try await server.get("/openapi/v3").json["paths"]
            let group = try #require(groups?["apis/quorate.dev/v1alpha1"]?["serverRelativeURL"]?.string)
            let document = try await server.get(version == 2 ? "/openapi/v2" : group).json
            let schemas = version == 2 ? document["definitions"] : document["components"]?["schemas"]
            #expect(schemas?.mapping?.keys == Self.names)
            for (kind, resource) in zip(Self.kinds, ResourceSchema.all) {
                let schema = try #require(schemas?["dev.quorate.v1alpha1.\(kind)"])
                #expect(schema[Self.typeKey] == .sequence([Self.type(kind)]))
                #expect(schema["properties"] == resource.schema["properties"])
                let path = "/apis/quorate.dev/v1alpha1/namespaces/{namespace}/\(resource.plural)"
                let patch = document["paths"]?["\(path)/{name}"]?["patch"]
                #expect(patch?[Self.typeKey] == Self.type(kind))
                let parameters = patch?["parameters"]?.sequence?.compactMap { $0["name"]?.string }
                #expect(parameters == ["namespace", "name", "dryRun", "fieldValidation"])
                #expect(document["paths"]?[path]?["get"]?[Self.typeKey] == Self.type(kind))
            }
        }
    }

    /// kubectl reads OpenAPI 2 as protobuf alone.
    @Test func isSentAsAMessageToThoseWhoAsk() async throws {
        try await Server.run { server async throws in
            let accept = "application/com.github.proto-openapi.spec.v2@v1.0+protobuf"
            let reply = try await server.get("/openapi/v2", accept: accept)
            #expect(reply.code == 200)
            #expect(try Self.fields(reply.bytes, 1).map { String(decoding: $0, as: UTF8.self) } == ["2.0"])
            let definitions = try Self.entries(try #require(Self.fields(reply.bytes, 9).first), 1)
            #expect(definitions.map(\.name) == Self.names)
            let cluster = try #require(definitions.first).value
            let properties = try Self.entries(try #require(Self.fields(cluster, 25).first), 1)
            #expect(properties.map(\.name) == ["apiVersion", "kind", "metadata", "spec", "status"])
            let spec = try Self.entries(try #require(Self.fields(properties[3].value, 25).first), 1)
            let replicas = try #require(spec.first)
            #expect(replicas.name == "replicas")
            let note = try Self.fields(replicas.value, 4).map { String(decoding: $0, as: UTF8.self) }
            #expect(note.count == 1 && note[0].hasPrefix("The number of members"))
            let type = try #require(Self.entries(cluster, 31).first)
            let said = try #require(Self.fields(type.value, 2).first)
            #expect(type.name == Self.typeKey && Node.read(yaml: said).first?.root == .sequence([Self.type("EtcdCluster")]))
        }
    }

    /// The values of a field of a message that are messages, text or bytes.
    private static func fields(_ message: [UInt8], _ number: Int) throws -> [[UInt8]] {
        var reader = try ProtoReader(message)
        var values: [[UInt8]] = []
        while let field = try reader.nextField() {
            if field == number { values.append(try reader.bytes()) } else { try reader.skip() }
        }
        return values
    }

    private static func entries(_ message: [UInt8], _ number: Int) throws -> [(name: String, value: [UInt8])] {
        try self.fields(message, number).map { entry in
            (
                String(decoding: try #require(self.fields(entry, 1).first), as: UTF8.self),
                try #require(self.fields(entry, 2).first)
            )
        }
    }
}
