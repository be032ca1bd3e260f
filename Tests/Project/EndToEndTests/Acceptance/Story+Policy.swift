internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

extension Story {
    /// A second controller inherits the retention, and its edit takes effect on the writer.
    func sharePolicy() async throws {
        guard self.configuration.has(.encrypted) else { return }
        let directory = "\(self.workspace.path)/standby"
        let socket = "unix:\(directory)/api.sock"
        let standby = try self.workspace.start(
            ["quorate", "run", "--data-dir", "state", "--listen", socket], in: directory, log: "standby")
        defer { standby.killAndWait() }
        func run(_ arguments: String...) async throws -> String {
            try await self.workspace.run(["QUORATE_SERVER=\(socket)", "quorate"] + arguments + ["-n", Workspace.namespace])
        }
        func applyOnStandby(keepLast: Int) async throws {
            let parts = Files.read("\(self.workspace.home)/cluster.yaml").split(separator: "keepLast: \(self.keepLast)")
            try Files.write(parts.joined(separator: "keepLast: \(keepLast)"), to: "\(self.workspace.home)/standby.yaml")
            _ = try await run("apply", "-f", "standby.yaml")
        }
        _ = try await poll(every: Self.interval, "the standby responds") { try? await run("get", "ec") }
        try await applyOnStandby(keepLast: 1)
        let joined = try await poll(within: Self.timeout, every: Self.interval, "the standby reports its spec") {
            let cluster = try EtcdCluster(json: Array(try await run("get", "ec", Workspace.cluster, "-o", "json").utf8))
            return cluster.condition("PolicyDiffers")?.reason == "SpecOverridden" ? cluster : nil
        }
        try #require(joined.status.isPassive && joined.effective.spec.backup?.retention.keepLast == self.keepLast)

        try await applyOnStandby(keepLast: 2000)
        let writer = try await self.wait(until: "the writer has the edit") { $0.condition("PolicyDiffers") != nil }
        try #require(writer.spec.backup?.retention.keepLast == self.keepLast)
        try await self.apply()
        let plan = try await self.quorate("plan", Workspace.cluster)
        try #require(plan.contains("spec.backup.retention.keepLast"), "\(plan)")
        try #require(try await self.cluster().effective.spec.backup?.retention.keepLast == 2000)
        self.keepLast = 2000
        try await self.apply()
        try await self.wait(until: "the spec matches the policy") { $0.condition("PolicyDiffers") == nil }
    }
}
