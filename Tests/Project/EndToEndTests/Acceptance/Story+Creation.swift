internal import EtcdWire
internal import Platform
internal import Resources
internal import Synchronization
internal import TestSupport
internal import Testing

extension Story {
    func create() async throws {
        // Aging needs a WAL in which no entry was overwritten.
        if self.configuration.has(.aged) { self.replicas = 1 }
        try await self.install()
        if self.configuration.has(.users) { try await self.grantClientAccess() }
        if self.configuration.has(.aged) { try await self.ageStore() }
    }

    /// Applies the manifest at an empty site, and gives the clients certificates of its CA.
    func install() async throws {
        try await self.startSite()
        try await self.connectClients()
    }

    func startSite() async throws {
        try Files.makeDirectory(self.workspace.site)
        // The operator's store is in its default path, where the operator's own user creates it.
        if self.bucket == nil, self.configuration.runtime != .pods { try Files.makeDirectory(self.storeDirectory) }
        try await self.deployment.start()
        try await self.waitForController()
        try #require(!Files.read("\(self.workspace.site)/controller.log").contains(" ERROR "), "a normal start logs no error")
        try await self.apply()
        _ = try await poll(every: Self.interval, "the controller has the cluster") { try? await self.cluster() }
    }

    func connectClients() async throws {
        try await self.waitUntilReady()
        if let external { self.clients.use(external.credentials) }
        if self.configuration.usesTLS {
            let directory = "\(self.workspace.home)/tls"
            try await self.quorate("certificates", "client", Workspace.cluster, "--output", directory)
            self.clients.use(
                ClientCredentials(
                    certificate: Files.read("\(directory)/client.crt"), key: Files.read("\(directory)/client.key"),
                    authorities: Files.read("\(directory)/ca.crt")))
        }
        await self.clients.refreshEndpoints()
    }

    /// Runs the commands of docs/guides/authentication.md. The user must survive every later step.
    private func grantClientAccess() async throws {
        let commands = [
            "user add client --no-password", "role add app",
            "role grant-permission app --prefix readwrite \(StoryClients.prefix)", "user grant-role client app",
        ]
        for command in commands { try await self.etcdctlAsRoot(command) }
    }

    func etcdctlAsRoot(_ command: String) async throws {
        // Resolving restarts a port forward, so the clients' resolver would close their connections.
        let resolve = self.deployment.makeResolver()
        defer { withExtendedLifetime(resolve) {} }
        let endpoint = try #require(try await resolve().first).replacing("http:", with: "https:")
        let flags = [
            "--endpoints=\(endpoint)", "--cacert=tls/ca.crt", "--cert=tls/client.crt", "--key=tls/client.key",
            "--user=root:\(Workspace.rootPassword)", "--dial-timeout=2m", "--command-timeout=2m",
        ]
        try await self.workspace.run(["etcdctl"] + flags + command.split(separator: " ").map(String.init))
    }

    /// Rewrites the store as if its writes had arrived over a week, with a WAL segment for each.
    private func ageStore() async throws {
        let (segments, snapshots, originals) = (isLongRun ? 1000 : 120, isLongRun ? 200 : 40, 4)
        for _ in 0..<originals {
            for _ in 0..<segments / originals { try await self.clients.write() }
            try await self.quorate("snapshot", Workspace.cluster, "--wait")
        }
        let owner = "\(Workspace.namespace)/\(Workspace.cluster)/\(try await self.cluster().metadata.uid)"
        try await self.waitUntilBackedUp(self.clients.ledger.withLock { $0.writes[$0.writes.count - 1].acknowledgedAt })
        try await self.deployment.killController()
        try await self.removeSpools()

        let logs = try await self.workspace.findDirectories(named: "wal")
        let wal = try #require(logs.first { $0.contains("\(Workspace.cluster)-1") })
        let root = #filePath.split(separator: "/", omittingEmptySubsequences: false).dropLast(5).joined(separator: "/")
        let command =
            ["python3", "-B", "\(root)/Benchmarks/Recovery/aging.py", "--wal", wal, "--owner", owner]
            + ["--originals", "\(originals)", "--snapshots", "\(snapshots)"]
            + (self.configuration.has(.encrypted) ? ["--recipient", self.workspace.recipient] : [])
        if let bucket {
            try await bucket.edit { try await self.workspace.run(command + [$0]) }
        } else {
            try await self.workspace.run(command + [self.storeDirectory])
        }

        try await self.deployment.startController()
        try await self.waitForController()
        // Until then the start of the recovery window is about to move.
        let report = try await poll(
            within: Self.timeout, every: .seconds(1), "retention removes the WAL before the oldest snapshot"
        ) {
            let report = try await self.backups()
            return report.snapshots.contains { $0.takenAt <= report.window?.earliest ?? report.time } ? report : nil
        }
        try #require(report.snapshots.count >= snapshots)
        try #require(report.time - #require(report.window).earliest > .seconds(4 * 86_400))
    }

    func removeSpools() async throws {
        for spool in try await self.workspace.findDirectories(named: ".spool") { try Files.remove(spool) }
    }
}
