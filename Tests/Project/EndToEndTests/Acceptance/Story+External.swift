internal import EtcdWire
internal import Platform
internal import Resources
internal import Synchronization
internal import TestSupport
internal import Testing

// The story of a cluster that its owner runs and restores, and that Quorate only backs up.
extension Story {
    func steps(of owner: ExternalDeployment) -> KeyValuePairs<String, () async throws -> Void> {
        [
            "diagnose": { try await self.diagnose(owner) },
            "lose members": { try await self.loseMembers(owner) },
            "compact and defragment": self.compactAndDefragment,
            "restart the controller": self.resumeArchive,
            "snapshot": self.snapshot,
            "share the policy": self.sharePolicy,
            "drill": self.drill,
            "undelete": self.undelete,
            "keep a warm replica": self.keepReplica,
            "recover Kubernetes objects": self.recoverObjects,
            "dashboard": self.dashboard,
            "compact during an outage": self.compactDuringOutage,
            "restore by the owner": { try await self.restoreByOwner(owner) },
            "accept the rollback": self.acceptRollback,
            "shorten retention": self.shortenRetention,
            "delete and apply again": self.deleteAndApply,
            "lose everything but the store": { try await self.rebuildSite(owner) },
            "lose the site and its store": { try await self.rebuildSiteFromCopy(owner) },
            "delete many keys": self.deleteManyKeys,
            "abort an adoption": self.abortAdoption,
            "give the quota": { try await self.giveQuota(owner) },
            "fill the spool": self.fillSpool,
        ]
    }

