internal import Platform
internal import Resources
internal import Testing

extension Story {
    /// A directory store vanishes, as when its volume is unmounted. No new store is made, and the old one continues.
    func unmountStore() async throws {
        guard self.bucket == nil else { return }
        let volume = "\(self.workspace.path)/unmounted"
        try await self.workspace.run(["mv", self.storeDirectory, volume])
        let cluster = try await self.wait(until: "the store is missing") {
            $0.condition("BackupReady")?.reason == "StoreMissing"
        }
        try #require(cluster.status.backup.recoveryWindow == nil)
        let write = try await self.clients.nextWrite()
        try #require(try RealDisk().stat("\(self.storeDirectory)/.owners.json") == nil)
        // An upload that had begun may have left a piece, which a mount would hide.
        try await self.workspace.run(["rm", "-rf", self.storeDirectory])
        try await self.workspace.run(["mv", "-T", volume, self.storeDirectory])
        try await self.waitUntilReady()
        try await self.waitUntilBackedUp(write.acknowledgedAt)
    }
}
