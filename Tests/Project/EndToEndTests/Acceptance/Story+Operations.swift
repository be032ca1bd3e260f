internal import EtcdWire
internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

// The steps of routine operation. None may lose a write.
extension Story {
    func scale(to replicas: Int) async throws {
        self.replicas = replicas
        try await self.apply()
    }

    /// The cluster is left alone until the controller treats it as idle. The next step shows that it notices writes again.
    func stayIdle() async throws {
        try await self.waitUntilReady()
        try await Task.sleep(for: .seconds(80))
        try await self.waitUntilBackedUp(SystemClock().now())
        try #require(try await self.cluster().isSettled(self.replicas))
    }

    func loseMember() async throws {
        let status = try await self.waitUntilReady().status
        let leader = try #require(status.members.first { $0.name == status.leader })
        try await self.deployment.destroy([leader])
        let after = try await self.wait(until: "\(leader.name) is replaced") { cluster in
            cluster.isSettled(self.replicas) && cluster.memberNames[leader.id] == nil
        }
        try #require(after.status.clusterID == status.clusterID)
    }

    func snapshot() async throws {
        let write = try await self.clients.nextWrite()
        let output = try await self.quorate("snapshot", Workspace.cluster, "--wait")
        let newest = try #require(try await self.backups().snapshots.last)
        try #require(output.contains(newest.uri) && newest.revision >= write.revision)
    }

    func compactAndDefragment() async throws {
        let key = Array("\(StoryClients.prefix)large".utf8)
        let connection = self.clients.connection()
        for _ in 0..<8 { _ = try await connection.put(PutRequest(key: key, value: Array(repeating: 7, count: 256 << 10))) }
        let revision = try await connection.deleteRange(DeleteRangeRequest(key: key)).header.revision
        let before = try await self.wait(until: "the databases have grown") {
            $0.status.members.allSatisfy { $0.dbSize > 2 << 20 }
        }

        self.maintenance = "{compaction: {mode: Periodic, retention: 1s}}"
        try await self.apply()
        try await self.wait(until: "the history is compacted") { cluster in
            cluster.status.maintenance.lastCompactedRevision >= revision
                && cluster.status.members.allSatisfy { $0.dbSize - $0.dbSizeInUse > 1 << 20 }
        }
        self.maintenance = "{defragmentation: {minFragmentation: 10%, minReclaim: 768Ki}}"
        try await self.apply()
        try await self.wait(until: "every member is defragmented") { cluster in
            cluster.status.members.allSatisfy { $0.dbSize - $0.dbSizeInUse < 768 << 10 }
                && cluster.status.maintenance.lastDefragmentation.count == self.replicas
        }
        self.maintenance = "{}"
        try await self.apply()
        try await self.wait(until: "maintenance is off") { $0.spec.maintenance == before.spec.maintenance }
        let error = try await #require(throws: EtcdError.self) { try await self.clients.list(at: revision - 1) }
        try #require(error.code == .outOfRange)
    }

    func maintainOnRequest() async throws {
        let key = Array("\(StoryClients.prefix)large".utf8)
        let connection = self.clients.connection()
        for _ in 0..<8 { _ = try await connection.put(PutRequest(key: key, value: Array(repeating: 7, count: 256 << 10))) }
        let revision = try await connection.deleteRange(DeleteRangeRequest(key: key)).header.revision
        let before = try await self.waitUntilReady().status.maintenance.lastDefragmentation
        // The story's watcher must not fall behind the compaction.
        for _ in 0..<21 { _ = try await self.clients.nextWrite() }
        try await self.quorate("compact", Workspace.cluster, "--keep", "20", "--approve")
        let error = try await #require(throws: EtcdError.self) { try await self.clients.list(at: revision - 1) }
        try #require(error.code == .outOfRange)
        try await self.quorate("defragment", Workspace.cluster, "--approve")
        let status = try await self.cluster().status
        try #require(status.members.allSatisfy { status.maintenance.lastDefragmentation[$0.name] != before[$0.name] })
    }

    func replaceMember() async throws {
        let status = try await self.waitUntilReady().status
        let leader = try #require(status.members.first { $0.name == status.leader })
        try await self.quorate("replace", Workspace.cluster, "--member", leader.name, "--approve")
        let after = try await self.waitUntilReady()
        try #require(Set(status.members.map(\.id)).subtracting(after.status.members.map(\.id)) == [leader.id])
    }

