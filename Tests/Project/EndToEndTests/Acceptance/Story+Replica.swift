internal import Resources
internal import Testing

extension Story {
    /// The replica equals the cluster under the writer, and follows the new timeline after a restore.
    func keepReplica() async throws {
        self.backupFields = ["replica: {history: 10m}"]
        try await self.apply()
        try await self.waitForReplica()
        let write = try await self.clients.nextWrite()
        // A snapshot has a member's hash, so the step need not wait for the periodic comparison.
        try await self.quorate("snapshot", Workspace.cluster, "--wait")
        try await self.wait(until: "the replica equals the cluster") {
            $0.status.backup.replica?.lastMatch?.revision ?? 0 >= write.revision
        }
        let description = try await self.quorate("describe", "ec", Workspace.cluster)
        try #require(description.contains("was restored from the store and equals the cluster"))
        try await self.undelete()
        if self.external == nil {
            try await self.restoreToTime()
            try await self.waitForReplica()
        }
        try #require(try await self.cluster().status.backup.replica?.lastMismatch == nil)
        self.backupFields = []
        try await self.apply()
        try await self.wait(until: "the replica is removed") { $0.status.backup.replica == nil }
    }

    private func waitForReplica() async throws {
        try await self.wait(until: "the replica follows the current timeline") {
            $0.status.backup.replica?.phase == .following && $0.status.backup.replica?.timelineID == $0.status.currentTimeline
        }
    }
}
