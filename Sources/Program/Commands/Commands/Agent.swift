internal import Agents
internal import ArgumentParser
internal import Client
internal import Glibc
internal import Platform
internal import Runtimes
internal import Services

/// `quorate agent`: runs members on this machine for a controller on another.
struct AgentCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "agent",
        abstract: "Run members on this host for a controller on another host.",
        discussion: """
            Run `quorate host token` on the controller's host to get the command that joins this host. After joining, `quorate \
            agent` needs only the same --data-dir.

            Members keep running when the agent exits. While the controller is unreachable, the agent restarts members that \
            exit.

            Examples:
              quorate agent --join 10.0.0.10:7301 --token TOKEN --label zone=b
              quorate agent
            """)

    @Option(name: .long, help: ArgumentHelp("The controller's --join-listen address.", valueName: "host:port"))
    var join: String?

    @Option(name: .long, help: ArgumentHelp("A token from `quorate host token`. It is valid for one day.", valueName: "token"))
    var token: String?

    @Flag(name: .long, help: "Join and exit, so that a service can run the agent: systemctl enable --now quorate-agent.")
    var joinOnly = false

    @Option(
        name: .long, help: ArgumentHelp("The directory for the agent's files and the members' data.", valueName: "dir"),
        completion: .directory)
    var dataDir = "/var/lib/quorate"

    @Option(name: .long, help: ArgumentHelp("The name of this host. The default is its hostname.", valueName: "name"))
    var name: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The address at which the controller, clients and other members reach this host. The default is the "
                + "address that the controller sees.", valueName: "address"))
    var host: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "The port that the agent listens on. The default is the one it joined with, or 7302.", valueName: "port"))
    var port: Int?

    private static let defaultPort = 7302

    @Option(
        name: .long, help: ArgumentHelp("A label for spec.runtime.hosts.spreadBy, such as zone=b.", valueName: "key=value"))
    var label: [String] = []

    @Option(
        name: .long,
        help: ArgumentHelp(
            "In a pod: the directory of its Secret, with agent.crt, agent.key and ca.crt. The member exits with the agent.",
            valueName: "dir"),
        completion: .directory)
    var identity: String?

    @Option(name: .long, help: ArgumentHelp("In a pod: its DNS name.", valueName: "name"))
    var address: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "In a pod: the address that the agent and its member listen on. The default is all addresses.", valueName: "address"
        ))
    var listen: String?

    @Option(
        name: .customLong("cluster-uid"),
        help: ArgumentHelp(
            "In a pod: the uid of the cluster whose member may start there. Other data on the volume is not touched.",
            valueName: "uid"))
    var clusterUID: String?

    @Flag(name: .long, help: "In a pod: only serve the volume's files, and run no member.")
    var onlyRead = false

    func validate() throws {
        if let port = self.port, !(1...65_535).contains(port) { throw ValidationError("--port takes a number from 1 to 65535") }
        guard !self.onlyRead || self.identity != nil else { throw ValidationError("--only-read needs --identity") }
        guard self.clusterUID == nil || self.identity != nil else { throw ValidationError("--cluster-uid needs --identity") }
        guard (self.identity == nil) == (self.address == nil), self.listen == nil || self.identity != nil else {
            throw ValidationError("--identity and --address must be given together, and --listen requires them")
        }
        if let address = self.address {
            guard HostAndPort("\(HostAndPort(host: address, port: self.port ?? Self.defaultPort))") != nil else {
                throw ValidationError("--address takes a name, such as orders-1.orders.default.svc")
            }
            guard self.join == nil, self.host == nil, self.name == nil, self.label.isEmpty else {
                throw ValidationError("--join, --name, --host and --label cannot be combined with --identity")
            }
        }
        guard (self.join == nil) == (self.token == nil) else {
            throw ValidationError("--join and --token must be given together")
        }
        guard !self.joinOnly || self.join != nil else { throw ValidationError("--join-only needs --join and --token") }
        guard self.label.allSatisfy({ $0.split(separator: "=", omittingEmptySubsequences: false).count == 2 }) else {
            throw ValidationError("--label takes KEY=VALUE")
        }
    }

    func run() async throws {
        Terminal.writeFromBackground()
        let disk = RealDisk()
        let directory = absolutePath(self.dataDir)
        let identity = AgentIdentity(directory: directory)
        do {
            let port = try self.port ?? identity.port(on: disk) ?? Self.defaultPort
            if let controller = self.join, let token = self.token {
                let pairs = self.label.map { $0.split(separator: "=", omittingEmptySubsequences: false).map(String.init) }
                let outcome = try await identity.join(
                    controller, token: token, name: self.name ?? ProcessEnvironment.hostName, host: self.host, port: port,
                    labels: Dictionary(pairs.map { ($0[0], $0[1]) }) { $1 }, disk: disk)
                Terminal.write("\(outcome)\n", to: STDERR_FILENO)
            }
            if self.joinOnly { return }
            guard let host = try self.address ?? identity.host(on: disk) else {
                throw CommandError(
                    .usage,
                    """
                    this host has not joined a controller: there is no identity in \(directory)\n  On the controller's host, \
                    run:  quorate host token
                    """)
            }
            var configuration = Agent.Configuration(
                directory: directory, host: host, port: port, version: Version.number)
            configuration.pod = self.pod(disk)
            try await AgentService.run(configuration, identity: identity)
        } catch let error as RuntimeError {
            throw CommandError(.failed, error.message)
        }
    }

    /// Nil on a machine.
    private func pod(_ disk: any Disk) -> Agent.Pod? {
        guard let identity = self.identity else { return nil }
        let interfaces = (try? disk.contents(of: "/proc/net/if_inet6")) ?? []
        let everywhere = ListenAddresses.everyAddress(interfaces: String(decoding: interfaces, as: UTF8.self))
        let listen = self.listen.map { HostAndPort(host: $0, port: Self.defaultPort).host } ?? everywhere
        var pod = Agent.Pod(
            identity: AgentIdentity(directory: absolutePath(identity)), listenAddresses: ListenAddresses(address: listen))
        pod.onlyReads = self.onlyRead
        pod.output = { Terminal.write(String(decoding: $0, as: UTF8.self), to: STDOUT_FILENO) }
        pod.clusterUID = self.clusterUID
        return pod
    }
}
