internal import Agents
internal import ArgumentParser
internal import Domain
internal import Glibc
internal import Logging
internal import NIOCore
internal import Platform
internal import Recovery
internal import Rendering
internal import Runtimes
internal import ServiceLifecycle
internal import UnixSignals
internal import WALArchive

/// `quorate agent`: runs members on this machine for a controller on another.
struct AgentCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "agent",
        abstract: "Run members on this machine for a controller on another.",
        discussion: """
            `quorate host token`, at the controller, prints the command with which a machine joins. After that, quorate agent \
            with the same --data-dir is enough. Members outlive the agent. While no controller calls, it starts members again \
            that end.

            Examples:
              quorate agent --join 10.0.0.10:7301 --token TOKEN --label zone=b
              quorate agent

            In a pod of Kubernetes the controller itself runs it, with --identity and --address.
            """)

    @Option(name: .long, help: ArgumentHelp("Where the controller takes in machines.", valueName: "host:port"))
    var join: String?

    @Option(name: .long, help: ArgumentHelp("From quorate host token; good for a day.", valueName: "token"))
    var token: String?

    @Flag(name: .long, help: "Join, and leave it to a service to run the agent: systemctl enable --now quorate-agent.")
    var joinOnly = false

    @Option(
        name: .long, help: ArgumentHelp("Where the agent keeps its own files and all members' data.", valueName: "dir"),
        completion: .directory)
    var dataDir = "/var/lib/quorate"

    @Option(name: .long, help: ArgumentHelp("What the machine is called; its host name when left out.", valueName: "name"))
    var name: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The address at which the controller, clients and other members reach this machine; the one that the controller "
                + "sees when left out.", valueName: "address"))
    var host: String?

    @Option(name: .long, help: ArgumentHelp("Where the agent listens.", valueName: "port"))
    var port = 7302

    @Option(
        name: .long, help: ArgumentHelp("What spec.runtime.hosts.spreadBy looks at, such as zone=b.", valueName: "key=value"))
    var label: [String] = []

    @Option(
        name: .long,
        help: ArgumentHelp(
            "In a pod: the directory of its Secret, with agent.crt, agent.key and ca.crt. The member ends with the agent.",
            valueName: "dir"),
        completion: .directory)
    var identity: String?

    @Option(name: .long, help: ArgumentHelp("In a pod: the name at which it is reached.", valueName: "name"))
    var address: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "In a pod: the address on which the agent and its member listen; all when left out.", valueName: "address"))
    var listen: String?

    @Option(
        name: .customLong("cluster-uid"),
        help: ArgumentHelp(
            "In a pod: the cluster whose member may start there; other data on its volume is left alone.", valueName: "uid"))
    var clusterUID: String?

    @Flag(name: .long, help: "In a pod: only serve the files there, and run no member.")
    var onlyRead = false

    func validate() throws {
        guard !self.onlyRead || self.identity != nil else { throw ValidationError("--only-read needs --identity") }
        guard self.clusterUID == nil || self.identity != nil else { throw ValidationError("--cluster-uid needs --identity") }
        guard (self.identity == nil) == (self.address == nil), self.listen == nil || self.identity != nil else {
            throw ValidationError("--identity and --address are given together, and --listen only with them")
        }
        if let address = self.address {
            guard HostAndPort("\(HostAndPort(host: address, port: self.port))") != nil else {
                throw ValidationError("--address takes a name, such as orders-1.orders.default.svc")
            }
            guard self.join == nil, self.host == nil, self.name == nil, self.label.isEmpty else {
                throw ValidationError("--join, --name, --host and --label are for machines that join, not with --identity")
            }
        }
        guard (self.join == nil) == (self.token == nil) else { throw ValidationError("--join and --token are given together") }
        guard !self.joinOnly || self.join != nil else { throw ValidationError("--join-only needs --join and --token") }
        guard self.label.allSatisfy({ $0.split(separator: "=", omittingEmptySubsequences: false).count == 2 }) else {
            throw ValidationError("--label takes KEY=VALUE")
        }
    }

    func run() async throws {
        Terminal.writeFromBackground()
        let (disk, clock) = (RealDisk(), SystemClock())
        let directory = absolutePath(self.dataDir)
        let identity = AgentIdentity(directory: directory)
        do {
            if let controller = self.join, let token = self.token {
                let pairs = self.label.map { $0.split(separator: "=", omittingEmptySubsequences: false).map(String.init) }
                let outcome = try await identity.join(
                    controller, token: token, name: self.name ?? ProcessEnvironment.hostName, host: self.host, port: self.port,
                    labels: Dictionary(pairs.map { ($0[0], $0[1]) }) { $1 }, disk: disk)
                Terminal.write("\(outcome)\n", to: STDERR_FILENO)
            }
            if self.joinOnly { return }
            guard let host = try self.address ?? identity.host(on: disk) else {
                throw CommandError(
                    .usage,
                    """
                    this machine has not joined a controller: there is no identity in \(directory)
                      At the controller:  quorate host token
                    """)
            }
            let log = Logger(label: "quorate") { label in
                LineLogHandler(label: label, level: .info, format: .text, clock: clock) {
                    Terminal.write($0, to: STDERR_FILENO)
                }
            }
            var configuration = Agent.Configuration(
                directory: directory, host: host, port: self.port, version: Version.number)
            configuration.pod = self.pod(disk)
            var members = ProcessRuntime.Settings()
            members.clusterID = { LogIdentity.clusterID(ofData: $0, disk) }
            members.prepareData = { StoppedMember.prepare($0, for: $1, disk: disk) }
            members.checkData = { StoppedMember.check($0, for: $1, disk: disk) }
            members.listenAddresses = configuration.pod?.listenAddresses
            let news = ServiceNotifier(.own, servers: 1) { log.warning("\($0)") }
            let agent = try Agent(
                configuration, identity: identity, runtime: ProcessRuntime(disk: disk, clock: clock, settings: members),
                disk: disk, clock: clock, log: log, onRunning: { news.serverRuns() })
            do {
                try await ServiceGroup(services: [agent, news], gracefulShutdownSignals: [.sigterm, .sigint], logger: log).run()
            } catch let error as IOError {
                let address = HostAndPort(host: configuration.pod?.listenAddresses.address ?? host, port: self.port)
                throw CommandError(.failed, Self.cannotListen(on: "\(address)", error.errnoCode))
            }
        } catch let error as RuntimeError {
            throw CommandError(.failed, error.message)
        }
    }

    /// Nil on a machine.
    private func pod(_ disk: any Disk) -> Agent.Pod? {
        guard let identity = self.identity else { return nil }
        let interfaces = (try? disk.contents(of: "/proc/net/if_inet6")) ?? []
        let everywhere = ListenAddresses.everyAddress(interfaces: String(decoding: interfaces, as: UTF8.self))
        let listen = self.listen.map { HostAndPort(host: $0, port: self.port).host } ?? everywhere
        var pod = Agent.Pod(
            identity: AgentIdentity(directory: absolutePath(identity)), listenAddresses: ListenAddresses(address: listen))
        pod.onlyReads = self.onlyRead
        pod.output = { Terminal.write(String(decoding: $0, as: UTF8.self), to: STDOUT_FILENO) }
        pod.clusterUID = self.clusterUID
        return pod
    }

    static func cannotListen(on address: String, _ code: CInt) -> String {
        let reason =
            switch code {
            case EADDRINUSE: "another agent, or another program, listens there"
            case EADDRNOTAVAIL: "this machine does not have that address now; if its address changed for good, join again"
            default: unsafe String(cString: strerror(code))
            }
        return "cannot listen on \(address): \(reason)"
    }
}
