internal import EtcdWire
internal import Platform
internal import Testing

extension Story {
    /// Deletes two objects while an operator creates and deletes others. One of the two is a volume that cannot be decoded.
    func inspectBusyCluster() async throws {
        let connection = self.clients.connection()
        // An API server of its own keeps these keys apart from the ledger's, and from the objects of other steps.
        let prefix = "/registry/busy"
        func put(_ path: String, _ kind: String, body: String = "") async throws {
            let metadata = #""metadata":{"uid":"\#(path)","managedFields":[{"manager":"runner"}]}"#
            let value = #"{"apiVersion":"v1","kind":"\#(kind)",\#(metadata)\#(body)}"#
            _ = try await connection.put(PutRequest(key: Array("\(prefix)/\(path)".utf8), value: Array(value.utf8)))
        }
        func delete(_ path: String) async throws -> Int64 {
            try await connection.deleteRange(DeleteRangeRequest(key: Array("\(prefix)/\(path)".utf8))).header.revision
        }
        func objects(_ arguments: String..., exitCode: Int32 = 0) async throws -> String {
            let options = ["--cluster", "\(Workspace.namespace)/\(Workspace.cluster)", "--etcd-prefix", prefix]
            return try await self.workspace.run(self.deployment.cli + ["objects"] + arguments + options, exitCode: exitCode)
        }
        let since = SystemClock().now().rfc3339
        _ = try await connection.put(PutRequest(key: Array("\(prefix)/persistentvolumes/disk".utf8), value: [0, 1, 2]))
        try await put("roles/shop/reader", "Role")
        try await put("jobs/ci/migrate", "Job", body: #","status":{"conditions":[{"type":"Complete","status":"True"}]}"#)
        var deletions: [Int64] = []
        for round in 0..<8 {
            try await put("configmaps/ci/state", "ConfigMap")
            try await put("configmaps/ci/run-\(round)", "ConfigMap")
            if round == 3 { deletions.append(try await delete("roles/shop/reader")) }
            if round < 7 { _ = try await delete("configmaps/ci/run-\(round)") }
            if round == 3 { deletions.append(try await delete("persistentvolumes/disk")) }
        }
        try await self.waitUntilBackedUp(try await self.clients.nextWrite().acknowledgedAt)

        let changes = try await objects("changes", "--deleted", "--since", since)
        let selection = "--exclude ns/ci --since-revision \(deletions[0]) --until-revision \(deletions[1])"
        try #require(changes.contains(selection), "\(changes)")
        let usage = try await objects("usage", "-n", "ci", "--limit", "1", "--since", since)
        try #require(usage.contains("configmaps/state") && usage.contains("runner"), "\(usage)")
        let exported = try await objects("export", "-n", "ci", "--for-apply")
        try #require(exported.contains("kind: ConfigMap") && !exported.contains("kind: Job"), "\(exported)")
        let held = try await objects("undelete", "pv/disk", "--approve", exitCode: 1)
        try #require(held.contains("encrypted-volume"), "\(held)")
        for path in ["jobs/ci/migrate", "configmaps/ci/state", "configmaps/ci/run-7"] { _ = try await delete(path) }
    }
}
