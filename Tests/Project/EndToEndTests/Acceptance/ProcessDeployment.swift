internal import Glibc
internal import Resources
internal import TestSupport

/// Members as processes beside the controller.
final class ProcessDeployment: Deployment {
    private let workspace: Workspace
    private var controller: ChildProcess?

    init(_ workspace: Workspace) {
        self.workspace = workspace
    }

    var cli: [String] { self.workspace.localCLI }
    var controllerAPI: ControllerAPI? { ControllerAPI.local(self.workspace.socket) }
    var runtimeSpec: String { "{process: {}}" }

    func start() throws { try self.startController() }

    func startController() throws {
        self.controller = try self.workspace.start(
            ["quorate", "run", "--data-dir", "state", "--listen", self.workspace.socket, "--log-format", "text"],
            in: self.workspace.site, log: "controller")
    }

    func killController() { self.controller?.killAndWait() }

    func destroy(_ members: [MemberStatus]) throws { try Processes.destroy(members) }

    func stop() async throws {
        self.killController()
        try await waitUntil("the members exit") {
            let pids = Processes.below(self.workspace.site)
            for pid in pids { kill(pid, SIGKILL) }
            return pids.isEmpty
        }
    }

    func makeBucket() async throws -> StoryBucket { try await StoryBucket(self.workspace, reachableAt: "127.0.0.1") }

    func makeResolver() -> @Sendable () async throws -> [String] { self.workspace.localEndpoints }
}

extension Processes {
    /// Kills members and removes their data. They are frozen first, so that none is restarted while its data is removed.
    static func destroy(_ members: [MemberStatus]) throws {
        let pids = members.compactMap(\.pid)
        for pid in pids { kill(pid, SIGSTOP) }
        // On hosts, the status has HOST:PATH.
        for member in members { try Files.remove(String(member.dataDirectory.drop { $0 != "/" })) }
        for pid in pids { kill(pid, SIGKILL) }
    }
}
