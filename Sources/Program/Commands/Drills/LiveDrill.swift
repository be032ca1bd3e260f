internal import Client
internal import Drills
internal import Glibc
internal import Platform
internal import Resources
internal import Runtimes
internal import Services

extension DrillCommand {
    /// Runs a drill on a cluster whose members are processes of this host.
    func runLive(
        _ spec: EtcdDrillSpec, on cluster: EtcdCluster, _ note: @escaping @Sendable (String) -> Void
    ) async throws -> DrillReport {
        try Self.requireMembersHere(cluster)
        return try await ControllerClient.with(self.server.address()) { client in
            let stage = ControllerStage(
                client: client, name: cluster.metadata.name, clock: SystemClock(), disk: RealDisk(),
                members: DrillConnector(), directory: nil)
            return try await RequestCancellation.untilSignal(
                or: "the drill was interrupted; its changes to the cluster were undone"
            ) {
                try await stage.run(spec, isCopy: false, source: "The drill ran on the cluster itself.", note: note)
            }
        }
    }

    /// The controller may be on another machine, and members of another cluster here on the same paths.
    private static func requireMembersHere(_ cluster: EtcdCluster) throws {
        for member in cluster.status.members {
            guard let pid = member.pid, try MemberProcesses().runs(pid, on: member.dataDirectory) else {
                throw CommandError(.unsafe, "\(member.name) does not run on this host: run the drill on the member's host")
            }
        }
    }

    func confirm(_ spec: EtcdDrillSpec, _ cluster: EtcdCluster) throws(CommandError) {
        if self.yes { return }
        let name = cluster.metadata.name
        let steps = spec.liveSteps.map { "  \($0.rawValue): \($0.explanation)" }.joined(separator: "\n")
        let meaning = "This will be done to \(name) itself, while \(spec.load.clients) clients write to it:\n\(steps)"
        guard Terminal.canAsk() else {
            throw CommandError(
                .unsafe, "\(meaning)\n  There is no terminal for a confirmation: add --approve to start without one.")
        }
        Terminal.write("\(meaning)\nType the name to confirm: ", to: STDERR_FILENO)
        guard readLine() == name else { throw CommandError(.unsafe, "nothing was done: you did not type \"\(name)\"") }
    }
}
