import NIOHTTP1
import Platform
import Resources
import StateStore
import Testing

@testable import APIServer

@Suite("Orders are refused where they are given, if they cannot be carried out")
struct RequestAdmissionTests {
    private static let restores = "/apis/quorate.dev/v1alpha1/namespaces/default/etcdrestores"
    private static let merge = "application/merge-patch+json"

    private static func order(_ kind: String, _ name: String, spec: String = "") -> String {
        """
        {"apiVersion":"quorate.dev/v1alpha1","kind":"\(kind)","metadata":{"name":"\(name)"},
        "spec":{"clusterRef":"orders"\(spec)}}
        """
    }

    @Test("A paused cluster takes none, and says how to go on; a plan that waits is not approved either")
    func paused() async throws {
        try await Server.run { server async throws in
            _ = try await server.send(.POST, Server.clusters, clusterText("orders"))
            #expect(try await server.send(.POST, Self.restores, Self.order("EtcdRestore", "plan")).code == 201)
            let pause = #"{"spec":{"paused":true}}"#
            _ = try await server.send(.PATCH, "\(Server.clusters)/orders", pause, type: Self.merge)
            let approval = #"{"spec":{"approved":true}}"#
            for reply in [
                try await server.send(.POST, Self.restores, Self.order("EtcdRestore", "r", spec: #","approved":true"#)),
                try await server.send(.POST, Server.snapshots, Self.order("EtcdSnapshot", "s")),
                try await server.send(.PATCH, "\(Self.restores)/plan", approval, type: Self.merge),
            ] {
                #expect(reply.code == 403 && reply.reason == "Forbidden", "\(reply.text)")
                #expect(reply.text.contains("orders is paused") && reply.text.contains("quorate resume orders"))
            }
            #expect(try await ObjectStore(server.store).list(EtcdSnapshot.self).items.isEmpty)
            let restores = try await ObjectStore(server.store).list(EtcdRestore.self).items
            #expect(restores.map(\.spec.approved) == [false])

            _ = try await server.send(.PATCH, "\(Server.clusters)/orders", #"{"spec":{"paused":false}}"#, type: Self.merge)
            #expect(try await server.send(.PATCH, "\(Self.restores)/plan", approval, type: Self.merge).code == 200)
        }
    }

    @Test("A cluster that does not exist takes none, and the one that was meant is named; nor does one that is being deleted")
    func deleted() async throws {
        try await Server.run { server async throws in
            _ = try await server.send(.POST, Server.clusters, clusterText("order"))
            let drills = "/apis/quorate.dev/v1alpha1/namespaces/default/etcddrills"
            for reply in [
                try await server.send(.POST, Server.snapshots, Self.order("EtcdSnapshot", "early")),
                try await server.send(.POST, Self.restores, Self.order("EtcdRestore", "early")),
                try await server.send(.POST, drills, Self.order("EtcdDrill", "early", spec: #","steps":["restore"]"#)),
            ] {
                #expect(reply.code == 422 && reply.text.contains("there is no cluster"), "\(reply.text)")
                #expect(reply.text.contains("did you mean order?"), "\(reply.text)")
            }
            _ = try await server.send(.POST, Server.clusters, clusterText("orders"))
            _ = try await server.send(.DELETE, "\(Server.clusters)/orders")
            let reply = try await server.send(.POST, Server.snapshots, Self.order("EtcdSnapshot", "late"))
            #expect(reply.code == 403 && reply.text.contains("is being deleted"))
        }
    }

    @Test("An approved plan has its time anew; one that is over stays over")
    func approval() async throws {
        try await Server.run { server async throws in
            _ = try await server.send(.POST, Server.clusters, clusterText("orders"))
            let objects = ObjectStore(server.store)
            func store(_ name: String, age: Int, _ change: (inout EtcdRestore) -> Void = { _ in }) async throws {
                var restore = EtcdRestore(metadata: ObjectMeta(name: name), spec: EtcdRestoreSpec(clusterRef: "orders"))
                restore.metadata.creationTimestamp = SystemClock().now() - .seconds(age)
                change(&restore)
                _ = try await objects.create(restore)
            }
            try await store("fresh", age: 590)
            try await store("old", age: 610)
            try await store("failed", age: 1) { ($0.status.phase, $0.status.message) = (.failed, "There is no snapshot.") }
            func approve(_ name: String) async throws -> Reply {
                try await server.send(.PATCH, "\(Self.restores)/\(name)", #"{"spec":{"approved":true}}"#, type: Self.merge)
            }
            let fresh = try await approve("fresh")
            #expect(fresh.code == 200)
            let end = try #require(try EtcdRestore(json: fresh.bytes).end)
            #expect(end - SystemClock().now() > .seconds(500))
            let old = try await approve("old")
            #expect(old.code == 403 && old.text.contains("expired"))
            let failed = try await approve("failed")
            #expect(failed.code == 403 && failed.text.contains("There is no snapshot."))
        }
    }
}
