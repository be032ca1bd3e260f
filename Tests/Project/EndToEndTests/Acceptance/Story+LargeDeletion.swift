internal import EtcdWire
internal import Resources
internal import Testing

extension Story {
    /// One revision deletes more keys than fit into a fragment of a watch response. The archive continues without a gap.
    func deleteManyKeys() async throws {
        let timeline = try await self.cluster().status.timelineID
        let prefix = "\(StoryClients.prefix)bulk/\(String(repeating: "x", count: 200))/"
        for batch in 0..<100 {
            let puts = (0..<100).map { RequestOp.put(PutRequest(key: Array("\(prefix)\(batch)-\($0)".utf8))) }
            _ = try await self.clients.connection().txn(TxnRequest(success: puts))
        }
        let request = DeleteRangeRequest(key: Array(prefix.utf8), rangeEnd: StoryClients.rangeEnd(of: prefix))
        let response = try await self.clients.connection().deleteRange(request)
        try #require(response.deleted == 10_000)
        try await self.waitUntilBackedUp(self.clients.nextWrite().acknowledgedAt)
        try #require(try await self.rehearse("--to-revision", "\(response.header.revision)") == response.header.revision)
        try #require(try await self.cluster().status.timelineID == timeline)
    }
}
