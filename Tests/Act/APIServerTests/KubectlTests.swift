import Glibc
import Platform
import Resources
import StateStore
import TestSupport
import Testing

@testable import APIServer

/// What Kubernetes' own client makes of the API.
@Suite struct KubectlTests {
    static let kubectl = Repository.tool("kubectl")
    static let isRequired = unsafe getenv("CI") != nil

    @Test(.enabled(if: Self.kubectl != nil || Self.isRequired)) func followsAWholeLife() async throws {
        let kubectl = try #require(Self.kubectl, "kubectl is missing; run scripts/setup")
        let directory = try TemporaryDirectory()
        let file = "\(directory.path)/orders.yaml"
        let spec = """
            apiVersion: quorate.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: orders, namespace: default}
            spec: {replicas: 3, engine: {type: Etcd}}
            """
        try RealDisk().open(file, .create).write(Array(spec.utf8), at: 0)
        try await Server.run { server async throws in
            func run(_ arguments: String...) async throws -> String {
                let home = ["--cache-dir", "\(directory.path)/cache", "--kubeconfig", "/dev/null"]
                let output = try await Command.run(kubectl, ["--server", server.url] + home + arguments)
                #expect(output.status == 0, "kubectl \(arguments): \(output.text)")
                return output.text
            }
            #expect(try await run("apply", "-f", file).contains("orders created"))
            #expect(try await run("apply", "-f", file).contains("orders unchanged"))
            let table = try await run("get", "ec")
            #expect(table.contains("LAST SNAPSHOT") && table.contains("orders"))
            #expect(try await run("get", "ec", "orders", "-o", "jsonpath={.spec.replicas}") == "3")
            _ = try await run("patch", "ec", "orders", "--type=merge", "-p", #"{"spec":{"replicas":5}}"#)
            _ = try await run("label", "ec", "orders", "team=a")
            #expect(try await run("get", "etcdclusters", "-l", "team=a", "-o", "name").contains("orders"))
            #expect(try await server.cluster("orders").spec.replicas == 5)
            #expect(try await run("describe", "ec", "orders").contains("Replicas:"))
            _ = try await run("apply", "--server-side", "--force-conflicts", "-f", file)
            #expect(try await server.cluster("orders").spec.replicas == 3)
            #expect(try await run("scale", "ec", "orders", "--replicas=5").contains("orders scaled"))
            #expect(try await run("scale", "ec", "orders", "--current-replicas=5", "--replicas=1").contains("orders scaled"))
            #expect(try await server.cluster("orders").spec.replicas == 1)
            #expect(try await run("explain", "ec.spec.replicas").contains("The number of members"))
            #expect(try await run("explain", "er.spec", "--output=plaintext-openapiv2").contains("until this is true"))
            #expect(try await run("delete", "ec", "orders", "--dry-run=server").contains("deleted"))
            #expect(try await server.cluster("orders").metadata.deletionTimestamp == nil)
            // What it finds as wished it calls unchanged without asking; so it is told that this will not stay.
            _ = try await run("apply", "-f", file)
            _ = try await run("delete", "ec", "orders", "--wait=false")
            #expect(try await run("apply", "-f", file).contains("Warning: orders: it is being deleted"))
            var cluster = try await server.cluster("orders")
            #expect(cluster.metadata.deletionTimestamp != nil)
            cluster.metadata.finalizers = []
            _ = try await ObjectStore(server.store).update(cluster)
            #expect(try await run("delete", "ec", "orders", "--timeout=10s").contains("deleted"))
        }
    }
}
