internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("A renamed cluster with mode Auto", .enabled(if: SeaweedFS.isEnabled && EtcdVersion.v35.isEnabled))
    struct RenamedClusterTests {
        @Test("It waits beside its former backups in a bucket, and a second cluster does not", .timeLimit(.minutes(5)))
        func inBucket() async throws {
            let bucket = try await Bucket()
            try await Stage.play(.native, specs: []) { stage in
                func apply(_ name: String, bootstrap: String = "") async throws {
                    var spec = stage.spec(replicas: 1)
                    spec.name = name
                    spec.store = try bucket.store(for: stage)
                    spec.fields = ["bootstrap: {mode: Auto, \(bootstrap)}"]
                    try stage.write(spec)
                    let applied = try await stage.quorate("apply", "-f", spec.path)
                    try #require(applied.exitCode == 0, "\(applied.text)")
                }
                try await apply("orders")
                _ = try await stage.etcdctl(try await stage.awaitsSettled(1).endpoints, "put", "key", "precious")
                try #require(try await stage.quorate("snapshot", "orders", "--wait").exitCode == 0)
                try await apply("second")
                try await stage.awaitsSettled(1, of: "second")
                try #require(try await stage.quorate("delete", "ec", "orders", "--approve").exitCode == 0)

                try await apply("renamed")
                let waiting = try await stage.awaits("it waits", of: "renamed") {
                    $0.condition("Available")?.reason == "ExistingBackups"
                }
                #expect(waiting.status.members.isEmpty)
                let from = "s3://etcd-backups/default/orders"
                let check = try await stage.quorate("check", "renamed")
                #expect(check.exitCode == 1 && check.text.contains(from), "\(check.text)")

                try await apply("renamed", bootstrap: "restore: {from: \"\(from)\"}")
                let restored = try await stage.awaitsSettled(1, of: "renamed")
                #expect(try await stage.etcdctl(restored.endpoints, "get", "key").contains("precious"))
            }
        }
    }
}
