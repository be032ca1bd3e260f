internal import Platform
internal import Resources
internal import Synchronization
internal import TestSupport
internal import Testing

// The steps for pins, monitoring without Prometheus, and the loss of a site.
extension Story {
    func pinSnapshot() async throws {
        try await self.quorate("snapshot", Workspace.cluster, "--pin", "--wait")
        let pinned = try #require(try await self.backups().snapshots.last)
        for _ in 0...self.keepLast { try await self.quorate("snapshot", Workspace.cluster, "--wait") }
        _ = try await poll(every: .seconds(1), "only its pin keeps the snapshot") {
            try await self.backups().snapshots.first { $0.name == pinned.name && $0.keptBy == ["pinned"] }
        }
        let plan = try await self.quorate("restore", Workspace.cluster, "--from", pinned.name, "-o", "wide", exitCode: 3)
        try #require(plan.contains(pinned.uri))
        try await self.quorate("restore", Workspace.cluster, "--cancel")
        try await self.quorate("backups", Workspace.cluster, "--remove", pinned.name, "--yes", exitCode: 3)
        try await self.quorate("backups", Workspace.cluster, "--unpin", pinned.name)
        _ = try await poll(every: .seconds(1), "retention removes the snapshot") {
            try await self.backups().snapshots.contains { $0.name == pinned.name } ? nil : true
        }
        // Until then the start of the recovery window is about to move.
        _ = try await poll(every: .seconds(1), "retention has finished") {
            try await self.backups().snapshots.allSatisfy { !$0.keptBy.isEmpty } ? true : nil
        }
    }

    /// The heartbeat and `quorate check` report a healthy cluster, and then a controller that is gone.
    func monitorBackups() async throws {
        try await self.quorate("check", Workspace.cluster)
        try await self.readStore(["check"])
        guard self.configuration.runtime == .processes else { return }
        let log = "\(self.workspace.site)/heartbeat.log"
        let server = try self.workspace.start(
            ["python3", "-u", "-m", "http.server", "--bind", "127.0.0.1", "0"], in: "\(self.workspace.path)/heartbeat",
            log: "heartbeat")
        defer { server.killAndWait() }
        let port = try await poll("the server listens") { Files.read(log).firstMatch(of: /port (\d+)/).map { String($0.1) } }
        try Files.write("http://127.0.0.1:\(port)/?token\n", to: "\(self.workspace.path)/secrets/heartbeat")
        self.backupFields = ["heartbeat: {urlFile: ../secrets/heartbeat, interval: 1s}"]
        try await self.apply()
        func count() -> Int { Files.read(log).ranges(of: "GET /?token").count }
        try await waitUntil("heartbeats arrive") { count() >= 2 }

        try await self.deployment.killController()
        try await self.quorate("check", Workspace.cluster, exitCode: 1)
        _ = try await poll(every: .seconds(1), "the store's newest point is too old") {
            await (try? self.readStore(["check", "--max-age", "8s"])) == nil ? true : nil
        }
        let before = count()
        try await self.deployment.startController()
        try await self.waitForController()
        try await waitUntil("heartbeats resume") { count() > before }
        try #require(!Files.read("\(self.workspace.site)/controller.log").contains("?token"))
        self.backupFields = []
        try await self.apply()
    }

    /// From lost-site.md: the members, the controller and the first store are lost under the writer.
    func loseSite() async throws {
        let directory = try await self.addCopy()
        let copy = try await self.waitForCopy()
        try await self.workspace.run(["quorate", "check", directory])
        try await self.snapshotWithoutFirstStore()
        let last = try await self.clients.nextWrite()
        try await self.deployment.stop()
        try await self.removeSiteAndStore()

        let text = try await self.workspace.run([
            "quorate", "rehearse", directory, "-o", "json", "--identity", self.workspace.identityFile,
        ])
        let revision = Int64(try #require(try Node.read(json: Array(text.drop { $0 != "{" }.utf8))["revision"]?.int))
        let claimed = max(try #require(copy.latest), last.acknowledgedAt - .seconds(30))
        try #require(revision >= self.clients.ledger.withLock { $0.revision(acknowledgedBy: claimed) })
        let kept = try #require(self.clients.ledger.withLock { $0.writes.last { $0.revision <= revision } })
        let lost = last.acknowledgedAt - kept.acknowledgedAt
        print("\(self.configuration): the copy lacked the last \(lost.nanoseconds / 1_000_000) ms")

        try await self.startSite()
        let waiting = try await self.wait(until: "the cluster waits for a decision") {
            $0.condition("Available")?.reason == "ExistingBackups"
        }
        try #require(waiting.condition("Available")?.message.contains("spec.bootstrap.restore.from: \(copy.store)") == true)
        self.bootstrap = "{mode: Auto, restore: {from: '\(copy.store)'}}"
        try await self.apply()
        try await self.connectClients()
        let start = try #require(try await self.cluster().status.lastRestore?.startRevision)
        self.clients.ledger.withLock { $0.discard(after: revision, through: start) }
        _ = try await self.waitForCopy()
    }

    /// A requested snapshot reaches the copy while the first store is unreachable, and the first store once that is back.
    private func snapshotWithoutFirstStore() async throws {
        // A bucket's outage takes up to a minute to count, and a missing directory counts at once.
        guard self.bucket == nil || isLongRun else { return }
        func setReachable(_ isReachable: Bool) async throws {
            if let outage = self.bucket?.outage { return outage.isActive.store(!isReachable, ordering: .relaxed) }
            let paths = [self.storeDirectory, "\(self.storeDirectory).away"]
            try await self.workspace.run(["mv", "-T"] + (isReachable ? Array(paths.reversed()) : paths))
        }
        // Requests are dated in whole seconds.
        let before = try #require(try await self.cluster().status.backup.lastSnapshot).takenAt + .seconds(1)
        try await waitUntil("the last snapshot is two seconds old") { SystemClock().now() > before + .seconds(1) }
        try await setReachable(false)
        try await self.quorate("snapshot", Workspace.cluster, "--no-wait")
        try await self.wait(until: "the copy has a new snapshot") {
            ($0.status.backup.copies.first?.lastSnapshotTime ?? before) > before
        }
        try await setReachable(true)
        try await self.wait(until: "the first store has one too") {
            ($0.status.backup.lastSnapshot?.takenAt ?? before) > before
        }
        _ = try await self.waitForCopy()
    }

    /// - Returns: Its directory, once it is up to date.
    func addCopy() async throws -> String {
        let directory = "\(self.workspace.backups)/offsite"
        if self.configuration.runtime != .pods { try Files.makeDirectory(directory) }
        let parent = self.configuration.runtime == .pods ? "." : ".."
        self.backupFields = [
            "copies: [{name: offsite, store: {directory: {path: \(parent)/backups/offsite}}}]"
        ]
        try await self.apply()
        _ = try await self.waitForCopy()
        return directory
    }

    func removeSiteAndStore() async throws {
        try Files.remove(self.workspace.site)
        try await self.removeSpools()
        if let bucket {
            try await bucket.edit { try await self.workspace.run(["find", $0, "-type", "f", "-delete"]) }
        } else {
            try Files.remove(self.storeDirectory)
        }
    }

    private func waitForCopy() async throws -> BackupCopyStatus {
        let cluster = try await self.wait(until: "the copy is up to date") {
            $0.condition("BackupCopiesReady")?.status == .true
        }
        return try #require(cluster.status.backup.copies.first)
    }
}
