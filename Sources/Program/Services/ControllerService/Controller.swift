internal import APIServer
internal import Agents
internal import Backups
internal import Client
internal import Controller
package import EtcdWire
internal import Glibc
internal import KubernetesClient
internal import KubernetesOperator
package import Logging
internal import Network
internal import Platform
internal import Recovery
internal import Resources
internal import Runtimes
internal import S3
internal import ServiceLifecycle
internal import StateStore
internal import Synchronization
internal import UnixSignals
internal import WALArchive

/// Puts the controller together and runs it until it is told to stop.
package enum Controller {
    /// Shows the clusters in the state store until its task is cancelled.
    package typealias StatusDisplay = @Sendable (any StoreClient) async -> Void

    package static func run(
        _ options: RunOptions, log: Logger, display: StatusDisplay?, makeDrills: (DrillEnvironment) -> any DrillService
    ) async throws {
        Heap.configure()
        let (clock, disk) = (SystemClock(), RealDisk())
        let connector = GRPCConnector()
        let deployment = try await self.kubernetes(options, disk, clock, log)
        let listeners = try self.listeners(options, deployment?.consoleKey, disk, log)
        let memory = try await self.memory(options, deployment, connector, clock, log)
        let registry = MetricsRegistry()
        let metrics = ControllerMetrics(registry)
        let machines = HostAuthority(store: memory.client, keyFile: options.keyFile, disk: disk, clock: clock)
        let directory = absolutePath(options.dataDirectory)
        let hosts = Hosts(
            store: memory.client, issuer: machines, scratch: "\(directory)/outgoing", disk: disk, clock: clock, log: log)
        let authorities = ClusterAuthorities(
            store: memory.client, keyFile: options.keyFile, disk: disk, clock: clock, readSecret: deployment?.readSecret,
            keysSecret: deployment.map { KeysSecret(client: $0.client) })
        let pods = deployment?.pods(
            dataDirectory: options.dataDirectory, store: memory.client, issuer: machines, authorities: authorities, disk: disk)
        let members = HostsDisk(own: disk, remote: [hosts] + (pods.map { [$0] } ?? []))
        let stores = BackupStoreCache.shared
        // Reads the members' data on all machines, and what is in backup stores.
        let paced = PacedDisk(members, budget: IOBudget(), job: IOJob(.prompt))
        let everywhere = stores.disk(over: paced, scratch: "\(directory)/fetched")
        let archives = LogArchives(disk: everywhere, clock: clock, buckets: stores) { log.notice("\($0)") }
        let runtime = ChosenRuntime(processes: self.processes(disk, clock), hosts: hosts, pods: pods)
        let (supervisors, observer) = self.supervisorsAndObserver(
            connector, runtime, everywhere, archives, authorities, options, quota: deployment?.diskQuota(on: disk),
            mounts: deployment?.mounts, state: memory.kubernetes)
        let controller = ClusterController(
            client: memory.client, supervisors: supervisors.table, clock: clock, baseDirectory: options.baseDirectory,
            zones: { Zones(disk: disk).rules($0) }, metrics: metrics, log: log)
        let files = SpecFiles(
            options.specs.map { absolutePath($0) }, isRecursive: options.isRecursive,
            machine: memory.isAlone ? "" : "\(ProcessEnvironment.hostName):\(directory)", disk: disk, clock: clock, log: log)
        let drills = makeDrills(
            DrillEnvironment(
                server: listeners.inner, baseDirectory: options.baseDirectory, runtime: runtime, authorities: authorities,
                metrics: metrics.drills))
        let others = [options.joinListen, options.metricsListen].compactMap(\.self).count
        let news = ServiceNotifier(.own, servers: listeners.all.count + others) { log.warning("\($0)") }
        var services: [any Service] = listeners.all.map { listener in
            let plans = ClusterPlans(
                objects: ObjectReader(memory.client), observer: observer, clock: clock, baseDirectory: options.baseDirectory,
                zones: { Zones(disk: disk).rules($0) })
            return APIService(
                store: StalenessReportingStore(memory.client), clock: clock, metrics: registry,
                planner: Plans(
                    plans: plans, files: files, objects: ObjectReader(memory.client), archives: everywhere, drills: drills,
                    controller: controller),
                authorities: authorities, undeleter: supervisors, objects: supervisors, trends: controller.trends,
                readiness: { memory.obstacles(to: controller).map(\.detail) },
                listen: listener.address, security: listener.security, key: listener.key, version: Version.number,
                joinCommand: self.joinCommand(options, machines), disk: members, logger: log,
                onRunning: { _ in news.serverRuns() })
        }
        services += self.servers(besideAPI: options, machines, registry, memory, controller, log) { news.serverRuns() }
        services.append(
            UntilShutdown {
                await self.stand(memory, deployment, clock, log) { leadership, term in
                    archives.begin()
                    // Old history goes while this controller leads.
                    async let tended: Void = memory.client.tend()
                    // On Kubernetes the store is closed without the Lease, which is no fault.
                    async let checked: Void = memory.kubernetes == nil ? () : memory.client.look()
                    let ending: @Sendable () -> WorkEnding = { Task.isShuttingDownGracefully ? .handOver : .stop }
                    await controller.lead(leadership, workers: options.workers, ending: ending) { objects in
                        async let drills: Void = drills.follow(objects)
                        async let hosts: Void = hosts.lead(objects, term: term)
                        async let pods: Void? = pods?.lead(objects, term: term, wake: controller.wake)
                        await files.follow(objects)
                        _ = await (drills, hosts, pods)
                    }
                    _ = await (tended, checked)
                    await archives.end()
                }
            })
        if memory.kubernetes == nil { services.append(UntilShutdown { await memory.client.look() }) }
        if let pods { services.append(UntilShutdown { await pods.follow() }) }
        if let display { services.append(UntilShutdown { await display(memory.client) }) }
        services.append(UntilShutdown { await Heap.trimPeriodically(clock) })
        services.append(news)
        try await self.run(services, log) {
            await hosts.shutdown()
            await pods?.shutdown()
            await memory.close()
            await connector.close()
        }
    }

    private static func run(
        _ services: [any Service], _ log: Logger, end: @Sendable () async -> Void
    ) async throws(CommandError) {
        let group = ServiceGroup(services: services, gracefulShutdownSignals: [.sigterm, .sigint], logger: log)
        var failure: (any Error)?
        do { try await group.run() } catch { failure = error }
        await end()
        guard let failure, !(failure is CancellationError), !Task.isCancelled else { return }
        throw CommandError(.failed, "\(failure)")
    }

    /// Stands for election until the task is cancelled.
    /// - Parameter lead: Gets the term that agents are told, too.
    private static func stand(
        _ memory: Memory, _ deployment: OperatorDeployment?, _ clock: SystemClock, _ log: Logger,
        _ lead: @escaping @Sendable (Leadership, _ term: Int64) async -> Void
    ) async {
        let election: @Sendable (any StoreClient, @escaping @Sendable () -> Bool) -> LeaderElection = { client, isHeld in
            LeaderElection(
                client: client, key: ObjectKey.election, identity: "\(ProcessEnvironment.hostName)-\(getpid())",
                ttl: .seconds(6),
                isAlone: memory.isAlone, clock: clock, seed: UInt64(clock.now().nanoseconds), isHeld: isHeld, logger: log)
        }
        guard let deployment, let state = memory.kubernetes else {
            return await election(memory.client) { true }.run { await lead($0, $0.fence.createRevision) }
        }
        await deployment.run(state, election: { election(state.local, $0) }, lead)
    }

    /// Nil for a controller without Kubernetes.
    private static func kubernetes(
        _ options: RunOptions, _ disk: RealDisk, _ clock: SystemClock, _ log: Logger
    ) async throws -> OperatorDeployment? {
        guard let settings = options.kubernetes else { return nil }
        let deployment = try await OperatorDeployment.open(
            settings, dataDirectory: options.dataDirectory, keyFile: options.keyFile, disk: disk, clock: clock, log: log)
        BackupStoreCache.readSecret.withLock { $0 = deployment.readStoreSecret }
        return deployment
    }

    static func processes(_ disk: RealDisk, _ clock: SystemClock, listenAddresses: ListenAddresses? = nil) -> ProcessRuntime {
        var members = ProcessRuntime.Settings()
        members.clusterID = { LogIdentity.clusterID(ofData: $0, disk) }
        members.prepareData = { StoppedMember.prepare($0, for: $1, disk: disk) }
        members.checkData = { StoppedMember.check($0, for: $1, disk: disk) }
        members.listenAddresses = listenAddresses
        return ProcessRuntime(disk: disk, clock: clock, settings: members)
    }

    private static func supervisorsAndObserver(
        _ connector: GRPCConnector, _ runtime: ChosenRuntime, _ disk: any Disk, _ archives: LogArchives,
        _ authorities: ClusterAuthorities, _ options: RunOptions, quota: DiskQuota?, mounts: Mounts?,
        state: KubernetesState?
    ) -> (LiveSupervisors, LiveObserver) {
        let (stores, clock) = (BackupStoreCache.shared, SystemClock())
        let supervisors = LiveSupervisors(
            runtime: runtime, connector: connector, archives: archives, authorities: authorities, clock: clock, disk: disk,
            buckets: stores, metrics: HTTPMetricsReader()
        ).withBackgroundWork(
            on: ProcessEnvironment.hostName, allowedHeartbeats: options.kubernetes?.allowedHeartbeats, HeartbeatClient.request
        ).isolatingTenants(quota: quota, permission: state?.permission).running(with: mounts)
        var observer = LiveObserver(
            runtime: runtime, connector: connector, archives: archives, authorities: authorities, clock: clock, disk: disk,
            buckets: stores)
        observer.http = HTTPMetricsReader()
        observer.findCache = supervisors.planCache
        observer.permission = state?.permission
        return (supervisors, observer)
    }

    /// Makes what `quorate host token` prints.
    private static func joinCommand(
        _ options: RunOptions, _ machines: HostAuthority
    ) -> (@Sendable () async throws -> String)? {
        guard let join = options.joinListen else { return nil }
        return { "quorate agent --join \(join) --token \(try await machines.token())" }
    }

    // MARK: Where it listens

    /// For machines that join, and for monitoring.
    private static func servers(
        besideAPI options: RunOptions, _ machines: HostAuthority, _ registry: MetricsRegistry,
        _ memory: Memory, _ controller: ClusterController, _ log: Logger, onRunning: @escaping @Sendable () -> Void
    ) -> [any Service] {
        var servers: [any Service] = []
        if let join = options.joinListen {
            servers.append(JoinServer(registrar: machines, host: join.host, port: join.port, log: log, onRunning: onRunning))
        }
        if let place = options.metricsListen {
            servers.append(
                MetricsServer(
                    metrics: registry, readiness: { memory.obstacles(to: controller).map(\.summary) },
                    host: place.host, port: place.port, logger: log, onRunning: { _ in onRunning() }))
        }
        return servers
    }

    private struct Listeners {
        var all: [(address: ListenAddress, security: ServerSecurity?, key: String?)]
        /// The one for processes that the controller starts, as `--server` takes it.
        var inner: String
    }

    /// Where clients must show a certificate or a key, there is a socket too, for its owner and the controller's processes.
    private static func listeners(
        _ options: RunOptions, _ key: OperatorAPIKey?, _ disk: RealDisk, _ log: Logger
    ) throws(CommandError) -> Listeners {
        guard options.listenFiles != nil || key != nil else {
            let all: [(ListenAddress, ServerSecurity?, String?)] = [(options.listen, nil, nil)]
            guard case .tcp = options.listen else { return Listeners(all: all, inner: "\(options.listen)") }
            // With its scheme: certificates that the environment names are for other controllers.
            return Listeners(all: all, inner: "http://\(options.listen)")
        }
        do {
            let security = try options.listenFiles.map { files in
                try ServerSecurity(.init(files: files, requiresCertificate: true), disk: disk) { log.warning("\($0)") }
            }
            let directory = absolutePath(options.dataDirectory)
            try disk.makeDirectory(directory)
            let socket = try ListenAddress("unix:\(directory)/quorate.sock")
            return Listeners(all: [(options.listen, security, key?.text), (socket, nil, nil)], inner: "\(socket)")
        } catch {
            throw CommandError(.usage, "\(error)")
        }
    }

    // MARK: The controller's state

    private struct Memory: Sendable {
        var client: CompactingStore
        /// Nobody else can have it open.
        var isAlone: Bool
        var kubernetes: KubernetesState?
        var close: @Sendable () async -> Void

        /// Why the controller is not ready; empty where it is.
        func obstacles(to controller: ClusterController) -> [NotReadyReason] {
            if let kubernetes, !kubernetes.held.isOpen, kubernetes.isStandby() { return [] }
            return NotReadyReason.all(
                holdsLease: self.kubernetes?.held.isOpen, storeProblem: self.client.problem, isAlone: self.isAlone,
                standing: controller.standing)
        }
    }

    /// Opens the memory, and takes over what was found for it.
    private static func memory(
        _ options: RunOptions, _ deployment: OperatorDeployment?, _ connector: GRPCConnector, _ clock: SystemClock,
        _ log: Logger
    ) async throws -> Memory {
        let memory = try await self.openMemory(options, deployment, connector, clock, log)
        do {
            let remarks = try await options.recovery?.takeOver(into: memory.client, keyFile: options.keyFile, log) ?? []
            for remark in remarks { log.notice("\(remark)") }
            return memory
        } catch {
            await memory.close()
            await connector.close()
            throw error
        }
    }

    /// Describes what `--recover` finds, also on hosts that have joined this controller. It changes nothing.
    /// - Returns: Why the search failed; nil if it did not.
    @inline(never)
    static func preview(
        _ recovery: RecoveryRun, _ options: RunOptions, log: Logger, show: ([String]) -> Void
    ) async throws -> CommandError? {
        let (clock, connector) = (SystemClock(), GRPCConnector())
        let directory = "\(options.dataDirectory)/store"
        var memory: Memory?
        // To look makes no memory, and a controller that runs has its own to itself.
        if try !options.store.isEmpty || RealDisk().stat(directory) != nil {
            do { memory = try await self.openMemory(options, nil, connector, clock, log) } catch {
                log.warning("joined hosts cannot be contacted: \(error)")
            }
        }
        var failure: CommandError?
        do throws(CommandError) {
            show(try await recovery.report(client: memory?.client, keyFile: options.keyFile, log))
        } catch {
            failure = error
        }
        await memory?.close()
        await connector.close()
        return failure
    }

    private static func openMemory(
        _ options: RunOptions, _ deployment: OperatorDeployment?, _ connector: GRPCConnector, _ clock: SystemClock,
        _ log: Logger
    ) async throws -> Memory {
        if !options.store.isEmpty {
            log.info("the state is kept in an etcd cluster", metadata: ["endpoints": "\(options.store.joined(separator: ","))"])
            let timeout = Duration.seconds(5)
            guard let files = options.storeFiles else {
                let client = connector.connect(to: options.store, timeout: timeout)
                let kept = CompactingStore(client, prefix: ObjectKey.root, clock: clock, log: log) {
                    options.store.map { connector.connect(to: [$0], timeout: TLSEtcdStore.maintenanceTimeout) }
                }
                return Memory(client: kept, isAlone: false, close: {})
            }
            let identity = try ClientIdentity(files) { log.warning("\($0)") }
            let client = TLSEtcdStore(endpoints: options.store, timeout: timeout, identity: identity, connector: connector)
            let kept = CompactingStore(client, prefix: ObjectKey.root, clock: clock, log: log) { client.members }
            return Memory(client: kept, isAlone: false, close: {})
        }
        var configuration = EmbeddedStoreConfiguration()
        configuration.onFatal = { reason in
            // Everything acknowledged is on the disk. Only a restart can find out what else is.
            Terminal.write("fatal: the controller's state store: \(reason)\n", to: STDERR_FILENO)
            _exit(1)
        }
        // What Kubernetes has is never mixed with the state of a controller without it.
        let directory = "\(options.dataDirectory)/\(deployment == nil ? "store" : "kubernetes")"
        do {
            let store = try await EmbeddedStore.open(directory: directory, configuration: configuration)
            let state = deployment?.store(over: store) { try BackupStoreCache.unadmitted.files(of: $0) }
            let kept = CompactingStore(state?.held ?? store, prefix: ObjectKey.root, clock: clock, log: log)
            return Memory(client: kept, isAlone: true, kubernetes: state) { try? await store.close() }
        } catch {
            throw CommandError(.failed, "the controller's state store \(directory): \(error)")
        }
    }
}

