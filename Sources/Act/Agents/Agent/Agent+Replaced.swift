internal import AsyncHTTPClient
internal import Logging
internal import NIOCore
internal import Network
internal import Platform
internal import Resources
internal import Runtimes
internal import StateStore

extension Agent {
    /// How often running members are checked while no controller is connected. A host that knows better may boot later.
    static let replacementInterval: Duration = .seconds(30)

    /// The records of the clusters that have members here. This machine may have members of other controllers, too.
    func records() async throws(RuntimeError) -> [KeptRecord] {
        try await self.runtime.records(below: [self.clusters]).filter { $0.path.hasPrefix("\(self.clusters)/") }
    }

    /// Stops the members that were removed, or whose cluster a restore has replaced, while this host was away. The stop is
    /// noted on their disks, so only a controller starts them again.
    /// - Parameter includingRunning: If false, nothing is checked unless a member is about to be restarted.
    func stopReplaced(includingRunning: Bool) async {
        guard let members = try? await self.runtime.unattendedMembers(below: self.clusters, unlessAllRun: !includingRunning),
            !members.isEmpty
        else { return }
        let records = ((try? await self.records()) ?? []).map(\.record)
        let summaries = await records.compactMap { ClusterSummary($0) } + self.summaries(ofHostsIn: records)
        for member in members {
            guard let objection = ClusterSummary.objection(to: member, among: summaries) else { continue }
            do throws(RuntimeError) {
                try await self.runtime.stop(member.name, of: member.cluster, grace: .seconds(1))
                self.log.warning("\(member.name) stays stopped until a controller connects: \(objection)")
            } catch {
                self.log.warning("\(member.name) could not be stopped, although \(objection): \(error)")
            }
        }
    }

    /// Asks the agents of all hosts that had joined when these records were written. Those that do not respond are left out.
    private func summaries(ofHostsIn records: [ClusterRecord]) async -> [ClusterSummary] {
        let hosts = records.flatMap { $0.machines?.hosts ?? [] }
        let addresses = Set(hosts.compactMap { (try? EtcdHost(stored: Array($0.utf8), modRevision: 0))?.spec.address })
        guard !addresses.isEmpty, let configuration = try? self.identity.clientConfiguration(on: self.disk) else { return [] }
        let http = HTTPClient.make(connectTimeout: .seconds(2), retriesConnection: false)
        let found = await withTaskGroup(of: [ClusterSummary].self) { group in
            for address in addresses {
                let client = AgentClient(http: http, address: address, configuration: configuration)
                group.addTask {
                    let request = AgentRequest(term: nil, cluster: nil, call: .summaries)
                    return (try? await client.ask(request, as: [ClusterSummary].self)) ?? []
                }
            }
            return await group.reduce(into: [ClusterSummary]()) { $0 += $1 }
        }
        try? await http.shutdown()
        return found
    }
}
