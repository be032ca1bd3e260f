internal import EtcdWire
internal import Platform
internal import Resources
internal import Synchronization
internal import TestSupport
internal import Testing

// The steps that lose data or a cluster, and recover it. The ledger accepts only the loss that Quorate has reported.
extension Story {
    func restoreToTime() async throws {
        let kept = try await self.clients.nextWrite()
        try await self.waitUntilBackedUp(kept.acknowledgedAt)
        let target = SystemClock().now()
        let lost = try await self.clients.nextWrite()
        try await self.waitUntilBackedUp(lost.acknowledgedAt)

        let endpoints = try await self.endpoints()
        let plan = try await self.quorate("restore", Workspace.cluster, "--to-time", target.rfc3339, exitCode: 3)
        let report = try await self.approve(plan)
        let (revision, start) = (report.revision, report.startRevision)
        let excluded = self.clients.ledger.withLock { $0.revision(sentAfter: target) }
        try #require(kept.revision <= revision && revision < excluded)
        self.clients.ledger.withLock { $0.discard(after: revision, through: start) }
        try #require(try await self.endpoints() == endpoints, "clients need no new configuration")
    }

    /// Clients write until the members stop. The ledger keeps every write, so ``checkClaims()`` notices a lost one.
    func restoreToEnd() async throws {
        let plan = try await self.quorate("restore", Workspace.cluster, "--to-end", exitCode: 3)
        let later = try await self.clients.nextWrite()
        let report = try await self.approve(plan)
        try #require(later.revision <= report.revision && report.keepsAllWrites)
    }

    private func endpoints() async throws -> Set<Substring> {
        try await self.waitUntilReady()
        return Set(try await self.quorate("endpoints", Workspace.cluster).split { $0 == "," || $0.isWhitespace })
    }

    /// Deletes keys that the ledger has, so ``checkClaims()`` notices if they do not come back.
    func undelete() async throws {
        let clusterID = try await self.cluster().status.clusterID
        var keys: [String] = []
        for _ in 0..<3 { keys.append(try await self.clients.nextWrite().key) }
        for key in keys { _ = try await self.clients.connection().deleteRange(DeleteRangeRequest(key: Array(key.utf8))) }
        try await self.quorate(
            "restore", Workspace.cluster, "--prefix", StoryClients.prefix, "--before-delete", keys[0], "--approve")
        try #require(try await self.cluster().status.clusterID == clusterID)
    }

    /// The leader survives with every acknowledged write in its WAL, so none may be lost.
    func loseQuorum() async throws {
        let status = try await self.waitUntilReady().status
        try await self.deployment.destroy(status.members.filter { $0.name != status.leader })
        let lost = try await self.wait(until: "quorum is lost") { $0.status.phase == .quorumLost }
        try #require(["Ready", "Available", "Quorate"].allSatisfy { lost.condition($0)?.status == .false })
        _ = try await self.approve(self.quorate("restore", Workspace.cluster, exitCode: 3))
    }

    func deleteAndApply() async throws {
        let before = try await self.cluster()
        try await self.quorate("delete", "ec", Workspace.cluster, "--yes")
        try await self.apply()
        _ = try await poll(every: Self.interval, "the controller has the cluster") { try? await self.cluster() }
        let after = try await self.waitUntilReady()
        try #require(after.metadata.uid != before.metadata.uid && after.status.clusterID == before.status.clusterID)
    }

    /// The same manifest restores what the backups claimed to cover, and exactly what a rehearsal reaches.
    func loseEverything() async throws {
        let claimed = try await self.waitUntilBackedUp(self.clients.nextWrite().acknowledgedAt).latest
        try await self.deployment.stop()
        try Files.remove(self.workspace.site)
        try await self.removeSpools()
        let revision = try await self.rehearse()
        let required = self.clients.ledger.withLock { $0.revision(acknowledgedBy: claimed) }
        try #require(revision >= required)

        try await self.install()
        let start = try #require(try await self.cluster().status.lastRestore?.startRevision)
        self.clients.ledger.withLock { $0.discard(after: revision, through: start) }
    }

    /// Pastes the command that a preview printed into a shell, and returns the report of that restore.
    private func approve(_ preview: String) async throws -> RestoreResult {
        let line = try #require(preview.split(separator: "\n").last { $0.contains("--approve") })
        let command = String(line[try #require(line.firstRange(of: "quorate ")).lowerBound...])
        try await self.workspace.run(self.deployment.cli.prefix { $0 != "quorate" } + ["sh", "-c", command])
        let name = try #require(try await self.cluster().status.lastRestore?.name)
        let restore = try EtcdRestore(json: Array(try await self.quorate("get", "er", name, "-o", "json").utf8))
        return try #require(restore.status.report)
    }
}
