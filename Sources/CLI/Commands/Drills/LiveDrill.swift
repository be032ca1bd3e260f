internal import Domain
internal import Drills
internal import EtcdClient
internal import Glibc
internal import Platform
internal import Rendering
internal import Resources
internal import Runtimes
internal import UnixSignals

extension DrillCommand {
    /// Holds a drill on the cluster itself, after a person has agreed.
    func holdLive(_ order: DrillRequest, _ note: @escaping @Sendable (String) -> Void) async throws -> DrillReport {
        let clock = SystemClock()
        let members = DrillConnector(GRPCConnector())
        return try await ControllerClient.with(self.server.address()) { client in
            let cluster = try await client.get(EtcdCluster.self, order.spec.clusterRef)
            if let refusal = Self.refusal(of: order.spec, on: cluster) { throw CommandError(.unsafe, refusal) }
            try Self.requireMembersHere(cluster)
            try self.confirm(order.spec, cluster)
            let stage = ControllerStage(
                client: client, name: cluster.metadata.name, clock: clock, disk: RealDisk(), members: members, directory: nil)
            let seed = UInt64(truncatingIfNeeded: clock.now().nanoseconds)
            let drill = Drill(order.spec, on: stage, isCopy: false, clock: clock, seed: seed) { note(DrillView.line($0)) }
            do {
                let report = try await Self.untilSignal {
                    try await drill.run(source: "The drill ran on the cluster itself.")
                }
                await members.close()
                return report
            } catch {
                await members.close()
                throw error
            }
        }
    }

    /// Cancels a drill on Ctrl-C, so that it can undo what it did.
    private static func untilSignal(
        _ body: @escaping @Sendable () async throws -> DrillReport
    ) async throws -> DrillReport {
        try await withThrowingTaskGroup(of: DrillReport?.self) { group in
            group.addTask { try await body() }
            group.addTask {
                for await _ in await UnixSignalsSequence(trapping: .sigint, .sigterm) { break }
                return nil
            }
            defer { group.cancelAll() }
            guard let report = try await group.next() ?? nil else {
                throw CommandError(.failed, "the drill was interrupted; its changes to the cluster were undone")
            }
            return report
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

    /// Why a drill could cost the cluster data or quorum; nil when it could not.
    static func refusal(of spec: EtcdDrillSpec, on cluster: EtcdCluster) -> String? {
        let name = cluster.metadata.name
        let unsafe = spec.steps.filter { !$0.isSafeLive }.map(\.rawValue)
        guard unsafe.isEmpty else {
            return "\(unsafe.joined(separator: ", ")) could cost \(name) data or quorum; without --live it runs on a copy"
        }
        let ready = cluster.status.readyReplicas
        guard ready >= 3, ready == cluster.spec.replicas, cluster.status.operation == nil else {
            return "\(name) has \(ready) of \(cluster.spec.replicas) members ready"
                + (cluster.status.operation.map { ", and is busy: \($0.intent)" } ?? "")
                + "; a live drill needs at least 3 members, all ready, and no operation in progress"
        }
        guard cluster.status.backup.lastSnapshot != nil else {
            return "\(name) has no snapshot; take one first: quorate snapshot \(name) --wait"
        }
        return nil
    }

    private func confirm(_ spec: EtcdDrillSpec, _ cluster: EtcdCluster) throws(CommandError) {
        if self.yes { return }
        let name = cluster.metadata.name
        let steps = spec.steps.map { "  \($0.rawValue): \($0.explanation)" }.joined(separator: "\n")
        let meaning = "This will be done to \(name) itself, while \(spec.load.clients) clients write to it:\n\(steps)"
        guard Terminal.canAsk() else {
            throw CommandError(
                .unsafe, "\(meaning)\n  There is no terminal for a confirmation: add --yes to start without one.")
        }
        Terminal.write("\(meaning)\nType the name to confirm: ", to: STDERR_FILENO)
        guard readLine() == name else { throw CommandError(.unsafe, "nothing was done: you did not type \"\(name)\"") }
    }
}
