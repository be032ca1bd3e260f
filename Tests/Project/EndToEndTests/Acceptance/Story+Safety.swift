internal import EtcdWire
internal import Platform
internal import Resources
internal import Synchronization
internal import TestSupport
internal import Testing

// Situations in which the controller could harm a cluster or its host.
extension Story {
    /// Adopts a second cluster, whose one member then needs the new one for a quorum, and deletes the `EtcdCluster`.
    func abortAdoption() async throws {
        let old = try await EtcdProcess.startCluster(self.workspace.etcd, size: 1)[0]
        defer { old.kill() }
        try await self.quorate(
            "adopt", "legacy", "--endpoints", old.clientURL, "--keep-last-member", "--approve")
        try await waitUntil("the adoption waits for the clients") {
            let json = try await self.quorate("get", "ec", "legacy", "-o", "json")
            return try EtcdCluster(json: Array(json.utf8)).condition("Adopting")?.reason == "WaitingForClients"
        }
        try #require(try await old.etcdctl("member", "list").split(separator: "\n").count == 2)
        try await self.quorate("delete", "ec", "legacy", "--yes")
        try await waitUntil("the cluster is deleted") { try await !self.quorate("get", "ec").contains("legacy") }
        try #require(try await old.etcdctl("member", "list").split(separator: "\n").count == 1)
        _ = try await old.etcdctl("put", "after", "the abort")
    }

    /// Without metrics the quota is unknown, so a NOSPACE alarm is cleared only once the spec has it.
    func giveQuota(_ owner: ExternalDeployment) async throws {
        // A new controller has no earlier metrics.
        owner.killController()
        try owner.restartWithoutMetrics()
        try owner.startController()
        try await self.waitForController()
        owner.extraFields = ["clearNoSpace: true"]
        try await self.apply()
        try await self.clients.nextWrite()
        let member = try await self.clients.connection().status().header.memberID
        _ = try await self.clients.connection().alarm(AlarmRequest(action: .activate, memberID: member, alarm: .noSpace))
        try await self.wait(until: "the quota is reported as unknown") { cluster in
            cluster.status.blocked.contains { $0.unblockedWhen.contains("spec.external.quota") }
        }
        try #require(try await self.clients.connection().alarm(AlarmRequest()).alarms.count == 1)
        owner.extraFields.append("quota: 2Gi")
        try await self.apply()
        try await self.clients.nextWrite()
    }

    /// Writes more than the spool's limit while the bucket is unreachable. Afterwards all of it can be restored.
    func fillSpool() async throws {
        guard let outage = self.bucket?.outage else { return }
        let limitMiB = 64
        self.archive = "{spoolLimit: \(limitMiB)Mi}"
        try await self.apply()
        let before = try await self.waitUntilReady().status
        outage.isActive.store(true, ordering: .relaxed)
        let request = PutRequest(key: Array("filler".utf8), value: Array(repeating: 7, count: 1 << 20))
        for _ in 0..<limitMiB + 16 { _ = try await self.clients.connection().put(request) }
        let last = try await self.clients.nextWrite()
        try await self.wait(until: "the spool is full") { $0.condition("BackupReady")?.reason == "SpoolFull" }
        let spools = try await self.workspace.findDirectories(named: ".spool")
        let usage = try await self.workspace.run(["du", "-smc"] + spools).split(separator: "\n").last?.prefix { $0.isNumber }
        try #require((limitMiB...limitMiB + 6).contains(try #require(usage.flatMap { Int($0) })), "\(usage ?? "") MiB")

        outage.isActive.store(false, ordering: .relaxed)
        try await self.wait(until: "a snapshot follows the pause") {
            $0.status.backup.lastSnapshot?.uri != before.backup.lastSnapshot?.uri
        }
        try await self.waitUntilBackedUp(self.clients.nextWrite().acknowledgedAt)
        try #require(try await self.rehearse("--to-revision", "\(last.revision)") == last.revision)
    }
}
