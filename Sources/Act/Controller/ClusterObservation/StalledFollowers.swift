internal import ClusterState
internal import EtcdWire
internal import Resources

extension ObservedCluster {
    /// A follower that hears its leader, but is not heard by it, reports no error and serves nothing. Only a follower whose log
    /// is behind, and where the last status had it, is asked for a read.
    mutating func findStalledFollowers(since last: EtcdClusterStatus, connect: (String) -> MemberReader) async {
        for (index, probe) in self.probes.enumerated() {
            guard let status = probe.status, !status.isLearner, let endpoint = probe.endpoint,
                let leader = self.probes.compactMap(\.status).first(where: { $0.header.memberID == status.leader }),
                status.raftIndex < leader.raftIndex,
                last.members.contains(where: {
                    $0.name == probe.name && $0.raftIndex == status.raftIndex && $0.state != .starting && $0.disruption == nil
                })
            else { continue }
            do {
                _ = try await connect(endpoint).range(RangeRequest(key: [0]))
            } catch {
                self.probes[index].isStalled = error.code == .deadlineExceeded || error.code == .unavailable
            }
        }
    }
}