/// Plans for the console, by the function that decides.
private struct Plans: PlanProvider {
    let plans: ClusterPlans
    let files: SpecFiles
    let objects: ObjectReader
    /// Reads by path what is in any backup store.
    let archives: any Disk
    let drills: any DrillService
    let controller: ClusterController

    func plan(for cluster: EtcdCluster, proposed: EtcdClusterSpec?) async throws -> Plan {
        let cluster = proposed == nil ? await self.files.noting(cluster) : cluster
        return try await self.plans.plan(for: cluster, proposed: proposed)
    }

    func output(ofDrill drill: ResourceIdentity) -> Node? { self.drills.output(of: drill) }
    func catchUp() async { await self.files.catchUp(with: self.objects) }
    func refusal(of cluster: ResourceIdentity) async -> String? { await self.files.refusal(of: cluster) }
    func backups(of cluster: EtcdCluster) async throws -> BackupReport {
        var measured = cluster
        measured.status.backup.copies = self.controller.backupCopies(of: cluster)
        return try await self.plans.backups(of: measured, disk: self.archives)
    }
}

/// Work that is cancelled when the program is told to stop, and waited for.
private struct UntilShutdown: Service {
    let body: @Sendable () async -> Void

    func run() async throws {
        await cancelWhenGracefulShutdown { await self.body() }
    }
}
