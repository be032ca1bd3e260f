package import Backups
internal import ClusterState
package import Codecs
internal import Platform
package import Resources

/// What `quorate protect` needs besides its host: the backup store, the service's controller and the user.
package protocol ProtectionEnvironment: Sendable {
    var files: any BackupFiles { get }
    /// Blocks.
    func readStore(for cluster: EtcdCluster, identities: [AgeIdentity], key: PolicyKey?) throws -> ProtectionStore
    /// Throws if the controller does not respond.
    func clusters() async throws -> [EtcdCluster]
    /// The error says why the controller has no such cluster.
    func cluster(named name: String) async throws -> EtcdCluster
    func delete(_ cluster: EtcdCluster) async throws
    /// Restores the latest point from the store alone, into a scratch directory, and says what was checked. Blocks.
    func testRestore(of cluster: EtcdCluster, _ plan: ProtectionPlan) throws -> [String]
    /// Throws if the command was interrupted.
    func pause(for duration: Duration) async throws
    func show(_ plan: ProtectionPlan, steps: [String])
    func showWaiting(_ state: String)
}

/// Runs `quorate protect`. It ends either with running, tested backups, or with the host as it was found.
package struct Protection: Sendable {
    /// The result of a run that succeeded.
    package struct Outcome: Sendable {
        package let plan: ProtectionPlan
        /// With the controller's status.
        package let cluster: EtcdCluster
        /// What the test has shown.
        package let checks: [String]
    }

    /// For how many seconds nothing may progress. A takeover needs most of a minute.
    private static let timeout = 120
    /// For how many seconds after a restart the controller's status may still be that from before.
    private static let settlingTime = 5

    private let request: ProtectionRequest
    private let host: ProtectionHost
    private let system: any HostSystem
    private let environment: any ProtectionEnvironment
    private let newIdentity: IdentityFile
    private let lock: ProtectionLock

    private var name: String { self.request.cluster.metadata.name }

    package init(
        _ request: ProtectionRequest, host: ProtectionHost, system: any HostSystem, environment: any ProtectionEnvironment
    ) throws {
        let (identity, text) = try AgeIdentity.generate()
        self.request = request
        self.host = host
        self.system = system
        self.environment = environment
        self.newIdentity = IdentityFile([identity], contents: Array(text.utf8))
        self.lock = ProtectionLock(
            of: request.cluster.metadata.name, in: environment.files, host: host.name, token: identity.recipient.id)
    }

    /// Shows the plan, and changes nothing.
    package func preview() async throws {
        let (plan, service) = try await self.prepare(running: try? await self.environment.clusters())
        self.environment.show(plan, steps: service.steps)
    }

    package func run() async throws -> Outcome {
        let running = try? await self.environment.clusters()
        // A refusal comes before the first write to the store, unless the lock's holder may be about to remove its cause.
        let first = try await self.prepare(running: running, isProvisional: true).service
        try await blocking { try first.createDirectories() }
        // Taking the lock also shows that new credentials can write.
        let isLocked = first.changes.isEmpty ? false : try await self.acquireLock()
        func release() async { if isLocked { try? await blocking { self.lock.release() } } }
        var begun: ProtectionService?
        do {
            let (plan, service) = try await self.prepare(running: running)
            self.environment.show(plan, steps: service.steps)
            // Once the store has host files and a policy, other hosts need not wait for this one.
            let keepsLock = isLocked ? try await !self.readStore(plan).hasHostFiles || plan.createsPolicy : false
            if !keepsLock { await release() }
            begun = service
            try await blocking { try service.install() }
            if service.needsRestart, service.keepsState { try await self.environment.pause(for: .seconds(Self.settlingTime)) }
            let cluster = try await self.waitForBackups(plan, renewsLock: keepsLock)
            if keepsLock { await release() }
            let checks =
                plan.canDecrypt
                ? try await blocking { try self.environment.testRestore(of: cluster, plan) }
                : ["The backups were not restored, because this host has no identity. To try, add --identity FILE."]
            try Task.checkCancellation()
            try await blocking { try service.enable() }
            // The writer may have changed during the test.
            let latest = (try? await self.environment.cluster(named: self.name)) ?? cluster
            return Outcome(plan: plan, cluster: latest, checks: checks)
        } catch {
            var failure =
                error as? CommandError ?? CommandError(.failed, error is CancellationError ? "interrupted" : "\(error)")
            if let service = begun {
                let isNew = self.host.spec == nil && running?.contains { $0.metadata.name == self.name } != true
                // A new task, because this one may be cancelled.
                let lines = await Task { await self.rollBack(service, deletesCluster: isNew) }.value
                failure.message += lines.map { "\n\($0)" }.joined()
            }
            await release()
            throw failure
        }
    }

    // MARK: Planning

    /// - Parameter running: The controller's clusters; nil if it does not respond.
    private func prepare(
        running: [EtcdCluster]?, isProvisional: Bool = false
    ) async throws -> (plan: ProtectionPlan, service: ProtectionService) {
        try await blocking {
            let unit = try ProtectionService.unit(on: self.system)
            try ProtectionService.checkMetrics(at: self.request.metricsAddress, unit: unit)
            var plan = try self.plan(running: running, isProvisional: isProvisional)
            let clusters = [plan.cluster, plan.effective] + self.host.otherClusters + (running ?? []).map(\.effective)
            var confinement: ServiceConfinement?
            if let managed = clusters.first(where: { $0.spec.external == nil }) {
                plan.warnings.append("The service is not confined, because it also runs the cluster \(managed.metadata.name).")
            } else {
                confinement = ServiceConfinement(for: clusters, unit: unit, on: self.system.disk)
                plan.warnings += confinement?.warnings ?? []
            }
            return (plan, try ProtectionService(plan, confinement: confinement, responds: running != nil, on: self.system))
        }
    }

    private func plan(running: [EtcdCluster]?, isProvisional: Bool) throws -> ProtectionPlan {
        let draft = try ProtectionPlan.draft(self.request, self.host)
        let (specPath, keyPath) = (ProtectionPlan.path("yaml", of: draft), ProtectionPlan.identityPath(of: draft))
        if self.host.spec == nil, try self.system.exists(specPath) {
            throw CommandError(
                .unsafe,
                "\(specPath) exists, and is not a valid spec of this cluster: quorate validate \(shellQuoted(specPath))")
        }
        let identity = try self.system.read(keyPath).map {
            IdentityFile(try AgeIdentity.all(in: $0, from: keyPath), contents: $0)
        }
        let key = PolicyKey.read(
            among: self.host.spec?.cluster.spec.external?.hostFiles ?? self.host.hostFiles, on: self.system.disk)
        let store = try self.environment.readStore(
            for: draft, identities: self.request.identities.flatMap(\.identities) + (identity?.identities ?? []), key: key)
        var local = ProtectionPlan.LocalFiles(
            identity: identity,
            controlPlane: HostFiles.readWithNamedFiles(self.host.hostFiles, host: "", on: self.system.disk).files,
            missing: [], hasPolicyKey: key != nil)
        local.isClusterKnown = running?.contains { $0.metadata.name == self.name } ?? false
        if case .inherited(let spec) = store.policy {
            let buckets = (spec.backup?.copies ?? []).compactMap(\.store.s3)
            let named =
                (spec.external?.hostFiles ?? []) + buckets.flatMap { [$0.credentialsFile, $0.caFile].compactMap(\.self) }
            let present = try self.system.existing(named)
            local.missing = named.filter { $0.hasPrefix("/") && !present.contains($0) }
        }
        var plan = try ProtectionPlan(
            self.request, self.host, local, store, newIdentity: self.newIdentity, isProvisional: isProvisional)
        let listed = plan.effective.spec.external?.hostFiles ?? []
        let (files, problems) = HostFiles.readWithNamedFiles(listed, host: "", on: self.system.disk)
        let protected = ([plan.cluster] + self.host.otherClusters).flatMap { $0.spec.external?.endpoints ?? [] }
        // Each of several further clusters must be able to go first.
        let own = plan.cluster.spec.external?.endpoints ?? []
        if !files.isOtherServer(own), let problem = files.unprotectedServer(besides: protected) {
            throw CommandError(.unsafe, "\(problem)\nThen run this command again.")
        }
        plan.warnings += problems.map { "\($0)." }
        plan.warnings += [self.host.encryption?.missingKeys(in: files), self.host.encryption?.kmsAdvice].compactMap(\.self)
        return plan
    }

    private func readStore(_ plan: ProtectionPlan) async throws -> ProtectionStore {
        try await blocking { try self.environment.readStore(for: plan.cluster, identities: [], key: nil) }
    }

    // MARK: Waiting

    /// - Returns: False if only the service can write to the store, as on a file server that maps root to nobody.
    private func acquireLock() async throws -> Bool {
        var (last, unchanged) = (ProtectionLock.Holder?.none, 0)
        while unchanged < 2 * Self.timeout {
            let expired = unchanged >= Self.timeout ? last : nil
            var holder: ProtectionLock.Holder?
            do {
                holder = try await blocking { try self.lock.acquire(renewal: 0, replacing: expired) }
                if holder == nil, self.environment.files.limitation != nil {
                    // Without conditional writes, the last write wins.
                    try await self.environment.pause(for: .seconds(3))
                    holder = try await blocking { try self.lock.acquire(renewal: 1) }
                }
            } catch let error as BackupError {
                if error.code == .disk { return false }
                throw CommandError(.failed, "the store cannot be written: \(error.message)")
            }
            guard let holder else { return true }
            if holder.host != last?.host { self.environment.showWaiting("quorate protect is running on \(holder.host)") }
            unchanged = holder == last ? unchanged + 1 : 0
            last = holder
            try await self.environment.pause(for: .seconds(1))
        }
        throw CommandError(.failed, "\(self.environment.files.uri) stays locked. Stop quorate protect on the other hosts first")
    }

    /// Waits until this host's backups are ready, or it stands by for a writer of the same cluster.
    private func waitForBackups(_ plan: ProtectionPlan, renewsLock: Bool) async throws -> EtcdCluster {
        var (shown, elapsed, deadline) = ("", 0, Self.timeout)
        while true {
            let store = try? await self.readStore(plan)
            // A restored copy loses its claim if the original turns out to be running.
            if let store { try plan.checkOwner(store.record) }
            var state = "the controller is starting"
            do {
                let cluster = try await self.environment.cluster(named: self.name)
                guard let obstacle = plan.obstacle(cluster, store) else { return cluster }
                state = obstacle
                if cluster.status.conditions.contains(where: { $0.reason == Problem.leaseUnavailable.reason }) { deadline = 0 }
                if cluster.status.jobs.contains(where: { $0.type == .snapshot }) { deadline = elapsed + Self.timeout }
            } catch {
                if elapsed >= deadline { state = "\(error)" }
            }
            if state != shown { self.environment.showWaiting(state) }
            shown = state
            guard elapsed < deadline else {
                throw CommandError(.failed, "the backups are not ready: \(state)\nFor details: sudo journalctl -u quorate")
            }
            try await self.environment.pause(for: .seconds(1))
            elapsed += 1
            if renewsLock, elapsed.isMultiple(of: 10) {
                _ = try? await blocking { [elapsed] in try self.lock.acquire(renewal: elapsed) }
            }
        }
    }

    // MARK: Rolling back

    /// - Returns: What the user must know about the state of the host.
    private func rollBack(_ service: ProtectionService, deletesCluster: Bool) async -> [String] {
        var errors: [String] = []
        // Removing its spec file does not remove a cluster from the controller.
        if deletesCluster, service.keepsState, let cluster = try? await self.environment.cluster(named: self.name) {
            try? await self.environment.delete(cluster)
            var waited = 0
            while waited < 30, (try? await self.environment.cluster(named: self.name)) != nil {
                try? await self.environment.pause(for: .seconds(1))
                waited += 1
            }
            if waited == 30 { errors.append("the controller still has the cluster: sudo quorate delete ec \(self.name)") }
        }
        errors += (try? await blocking { service.rollBack() }) ?? []
        let restored =
            service.wasRunning
            ? "The changes were rolled back, and quorate.service runs as before."
            : "The changes were rolled back. quorate.service is stopped, and this host takes no backups."
        let keys = service.changes.filter { $0.isIrreplaceable && (try? self.system.exists($0.path)) == true }
        return (errors.isEmpty ? [restored] : errors.map { "The rollback is incomplete: \($0)" })
            + keys.map { "\($0.path) was kept, because backups may be encrypted for it. The next run uses it." }
    }
}
