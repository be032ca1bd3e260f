import NIOHTTP1
import Platform
import Resources
import Testing

@testable import APIServer

/// The members of a cluster, counted where `kubectl scale` and autoscalers look.
@Suite struct ScaleTests {
    private static let path = "\(Server.clusters)/orders/scale"
    private static let merge = "application/merge-patch+json"

    private static func scale(_ replicas: String, version: String = "") -> String {
        """
        {"apiVersion":"autoscaling/v1","kind":"Scale","metadata":{"name":"orders","resourceVersion":"\(version)"},
        "spec":{\(replicas)}}
        """
    }

    @Test func isReadPutAndPatched() async throws {
        try await Server.run { server async throws in
            #expect(try await server.get(Self.path).code == 404)
            _ = try await server.send(.POST, Server.clusters, clusterText("orders"))
            let status = #"{"status":{"readyReplicas":2}}"#
            _ = try await server.send(.PATCH, "\(Server.clusters)/orders/status", status, type: Self.merge)

            let read = try await server.get(Self.path).json
            #expect(read["kind"] == "Scale" && read["apiVersion"] == "autoscaling/v1")
            #expect(read["spec"]?["replicas"]?.int == 3 && read["status"]?["replicas"]?.int == 2)
            let version = try #require(read["metadata"]?["resourceVersion"]?.string)
            #expect(try await server.cluster("orders").metadata.resourceVersion == version)

            let put = try await server.send(.PUT, Self.path, Self.scale(#""replicas":5"#, version: version))
            #expect(put.code == 200 && put.json["spec"]?["replicas"]?.int == 5)
            let late = try await server.send(.PUT, Self.path, Self.scale(#""replicas":1"#, version: version))
            #expect(late.code == 409 && late.reason == "Conflict")
            let latePatch = #"{"metadata":{"resourceVersion":"\#(version)"},"spec":{"replicas":1}}"#
            #expect(try await server.send(.PATCH, Self.path, latePatch, type: Self.merge).code == 409)
            let grown = try await server.cluster("orders")
            #expect(grown.spec.replicas == 5 && grown.metadata.generation == 2 && grown.status.readyReplicas == 2)

            let trial = try await server.send(.PATCH, "\(Self.path)?dryRun=All", #"{"spec":{"replicas":9}}"#, type: Self.merge)
            #expect(trial.json["spec"]?["replicas"]?.int == 9)
            #expect(try await server.cluster("orders") == grown)
            let patch = try await server.send(.PATCH, Self.path, #"{"spec":{"replicas":7}}"#, type: Self.merge)
            #expect(patch.code == 200 && patch.json["spec"]?["replicas"]?.int == 7)
            #expect(try await server.cluster("orders").spec.replicas == 7)
        }
    }

    @Test func isHeldToTheRulesOfTheSpec() async throws {
        try await Server.run { server async throws in
            _ = try await server.send(.POST, Server.clusters, clusterText("orders"))
            // No number is 0 to Kubernetes' own clients.
            for replicas in [#""replicas":0"#, #""replicas":10"#, #""replicas":"5""#, #""replicas":null"#, ""] {
                let reply = try await server.send(.PUT, Self.path, Self.scale(replicas))
                #expect(reply.code == 422 && reply.text.contains("spec.replicas"), "\(replicas): \(reply.text)")
            }
            let patch = #"{"spec":{"replicas":0}}"#
            #expect(try await server.send(.PATCH, Self.path, patch, type: Self.merge).code == 422)
            #expect(try await server.send(.PATCH, Self.path, patch).code == 415)
            #expect(try await server.send(.PUT, Self.path, clusterText("orders", replicas: 5)).code == 400)
            #expect(try await server.send(.DELETE, Self.path).code == 405)
            #expect(try await server.cluster("orders").spec.replicas == 3)
            #expect(try await server.get("\(Server.snapshots)/x/scale").code == 404)
        }
    }

    @Test func isFoundByDiscovery() async throws {
        try await Server.run { server async throws in
            let resources = try await server.get("/apis/quorate.dev/v1alpha1").json["resources"]?.sequence ?? []
            let scales = resources.filter { $0["name"]?.string?.hasSuffix("/scale") == true }
            #expect(scales.count == 1 && scales.first?["name"] == "etcdclusters/scale")
            #expect(scales.first?["group"] == "autoscaling" && scales.first?["version"] == "v1")
        }
    }
}
