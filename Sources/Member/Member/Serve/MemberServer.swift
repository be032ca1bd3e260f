internal import HTTPServer
package import MemberCore
internal import NIOCore
internal import NIOPosix
package import Platform

/// A member of a cluster, serving etcd's API. One per data directory.
package final class MemberServer: Sendable {
    private let mailbox: Mailbox<MemberMessage>
    let server: HTTPServer
    /// On the metrics URLs and on those for HTTP alone, where there are any.
    private let metricsServer: SideServers?
    private let group: MultiThreadedEventLoopGroup
    private let ticks: RepeatedTask
    private let transport: PeerTransport
    /// Where clients are served, ports chosen.
    package let clientAddresses: [String]
    /// What was found in the data directory that someone should know of, though the member runs.
    package let remarks: [String]

    private init(
        _ mailbox: Mailbox<MemberMessage>, _ server: HTTPServer, _ metricsServer: SideServers?,
        _ group: MultiThreadedEventLoopGroup, _ opened: Opened, _ ticks: RepeatedTask, _ addresses: [String]
    ) {
        self.mailbox = mailbox
        self.server = server
        self.metricsServer = metricsServer
        self.group = group
        self.ticks = ticks
        self.clientAddresses = addresses
        self.transport = opened.transport
        self.remarks = opened.remarks
    }

    /// What comes of a data directory besides the thread that has it.
    private struct Opened {
        var transport: PeerTransport
        var remarks: [String]
    }

    /// Opens the member's data directory and serves.
    ///
    /// - Parameters:
    ///   - log: Told what someone should know of while the member runs, such as who leads and who is refused. From any thread.
    ///   - onServing: Called once, when the member has caught up with a quorum that knows it, and all its URLs accept
    ///     connections. From any thread.
    ///   - onEnd: Told once, when the member ends by itself: the reason. The process should end with it.
    /// - Throws: ``MemberError``.
    package static func start(
        _ configuration: MemberConfiguration, disk: any Disk = RealDisk(), clock: any WallClock = SystemClock(),
        log: @escaping @Sendable (MemberLogLine) -> Void = { _ in }, onServing: @escaping @Sendable () -> Void = {},
        onEnd: @escaping @Sendable (MemberError) -> Void
    ) async throws -> MemberServer {
        let security = try ServingSecurity(configuration, disk, clock) { log(MemberLogLine(.warning, $0)) }
        let scheduler = MemberScheduler()
        let mailbox = scheduler.mailbox
        let group = MultiThreadedEventLoopGroup(numberOfThreads: max(1, min(4, System.coreCount / 2)))
        let meter = DiskMeter(clock) { mailbox.send(.noted($0)) }
        let place = MemberDirectory(configuration, disk)
        let metered = MeteredDisk(disk: disk, meter: meter, log: place.log, database: place.database)
        let readiness = Readiness(onReady: onServing)
        let services = MemberServices(
            scheduler: scheduler, peers: PeerMeter(heartbeatInterval: configuration.heartbeatInterval), readiness: readiness)
        let ownCalls = InProcessClient()
        var http = MemberHTTP(mailbox: mailbox, meter: meter, peers: services.peers, access: HTTPAccessRules(configuration))
        if configuration.hasGateway {
            let style = configuration.level < .v36 ? GatewayStyle.first : .second
            http.gateway = MemberGateway(calls: ownCalls, style: style, maxRequestBytes: configuration.maximumJSONBytes).handle
        }
        let metricsServer = try SideServers(configuration, security, http, group)
        http.isElsewhere = !configuration.listenClientHTTPURLs.isEmpty
        var methods = ConcurrencyServices(ownCalls, leader: services.leader).added(to: services.methods)
        if configuration.level >= .v37 {
            methods.serverStream(RangeStream.path) { RangeStream($0, services) }
        }
        let server = HTTPServer(
            configuration: try HTTPServerConfiguration(
                member: configuration, urls: configuration.listenClientURLs, security: security),
            methods: methods, group: group,
            onOpen: {
                metricsServer?.open()
                readiness.reach(.published)
            }, http1: http.handle)
        ownCalls.connect(to: server)
        do {
            try await self.checkAddresses(configuration, group)
            let joined = try await ClusterToJoin.find(configuration, disk, PeerClient(dialer: security.dialer, group: group))
            let opened = try await self.openThread(
                configuration, security, joined, metered, clock, services, server, group, log, onEnd)
            do { try await opened.transport.start(configuration.listenPeerURLs) } catch {
                throw MemberError(.network, "\(configuration.listenPeerURLs.joined(separator: ", ")): \(error)")
            }
            let addresses = try await server.start(opens: false).map { address in
                HostAndPort(host: address.ipAddress ?? "", port: address.port ?? 0).description
            }
            try await metricsServer?.start()
            let interval = TimeAmount.nanoseconds(configuration.heartbeatInterval.nanoseconds)
            let ticks = group.next().scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in
                mailbox.send(.tick)
            }
            readiness.reach(.listening)
            return MemberServer(mailbox, server, metricsServer, group, opened, ticks, addresses)
        } catch {
            mailbox.close()
            try? await group.shutdownGracefully()
            guard error is MemberError else { throw MemberError(.network, "\(configuration.listenClientURLs): \(error)") }
            throw error
        }
    }

    /// Whether all addresses are free. Asked before anything is written: a member that cannot be reached makes no data.
    private static func checkAddresses(
        _ configuration: MemberConfiguration, _ group: MultiThreadedEventLoopGroup
    ) async throws {
        let clients = configuration.listenClientURLs + configuration.listenClientHTTPURLs
        for url in clients + configuration.listenPeerURLs + configuration.listenMetricsURLs {
            let listening = HTTPServerConfiguration(addresses: [try MemberURL.address(url)])
            let server = HTTPServer(configuration: listening, methods: MethodTable(), group: group)
            // It accepts no connection: a client that is waiting for the member would take this server for it.
            do { _ = try await server.start(opens: false) } catch { throw MemberError(.network, "\(url): \(error)") }
            await server.shutdown(grace: .zero)
        }
    }

    private static func openThread(
        _ configuration: MemberConfiguration, _ security: ServingSecurity, _ joined: ClusterToJoin?, _ disk: MeteredDisk,
        _ clock: any WallClock, _ services: MemberServices, _ server: HTTPServer, _ group: any EventLoopGroup,
        _ log: @escaping @Sendable (MemberLogLine) -> Void, _ onEnd: @escaping @Sendable (MemberError) -> Void
    ) async throws -> Opened {
        try await withCheckedContinuation { (opened: CheckedContinuation<Result<Opened, MemberError>, Never>) in
            startThread(named: "member") {
                do throws(MemberError) {
                    let now = clock.now()
                    // Milliseconds leave room for 256,000 requests a second before a later run's ids could meet them.
                    let milliseconds = UInt64(clamping: now.nanoseconds / 1_000_000)
                    var circumstances = MemberParts.Circumstances(
                        seed: .random(in: 0 ... .max), firstRequestID: milliseconds << 8, uptime: clock.uptime())
                    circumstances.freeBytes = freeBytes(at: configuration.dataDirectory)
                    let parts = try MemberParts.open(configuration, joining: joined, disk: disk, circumstances)
                    let remarks = parts.remarks
                    var core = MemberCore(parts, configuration, uptime: clock.uptime())
                    core.clock = clock
                    core.tokenVerifier = security.tokens
                    core.tokenLifetime = configuration.authTokenLifetime
                    let transport = PeerTransport(
                        configuration, core.identity, remotes: joined?.members ?? [], disk: disk, group: group,
                        scheduler: services.scheduler, security: security, meter: services.peers)
                    // Before the first entry is applied: the others' releases decide how.
                    transport.update(core)
                    core.recordReleases((try? transport.releases(timeout: .seconds(1)).wait()) ?? [:])
                    try core.checkHashes(transport)
                    let eventLogger = MemberEventLogger(
                        core, isJoining: joined != nil, opening: circumstances.uptime, clock, log)
                    let thread = MemberThread(core, services, server, transport, disk.meter, clock, eventLogger)
                    opened.resume(returning: .success(Opened(transport: transport, remarks: remarks)))
                    if let failure = thread.run() { onEnd(failure) }
                } catch {
                    opened.resume(returning: .failure(error))
                }
            }
        }.get()
    }

    /// Ends the member in order: another one leads, clients are told to go on elsewhere, calls under way are answered, files
    /// are closed. Whoever stops members gives them five seconds: one for the new leader, and what is below.
    package func stop() async throws {
        await self.resign()
        await self.metricsServer?.shutdown(grace: .zero)
        await self.server.shutdown(grace: .seconds(3))
        self.ticks.cancel()
        let mailbox = self.mailbox
        let failure = await withCheckedContinuation { (ended: CheckedContinuation<MemberError?, Never>) in
            if !mailbox.send(.stop { ended.resume(returning: $0) }) { ended.resume(returning: nil) }
        }
        await self.transport.shutdown()
        try await self.group.shutdownGracefully()
        if let failure { throw failure }
    }

    /// Clients are served meanwhile: for them the leader changes and is never missing.
    private func resign() async {
        let mailbox = self.mailbox
        await withCheckedContinuation { (done: CheckedContinuation<Void, Never>) in
            if !mailbox.send(.resign { done.resume() }) { done.resume() }
        }
    }
}

