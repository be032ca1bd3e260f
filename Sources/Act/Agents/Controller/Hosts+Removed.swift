package import Runtimes
internal import Synchronization

/// What was moved aside on the machines with agents.
extension Hosts {
    package func removed(of cluster: RuntimeConfiguration) async -> RemovedListing? {
        var listing = RemovedListing()
        let machines = self.state.withLock { $0.machines.mapValues { $0.failure == nil } }
        for (machine, responses) in machines.sorted(by: { $0.key < $1.key }) {
            guard responses, let found = try? await self.link(to: machine).removed(of: cluster) else {
                listing.silent.append(machine)
                continue
            }
            listing.liveBytes += found.liveBytes
            listing.data += found.data
        }
        return listing
    }

    package func clearRemoved(_ paths: [String], of cluster: RuntimeConfiguration) async throws(RuntimeError) {
        let places = Dictionary(grouping: paths.compactMap { HostPath($0) }, by: \.host)
        for (machine, places) in places.sorted(by: { $0.key < $1.key }) {
            _ = try await self.link(to: machine).ask(
                .clearRemoved(paths: places.map(\.path)), of: cluster, as: Done.self)
        }
    }
}
