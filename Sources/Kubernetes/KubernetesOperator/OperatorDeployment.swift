package import Agents
package import Backups
package import ClusterState
internal import Controller
package import EtcdWire
internal import Glibc
package import KubernetesClient
package import Logging
package import Platform
package import Resources
package import Runtimes
package import StateStore
internal import Synchronization
package import Workers

/// The operator's own resources on Kubernetes: its state store, its Lease, and the runtime for member pods.
package final class OperatorDeployment: Sendable {
    package let client: KubernetesClient
    /// Where the operator's own records are.
    let namespace: String
    /// What commands show to the console; nil where it listens for this machine alone.
    package let consoleKey: OperatorAPIKey?
    private let place: OperatorSettings
    /// Nil where the operator runs in no pod.
    private let pod: OperatorPod?
    private let policy: LocationPolicy?
    /// When another operator was last seen to renew the lease, as an uptime.
    private let standbySeenAt = Mutex<Duration?>(nil)
    private let secret: OperatorSecret
    private let clock: SystemClock
    private let log: Logger

    private init(
        _ client: KubernetesClient, namespace: String, place: OperatorSettings, consoleKey: OperatorAPIKey?, pod: OperatorPod?,
        policy: LocationPolicy?, clock: SystemClock, log: Logger
    ) {
        self.pod = pod
        self.policy = policy
        self.client = client
        self.namespace = namespace
        self.place = place
        self.consoleKey = consoleKey
        self.clock = clock
        self.log = log
        self.secret = OperatorSecret(client: client, namespace: namespace)
    }

    /// Reads, or makes, what must be there before anything else. Waits for an API server that does not answer yet.
    ///
    /// - Throws: `CommandError` where a right is missing, or the namespace.
    package static func open(
        _ place: OperatorSettings, dataDirectory: String, keyFile: String, disk: RealDisk, clock: SystemClock, log: Logger
    ) async throws -> OperatorDeployment {
        let (access, isInPod) = try place.kubeconfig.access(disk: disk)
        let connection = RoleBoundConnection(HTTPKubernetesConnection(access), namespaces: place.selected)
        let client = KubernetesClient(
            connection, requestsPerSecond: place.requestsPerSecond, clock: clock)
        let namespace = place.namespace ?? (isInPod ? access.namespace : OperatorLocation.standardNamespace)
        log.info("the state is kept in Kubernetes", metadata: ["server": "\(access.server)", "namespace": "\(namespace)"])
        while true {
            do {
                if try await InstalledDefinitions(client: client).update() { log.info("the CRDs are updated to this version") }
                let key = place.isReachable ? try await OperatorAPIKey.ensure(client, namespace: namespace) : nil
                var pod: Node?
                if let name = ProcessEnvironment.variable("POD_NAME") { pod = try await client.get(.pod, namespace, name) }
                let home = OperatorDeployment(
                    client, namespace: namespace, place: place, consoleKey: key, pod: pod.map { OperatorPod($0) },
                    policy: self.policy(place, dataDirectory, keyFile), clock: clock, log: log)
                if place.keepsKeyFile {
                    try disk.makeDirectory(dataDirectory)
                    try await home.secret.placeKey(at: absolutePath(keyFile), on: disk)
                }
                return home
            } catch let error as KubernetesError where error.code == .unavailable || error.code == .tooMany {
                log.warning("waiting for Kubernetes: \(error)")
                try await clock.sleep(for: .seconds(2))
            } catch {
                throw CommandError(.failed, "namespace \(namespace) of \(access.server): \(error)")
            }
        }
    }

    /// Nil for the operator of one namespace: whoever edits that has its keys anyway.
    private static func policy(_ place: OperatorSettings, _ dataDirectory: String, _ keyFile: String) -> LocationPolicy? {
        guard place.namespace == nil else { return nil }
        let home = ProcessEnvironment.variable("HOME").map { ["\($0)/.aws", "\($0)/.kube"] } ?? []
        return LocationPolicy(
            dataDirectory: absolutePath(dataDirectory), privatePaths: [absolutePath(keyFile)] + home,
            grants: place.grants)
    }

    // MARK: Its state

    /// - Parameter local: A store of this machine's. It may be empty, and holds nothing that Kubernetes does not have.
    package func store(over local: any StoreClient, openStore: @escaping KubernetesBackedStore.OpenStore) -> KubernetesState {
        let pushed = KubernetesBackedStore(
            local, to: self.client, namespace: self.namespace, watched: self.place.namespace, selected: self.place.selected,
            policy: self.policy, openStore: openStore, mounts: self.pod?.mounts, clock: self.clock, log: self.log)
        return KubernetesState(local: local, pushed: pushed, held: LeaseGatedStore(pushed)) { self.isStandby }
    }

    /// The volumes of the operator's pod; nil outside a pod.
    package var mounts: Mounts? { self.pod?.mounts }

    /// The quota for replicas and spools. Outside a pod, no directory counts as ephemeral storage.
    package func diskQuota(on disk: RealDisk) -> DiskQuota {
        let (limits, mounts) = (self.place.quotaLimits(ephemeralLimit: self.pod?.ephemeralLimit), self.pod?.mounts)
        return DiskQuota(limits, disk: disk, clock: self.clock, isEphemeral: { mounts?.isDurable($0) == false })
    }

    /// Members in pods.
    package func pods(
        dataDirectory: String, store: any StoreClient, issuer: any AgentIssuer, authorities: any CertificateAuthorities,
        disk: RealDisk
    ) -> Pods {
        let resolver = (try? disk.contents(of: "/etc/resolv.conf")) ?? []
        let image = self.place.image ?? self.pod?.image
        var own = PodIdentity(
            namespace: self.namespace, image: image ?? "quorate:\(Version.number)", watched: self.place.namespace,
            scratch: "\(absolutePath(dataDirectory))/outgoing", resolver: String(decoding: resolver, as: UTF8.self))
        own.selected = self.place.selected
        own.isImageKnown = image != nil
        own.pullPolicy = self.pod?.pullPolicy
        own.pullSecrets = self.pod?.pullSecrets ?? []
        own.mounts = self.pod?.mounts
        return Pods(
            self.client, store: store, issuer: issuer, authorities: authorities, own: own, disk: disk, clock: self.clock,
            log: self.log)
    }

    // MARK: Leading

    /// Whether another operator leads, and this one is ready to take over.
    var isStandby: Bool { self.standbySeenAt.withLock { $0.map { self.clock.uptime() - $0 < .seconds(30) } ?? false } }

    private func standBy() async {
        // The label may be left from a term that this pod has lost.
        if !self.isStandby, (try? await self.labelPod(isLeader: false)) == nil { return }
        self.standbySeenAt.withLock { $0 = self.clock.uptime() }
    }

    private func labelPod(isLeader: Bool) async throws(KubernetesError) {
        guard let pod else { return }
        let labels: Node = .mapping([OperatorPod.leaderLabel: isLeader ? "true" : .null])
        _ = try await self.client.merge(.pod, self.namespace, pod.name, .mapping(["metadata": .mapping(["labels": labels])]))
    }

    /// Stands for election until the task is cancelled, and leads for each term that is won.
    ///
    /// - Parameters:
    ///   - election: Makes the fence that writes to the local store carry. Nobody else stands there.
    ///   - lead: Gets the term that agents are told.
    package func run(
        _ state: KubernetesState, election: @escaping @Sendable (_ isHeld: @escaping @Sendable () -> Bool) -> LeaderElection,
        _ lead: @escaping @Sendable (Leadership, _ term: Int64) async -> Void
    ) async {
        let log = self.log
        let name = ProcessEnvironment.variable("POD_NAME") ?? ProcessEnvironment.hostName
        let identity = "\(name)-\(getpid())-\(UInt32.random(in: 0...UInt32.max))"
        let lease = KubernetesLease(
            self.client, namespace: self.namespace, name: OperatorLocation.lease, identity: identity, clock: self.clock
        ) { log.info("\($0)") }
        // Without an answer nobody may stand: the next term could be one that agents have heard of already.
        guard let first = await self.highestTerm() else { return }
        let highest = Mutex(first)
        let secret = self.secret
        let after: @Sendable () async -> Int64 = {
            let found = (try? await secret.highestTerm()) ?? 0
            return highest.withLock { known in
                known = max(known, found)
                return known
            }
        }
        let standBy: @Sendable () async -> Void = { await self.standBy() }
        await lease.run(after: after, onOtherLeader: standBy) { term, isHeld in
            self.standbySeenAt.withLock { $0 = nil }
            guard await self.begin(term, state) else { return }
            state.held.open(while: isHeld)
            await withTaskGroup(of: Void.self) { group in
                group.addTask { await state.pushed.follow() }
                group.addTask { await election(isHeld).run { await lead($0, term) } }
                await group.waitForAll()
            }
            state.held.open(while: nil)
        }
    }

    /// - Returns: Nil where the task was cancelled before there was an answer.
    private func highestTerm() async -> Int64? {
        while !Task.isCancelled {
            do throws(KubernetesError) { return try await self.secret.highestTerm() } catch {
                self.log.warning("the highest term cannot be read: \(error)")
                try? await self.clock.sleep(for: .seconds(1))
            }
        }
        return nil
    }

    /// Whether a failure is normal just after an installation: the API server responds 429 or 503 while it fills a new
    /// CRD's watch cache.
    static func isStartupDelay(_ error: any Error, after elapsed: Duration) -> Bool {
        guard let error = error as? KubernetesError, elapsed < .seconds(30) else { return false }
        return [.tooMany, .unavailable].contains(error.code)
    }

    /// Reads what Kubernetes has.
    /// - Returns: False where the term was over before.
    private func begin(_ term: Int64, _ state: KubernetesState) async -> Bool {
        let start = self.clock.uptime()
        while !Task.isCancelled {
            do {
                try await self.secret.keep(term: term)
                try await state.pushed.load()
                try await self.labelPod(isLeader: true)
                return true
            } catch {
                if Task.isCancelled { break }
                if Self.isStartupDelay(error, after: self.clock.uptime() - start) {
                    self.log.info("waiting for Kubernetes: \(error)")
                } else {
                    self.log.error("the state cannot be read from Kubernetes: \(error)")
                }
                try? await self.clock.sleep(for: .seconds(2))
            }
        }
        return false
    }
}

/// The stores of an operator, the innermost first.
package struct KubernetesState: Sendable {
    package var local: any StoreClient
    var pushed: KubernetesBackedStore
    package var held: LeaseGatedStore
    package var isStandby: @Sendable () -> Bool

    /// Decides whether a cluster may read a source now.
    package var permission: @Sendable (String, SourceUse, EtcdCluster) async -> SourceRefusal? {
        { [pushed] in await pushed.refusal(toRead: $0, as: $1, for: $2) }
    }
}