/// HTTP apart from gRPC: `/metrics` and `/health` on the metrics URLs, and all that there is on the clients' HTTP URLs.
private struct SideServers {
    /// Like gRPC's it takes clients once the cluster knows this member.
    private var clients: HTTPServer?
    private var metrics: HTTPServer?

    /// Nil where there are no such URLs.
    init?(
        _ configuration: MemberConfiguration, _ security: ServingSecurity, _ http: MemberHTTP,
        _ group: MultiThreadedEventLoopGroup
    ) throws(MemberError) {
        func server(_ urls: [String], _ http: MemberHTTP) throws(MemberError) -> HTTPServer? {
            guard !urls.isEmpty else { return nil }
            var listening = try HTTPServerConfiguration(member: configuration, urls: urls, security: security)
            listening.limits.maxConnections = min(256, OpenFiles.limit / 8)
            return HTTPServer(configuration: listening, methods: MethodTable(), group: group, http1: http.handle)
        }
        var metrics = http
        metrics.isForMetrics = true
        self.clients = try server(configuration.listenClientHTTPURLs, http)
        self.metrics = try server(configuration.listenMetricsURLs, metrics)
        if self.clients == nil, self.metrics == nil { return nil }
    }

    func start() async throws {
        _ = try await self.clients?.start(opens: false)
        _ = try await self.metrics?.start()
    }

