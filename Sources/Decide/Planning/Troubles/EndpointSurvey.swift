internal import ClusterState
package import EtcdWire

/// Whether endpoints that report one cluster ID really are one cluster.
///
/// IDs do not show that. `etcdutl snapshot restore` without `--initial-cluster` gives every host the same cluster ID and member
/// ID, and `--force-new-cluster` keeps both. Yet one member may also respond at several endpoints, as behind a load balancer.
/// So the endpoints are read one after another, twice, and only results that no single cluster can give count.
package struct EndpointSurvey: Sendable {
    /// What an endpoint reported after a linearizable read, which shows that its cluster has quorum.
    package struct Sample: Sendable {
        var endpoint: String
        /// The header of that read.
        var read: ResponseHeader
        var leaderID: UInt64
        var term: UInt64
        var members: [Member]

        package init(endpoint: String, read: ResponseHeader, status: StatusResponse, members: [Member]) {
            self.endpoint = endpoint
            self.read = read
            self.leaderID = status.leader
            self.term = status.raftTerm
            self.members = members
        }

        /// Nil behind a proxy that lists only itself.
        fileprivate var leader: Member? { self.members.first { $0.id == self.leaderID } }
    }

    /// The ID of the member that responds at each endpoint, with or without quorum.
    package var memberIDs: [String: UInt64] = [:]
    /// In the order in which they were taken. Each began after the one before it had ended.
    package var samples: [Sample] = []

    package init() {}

    /// The last sample of each endpoint, grouped by cluster.
    private var clusters: [[Sample]] {
        var clusters: [[Sample]] = []
        for endpoint in Set(self.samples.map(\.endpoint)).sorted() {
            guard let sample = self.samples.last(where: { $0.endpoint == endpoint }) else { continue }
            let own = clusters.firstIndex { cluster in
                !cluster.contains { self.haveOtherLeaders($0.endpoint, endpoint) || self.goesBack($0.endpoint, endpoint) }
            }
            if let own { clusters[own].append(sample) } else { clusters.append([sample]) }
        }
        return clusters
    }

    /// Whether each kept a leader of its own throughout. An election between the samples shows as a change at one of them.
    private func haveOtherLeaders(_ first: String, _ second: String) -> Bool {
        func steady(_ endpoint: String) -> Sample? {
            let own = self.samples.filter { $0.endpoint == endpoint }
            guard own.count > 1, own[0].leaderID != 0 else { return nil }
            return own.allSatisfy { ($0.leaderID, $0.term, $0.leader) == (own[0].leaderID, own[0].term, own[0].leader) }
                ? own[0] : nil
        }
        guard let left = steady(first), let right = steady(second) else { return false }
        guard let own = left.leader, let other = right.leader else { return left.leaderID != right.leaderID }
        return own != other
    }

    /// Whether one member ID had a lower revision at one endpoint than it had at the other before.
    private func goesBack(_ first: String, _ second: String) -> Bool {
        let both = self.samples.filter { $0.endpoint == first || $0.endpoint == second }
        return zip(both, both.dropFirst()).contains { earlier, later in
            earlier.endpoint != later.endpoint && earlier.read.memberID == later.read.memberID
                && later.read.revision < earlier.read.revision
        }
    }

    /// Nil unless several clusters serve.
    var splitBrain: Diagnosis.Problem? {
        let clusters = self.clusters
        guard clusters.count > 1 else { return nil }
        let parts = clusters.map { samples in
            let leader = samples[0].leader?.name ?? String(samples[0].leaderID, radix: 16)
            let revision = samples.map(\.read.revision).max() ?? 0
            return "\(MetricText.list(samples.map(\.endpoint))) (leader \(leader), revision \(revision))"
        }
        return Diagnosis.Problem(
            summary: "Split brain",
            message: "\(clusters.count) separate clusters have the same cluster ID, and each accepts its own writes: "
                + "\(parts.joined(separator: "; ")).",
            remedy: "Stop the clients, and save a snapshot of each cluster: their writes cannot be merged. Keep one cluster. "
                + "Stop the other members, move their data aside, and add them to it with etcdctl member add.")
    }

    /// The endpoints at which a former member responds, whose clients get old data or none.
    func formerMembers(of membership: ObservedMembership) -> [Diagnosis.Problem] {
        self.memberIDs.sorted { $0.key < $1.key }.filter { _, id in !membership.members.contains { $0.id == id } }
            .map { endpoint, id in
                Diagnosis.Problem(
                    summary: "Former member",
                    message: "\(endpoint) responds as member \(String(id, radix: 16)), which the cluster does not list.",
                    remedy: "Stop it. To use that host again, move its data aside, and add it with etcdctl member add.")
            }
    }
}
