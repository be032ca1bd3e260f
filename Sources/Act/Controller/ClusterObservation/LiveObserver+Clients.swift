internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes
internal import Synchronization

/// When the clients of a cluster under adoption were last listed. That scans all connections of a host, so it is done
/// rarely.
final class ClientScans: Sendable {
    /// The uptime of the last scan.
    private let last = Mutex<Duration?>(nil)

    /// Whether it is time for another look, which is made then.
    /// - Parameter pause: How long the last look counts.
    func begin(at uptime: Duration, every pause: Duration) -> Bool {
        self.last.withLock { last in
            if let before = last, uptime - before < pause { return false }
            last = uptime
            return true
        }
    }
}

extension LiveObserver {
    /// Whether to look now who is connected to members.
    func wantsClients(of cluster: EtcdCluster) -> Bool {
        // In place, members keep their URLs.
        guard let adoptee = cluster.adoptee, !adoptee.inPlace else { return false }
        // Who looks once, for a plan, always looks.
        guard let looks = self.clientScans else { return true }
        guard let adoption = cluster.status.activeAdoption else { return false }
        // Before the last old member goes it must be right.
        let isLast = adoption.members.count { $0.removedAt == nil } < 2
        return looks.begin(at: self.clock.uptime(), every: .seconds(isLast ? 5 : 60))
    }

    /// Adds to the old members who is connected to them, if somebody wants to know.
    func addClients(_ place: RuntimeConfiguration, _ observed: inout ObservedCluster) async {
        guard place.wantsClients == true, let seen = observed.adopted, !seen.members.isEmpty else { return }
        let found = (try? await self.runtime.found(for: place)) ?? []
        guard found.contains(where: { $0.clients != nil }) else { return }
        // This controller is connected to all of them.
        let own = ConnectedClients.ownConnections
        let current = Set(observed.processes.flatMap { ConnectedClients.addresses($0.clients ?? [], besides: own) })
        var left: Set<String> = []
        for (index, member) in seen.members.enumerated() {
            let processes = found.filter { process in
                process.clusterID == seen.membership.map { String($0.clusterID, radix: 16) }
                    && process.peerURLs.contains { url in member.entry.peerURLs.contains { $0.address == url.address } }
            }
            // With an address such as localhost there may be one on each machine.
            guard processes.count == 1, let clients = processes[0].clients else { continue }
            let addresses = ConnectedClients.addresses(clients, besides: own)
            observed.adopted?.members[index].clients = addresses
            left.formUnion(addresses)
        }
        observed.adopted?.clientsLeft = left.subtracting(current).sorted()
    }
}