    func open() { self.clients?.open() }

    func shutdown(grace: TimeAmount) async {
        await self.clients?.shutdown(grace: grace)
        await self.metrics?.shutdown(grace: grace)
    }
}

extension MemberConfiguration {
    /// The largest request to the JSON gateway, which has the same values in base64.
    fileprivate var maximumJSONBytes: Int { (self.maximumRequestBytes + 512 << 10) / 3 * 4 + 64 << 10 }
}

extension HTTPServerConfiguration {
    fileprivate init(member: MemberConfiguration, urls: [String], security: ServingSecurity) throws(MemberError) {
        try self.init(urls: urls, security: security.clients)
        self.limits.maxMessageSize = member.maximumRequestBytes + 512 << 10
        self.limits.maxHTTP1Body = member.maximumJSONBytes
        self.streamsBody = { GatewayRoute.isStreaming($0) }
        self.limits.maxConcurrentStreams = member.maximumConcurrentStreams
        // The log and the database need files too, whoever connects. So do peers: see ``PeerTransport``.
        let files = OpenFiles.limit
        self.limits.maxConnections = min(self.limits.maxConnections, max(files / 2, files - 2_000))
        self.limits.maxHandshakes = min(self.limits.maxHandshakes, self.limits.maxConnections / 2)
        self.keepalive.interval = .nanoseconds(member.keepalive.interval.nanoseconds)
        self.keepalive.timeout = .nanoseconds(member.keepalive.timeout.nanoseconds)
        self.farewell = GRPCStatus(.stopped)
        self.timesCalls = member.timesCalls
    }
}
