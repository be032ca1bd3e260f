import ClusterState
import Platform
import Resources
import StateStore
import Testing

@testable import APIServer

/// Finalizers of others than the controller hold an object that was deleted.
@Suite struct FinalizerTests {
    private static let held = #"{"metadata":{"finalizers":["example.com/hold"]}}"#
    private static let snapshot = "\(Server.snapshots)/s"

    private static func makeSnapshot(_ api: QuietAPI) async throws {
        try await api.send("POST", Server.clusters, clusterText("orders"))
        let text = """
            {"apiVersion":"quorate.dev/v1alpha1","kind":"EtcdSnapshot","metadata":{"name":"s","finalizers":["a.b/c","a.b/d"]},
            "spec":{"clusterRef":"orders"}}
            """
        #expect(try await api.send("POST", Server.snapshots, text).code == 201)
    }

    /// One goes by a merge patch, the other by an update of what was read.
    @Test func theLastOneLetsTheObjectGo() async throws {
        try await QuietAPI.run { api in
            try await Self.makeSnapshot(api)
            let deleted = try await api.send("DELETE", Self.snapshot)
            #expect(deleted.code == 200 && deleted.json["metadata"]?["deletionTimestamp"]?.string != nil)
            #expect(try await api.send("DELETE", Self.snapshot).json["kind"] == "EtcdSnapshot", "it still exists")

            let added = try await api.send(
                "PATCH", Self.snapshot, #"{"metadata":{"finalizers":["a.b/c","a.b/d","a.b/e"]}}"#, type: QuietAPI.merge)
            #expect(added.code == 422 && added.message.contains("a.b/e"))

            let one = #"{"metadata":{"finalizers":["a.b/d"]}}"#
            #expect(try await api.send("PATCH", Self.snapshot, one, type: QuietAPI.merge).code == 200)
            let read = try await api.send("GET", Self.snapshot).json
            #expect(read["metadata"]?["finalizers"] == ["a.b/d"])
            var metadata = try #require(read["metadata"]?.mapping)
            metadata["finalizers"] = nil
            let text = String(decoding: read.setting(["metadata"], .mapping(metadata)).json(), as: UTF8.self)
            let last = try await api.send("PUT", Self.snapshot, text)
            #expect(last.code == 200 && last.json["kind"] == "EtcdSnapshot" && last.warning == nil)
            #expect(try await api.send("GET", Self.snapshot).code == 404)
        }
    }

    @Test func aDryRunLetsNothingGo() async throws {
        try await QuietAPI.run { api in
            try await Self.makeSnapshot(api)
            try await api.send("DELETE", Self.snapshot)
            let none = #"[{"op":"remove","path":"/metadata/finalizers"}]"#
            #expect(try await api.send("PATCH", "\(Self.snapshot)?dryRun=All", none, type: QuietAPI.json).code == 200)
            #expect(try await api.send("GET", Self.snapshot).code == 200)
            #expect(try await api.send("PATCH", Self.snapshot, none, type: QuietAPI.json).code == 200)
            #expect(try await api.send("GET", Self.snapshot).code == 404)
        }
    }

    /// A manifest seldom names finalizers, and `quorate apply` sends one.
    @Test func aManifestRemovesNone() async throws {
        try await QuietAPI.run { api in
            try await api.send("POST", Server.clusters, clusterText("orders"))
            try await api.send("PATCH", QuietAPI.orders, Self.held, type: QuietAPI.merge)
            try await api.send("PUT", QuietAPI.orders, clusterText("orders", replicas: 5))
            var cluster = try await api.cluster()
            #expect(cluster.spec.replicas == 5)
            #expect(cluster.metadata.finalizers == [membersFinalizer, "example.com/hold"])
            try await api.send("PUT", QuietAPI.orders, clusterText("orders", metadata: #","finalizers":[]"#))
            cluster = try await api.cluster()
            #expect(cluster.metadata.finalizers == [membersFinalizer], "the controller's own stays")
        }
    }

    /// What the controller does once the members are stopped.
    @Test func theControllerLeavesWhatOthersHold() async throws {
        try await QuietAPI.run { api in
            let objects = ObjectStore(api.store)
            try await api.send("POST", Server.clusters, clusterText("orders", metadata: #","finalizers":["example.com/hold"]"#))
            try await api.send("DELETE", QuietAPI.orders)
            let cluster = try await api.cluster()
            #expect(!cluster.metadata.isHeldByOthers)
            #expect(try await objects.finish(cluster, at: Timestamp(seconds: 1)) == false)
            let held = try await api.cluster()
            #expect(held.metadata.finalizers == ["example.com/hold"] && held.metadata.isHeldByOthers)
            #expect(held.metadata.deletionTimestamp == cluster.metadata.deletionTimestamp)
            let free = #"{"metadata":{"finalizers":null}}"#
            #expect(try await api.send("PATCH", QuietAPI.orders, free, type: QuietAPI.merge).code == 200)
            #expect(try await api.send("GET", QuietAPI.orders).code == 404)
        }
    }

    @Test func whoAppliedOneTakesItBack() async throws {
        try await QuietAPI.run { api in
            try await api.send("POST", Server.clusters, clusterText("orders", metadata: #","finalizers":["a.b/c"]"#))
            try await api.apply("me", "", metadata: ", finalizers: [example.com/hold]")
            #expect(try await api.cluster().metadata.foreignFinalizers == ["a.b/c", "example.com/hold"])
            try await api.send("DELETE", QuietAPI.orders)
            #expect(try await api.apply("me", "").code == 200)
            #expect(try await api.cluster().metadata.foreignFinalizers == ["a.b/c"])
        }
    }
}
