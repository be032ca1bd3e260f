internal import Platform
internal import Resources
internal import Testing

extension Story {
    /// A store with the cluster's files and another ID takes the store's place, as when the volume of a copy is mounted there.
    func swapStore() async throws {
        guard self.bucket == nil else { return }
        let cluster = try await self.wait(until: "the store's ID is known") { $0.status.backup.storeID != nil }
        let id = try #require(cluster.status.backup.storeID)
        let (volume, other) = ("\(self.workspace.path)/own-volume", "\(self.workspace.path)/other-volume")
        try await self.workspace.run(["mv", self.storeDirectory, volume])
        try await self.wait(until: "the store is missing") { $0.condition("BackupReady")?.reason == "StoreMissing" }
        try await self.workspace.run(["cp", "-a", volume, other])
        try await self.workspace.run(["sed", "-i", "s/\(id)/another/", "\(other)/.owners.json"])
        try await self.mount(other)
        let swapped = try await self.wait(until: "the other store is listed") { $0.status.backup.oldestSnapshot != nil }
        try #require(swapped.condition("BackupReady")?.reason == "StoreMissing" && swapped.status.backup.storeID == id)
        let write = try await self.clients.nextWrite()
        try await self.mount(volume)
        try await self.waitUntilReady()
        try await self.waitUntilBackedUp(write.acknowledgedAt)
    }

    private func mount(_ volume: String) async throws {
        try await self.workspace.run(["rm", "-rf", self.storeDirectory])
        try await self.workspace.run(["mv", "-T", volume, self.storeDirectory])
    }
}