    private func diagnose(_ owner: ExternalDeployment) async throws {
        // The exit code depends on how busy this machine is.
        let command = owner.etcdctlVariables + ["sh", "-c", "quorate diagnose --seconds 1 -o json 2>/dev/null || true"]
        let report = try Node.read(json: Array(try await self.workspace.run(command).utf8))
        try #require(report["members"]?.sequence?.map { $0["state"]?.string } == ["Ready", "Ready", "Ready"])
        try #require(
            report["hashesAgreeAtRevision"] != nil
                && report["members"]?.sequence?.allSatisfy { $0["dbSizeQuota"] != nil } == true)
        let spec = try await self.workspace.run(owner.etcdctlVariables + ["quorate", "diagnose", "-o", "spec"])
        try #require(Manifest.read(Array(spec.utf8), file: "spec").errors == [], "\(spec)")
        let refusal = try await self.quorate("restore", Workspace.cluster, exitCode: 1)
        try #require(refusal.contains("quorate restore-files --from"), "\(refusal)")
    }

    /// First the only member that the spec names, and then the quorum.
    private func loseMembers(_ owner: ExternalDeployment) async throws {
        let timeline = try await self.cluster().status.timelineID
        owner.members[0].kill()
        try await self.waitUntilBackedUp(self.clients.nextWrite().acknowledgedAt)
        owner.members[1].kill()
        let lost = try await self.wait(until: "quorum is lost") { $0.status.phase == .quorumLost }
        try #require(lost.condition("BackupReady")?.status != .true)
        let report = try await self.workspace.run(owner.etcdctlVariables + ["quorate", "diagnose", "--seconds=0"], exitCode: 1)
        try #require(report.contains("No quorum"), "\(report)")
        try await self.quorate("snapshot", Workspace.cluster, "--wait")
        try owner.startMembers()
        try #require(try await self.waitUntilReady().status.timelineID == timeline)
    }

    /// A revision from the outage restores with the cluster's own hash.
    private func resumeArchive() async throws {
        let timeline = try await self.cluster().status.timelineID
        try await self.deployment.killController()
        let write = try await self.clients.nextWrite()
        let hash = try await self.clients.connection().hashKV(HashKVRequest(revision: write.revision)).hash
        try await self.deployment.startController()
        try await self.waitForController()
        let backups = try await self.waitUntilBackedUp(write.acknowledgedAt).report
        try #require(backups.gaps == backups.revisionOnly)
        let report = try await self.restoreFile("outage.db", "--to-revision", "\(write.revision)")
        try #require(report["hashKV"]?.int == .init(hash))
        try #require(try await self.cluster().status.timelineID == timeline)
    }

    private func compactDuringOutage() async throws {
        let timeline = try await self.cluster().status.timelineID
        let before = try await self.clients.nextWrite()
        try await self.waitUntilBackedUp(before.acknowledgedAt)
        try await self.deployment.killController()
        for _ in 0..<20 { try await self.clients.nextWrite() }
        _ = try await self.clients.connection().compact(CompactionRequest(revision: self.clients.nextWrite().revision))
        try await self.deployment.startController()
        try await self.waitForController()
        try await self.waitForTimeline(after: timeline)
        try #require(try await self.cluster().condition("RollbackDetected") == nil)
        let gap = try #require(try await self.backups().gaps.last)
        // The next whole second after a timeline's end still restores that end.
        let error = try await #require(throws: TestSupportError.self) {
            try await self.rehearse("--to-time", (gap.earliest + .seconds(2)).rfc3339)
        }
        try #require("\(error)".contains("the backups have a gap"), "\(error)")
        try #require(try await self.rehearse("--to-revision", "\(before.revision)") == before.revision)
    }

    private func restoreByOwner(_ owner: ExternalDeployment) async throws {
        let before = try await self.cluster().status
        let kept = try await self.clients.nextWrite()
        try await self.waitUntilBackedUp(self.clients.nextWrite().acknowledgedAt)
        let report = try await self.restoreFile("earlier.db", "--to-revision", "\(kept.revision)")
        try await owner.restore(from: "earlier.db")
        try owner.startMembers()
        try await self.waitForTimeline(after: before.timelineID)
        try #require(try await self.cluster().status.clusterID == before.clusterID)
        try self.discardWrites(after: report)
    }

    /// Until then, the backups from before the owner's restore are held, and the latest point needs a timeline.
    private func acceptRollback() async throws {
        let cluster = try await self.wait(until: "the rollback is reported") { $0.condition("RollbackDetected") != nil }
        let earlier = try await self.backups().snapshots.filter { $0.clusterID != cluster.status.timelineID }
        try #require(earlier.allSatisfy { $0.keptBy == ["rollback"] })
        let timeline = try #require(earlier.last?.clusterID)
        let error = try await #require(throws: TestSupportError.self) { try await self.rehearse() }
        try #require("\(error)".contains("\(timeline) (before the rollback"), "\(error)")
        try #require(try await self.quorate("check", Workspace.cluster, exitCode: 1).contains("RollbackDetected is True"))
        try #require(try await self.readStore(["backups"]).contains("would be refused"))
        _ = try await self.rehearse("--timeline", timeline)
        try await self.quorate("backups", Workspace.cluster, "--accept-rollback", try #require(cluster.status.rollbackID))
        try await self.wait(until: "a snapshot records the acceptance") { $0.status.rollbackID == nil }
        _ = try await self.rehearse()
    }

    private func rebuildSite(_ owner: ExternalDeployment) async throws {
        self.supersedes = try await self.cluster().metadata.uid
        let claimed = try await self.waitUntilBackedUp(self.clients.nextWrite().acknowledgedAt).latest
        try await owner.stop()
        try Files.remove(self.workspace.site)
        let report = try await self.restoreFile("latest.db")
        let required = self.clients.ledger.withLock { $0.revision(acknowledgedBy: claimed) }
        try #require(report["revision"]?.int ?? 0 >= required)
        try await owner.restore(from: "latest.db")
        try await self.install()
        try self.discardWrites(after: report)
    }

    /// From lost-site.md. Afterwards, the copy restores the new cluster without a choice of timeline.
    private func rebuildSiteFromCopy(_ owner: ExternalDeployment) async throws {
        let directory = try await self.addCopy()
        let read = [directory, "--identity", self.workspace.identityFile]
        self.supersedes = try await self.cluster().metadata.uid
        try await owner.stop()
        try await self.removeSiteAndStore()
        let text = try await self.workspace.run(
            ["quorate", "restore-files", "-o", "json", "--snapshot-file", "copied.db", "--from"] + read)
        try await owner.restore(from: "copied.db")
        try await self.install()
        try self.discardWrites(after: try Node.read(json: Array(text.drop { $0 != "{" }.utf8)))
        let cluster = try await self.wait(until: "the rollback is reported") { $0.condition("RollbackDetected") != nil }
        try await self.quorate("backups", Workspace.cluster, "--accept-rollback", try #require(cluster.status.rollbackID))
        try await self.wait(until: "the copy has a snapshot that records the acceptance") {
            $0.status.rollbackID == nil
                && $0.status.backup.copies.first?.lastSnapshotTime == $0.status.backup.lastSnapshot?.takenAt
        }
        try await self.workspace.run(["quorate", "rehearse"] + read)
        self.backupFields = []
        self.supersedes = nil
        try await self.apply()
    }

    private func waitForTimeline(after earlier: String?) async throws {
        try await self.wait(until: "a new timeline has its snapshot") {
            $0.status.timelineID != earlier && $0.status.backup.lastSnapshot?.clusterID == $0.status.timelineID
        }
    }

    /// Returns the report of `restore-files`.
    private func restoreFile(_ name: String, _ target: String...) async throws -> Node {
        let text = try await self.readStore(
            ["restore-files", "-o", "json", "--snapshot-file", name] + target, storeFlag: "--from=")
        return try Node.read(json: Array(text.drop { $0 != "{" }.utf8))
    }

    private func discardWrites(after report: Node) throws {
        let (revision, start) = (try #require(report["revision"]?.int), try #require(report["startRevision"]?.int))
        self.clients.ledger.withLock { $0.discard(after: Int64(revision), through: Int64(start)) }
    }
}
