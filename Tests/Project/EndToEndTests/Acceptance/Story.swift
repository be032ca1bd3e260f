internal import Platform
internal import Resources
internal import Synchronization
internal import TestSupport

/// The life of a cluster as its user drives it through the CLI, while clients write and watch. After every step,
/// ``checkClaims()`` compares what Quorate reports with what the clients and a rehearsal see.
final class Story {
    /// Guards a command or a wait against a hang.
    static let timeout = Duration.seconds(180)
    static let interval = Duration.milliseconds(300)

    let configuration: StoryConfiguration
    let workspace: Workspace
    let deployment: any Deployment
    let bucket: StoryBucket?
    let clients: StoryClients

    // The parts of the manifest that steps change.
    var replicas = 3
    var keepLast = 1000
    var maintenance = "{}"
    var archive = "{}"
    var supersedes: String?
    /// Further fields of `spec.backup`, each on a line of its own.
    var backupFields: [String] = []
    var bootstrap = "{mode: Auto}"
    /// Replaces the deployment's `spec.runtime`.
    var runtime: String?

    var external: ExternalDeployment? { self.deployment as? ExternalDeployment }

    /// A new feature adds its step here.
    private var steps: KeyValuePairs<String, () async throws -> Void> {
        [
            "scale up": { try await self.scale(to: 5) },
            "scale down": { try await self.scale(to: 3) },
            "lose a member": self.loseMember,
            "snapshot": self.snapshot,
            "find a tenant's log lines": self.findLogLines,
            "compact and defragment": self.compactAndDefragment,
            "compact and defragment on request": self.maintainOnRequest,
            "shorten the compaction retention, and revert": self.revertCompactionEdit,
            "replace a member": self.replaceMember,
            "restart the members": self.restartMembers,
            "customize the pods": self.customizePods,
            "restart the controller": self.restartController,
            "report ignored requests": self.reportIgnoredRequests,
            "unmount the store": self.unmountStore,
            "mount another store": self.swapStore,
            "drill": self.drill,
            "wait for conditions": self.waitForConditions,
            "withdraw a preview": self.withdrawPreview,
            "restore to a time": self.restoreToTime,
            "restore to the end of the archive": self.restoreToEnd,
            "edit a restore in a repository": self.editRestoreInRepository,
            "undelete": self.undelete,
            "keep a warm replica": self.keepReplica,
            "recover Kubernetes objects": self.recoverObjects,
            "find an incident among routine writes": self.inspectBusyCluster,
            "dashboard": self.dashboard,
            "decrypt Secrets in a rehearsal": self.rehearseDecryption,
            "lose quorum": self.loseQuorum,
            "delete and apply again": self.deleteAndApply,
            "lose everything but the store": self.loseEverything,
            "shorten retention": self.shortenRetention,
            "delete many keys": self.deleteManyKeys,
            "pin and remove a snapshot": self.pinSnapshot,
            "check and heartbeat": self.monitorBackups,
            "lose the site and its store": self.loseSite,
            "switch sites, and lose one": self.switchSites,
        ]
    }

    private init(_ configuration: StoryConfiguration, _ workspace: Workspace, _ deployment: any Deployment) async throws {
        self.configuration = configuration
        self.workspace = workspace
        self.deployment = deployment
        self.bucket = configuration.has(.bucket) ? try await deployment.makeBucket() : nil
        self.clients = StoryClients(resolve: deployment.makeResolver())
    }

    static func run(_ configuration: StoryConfiguration, deploy: (Workspace) throws -> any Deployment) async throws {
        let workspace = try await Workspace()
        let story = try await Story(configuration, workspace, deploy(workspace))
        var failure: String?
        do { try await story.runSteps() } catch {
            failure = "\(error)\n\((try? await story.quorate("describe", "ec", Workspace.cluster)) ?? "")"
        }
        await story.clients.close()
        do { try await story.deployment.stop() } catch { failure = failure ?? "\(error)" }
        guard let failure else { return }
        let log = Files.read("\(workspace.site)/controller.log").suffix(8000)
        throw TestSupportError("\(failure)\nThe controller's log ends with:\n\(log)")
    }

    private func runSteps() async throws {
        try await self.perform("create", self.create)
        if isLongRun, self.external == nil { try await self.perform("stay idle", self.stayIdle) }
        try await whilst([self.clients.runWriter, self.clients.runWatcher]) {
            try await self.perform("start the clients", self.checkClaims)
            for (name, step) in self.external.map(self.steps(of:)) ?? self.steps {
                try await self.perform(name) {
                    try await step()
                    try await self.checkClaims()
                }
            }
        }
    }

