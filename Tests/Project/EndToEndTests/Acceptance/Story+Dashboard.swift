internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

extension Story {
    /// The dashboard has measured the writer, and its timeline has the snapshots of `quorate backups`.
    func dashboard() async throws {
        let server = try self.workspace.start(
            self.deployment.cli + ["dashboard", "-A"], in: self.workspace.home, log: "dashboard")
        defer { server.killAndWait() }
        let url = try await poll("the dashboard prints its URL") {
            Files.read("\(self.workspace.site)/dashboard.log").split(separator: "\n").first { $0.hasPrefix("http://") }
        }
        func get(_ report: String) async throws -> Node {
            let curl = [
                "curl", "-fsS", "--noproxy", "*", "\(url)\(report)/\(Workspace.cluster)?namespace=\(Workspace.namespace)",
            ]
            return try Node.read(
                json: Array(await self.workspace.run(curl).utf8))
        }
        let sample = try await poll(within: Self.timeout, every: Self.interval, "a sample has writes and WAL syncs") {
            try await get("trends")["samples"]?.sequence?.last {
                $0["revisionsPerMinute"]?.int ?? 0 > 0 && $0["syncMicroseconds"] != nil
            }
        }
        let size = try #require(sample["databaseBytes"]?.int)
        try #require(size < sample["quotaBytes"]?.int ?? 0)
        let listed = try await self.backups().snapshots.map(\.uri)
        let shown = try BackupReport(document: await get("backups"), file: "").snapshots.map(\.uri)
        try #require(!listed.isEmpty && Set(shown).isSuperset(of: listed))
    }
}
