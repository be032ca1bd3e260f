internal import EtcdWire
internal import Platform
internal import Testing

extension Story {
    /// Deletes a namespace as Kubernetes does, with a snapshot in the middle and a compaction after each half. Only the backups
    /// then know where the deletion began.
    func recoverObjects() async throws {
        let connection = self.clients.connection()
        let (namespace, settings) = ("/registry/namespaces/store", "/registry/configmaps/store/settings")
        func put(_ key: String, _ kind: String, metadata: String = "", body: String = "") async throws -> Int64 {
            let value = #"{"apiVersion":"v1","kind":"\#(kind)","metadata":{"uid":"\#(key)"\#(metadata)}\#(body)}"#
            return try await connection.put(PutRequest(key: Array(key.utf8), value: Array(value.utf8))).header.revision
        }
        func compact() async throws {
            let write = try await self.clients.nextWrite()
            try await self.waitUntilBackedUp(write.acknowledgedAt)
            if self.configuration.has(.users) { return try await self.etcdctlAsRoot("compact \(write.revision)") }
            _ = try await connection.compact(CompactionRequest(revision: write.revision))
        }
        let since = ["--since", SystemClock().now().rfc3339]
        _ = try await put(namespace, "Namespace")
        let created = try await put(settings, "ConfigMap", body: #","data":{"mode":"first"}"#)
        let changed = try await put(settings, "ConfigMap", body: #","data":{"mode":"second"}"#)
        let began = try await put(namespace, "Namespace", metadata: #","deletionTimestamp":"2026-01-01T00:00:00Z""#)
        let deleted = try await connection.deleteRange(DeleteRangeRequest(key: Array(settings.utf8))).header.revision
        let held = try await self.quorate(
            "restore", Workspace.cluster, "--prefix", settings, "--to-revision", "\(changed)", "--approve", exitCode: 1)
        try #require(held.contains("namespaces/store is terminating"), "\(held)")
        try await compact()
        try await self.quorate("snapshot", Workspace.cluster, "--wait")
        _ = try await connection.deleteRange(DeleteRangeRequest(key: Array(namespace.utf8)))
        try await compact()

        let history = ["objects", "history", "cm/settings", "-n", "store", "-o", "json"] + since
        for text in [try await self.objects(history), try await self.readStore(history, storeFlag: "--from=")] {
            let json = text[try #require(text.firstIndex(of: "{"))...(try #require(text.lastIndex(of: "}")))]
            let versions = try Node.read(json: Array(json.utf8))["versions"]?.sequence ?? []
            try #require(versions.map { $0["revision"] } == [created, changed, deleted].map { .int($0) }, "\(text)")
            try #require(versions.allSatisfy { $0["time"] != nil } && !text.contains("note:"), "\(text)")
        }

        let preview = try await self.objects(["objects", "undelete", "ns/store", "--settle", "0"], exitCode: 3)
        try #require(preview.contains("--to-revision \(began - 1) "), "\(preview)")
        try await self.approve(preview)
        let values = try await self.clients.list().values.mapValues { String(decoding: $0, as: UTF8.self) }
        try #require(values[settings]?.contains("second") == true && values[namespace]?.contains("deletionTimestamp") == false)
        let events = try await self.quorate("get", "events")
        try #require(events.contains("ObjectsRecovered"), "\(events)")

        let bad = try await put(settings, "ConfigMap", body: #","data":{"mode":"third"}"#)
        _ = try await connection.deleteRange(DeleteRangeRequest(key: Array(settings.utf8)))
        try await self.approve(
            try await self.objects(["objects", "undo", "--since-revision", "\(bad)", "--settle", "0"], exitCode: 3))
        let exported = try await self.objects(["objects", "export", "cm", "-n", "store"])
        try #require(exported.contains("second"), "\(exported)")

        let extra = "/registry/configmaps/store/extra"
        let first = try await put(settings, "ConfigMap", body: #","data":{"mode":"bad"}"#)
        let last = try await put(extra, "ConfigMap")
        _ = try await put(settings, "ConfigMap", body: #","data":{"mode":"bad","later":"kept"}"#)
        try await self.undoEditAndItsRecord(first...last, edited: settings, created: extra)
        if self.external == nil { try await self.readBeforeRestore() }
        // The ledger does not know these keys.
        for key in [namespace, settings, extra] {
            _ = try await connection.deleteRange(DeleteRangeRequest(key: Array(key.utf8)))
        }
    }

    private func undoEditAndItsRecord(_ period: ClosedRange<Int64>, edited: String, created: String) async throws {
        func require(mode: String, hasCreated: Bool) async throws {
            let values = try await self.clients.list().values
            let data = try Node.read(json: try #require(values[edited]))["data"]
            try #require(data?["mode"]?.string == mode && data?["later"]?.string == "kept")
            try #require((values[created] != nil) == hasCreated)
        }
        let undo = ["objects", "undo", "--settle", "0"]
        let selection = [
            "--since-revision", "\(period.lowerBound)", "--until-revision", "\(period.upperBound)", "--remove-created",
        ]
        let script = try await self.objects(undo + selection + ["-o", "patch"])
        try #require(script.contains("\nkubectl patch configmaps/settings -n store "), "\(script)")
        let output = try await self.approve(try await self.objects(undo + selection, exitCode: 3))
        try await require(mode: "second", hasCreated: false)

        let flag = try #require(output.firstRange(of: "--record "), "\(output)")
        let id = String(output[flag.upperBound...].prefix { !$0.isWhitespace })
        let record = try await self.objects(["objects", "records", id])
        try #require(record.contains("configmaps/settings -n store"), "\(record)")
        try await self.approve(try await self.objects(undo + ["--record", id], exitCode: 3))
        try await require(mode: "bad", hasCreated: true)
    }

    /// Runs the command that a preview prints.
    @discardableResult
    private func approve(_ preview: String) async throws -> String {
        let line = try #require(preview.split(separator: "\n").last { $0.contains(" --approve ") }, "\(preview)")
        let approval = String(line[try #require(line.firstRange(of: "quorate ")).lowerBound...])
        return try await self.workspace.run(self.deployment.cli.prefix { $0 != "quorate" } + ["sh", "-c", approval])
    }

    /// An earlier step restored the cluster. Its previous timeline has the writer's keys, but no objects.
    private func readBeforeRestore() async throws {
        let text = try await self.objects(["objects", "changes"])
        let flag = try #require(text.firstRange(of: "It ends at "), "\(text)")
        let time = String(text[flag.upperBound...].prefix { $0 != " " }.dropLast())
        let earlier = try await self.objects(["objects", "changes", "--until", time], exitCode: 1)
        try #require(earlier.contains("no Kubernetes objects") && !earlier.contains("no backup"), "\(earlier)")
    }

    private func objects(_ arguments: [String], exitCode: Int32 = 0) async throws -> String {
        let cluster = ["--cluster", "\(Workspace.namespace)/\(Workspace.cluster)"]
        return try await self.workspace.run(self.deployment.cli + arguments + cluster, exitCode: exitCode)
    }
}
