internal import HTTPServer
package import Logging
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
package import Platform
package import Runtimes
internal import ServiceLifecycle

/// Carries out on its machine what a controller elsewhere asks for.
///
/// Who it believes is decided by TLS: only a client with a certificate of the controllers' own name is obeyed. Other hosts'
/// agents may only ask for summaries of its clusters. All clusters' data is below one directory, and a call reaches only places
/// that bear its cluster's mark. Where no controller calls for a while, members that end are started again, unless they are
/// known to have been replaced.
package struct Agent: Service {
    package struct Configuration: Sendable {
        /// Absolute. The agent's own files are in it, and the clusters' in `clusters`.
        package var directory: String
        /// Where this agent listens, and members do.
        package var host: String
        package var port: Int
        package var version: String
        /// After which silence of controllers the agent itself starts members again that ended.
        package var timeout: Duration = .seconds(15)
        /// Nil on a machine.
        package var pod: Pod?

        package init(directory: String, host: String, port: Int, version: String) {
            self.directory = directory
            self.host = host
            self.port = port
            self.version = version
        }
    }

    let configuration: Configuration
    let identity: AgentIdentity
    let runtime: ProcessRuntime
    private let files: ClusterFiles
    let gate: TermGate
    /// Of the controller that leads, and of all.
    private let silence: Silence
    private let loneliness: Silence
    let disk: any Disk
    let clock: any WallClock
    let log: Logger
    private let onRunning: @Sendable () -> Void

    /// - Parameter onRunning: Called once controllers can call.
    /// - Throws: ``RuntimeError`` where the directory cannot be used.
    package init(
        _ configuration: Configuration, identity: AgentIdentity, runtime: ProcessRuntime, disk: any Disk, clock: any WallClock,
        log: Logger, onRunning: @escaping @Sendable () -> Void = {}
    ) throws(RuntimeError) {
        self.onRunning = onRunning
        self.configuration = configuration
        self.identity = identity
        self.runtime = runtime
        self.disk = disk
        self.clock = clock
        self.log = log
        self.files = ClusterFiles(runtime: runtime, disk: disk)
        if let pod = configuration.pod { _ = try identity.renew(from: pod.identity, on: disk) }
        self.gate = try TermGate(path: "\(configuration.directory)/term", disk: disk)
        self.silence = Silence(since: clock.uptime())
        self.loneliness = Silence(since: clock.uptime())
    }

    /// Serves until the task is cancelled or the service group shuts down. Members go on, but for the one of a pod.
    package func run() async throws {
        let pod = self.configuration.pod
        let address = HTTPServerConfiguration.Address.tcp(
            host: pod?.listenAddresses.address ?? self.configuration.host, port: self.configuration.port)
        var configuration = HTTPServerConfiguration(addresses: [address])
        let log = self.log
        let security = try self.identity.serverSecurity(admitsAgents: pod == nil) { log.warning("\($0)") }
        configuration.security[address] = .init(tls: security)
        configuration.limits.maxHTTP1Body = ClusterFiles.longest + (1 << 20)
        // Controllers are few. The files of this machine's members need the rest.
        OpenFiles.raiseLimit()
        configuration.limits.maxConnections = min(512, OpenFiles.limit / 4)
        configuration.limits.maxHandshakes = 4 * configuration.limits.maxConnections
        let server = HTTPServer(
            configuration: configuration, methods: MethodTable(), group: .singleton,
            refusal: { refusal in
                let error = RuntimeError(.unreachable, "the agent has \(refusal)")
                return HTTP1Response(refusal.response.status, body: AgentMessage(error).encoded)
            },
            http1: { request, respond in Task { respond(await self.respond(to: request)) } })
        _ = try await server.start()
        log.info(
            "an agent for members of this host",
            metadata: ["address": "\(HostAndPort(host: self.configuration.host, port: self.configuration.port))"])
        let probes = try await pod?.startProbes()
        let relay = pod.map { self.relayLog(of: $0) }
        self.onRunning()
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await self.keepMembers() }
            if let pod { group.addTask { await self.followIdentity(of: pod) } }
            try? await gracefulShutdown()
            group.cancelAll()
        }
        // Also where this task was cancelled: it must take its time all the same. Controllers keep connections open, and
        // members do not wait for those.
        let members = Task { if let pod { await self.endMembers(of: pod) } }
        await server.shutdown(grace: .seconds(5))
        await members.value
        // One that a call under way has started meanwhile.
        if let pod { await Task { await self.endMembers(of: pod) }.value }
        relay?.cancel()
        await relay?.value
        await probes?.shutdown(grace: .zero)
    }

    private func keepMembers() async {
        // A member that ends again and again is tried less and less.
        let backoff = Backoff(base: .seconds(1), cap: .seconds(60))
        var restarts = 0
        var isAlone = false
        var checkedAt: Duration?
        // The member of a pod ended with the last agent. It need not wait for a controller, which may be gone too.
        if self.configuration.pod?.onlyReads == true { return }
        if self.configuration.pod != nil { _ = await self.startEnded("this pod started") }
        while (try? await self.clock.sleep(for: backoff.longestDelay(after: restarts + 1))) != nil {
            let wasAlone = isAlone
            isAlone = self.loneliness.duration(now: self.clock.uptime()) > self.configuration.timeout
            if isAlone, !wasAlone {
                self.log.notice(
                    """
                    no controller has connected for \(self.configuration.timeout): members that exit are restarted with their \
                    last options\(self.configuration.pod == nil ? Self.advice : "")
                    """)
            }
            guard self.silence.duration(now: self.clock.uptime()) > self.configuration.timeout else { continue }
            if self.configuration.pod == nil {
                let isDue = checkedAt.map { self.clock.uptime() - $0 >= Self.replacementInterval } ?? true
                if isDue { checkedAt = self.clock.uptime() }
                await self.stopReplaced(includingRunning: isDue)
            }
            restarts = await self.startEnded("no controller is connected") ? restarts + 1 : 0
        }
    }

    private static let advice = ". If this host was deleted at the controller, join it again"

    /// Whether there were any.
    private func startEnded(_ reason: String) async -> Bool {
        let remarks = (try? await self.runtime.startEnded(below: self.clusters, of: self.configuration.pod?.clusterUID)) ?? []
        for remark in remarks { self.log.warning("\(reason): \(remark)") }
        return !remarks.isEmpty
    }

    var clusters: String { "\(self.configuration.directory)/clusters" }

    // MARK: Calls

    private func respond(to request: HTTP1Request) async -> HTTP1Response {
        do throws(RuntimeError) {
            guard let body = request.body, let message = AgentMessage(received: body) else {
                throw RuntimeError(.other, "no request arrived")
            }
            let asked = try message.value(AgentRequest.self)
            // This call does not show that a controller is there.
            if case .summaries = asked.call {
                let summaries = try await self.records().compactMap { ClusterSummary($0.record) }
                return HTTP1Response(.ok, body: AgentMessage(summaries).encoded)
            }
            guard request.commonName == AgentIdentity.controllerName else {
                throw RuntimeError(.refused, "only a controller may make this call")
            }
            return HTTP1Response(.ok, body: try await self.answer(asked, message.bytes).encoded)
        } catch {
            return HTTP1Response(.unprocessableEntity, body: AgentMessage(error).encoded)
        }
    }

    private func answer(_ request: AgentRequest, _ bytes: [UInt8]) async throws(RuntimeError) -> AgentMessage {
        self.loneliness.end(now: self.clock.uptime())
        // One that can change nothing here starts no members either.
        if let term = request.term, (try? await self.gate.refuse(olderThan: term)) != nil {
            self.silence.end(now: self.clock.uptime())
        }
        if request.call.isReading { return try await self.look(request) }
        guard let term = request.term else { throw RuntimeError(.refused, "only the leading controller may change anything") }
        return try await self.gate.pass(term) { () throws(RuntimeError) in try await self.perform(request, bytes) }
    }

    /// A cluster's place here, whatever the controller says of directories and programs.
    private func place(_ request: AgentRequest) throws(RuntimeError) -> RuntimeConfiguration {
        guard var place = request.cluster else { throw RuntimeError(.other, "the call names no cluster") }
        let name = "\(place.namespace).\(place.name)"
        guard !name.contains("/"), !name.hasPrefix("."), !place.uid.isEmpty else {
            throw RuntimeError(.refused, "\(place.key) is not a valid cluster for this host")
        }
        place.dataDirectory = "\(self.clusters)/\(name)"
        place.usesHosts = false
        place.pods = nil
        place.host = self.configuration.host
        place.engine.binaryDirectory = nil
        return place
    }

    private func look(_ request: AgentRequest) async throws(RuntimeError) -> AgentMessage {
        if case .look = request.call { return AgentMessage(try self.state()) }
        if case .records = request.call { return AgentMessage(try await self.records()) }
        let cluster = try self.place(request)
        switch request.call {
        case .checkEngine:
            try await self.runtime.checkEngine(of: cluster)
            return AgentMessage(Done())
        case .members:
            guard let term = request.term else { return AgentMessage(try await self.runtime.members(of: cluster)) }
            // A former controller is told so, also where it has nothing to change.
            try await self.gate.refuse(olderThan: term)
            return AgentMessage(try await self.runtime.tend(cluster))
        case .strangers: return AgentMessage(try await self.runtime.strangers(of: cluster))
        case .removed: return AgentMessage(await self.runtime.removed(of: cluster))
        case .found: return AgentMessage(try await self.runtime.found(for: cluster))
        case .needsData(let member, let origin):
            guard let process = try await self.runtime.members(of: cluster).first(where: { $0.place.name == member }) else {
                throw RuntimeError(.refused, "\(member) is not provisioned in \(cluster.name)")
            }
            let isThere = try await self.runtime.holds(origin, member, of: cluster)
            return AgentMessage(DataNeed(isNeeded: !isThere, place: process.place))
        case .list(let path): return AgentMessage(try await self.files.list(path, of: cluster))
        case .stat(let path): return AgentMessage(try await self.files.stat(path, of: cluster))
        case .read(let path, let offset, let count):
            return AgentMessage(Done(), bytes: try await self.files.read(path, at: offset, count: count, of: cluster))
        case .keyHash(let member): return AgentMessage(try await self.files.keyHash(of: member, in: cluster))
        default: preconditionFailure("\(request.call) changes something")
        }
    }

    private func perform(_ request: AgentRequest, _ bytes: [UInt8]) async throws(RuntimeError) -> AgentMessage {
        if case .certify(let certificate) = request.call {
            try self.identity.replaceCertificate(certificate, on: self.disk)
            return AgentMessage(Done())
        }
        if case .dismiss = request.call {
            self.log.notice(
                "this host was deleted at the controller, and has no members left: join it again to use it")
            return AgentMessage(Done())
        }
        let cluster = try self.place(request)
        switch request.call {
        case .provision(let member, let security):
            return AgentMessage(try await self.runtime.provision(member, of: cluster, on: nil, security: security))
        case .takeOver(let process, let member):
            return AgentMessage(try await self.runtime.takeOver(process, as: member, of: cluster))
        case .secure(let member, let certificates):
            try await self.runtime.secure(member, of: cluster, with: certificates)
        case .start(let member, let options):
            guard self.configuration.pod?.onlyReads != true else {
                throw RuntimeError(.refused, "this pod only serves the files of \(member), and runs no member")
            }
            return AgentMessage(try await self.runtime.start(member, of: cluster, with: options))
        case .stop(let member, let grace): try await self.runtime.stop(member, of: cluster, grace: grace)
        case .retire(let member, let label):
            return AgentMessage(try await self.runtime.retire(member, of: cluster, label: label))
        case .clearRemoved(let paths): try await self.runtime.clearRemoved(paths, of: cluster)
        case .deleteData: try await self.runtime.deleteData(of: cluster)
        case .release: try await self.runtime.release(cluster)
        case .keep(let record):
            guard record.uid == cluster.uid else {
                throw RuntimeError(.refused, "the record does not belong to \(cluster.key)")
            }
            try await self.runtime.keep(record, of: cluster)
        case .receive(let member, let path, let offset, let isFirst):
            try await self.files.receive(bytes, for: member, at: path, offset, isFirst: isFirst, of: cluster)
        case .fill(let member, let origin, let report):
            try await self.files.fill(member, from: origin, report: report, of: cluster)
        default: preconditionFailure("\(request.call) changes nothing")
        }
        return AgentMessage(Done())
    }

    private func state() throws(RuntimeError) -> MachineState {
        let certificate = try self.identity.facts(on: self.disk)
        let members = (try? self.disk.list(self.clusters))?.reduce(0) { count, cluster in
            let places = (try? self.disk.list("\(self.clusters)/\(cluster)")) ?? []
            return count
                + places.count { (try? self.disk.stat("\(self.clusters)/\(cluster)/\($0)/place.json")) != .some(.none) }
        }
        return MachineState(
            version: self.configuration.version, freeBytes: freeBytes(at: self.configuration.directory) ?? 0,
            members: members ?? 0, machine: try self.identity.machine(on: self.disk), publicKey: certificate.publicKey,
            certificateEnds: certificate.ends.seconds)
    }
}
