@testable import APIServer
import ClusterState
import NIOHTTP1
import Platform
import Resources
import StateStore
import Testing

@Suite struct ResourceTests {
    @Test func createReadChangeDelete() async throws {
        try await Server.run { server async throws in
            let created = try await server.send(.POST, Server.clusters, clusterText("orders"))
            #expect(created.code == 201)
            #expect(created.json["metadata"]?["uid"]?.string?.count == 36)
            let read = try await server.cluster("orders")
            #expect(read.spec.replicas == 3 && read.metadata.generation == 1)
            #expect(created.json["metadata"]?["resourceVersion"]?.string == read.metadata.resourceVersion)

            let again = try await server.send(.POST, Server.clusters, clusterText("orders"))
            #expect(again.code == 409 && again.reason == "AlreadyExists")

            let put = try await server.send(.PUT, "\(Server.clusters)/orders", clusterText("orders", replicas: 5))
            #expect(put.code == 200 && put.json["metadata"]?["generation"]?.int == 2)
            let stale = clusterText("orders", replicas: 1, metadata: #","resourceVersion":"\#(read.metadata.resourceVersion)""#)
            let conflict = try await server.send(.PUT, "\(Server.clusters)/orders", stale)
            #expect(conflict.code == 409 && conflict.reason == "Conflict")

            let deleted = try await server.send(.DELETE, "\(Server.clusters)/orders")
            #expect(deleted.code == 200 && deleted.json["kind"]?.string == "EtcdCluster")
            var waiting = try await server.cluster("orders")
            #expect(waiting.metadata.deletionTimestamp != nil && waiting.metadata.finalizers == [membersFinalizer])
            // The operator's part.
            waiting.metadata.finalizers = []
            _ = try await ObjectStore(server.store).update(waiting)
            let gone = try await server.send(.DELETE, "\(Server.clusters)/orders")
            #expect(gone.code == 200 && gone.json["status"]?.string == "Success")
            let missing = try await server.get("\(Server.clusters)/orders")
            #expect(missing.code == 404 && missing.reason == "NotFound")
            #expect(missing.json["details"]?["name"]?.string == "orders")
        }
    }

    private static func placed(_ name: String, _ directory: String? = nil, replicas: Int = 1) -> String {
        let process = directory.map { "\"dataDirectory\":\"\($0)\"" } ?? ""
        return """
            {"apiVersion":"quorate.dev/v1alpha1","kind":"EtcdCluster","metadata":{"name":"\(name)"},
            "spec":{"replicas":\(replicas),"runtime":{"process":{\(process)}}}}
            """
    }

    @Test func aDirectoryIsOneClustersAlone() async throws {
        try await Server.run { server async throws in
            #expect(try await server.send(.POST, Server.clusters, Self.placed("orders", "/srv/etcd")).code == 201)
            #expect(try await server.send(.POST, Server.clusters, Self.placed("stock")).code == 201)
            for directory in ["/srv/etcd", "/srv/./x/../etcd/bills", "/srv"] {
                let replies = [
                    try await server.send(.POST, Server.clusters, Self.placed("bills", directory)),
                    try await server.send(.PUT, "\(Server.clusters)/stock", Self.placed("stock", directory)),
                ]
                for reply in replies {
                    #expect(reply.code == 422 && reply.text.contains("spec.runtime.process.dataDirectory"), "\(reply.text)")
                    #expect(reply.text.contains("default/orders"))
                }
            }
            let grown = Self.placed("orders", "/srv/etcd", replicas: 3)
            #expect(try await server.send(.PUT, "\(Server.clusters)/orders", grown).code == 200)

            // One of the same name in another namespace has directories of its own.
            let elsewhere = "/apis/quorate.dev/v1alpha1/namespaces/team/etcdclusters"
            #expect(try await server.send(.POST, elsewhere, Self.placed("stock")).code == 201)
            let clusters = try await ObjectStore(server.store).list(EtcdCluster.self).items
            #expect(clusters.compactMap { $0.metadata.annotations[directoryNameAnnotation] } == ["team.stock"])
        }
    }

    @Test func everythingThatIsWrongIsTold() async throws {
        try await Server.run { server async throws in
            let text = #"""
                {"apiVersion":"quorate.dev/v1alpha1","kind":"EtcdCluster","metadata":{"name":"Bad_Name"},
                "spec":{"replicas":42,"engine":{"type":"Etcd"},"backup":{"schedule":"61 * * * *"},"sise":1}}
                """#
            let reply = try await server.send(.POST, Server.clusters, text)
            #expect(reply.code == 422 && reply.reason == "Invalid")
            let causes = reply.json["details"]?["causes"]?.sequence ?? []
            let fields = Set(causes.compactMap { $0["field"]?.string })
            #expect(fields == ["metadata.name", "spec.replicas", "spec.backup.schedule", "spec.sise"])
            let list = try await server.get(Server.clusters)
            #expect(list.json["items"]?.sequence?.isEmpty == true)
        }
    }

    @Test func statusAndSpecHaveTheirOwnDoors() async throws {
        try await Server.run { server async throws in
            _ = try await server.send(.POST, Server.clusters, clusterText("orders"))
            let both = clusterText("orders", replicas: 5, rest: #","status":{"phase":"Running","readyReplicas":2}"#)
            _ = try await server.send(.PUT, "\(Server.clusters)/orders/status", both)
            var cluster = try await server.cluster("orders")
            #expect(cluster.status.phase == .running && cluster.spec.replicas == 3 && cluster.metadata.generation == 1)
            let other = clusterText("orders", replicas: 5, rest: #","status":{"phase":"Deleting"}"#)
            _ = try await server.send(.PUT, "\(Server.clusters)/orders", other)
            cluster = try await server.cluster("orders")
            #expect(cluster.status.phase == .running && cluster.spec.replicas == 5)
            let patch = #"{"status":{"phase":"Degraded"},"spec":{"replicas":7}}"#
            let type = "application/merge-patch+json"
            _ = try await server.send(.PATCH, "\(Server.clusters)/orders/status", patch, type: type)
            cluster = try await server.cluster("orders")
            #expect(cluster.status.phase == .degraded && cluster.spec.replicas == 5)
        }
    }

    @Test func patchesMerge() async throws {
        try await Server.run { server async throws in
            let labels = #","labels":{"a":"1","b":"2"}"#
            _ = try await server.send(.POST, Server.clusters, clusterText("orders", metadata: labels))
            let patch = #"{"metadata":{"labels":{"a":null,"c":"3"}},"spec":{"paused":true}}"#
            let path = "\(Server.clusters)/orders"
            let reply = try await server.send(.PATCH, path, patch, type: "application/merge-patch+json")
            #expect(reply.code == 200)
            let cluster = try await server.cluster("orders")
            #expect(cluster.metadata.labels == ["b": "2", "c": "3"] && cluster.spec.paused && cluster.spec.replicas == 3)
            let same = try await server.send(.PATCH, path, patch, type: "application/merge-patch+json")
            #expect(same.json["metadata"]?["resourceVersion"]?.string == cluster.metadata.resourceVersion, "nothing changed")
            #expect(try await server.send(.PATCH, path, patch).code == 415)
            #expect(try await server.send(.PATCH, path, "{}", type: "application/strategic-merge-patch+json").code == 415)
            let missing = "\(Server.clusters)/none"
            #expect(try await server.send(.PATCH, missing, "{}", type: "application/merge-patch+json").code == 404)
        }
    }

    @Test func applyCreatesOrUpdates() async throws {
        func yaml(_ replicas: Int) -> String {
            """
            apiVersion: quorate.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: orders}
            spec: {replicas: \(replicas), engine: {type: Etcd}}
            """
        }
        let (three, five) = (yaml(3), yaml(5))
        try await Server.run { server async throws in
            let path = "\(Server.clusters)/orders?fieldManager=me"
            var codes: [Int] = []
            for text in [three, three, five] {
                codes.append(try await server.send(.PATCH, path, text, type: "application/apply-patch+yaml").code)
            }
            #expect(codes == [201, 200, 200])
            #expect(try await server.cluster("orders").spec.replicas == 5)
        }
    }

    /// The controller runs a program from `binaryDirectory`: whoever reaches the API could have it run one of theirs.
    @Test func programsAreNamedInFilesAlone() async throws {
        try await Server.run { server async throws in
            let engine = #"{"spec":{"engine":{"type":"Etcd","binaryDirectory":"/tmp/mine"}}}"#
            let text = clusterText("orders").replacing(#""Etcd"}"#, with: #""Etcd","binaryDirectory":"/tmp/mine"}"#)
            let created = try await server.send(.POST, Server.clusters, text)
            #expect(created.code == 422 && created.json["message"]?.string?.contains("binaryDirectory") == true)
            _ = try await server.send(.POST, Server.clusters, clusterText("orders"))
            let path = "\(Server.clusters)/orders"
            let merge = "application/merge-patch+json"
            #expect(try await server.send(.PATCH, path, engine, type: merge).code == 422)
            // What a file has said stays when something else is changed.
            var cluster = try await server.cluster("orders")
            cluster.spec.engine.binaryDirectory = "/opt/etcd"
            _ = try await ObjectStore(server.store).update(cluster)
            #expect(try await server.send(.PATCH, path, #"{"spec":{"replicas":5}}"#, type: merge).code == 200)
        }
    }

    @Test func dryRunsChangeNothing() async throws {
        try await Server.run { server async throws in
            let text = clusterText("orders")
            #expect(try await server.send(.POST, "\(Server.clusters)?dryRun=All", text).code == 201)
            #expect(try await server.get("\(Server.clusters)/orders").code == 404)
            _ = try await server.send(.POST, Server.clusters, text)
            let before = try await server.cluster("orders")
            let path = "\(Server.clusters)/orders?dryRun=All"
            _ = try await server.send(.PUT, path, clusterText("orders", replicas: 7))
            _ = try await server.send(.DELETE, path)
            #expect(try await server.cluster("orders") == before)
        }
    }

    /// As kubectl asks for a deletion: in the body.
    @Test func aDryRunIsOneWhereverItIsAskedFor() async throws {
        try await Server.run { server async throws in
            _ = try await server.send(.POST, Server.clusters, clusterText("orders"))
            let (before, path) = (try await server.cluster("orders"), "\(Server.clusters)/orders")
            let options = #"{"kind":"DeleteOptions","apiVersion":"v1","propagationPolicy":"Background","dryRun":["All"]}"#
            let deleted = try await server.send(.DELETE, path, options)
            #expect(deleted.code == 200 && deleted.json["metadata"]?["deletionTimestamp"]?.string != nil)
            let scale = #"{"kind":"Scale","apiVersion":"autoscaling/v1","dryRun":["All"],"spec":{"replicas":1}}"#
            #expect(try await server.send(.PUT, "\(path)/scale", scale).code == 200)
            #expect(try await server.cluster("orders") == before)
        }
    }

    @Test func aDryRunThatIsNotUnderstoodIsRefused() async throws {
        try await Server.run { server async throws in
            _ = try await server.send(.POST, Server.clusters, clusterText("orders"))
            let (before, path) = (try await server.cluster("orders"), "\(Server.clusters)/orders")
            let merge = "application/merge-patch+json"
            let scale = #"{"kind":"Scale","apiVersion":"autoscaling/v1","spec":{"replicas":1}}"#
            var replies: [Reply] = []
            for word in ["", "all", "true", "Server"] {
                replies += [
                    try await server.send(.DELETE, "\(path)?dryRun=\(word)"),
                    try await server.send(.PUT, "\(path)?dryRun=\(word)", clusterText("orders", replicas: 5)),
                    try await server.send(.PATCH, "\(path)?dryRun=\(word)", #"{"spec":{"replicas":5}}"#, type: merge),
                    try await server.send(.PUT, "\(path)/scale?dryRun=\(word)", scale),
                    try await server.send(.POST, "\(Server.clusters)?dryRun=\(word)", clusterText("bills")),
                    try await server.get("\(path)?dryRun=\(word)"),
                ]
            }
            for body in [#"{"dryRun":["Some"]}"#, #"{"dryRun":true}"#, #"{"dryRun":["All",1]}"#, #"{"dryRun":{}}"#] {
                replies.append(try await server.send(.DELETE, path, body))
                replies.append(try await server.send(.PATCH, path, body, type: merge))
                replies.append(try await server.send(.POST, "\(path)/certificates", body))
            }
            for reply in replies { #expect(reply.code == 400 && reply.text.contains("dryRun"), "\(reply.text)") }
            #expect(try await server.send(.POST, "\(path)/certificates?dryRun=All", "{}").code == 400)
            #expect(try await server.send(.POST, "/join?dryRun=All").code == 400)
            #expect(try await server.cluster("orders") == before)
            #expect(try await server.get("\(Server.clusters)/bills").code == 404)
            let options = #"{"preconditions":{"uid":7}}"#
            #expect(try await server.send(.DELETE, path, options).code == 400)
            #expect(try await server.cluster("orders") == before)
        }
    }

    /// A new object of the name waits until the old one is gone.
    @Test func whatIsBeingDeletedIsNotChangedInstead() async throws {
        try await Server.run { server async throws in
            let path = "\(Server.clusters)/orders"
            _ = try await server.send(.POST, Server.clusters, clusterText("orders"))
            _ = try await server.send(.DELETE, path)
            let merge = "application/merge-patch+json"
            let apply = "application/apply-patch+yaml"
            let scale = #"{"kind":"Scale","apiVersion":"autoscaling/v1","spec":{"replicas":1}}"#
            let replies = [
                try await server.send(.PUT, path, clusterText("orders", replicas: 5)),
                try await server.send(.PATCH, path, #"{"spec":{"replicas":5}}"#, type: merge),
                try await server.send(.PATCH, path, clusterText("orders"), type: apply),
                try await server.send(.PUT, "\(path)/scale", scale),
                try await server.send(.POST, Server.clusters, clusterText("orders")),
            ]
            for reply in replies { #expect(reply.code == 409 && reply.text.contains("is being deleted"), "\(reply.text)") }
            // Its deletion itself can still be answered for, and its labels are its owner's.
            let policy = #"{"metadata":{"labels":{"a":"b"}},"spec":{"deletionPolicy":"Retain"}}"#
            #expect(try await server.send(.PATCH, path, policy, type: merge).code == 200)
            let cluster = try await server.cluster("orders")
            #expect(
                cluster.spec.replicas == 3 && cluster.spec.deletionPolicy == .retain && cluster.metadata.labels == ["a": "b"])
        }
    }

    @Test func writersWhoRaceAllGetThrough() async throws {
        try await Server.run { server async throws in
            _ = try await server.send(.POST, Server.clusters, clusterText("orders"))
            try await withThrowingTaskGroup(of: Int.self) { group in
                for index in 0..<4 {
                    group.addTask {
                        let patch = #"{"metadata":{"labels":{"l\#(index)":"x"}}}"#
                        let path = "\(Server.clusters)/orders"
                        return try await server.send(.PATCH, path, patch, type: "application/merge-patch+json").code
                    }
                }
                for try await code in group { #expect(code == 200) }
            }
            #expect(try await server.cluster("orders").metadata.labels.count == 4)
        }
    }

    @Test func plansAreAskedFor() async throws {
        try await Server.run { server async throws in
            let path = "\(Server.clusters)/orders/plan"
            #expect(try await server.get(path).code == 404)
            let first = try await server.send(.POST, path, clusterText("orders", replicas: 5))
            #expect(first.json["summary"]?.string == "5 -> none")
            _ = try await server.send(.POST, Server.clusters, clusterText("orders"))
            #expect(try await server.get(path).json["summary"]?.string == "3 -> none")
            let proposed = try await server.send(.POST, path, clusterText("orders", replicas: 5))
            #expect(proposed.json["summary"]?.string == "3 -> 5")
            #expect(try await server.cluster("orders").spec.replicas == 3)
            var ordered = try await server.cluster("orders")
            ordered.metadata.annotations[RestartRequest.annotation] = "now"
            let planned = try await server.send(.POST, path, String(decoding: ordered.json(), as: UTF8.self))
            #expect(planned.json["summary"]?.string == "3 -> 3, restart now")
            #expect(try await server.cluster("orders").metadata.annotations[RestartRequest.annotation] == nil)
            let stored = try await server.send(
                .PUT, "\(Server.clusters)/orders", String(decoding: ordered.json(), as: UTF8.self))
            #expect(stored.code == 200)
            #expect(try await server.get(path).json["summary"]?.string == "3 -> none, restart now")
            let withdrawn = try await server.send(.POST, path, clusterText("orders"))
            #expect(withdrawn.json["summary"]?.string == "3 -> 3")
            #expect(try await server.get("\(Server.snapshots)/x/plan").code == 404)
        }
    }
}
