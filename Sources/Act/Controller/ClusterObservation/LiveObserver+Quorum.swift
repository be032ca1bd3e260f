internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

extension LiveObserver {
    /// Looks for signs that the cluster serves, if the controller does not reach both its leader and a majority.
    func addQuorumEvidence(of cluster: EtcdCluster, _ leader: String?, _ observed: inout ObservedCluster) async {
        let leaderID = observed.member(named: leader)?.status?.leader
        let voters = observed.membership?.members.count { !$0.isLearner } ?? 0
        let following = observed.probes.count { $0.status.map { $0.leader == leaderID && !$0.isLearner } ?? false }
        guard following < ClusterView.quorum(of: voters) || observed.membership == nil,
            // The old members of an adopted cluster are observed separately.
            cluster.status.activeAdoption == nil, let clusterID = cluster.status.clusterID.flatMap({ UInt64($0, radix: 16) })
        else { return }
        // A read through a follower whose leader has exited would only wait for the election.
        let exited = cluster.status.members.filter { member in
            observed.processes.contains { $0.place.name == member.name && $0.pid == nil && !$0.isUnreachable }
        }.compactMap { UInt64($0.id, radix: 16) }
        observed.probes = await self.updating(observed.probes) { probe in
            guard let status = probe.status, status.header.clusterID == clusterID, status.leader != 0, !status.isLearner,
                !exited.contains(status.leader), let endpoint = probe.endpoint,
                let confirmed = await self.connect([endpoint], timeout: Self.probeTimeout).statusAfterLinearizableRead()
            else { return }
            probe.status = confirmed
            probe.reachesQuorum = true
        }
        guard !observed.probes.contains(where: \.reachesQuorum), let disk = self.disk else { return }
        let readable = observed.processes.filter { !$0.isUnreachable && $0.data == .present }.map(\.place)
        observed.probes = await self.updating(observed.probes) { probe in
            guard probe.status == nil, let place = readable.first(where: { $0.name == probe.name }) else { return }
            // Reading an agent's files blocks.
            probe.walModified = await WorkerThread(named: "WAL time").run { () -> Timestamp? in
                Self.newestSegment(ofData: place.dataDirectory, on: disk)?.info.modified
            }
        }
    }

    /// The WAL segment that a member writes to; nil if it cannot be read. It blocks.
    static func newestSegment(ofData directory: String, on disk: any Disk) -> (path: String, info: FileInfo)? {
        let log = "\(directory)/member/wal"
        guard let name = (try? disk.list(log))?.filter({ $0.hasSuffix(".wal") }).max(),
            let info = try? disk.stat("\(log)/\(name)")
        else { return nil }
        return ("\(log)/\(name)", info)
    }

    /// Updates the probes concurrently, and keeps their order.
    private func updating(
        _ probes: [MemberProbe], with update: @escaping @Sendable (inout MemberProbe) async -> Void
    ) async -> [MemberProbe] {
        await withTaskGroup(of: (Int, MemberProbe).self) { group in
            for (index, probe) in probes.enumerated() {
                group.addTask {
                    var probe = probe
                    await update(&probe)
                    return (index, probe)
                }
            }
            var updated = probes
            for await (index, probe) in group { updated[index] = probe }
            return updated
        }
    }
}
