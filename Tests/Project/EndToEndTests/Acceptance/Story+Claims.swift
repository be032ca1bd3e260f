internal import EtcdWire
internal import Platform
internal import Resources
internal import Synchronization
internal import TestSupport
internal import Testing

extension Story {
    func checkClaims() async throws {
        let status = try await self.waitUntilReady().status
        let write = try await self.clients.nextWrite()
        try await self.checkData(through: write)
        try await self.checkMembers(status)
        try await self.checkBackups(through: write)
    }

    /// The cluster has exactly the writes that it should, and the watcher's cache agrees with it.
    func checkData(through write: WriteLedger.Write) async throws {
        let ledger = self.clients.ledger.withLock { $0 }
        let violations = ledger.violations(in: try await self.clients.list().values)
        try #require(violations.count == 0, "\(violations.prefix(10))")

        let cache = try await poll("the watcher reaches revision \(write.revision)") {
            self.clients.cache.withLock { $0 }.flatMap { $0.revision >= write.revision ? $0 : nil }
        }
        let values = try await self.clients.list(at: cache.revision).values
        let stale = Set(values.keys).union(cache.values.keys).filter { values[$0] != cache.values[$0] }
        try #require(stale.count == 0, "the watcher's cache is wrong about \(stale.prefix(10))")
    }

    private func checkMembers(_ status: EtcdClusterStatus) async throws {
        let list = try await self.clients.connection().memberList(MemberListRequest(linearizable: true))
        try #require(status.clusterID.flatMap { UInt64($0, radix: 16) } == list.header.clusterID)
        try #require(Set(status.members.map { UInt64($0.id, radix: 16) }) == Set(list.members.map(\.id)))
        try #require(list.members.count { !$0.isLearner } == status.readyReplicas)
    }

    /// Both ends of the recovery window can be restored from the store alone, with the writes that the ledger has for them.
    private func checkBackups(through write: WriteLedger.Write) async throws {
        let (report, latest) = try await self.waitUntilBackedUp(write.acknowledgedAt)
        try #require(report.damaged == [] && report.others.isEmpty == (self.supersedes == nil))
        try #require(report.newestCommand?.contains(self.external == nil ? " -n \(Workspace.namespace) " : " --from ") == true)
        // A new object has no window until the reconciler has listed the archive, which `backups` does for itself.
        let status = try await self.wait(until: "the status has a recovery window") { $0.status.backup.recoveryWindow != nil }
            .status
        let backup = status.backup
        try #require(report.snapshots.last?.uri == backup.lastSnapshot?.uri)

        let claimed = max(latest, try #require(backup.recoveryWindow).latest)
        // Until a rollback is accepted, the latest point needs a timeline.
        let timeline = status.rollbackID == nil ? nil : status.timelineID
        let rehearsed = if let timeline { try await self.rehearse("--timeline", timeline) } else { try await self.rehearse() }
        let required = self.clients.ledger.withLock { $0.revision(acknowledgedBy: claimed) }
        try #require(rehearsed >= required, "the recovery window ends at \(claimed)")

        let earliest = try #require(report.window).earliest
        let oldest = try await self.rehearse("--to-time", earliest.rfc3339)
        // Aging dates the first writes back.
        if !self.configuration.has(.aged) {
            let excluded = self.clients.ledger.withLock { $0.revision(sentAfter: earliest) }
            try #require(oldest < excluded, "the recovery window starts at \(earliest)")
        }
    }

    /// Waits until `quorate backups` claims that the store covers a time. Returns the report, and the last time that it claims.
    @discardableResult
    func waitUntilBackedUp(_ time: Timestamp) async throws -> (report: BackupReport, latest: Timestamp) {
        try await poll(every: .seconds(1), "the backups reach \(time)") {
            let report = try await self.backups()
            return (report.stored ?? report.window).flatMap { $0.latest >= time ? (report, $0.latest) : nil }
        }
    }

    /// Returns the revision that a recovery without the controller reaches.
    func rehearse(_ target: String...) async throws -> Int64 {
        let text = try await self.readStore(["rehearse", "-o", "json"] + target)
        // Progress lines may precede the report.
        let report = try Node.read(json: Array(text.drop { $0 != "{" }.utf8))
        var omitted = try #require(report["omitted"]?.sequence, "\(text)")
        // Until a rollback is accepted, every report names the other timelines.
        if !omitted.isEmpty, try await self.cluster().status.rollbackID != nil {
            omitted.removeAll { $0.string?.hasPrefix("the cluster was rolled back") == true }
        }
        try #require(omitted.isEmpty, "\(text)")
        return Int64(try #require(report["revision"]?.int))
    }

    /// Runs a command that reads the store without the controller.
    @discardableResult
    func readStore(_ arguments: [String], storeFlag: String = "") async throws -> String {
        let command = ["quorate"] + arguments + ["--identity", self.workspace.identityFile]
        guard let bucket else { return try await self.workspace.run(command + [storeFlag + self.storeDirectory]) }
        let variables = [
            "AWS_ENDPOINT_URL_S3=\(bucket.localEndpoint)", "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=testsecret",
        ]
        return try await self.workspace.run(
            variables + command + ["\(storeFlag)s3://\(StoryBucket.name)/\(StoryBucket.prefix)"])
    }
}
