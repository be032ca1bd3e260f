internal import EtcdWire
internal import Glibc
internal import Platform
internal import Resources
internal import Synchronization
internal import TestSupport
internal import Testing

extension Story {
    /// From standby.md. The second site has its own controller, CA and store, and shares only the two stores with the first.
    func switchSites() async throws {
        guard self.configuration.runtime == .processes else { return }
        let directory = "\(self.workspace.path)/second"
        let socket = "unix:\(directory)/api.sock"
        let controller = try self.workspace.start(
            ["quorate", "run", "--data-dir", "state", "--listen", socket], in: directory, log: "second")
        func destroySecond() {
            controller.killAndWait()
            for pid in Processes.below(directory) { kill(pid, SIGKILL) }
        }
        var isDestroyed = false
        defer { if !isDestroyed { destroySecond() } }
        let first = StorySite(workspace: self.workspace, cli: self.deployment.cli, api: .local(self.workspace.socket))
        let second = StorySite(workspace: self.workspace, cli: ["QUORATE_SERVER=\(socket)", "quorate"], api: .local(socket))
        _ = try await poll(every: Self.interval, "the second controller responds") { try? await second.run("get", "ec") }

        // Both sites get the same manifest, with the stores exchanged. The second has one member and no copies.
        let (ownStore, secondStore) = (self.storeSpec, "directory: {path: ../backups/second}")
        try Files.makeDirectory("\(self.workspace.backups)/second")
        let firstSpec = self.manifest + "  standby: {store: {\(secondStore)}}\n"
        var secondSpec = self.manifest.replacing(ownStore, with: secondStore)
            .replacing("replicas: \(self.replicas)", with: "replicas: 1")
        for field in self.backupFields { secondSpec = secondSpec.replacing(field, with: "") }
        secondSpec += "  standby: {store: {\(ownStore)}}\n"
        try await first.apply(firstSpec)
        try await second.apply(secondSpec)
        try #require(try await second.wait(for: "StandbyReady").status.members.isEmpty)
        try #require(try await second.run("restore", Workspace.cluster, "--approve", exitCode: 1).contains("--fenced"))

        try await self.switchOver(from: first, firstSpec, to: second)
        try await self.switchOver(from: second, secondSpec, to: first)
        try await self.switchOver(from: first, firstSpec, to: second)

        let write = try await self.clients.nextWrite()
        _ = try await poll(every: Self.interval, "the standby reports a point after the write") {
            try await first.api.cluster().status.standby?.sourceTime.flatMap {
                $0 > write.acknowledgedAt + .seconds(1) ? $0 : nil
            }
        }
        destroySecond()
        isDestroyed = true
        try await first.run("restore", Workspace.cluster, exitCode: 1)
        let report = try await self.promote(first, flags: ["--fenced"])
        try #require(report.revision >= write.revision && report.startRevision > report.revision)
        self.clients.ledger.withLock { $0.discard(after: report.revision, through: report.startRevision) }
    }

    private func switchOver(from source: StorySite, _ spec: String, to standby: StorySite) async throws {
        try await source.apply(spec + "  hibernated: true\n")
        try #require(try await source.wait(for: "Hibernated").status.members.allSatisfy { $0.pid == nil })
        let report = try await self.promote(standby, flags: [])
        try #require(report.startRevision == report.revision, "\(report.summary)")
        try await self.checkData(through: self.clients.nextWrite())

        // The old site does not wake: it becomes the standby.
        try await standby.wait(for: "BackupReady")
        try await source.apply(spec + "  hibernated: false\n")
        let status = try await source.wait(for: "Ready").status
        try #require(status.phase == .standby && status.members.allSatisfy { $0.pid == nil })
    }

    /// Plans and approves the promotion, and moves the clients.
    private func promote(_ site: StorySite, flags: [String]) async throws -> RestoreResult {
        let plan = try await site.run(["restore", Workspace.cluster] + flags, exitCode: 3)
        let id = try #require(plan.split(whereSeparator: \.isWhitespace).drop { $0 != "--plan" }.dropFirst().first)
        try await site.run("restore", Workspace.cluster, "--approve", "--plan", String(id))
        if self.configuration.usesTLS {
            let directory = "\(self.workspace.home)/tls"
            try await site.run("certificates", "client", Workspace.cluster, "--output", directory)
            self.clients.use(
                ClientCredentials(
                    certificate: Files.read("\(directory)/client.crt"), key: Files.read("\(directory)/client.key"),
                    authorities: Files.read("\(directory)/ca.crt")))
        }
        await self.clients.move(to: site.endpoints)
        let text = try await site.run("get", "er", EtcdRestore.name(ofPlan: String(id)), "-o", "json")
        return try #require(try EtcdRestore(json: Array(text.utf8)).status.report)
    }
}

/// One site's controller, through the CLI.
private struct StorySite: Sendable {
    let workspace: Workspace
    let cli: [String]
    let api: ControllerAPI

    @discardableResult
    func run(_ arguments: String..., exitCode: Int32 = 0) async throws -> String {
        try await self.run(arguments, exitCode: exitCode)
    }

    func run(_ arguments: [String], exitCode: Int32) async throws -> String {
        try await self.workspace.run(self.cli + arguments + ["-n", Workspace.namespace], exitCode: exitCode)
    }

    func apply(_ manifest: String) async throws {
        try Files.write(manifest, to: "\(self.workspace.home)/site.yaml")
        try await self.workspace.run(self.cli + ["apply", "-f", "site.yaml"])
    }

    func cluster() async throws -> EtcdCluster {
        try EtcdCluster(json: Array(try await self.run("get", "ec", Workspace.cluster, "-o", "json").utf8))
    }

    func endpoints() async throws -> [String] { try await self.cluster().status.members.map(\.endpoint) }

    /// As `kubectl wait --for=condition=TYPE` does.
    @discardableResult
    func wait(for type: String) async throws -> EtcdCluster {
        func isMet(_ cluster: EtcdCluster) -> Bool {
            let condition = cluster.condition(type)
            return condition?.status == .true && condition?.observedGeneration == cluster.metadata.generation
        }
        let what = "\(self.cli[0]) has the condition \(type)"
        return try await poll(within: Story.timeout, every: Story.interval, what) { () async throws -> EtcdCluster? in
            guard isMet(try await self.api.cluster()) else { return nil }
            let cluster = try await self.cluster()
            return isMet(cluster) ? cluster : nil
        }
    }
}
