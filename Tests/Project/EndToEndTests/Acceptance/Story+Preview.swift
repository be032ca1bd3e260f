internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

extension Story {
    /// A preview keeps its database for as long as its plan can be approved, and no longer.
    func withdrawPreview() async throws {
        guard self.configuration.runtime == .processes else { return }
        let member = try #require(try await self.waitUntilReady().status.members.first)
        let staging = "\(member.dataDirectory)/../../.restore"
        try await self.quorate("restore", Workspace.cluster, "--to-end", exitCode: 3)
        let names = try RealDisk().list(staging)
        try #require(names.count == 1 && names[0].hasPrefix("preview-"), "\(names)")
        try await self.quorate("restore", Workspace.cluster, "--cancel")
        try await waitUntil("the preview's database is removed") { (try? RealDisk().stat(staging)) == nil }
    }
}
