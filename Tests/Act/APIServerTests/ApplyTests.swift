import Platform
import Resources
import StateStore
import Testing

@testable import APIServer

/// Server-side apply: what becomes of fields that one manifest names, and then no longer.
@Suite struct ApplyTests {
    @Test func whatAManifestDropsIsTakenBack() async throws {
        try await QuietAPI.run { api in
            let first = try await api.apply(
                "me", "replicas: 5, paused: true, options: {electionTimeout: 2s}", metadata: ", labels: {a: x, b: x}")
            #expect(first.code == 201)
            #expect(try await api.apply("me", "replicas: 5", metadata: ", labels: {a: x}").code == 200)
            var cluster = try await api.cluster()
            #expect(cluster.spec.replicas == 5 && !cluster.spec.paused && cluster.metadata.labels == ["a": "x"])
            #expect(cluster.spec.options == EtcdOptions())
            #expect(try await api.apply("me", "").code == 200)
            cluster = try await api.cluster()
            #expect(cluster.spec.replicas == 3 && cluster.metadata.labels.isEmpty, "back to the default")
        }
    }

    /// In its stored form such a part has defaults that nobody applied.
    @Test func aPartGoesWithAllItsDefaults() async throws {
        try await QuietAPI.run { api in
            let backup = "backup: {store: {directory: {path: /b}}, schedule: '0 * * * *', archive: {}}"
            try await api.apply("me", "tls: {}, \(backup)")
            var cluster = try await api.cluster()
            #expect(cluster.spec.backup?.archive != nil && cluster.spec.tls != nil)
            try await api.apply("me", "tls: {}, backup: {store: {directory: {path: /b}}}")
            cluster = try await api.cluster()
            #expect(cluster.spec.backup?.statedArchive == nil && cluster.spec.backup?.hasDefaultSchedule == true)
            try await api.apply("me", "tls: {allowClearText: true}")
            cluster = try await api.cluster()
            #expect(cluster.spec.backup == nil && cluster.spec.tls?.allowClearText == true)
            try await api.apply("me", "")
            #expect(try await api.cluster().spec.tls == nil)
        }
    }