    private func perform(_ name: String, _ step: () async throws -> Void) async throws {
        let start = SystemClock().now()
        do { try await step() } catch { throw TestSupportError("\(self.configuration), step \"\(name)\": \(error)") }
        let times = self.clients.ledger.withLock { $0.writes.map(\.acknowledgedAt).filter { $0 > start } }
        let gap = zip([start] + times, times).map { $1 - $0 }.max() ?? .zero
        print(
            "\(self.configuration): \(name): \((SystemClock().now() - start).components.seconds) s with checks, "
                + "\(times.count) writes, longest gap \(gap.nanoseconds / 1_000_000) ms")
    }

    // MARK: Commands

    @discardableResult
    func quorate(_ arguments: String..., exitCode: Int32 = 0) async throws -> String {
        try await self.workspace.run(self.deployment.cli + arguments + ["-n", Workspace.namespace], exitCode: exitCode)
    }

    func cluster() async throws -> EtcdCluster {
        try EtcdCluster(json: Array(try await self.quorate("get", "ec", Workspace.cluster, "-o", "json").utf8))
    }

    func backups() async throws -> BackupReport {
        let text = try await self.quorate("backups", Workspace.cluster, "-o", "json")
        return try BackupReport(document: Node.read(json: Array(text.utf8)), file: "")
    }

    @discardableResult
    func wait(until what: String, _ condition: (EtcdCluster) -> Bool) async throws -> EtcdCluster {
        try await poll(within: Self.timeout, every: Self.interval * 2, what) { () async throws -> EtcdCluster? in
            // Most waits take several seconds, so the CLI is started only to confirm what the API reports.
            if let current = try await self.deployment.controllerAPI?.cluster(), !condition(current) { return nil }
            let cluster = try await self.cluster()
            return condition(cluster) ? cluster : nil
        }
    }

    @discardableResult
    func waitUntilReady() async throws -> EtcdCluster {
        try await self.wait(until: "the cluster and its backups are ready") { cluster in
            cluster.isSettled(self.replicas) && ["Ready", "BackupReady"].allSatisfy { cluster.condition($0)?.status == .true }
        }
    }

    func waitForController() async throws {
        _ = try await poll(every: Self.interval, "the controller responds") { try? await self.quorate("get", "ec") }
    }

    // MARK: The manifest

    /// Where this process finds a directory store.
    var storeDirectory: String { "\(self.workspace.backups)/\(Workspace.cluster)" }

    func apply() async throws {
        try Files.write(self.manifest, to: "\(self.workspace.home)/cluster.yaml")
        try await self.workspace.run(self.deployment.applier + ["apply", "-f", "cluster.yaml"])
    }

    private var isInPods: Bool { self.configuration.runtime == .pods }

    private func secret(_ name: String, hasKey: Bool = true) -> String {
        self.isInPods ? "\(name)Secret: {name: secrets\(hasKey ? ", key: \(name)" : "")}" : "\(name)File: ../secrets/\(name)"
    }

    var storeSpec: String {
        self.bucket.map {
            "s3: {bucket: \(StoryBucket.name), endpoint: '\($0.endpoint)', \(self.secret("credentials", hasKey: false))}"
        } ?? "directory: {path: \(self.isInPods ? "." : "..")/backups/\(Workspace.cluster)}"
    }

    var manifest: String {
        let encryption = "encryption: {recipients: [\(self.workspace.recipient)], \(self.secret("identity"))}"
        let members =
            self.external.map { "external: \($0.spec)" }
            ?? "bootstrap: \(self.bootstrap)\n  recovery: {quorumLoss: {mode: Approve, waitFor: 2s}}"
        return """
            apiVersion: quorate.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: \(Workspace.cluster), namespace: \(Workspace.namespace)}
            spec:
              replicas: \(self.replicas)
              engine: {type: \(self.configuration.has(.etcd) ? "Etcd" : "Native"), version: "3.5"}
              runtime: \(self.runtime ?? self.deployment.runtimeSpec)
              \(members)
              maintenance: \(self.maintenance)
              \(self.configuration.usesTLS ? "tls: \(self.deployment.tlsSpec)" : "")
              \(self.configuration.has(.users) ? "auth: {\(self.secret("rootPassword"))}" : "")
              backup:
                store: {\(self.storeSpec)}
                archive: \(self.archive)
                \(self.supersedes.map { "supersedes: \($0)" } ?? "")
                retention: {keepLast: \(self.keepLast)}
                disable: [schedule, verification, window]
                \(self.backupFields.joined(separator: "\n    "))
                \(self.configuration.has(.encrypted) ? encryption : "")

            """
    }
}