    /// A rolling restart, with another image where the deployment has one.
    func restartMembers() async throws {
        let before = try await self.waitUntilReady()
        if self.deployment.switchImage() {
            try await self.apply()
        } else {
            try await self.quorate("restart", Workspace.cluster, "--yes")
        }
        let term = before.status.members.map(\.raftTerm).max() ?? 0
        let after = try await self.wait(until: "all members have restarted") { cluster in
            cluster.isSettled(self.replicas) && cluster.status.members.allSatisfy { $0.raftTerm > term }
                && cluster.condition("AllMembersUpdated")?.status == .true && cluster.condition("Restarting")?.status != .true
        }
        try #require(after.memberNames == before.memberNames)
    }

    func restartController() async throws {
        let before = try await self.waitUntilReady()
        try await self.deployment.killController()
        let first = try await self.clients.nextWrite()
        for _ in 0..<10 { try await self.clients.nextWrite() }
        let write = try await self.clients.nextWrite()
        // An interruption of up to ten seconds does not count as an outage.
        while try await self.clients.nextWrite().acknowledgedAt - first.acknowledgedAt <= .seconds(10) {}
        try await self.deployment.startController()
        try await self.waitForController()
        let report = try await self.waitUntilBackedUp(self.clients.nextWrite().acknowledgedAt).report
        try #require(try await self.rehearse("--to-revision", "\(write.revision)") == write.revision)
        try #require(report.gaps == report.revisionOnly)
        // Writes during the outage have no timestamps, so they can be restored only by revision.
        try #require(report.revisionOnly.contains { $0.earliest <= write.acknowledgedAt && write.acknowledgedAt <= $0.latest })
        let refusal = try await self.quorate(
            "restore", Workspace.cluster, "--to-time", write.acknowledgedAt.rfc3339, exitCode: 1)
        try #require(refusal.contains("no reliable timestamps"), "\(refusal)")
        try #require(try await self.waitUntilReady().pids == before.pids)
    }

    func drill() async throws {
        // A busy machine meets these objectives too.
        let manifest = """
            apiVersion: quorate.dev/v1alpha1
            kind: EtcdDrill
            metadata: {name: weekly}
            spec:
              clusterRef: \(Workspace.cluster)
              steps: [leader-loss]
              load: {writes: 10, reads: 10, clients: 2}
              objectives: {unavailable: 2m, recovery: 2m}
            """
        try Files.write(manifest, to: "\(self.workspace.home)/drill.yaml")
        let (before, snapshots) = (try await self.waitUntilReady(), try await self.backups().snapshots.map(\.uri))
        let output = try await self.quorate("drill", "-f", "drill.yaml", "--runtime", "cluster")
        #expect(output.contains(", on a copy from the snapshot of ") && !output.contains("may be left"), "\(output)")
        try #require(try await self.quorate("get", "ec", "-o", "name").split(separator: "\n").count == 1)
        try #require(try await self.waitUntilReady().pids == before.pids)
        try #require(try await self.backups().snapshots.map(\.uri) == snapshots)
    }

    /// They are kept by that cluster's policy, whatever this one's is.
    private func removeBackupsOfLostCluster() async throws {
        guard let uid = try await self.cluster().status.lastRestore?.predecessorUID else { return }
        try #require(try await self.backups().snapshots.first?.keptBy.contains("ancestor") == true)
        self.supersedes = uid
        try await self.apply()
        try await poll(every: .seconds(1), "they count as a predecessor's") {
            try await self.backups().snapshots.first?.keptBy == ["predecessor"] ? () : nil
        }
        try await self.quorate("backups", Workspace.cluster, "--remove-predecessors", "--approve")
        try await poll(every: .seconds(1), "they are removed") {
            try await self.backups().snapshots.contains { $0.keptBy == ["predecessor"] } ? nil : ()
        }
        self.supersedes = nil
    }

    func shortenRetention() async throws {
        try await self.readStore(["verify"])
        try await self.removeBackupsOfLostCluster()
        let before = try await self.backups().snapshots.filter { $0.keptBy.contains("keepLast") }.map(\.uri)
        self.keepLast = 1
        try await self.apply()
        try await self.snapshot()
        _ = try await self.wait(until: "the removal is announced") { $0.condition("BackupRemovalPending")?.status == .true }
        let plan = try await self.quorate("plan", Workspace.cluster)
        try #require(!before.isEmpty && before.allSatisfy { plan.contains($0) }, "\(plan)")
        try await self.quorate("backups", Workspace.cluster, "--apply-retention", exitCode: 3)
        try #require(Set(try await self.backups().snapshots.map(\.uri)).isSuperset(of: before))
        try await self.quorate("backups", Workspace.cluster, "--apply-retention", "--approve")
        try await poll(every: .seconds(1), "one snapshot is left") { try await self.backups().snapshots.count == 1 ? () : nil }
    }
}
