internal import Glibc
internal import Resources
internal import TestSupport

/// A controller and five hosts with agents, each in a network namespace.
final class HostDeployment: Deployment {
    private static let hosts = (1...5).map { "h\($0)" }

    private let workspace: Workspace
    private let machines: Machines
    private var controller: ChildProcess?
    private var agents: [ChildProcess] = []

    init(_ workspace: Workspace) throws {
        self.workspace = workspace
        self.machines = try Machines(["c"] + Self.hosts)
    }

    deinit { self.machines.end() }

    var cli: [String] { self.workspace.localCLI }
    var runtimeSpec: String { "{hosts: {}, ports: {client: 2379, peer: 2380}}" }
    private var joinAddress: String { "\(self.machines.address(of: "c")):7301" }

    private func quorate(on host: String) -> [String] { ["/usr/sbin/ip"] + self.machines.command(on: host) + ["quorate"] }

    func start() async throws {
        try self.startController()
        let token = try await poll(every: Story.interval, "the controller issues a token") {
            try? await self.workspace.run(self.cli + ["host", "token"]).split(whereSeparator: \.isWhitespace).last
        }
        self.agents = try Self.hosts.map { host in
            let directory = "\(self.workspace.site)/\(host)"
            let flags = ["--join", self.joinAddress, "--token", String(token), "--data-dir", directory, "--name", host]
            return try self.workspace.start(self.quorate(on: host) + ["agent"] + flags, in: directory, log: host)
        }
        try await poll(every: Story.interval, "all hosts are ready") {
            try await self.workspace.run(self.cli + ["get", "hosts"]).ranges(of: " Ready").count == Self.hosts.count ? () : nil
        }
    }

    func startController() throws {
        let flags = ["--listen", self.workspace.socket, "--join-listen", self.joinAddress, "--log-format", "text"]
        self.controller = try self.workspace.start(
            self.quorate(on: "c") + ["run", "--data-dir", "state"] + flags, in: self.workspace.site, log: "controller")
    }

    func killController() { self.controller?.killAndWait() }

    func destroy(_ members: [MemberStatus]) throws { try Processes.destroy(members) }

    func stop() async throws {
        self.killController()
        for agent in self.agents { agent.killAndWait() }
        for host in self.machines.names { try self.machines.signal(host, SIGKILL) }
        try await waitUntil("the members exit") { Processes.below(self.workspace.site).isEmpty }
    }

    func makeBucket() async throws -> StoryBucket {
        try await StoryBucket(self.workspace, reachableAt: self.machines.ownAddress)
    }

    func makeResolver() -> @Sendable () async throws -> [String] { self.workspace.localEndpoints }
}
