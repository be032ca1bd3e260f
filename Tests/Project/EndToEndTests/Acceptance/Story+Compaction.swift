internal import Resources
internal import Testing

extension Story {
    /// A compaction retention that is shortened by mistake, and reverted, costs no history.
    func revertCompactionEdit() async throws {
        let write = try await self.clients.nextWrite()
        self.maintenance = "{compaction: {retention: 100h}}"
        try await self.apply()
        try await self.wait(until: "the retention is in force") {
            $0.spec.maintenance.compaction != nil && $0.status.maintenance.compaction.inForce == $0.spec.maintenance.compaction
        }
        for _ in 0..<3 { try await self.clients.nextWrite() }
        self.maintenance = "{compaction: {mode: Revision, retention: 1}}"
        try await self.apply()
        try await self.wait(until: "the edit is delayed") { $0.condition("FieldsDeferred")?.status == .true }
        self.maintenance = "{}"
        try await self.apply()
        try await self.wait(until: "the edit is withdrawn") { $0.condition("FieldsDeferred") == nil }
        _ = try await self.clients.list(at: write.revision)
    }
}
