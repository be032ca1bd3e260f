package import Runtimes

/// Members of etcd on the machines with agents that somebody else started.
extension Hosts {
    package func found(for cluster: RuntimeConfiguration) async throws(RuntimeError) -> [FoundProcess] {
        var found: [FoundProcess] = []
        for machine in self.answering {
            found += (try? await self.link(to: machine).found(for: cluster)) ?? []
        }
        return found
    }

    package func takeOver(
        _ process: FoundProcess, as member: String, of cluster: RuntimeConfiguration
    ) async throws(RuntimeError) -> MemberLocation {
        guard let host = process.host else {
            throw RuntimeError(.refused, "\(process.name) does not run on a joined host")
        }
        let place = try await self.link(to: host).takeOver(process, as: member, of: cluster)
        try await self.record(member, of: cluster, on: host)
        return place
    }
}