    /// Where nobody has applied before, nothing says whose the fields are.
    @Test func theFirstApplyOnlyAdds() async throws {
        try await QuietAPI.run { api in
            try await api.send(
                "POST", Server.clusters, clusterText("orders", replicas: 5, metadata: #","labels":{"quorate.dev/a":"x"}"#))
            try await api.send("PATCH", QuietAPI.orders, #"{"spec":{"options":{"snapshotCount":5000}}}"#, type: QuietAPI.merge)
            #expect(try await api.cluster().metadata.managedFields.isEmpty)
            let first = try await api.apply(
                "me", "replicas: 3, options: {electionTimeout: 2s}", metadata: ", labels: {b: x}")
            #expect(first.code == 200)
            var cluster = try await api.cluster()
            #expect(cluster.spec.replicas == 3 && cluster.metadata.labels == ["quorate.dev/a": "x", "b": "x"])
            #expect(cluster.spec.options.snapshotCount == 5000)
            try await api.apply("me", "replicas: 3")
            cluster = try await api.cluster()
            #expect(cluster.metadata.labels == ["quorate.dev/a": "x"])
            #expect(cluster.spec.options.snapshotCount == 5000 && cluster.spec.options.electionTimeout == .seconds(1))
        }
    }

    @Test func managersDoNotTakeFromEachOther() async throws {
        try await QuietAPI.run { api in
            try await api.apply("one", "replicas: 5, paused: true")
            let conflict = try await api.apply("two", "replicas: 3, paused: false")
            #expect(conflict.code == 409 && conflict.json["reason"]?.string == "Conflict")
            #expect(
                conflict.message == "Apply failed with 2 conflicts: conflicts with \"one\":\n- .spec.paused\n- .spec.replicas")
            let cause = conflict.json["details"]?["causes"]?[1]
            #expect(cause?["reason"] == "FieldManagerConflict" && cause?["field"] == ".spec.replicas")
            #expect(cause?["message"] == #"conflict with "one""#)
            #expect(try await api.cluster().spec.replicas == 5)

            #expect(try await api.apply("two", "replicas: 5").code == 200, "they agree")
            #expect(try await api.apply("one", "paused: true").code == 200)
            #expect(try await api.cluster().spec.replicas == 5, "the other still wants it")
            #expect(try await api.apply("one", "paused: true, replicas: 1", force: true).code == 200)
            #expect(try await api.apply("two", "").code == 200)
            #expect(try await api.cluster().spec.replicas == 1, "it was taken from the one who drops it")
        }
    }

    @Test func otherChangesTakeFieldsToo() async throws {
        try await QuietAPI.run { api in
            try await api.apply("me", "replicas: 5, paused: true")
            let edit = "\(QuietAPI.orders)?fieldManager=kubectl-edit"
            try await api.send("PATCH", edit, #"{"spec":{"replicas":1}}"#, type: QuietAPI.merge)
            let conflict = try await api.apply("me", "replicas: 5")
            #expect(conflict.code == 409)
            let words = #"Apply failed with 1 conflict: conflict with "kubectl-edit" using quorate.dev/v1alpha1 at "#
            #expect(conflict.message.hasPrefix(words) && conflict.message.hasSuffix(": .spec.replicas"))
            #expect(try await api.apply("me", "").code == 200)
            let cluster = try await api.cluster()
            #expect(cluster.spec.replicas == 1 && !cluster.spec.paused)
        }
    }

    @Test func theRecordHasKubernetesForm() async throws {
        try await QuietAPI.run { api in
            try await api.apply("me", "replicas: 5, tls: {}", metadata: ", labels: {a.b/c: x}, finalizers: [example.com/hold]")
            let stored = try await api.cluster().metadata.managedFields
            #expect(stored.count == 1)
            let entry = try #require(stored.first)
            #expect(entry["manager"] == "me" && entry["operation"] == "Apply" && entry["apiVersion"] == "quorate.dev/v1alpha1")
            let fields = String(decoding: try #require(entry["fieldsV1"]).json(), as: UTF8.self)
            #expect(
                fields == #"{"f:metadata":{"f:finalizers":{"v:\"example.com/hold\"":{}},"f:labels":{"f:a.b/c":{}}},"#
                    + #""f:spec":{"f:replicas":{},"f:tls":{}}}"#)
            // The same again is no change, not even of the time.
            let version = try await api.cluster().metadata.resourceVersion
            try await api.apply("me", "replicas: 5, tls: {}", metadata: ", labels: {a.b/c: x}, finalizers: [example.com/hold]")
            #expect(try await api.cluster().metadata.resourceVersion == version)
            try await api.send("PATCH", QuietAPI.orders, #"{"metadata":{"managedFields":[{}]}}"#, type: QuietAPI.merge)
            #expect(try await api.cluster().metadata.managedFields.isEmpty, "whoever wants it gone says so")
        }
    }

    /// It would grow with each write of a client that never applies.
    @Test func onlyWhoAppliesBeginsARecord() async throws {
        try await QuietAPI.run { api in
            try await api.send("POST", Server.clusters, clusterText("orders"))
            try await api.send("PUT", QuietAPI.orders, clusterText("orders", replicas: 5))
            try await api.send("PATCH", QuietAPI.orders, #"{"metadata":{"labels":{"a":"x"}}}"#, type: QuietAPI.merge)
            let stored = String(decoding: try await api.cluster().storedBytes(), as: UTF8.self)
            #expect(!stored.contains("managedFields"))
        }
    }

    /// Many who change an object are remembered as one.
    @Test func theRecordStaysSmall() async throws {
        try await QuietAPI.run { api in
            try await api.apply("me", "")
            for index in 0..<(2 * ManagedFields.updaters) {
                let path = "\(QuietAPI.orders)?fieldManager=m\(index)"
                try await api.send("PATCH", path, #"{"metadata":{"labels":{"l\#(index)":"x"}}}"#, type: QuietAPI.merge)
            }
            #expect(try await api.apply("other", "", metadata: ", labels: {l0: y}").code == 409)
            let names = try await api.cluster().metadata.managedFields.compactMap { $0["manager"]?.string }
            #expect(names.filter { $0 != "me" }.count == ManagedFields.updaters && names.contains("ancient-changes"))
        }
    }

    /// kubectl works out by itself what its manifest no longer names, and sends null for it.
    @Test func clientSideApplyTakesBackToo() async throws {
        try await QuietAPI.run { api in
            try await api.send(
                "POST", Server.clusters, clusterText("orders", replicas: 5, metadata: #","labels":{"a":"x","b":"x"}"#))
            let patch = #"{"metadata":{"labels":{"b":null}},"spec":{"replicas":null,"backup":null}}"#
            try await api.send("PATCH", QuietAPI.orders, #"{"spec":{"backup":{"schedule":"0 * * * *"}}}"#, type: QuietAPI.merge)
            #expect(try await api.cluster().spec.backup != nil)
            #expect(try await api.send("PATCH", QuietAPI.orders, patch, type: QuietAPI.merge).code == 200)
            let cluster = try await api.cluster()
            #expect(cluster.spec.replicas == 3 && cluster.spec.backup == nil && cluster.metadata.labels == ["a": "x"])
        }
    }

    /// Who applies by kubectl on one side and then on the other is not in the way of itself.
    @Test func kubectlIsOneOnBothSides() async throws {
        try await QuietAPI.run { api in
            let note = "kubectl.kubernetes.io/last-applied-configuration"
            try await api.apply("kubectl", "replicas: 3")
            let path = "\(QuietAPI.orders)?fieldManager=kubectl-client-side-apply"
            let patch = #"{"metadata":{"annotations":{"\#(note)":"{}"}},"spec":{"replicas":5,"paused":true}}"#
            try await api.send("PATCH", path, patch, type: QuietAPI.merge)
            #expect(try await api.apply("kubectl", "replicas: 1").code == 200)
            let cluster = try await api.cluster()
            #expect(cluster.spec.replicas == 1 && !cluster.spec.paused)
            #expect(cluster.metadata.managedFields.count == 1)
            let applied = try Node.read(json: Array(try #require(cluster.metadata.annotations[note]).utf8))
            #expect(applied["spec"]?["replicas"]?.int == 1, "so that the next patch knows what was applied last")
        }
    }

    @Test func whatCannotBeAppliedIsRefused() async throws {
        try await QuietAPI.run { api in
            let record = try await api.apply("me", "", metadata: ", managedFields: [{manager: me}]")
            #expect(record.code == 400 && record.message.contains("managedFields"))
            let gone = try await api.apply("me", "", metadata: ", uid: 1c7d3a52-0000-4000-8000-000000000000")
            #expect(gone.code == 409 && gone.message.contains("no longer exists"))
            try await api.apply("me", "replicas: 5")
            #expect(try await api.apply("me", "replicas: 99").code == 422)
            #expect(try await api.cluster().spec.replicas == 5)
        }
    }
}
