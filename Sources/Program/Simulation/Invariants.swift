internal import ClusterState
internal import Resources
internal import Runtimes

/// What must hold after every effect, whatever faults it met.
enum Invariants {
    static func check(
        _ action: Action, on cluster: EtcdCluster, before: ClusterStanding, after: ClusterStanding, mayLackQuorum: Bool
    ) -> [String] {
        var found: [String] = []
        func violated(_ what: String) { found.append("\(action.description): \(what)") }

        for agreement in after.agreements {
            if agreement.learners.count > 1 { violated("two members join at once") }
            if !Set(agreement.voters + agreement.learners).isDisjoint(with: agreement.removed) {
                violated("a removed id came back")
            }
            guard let old = before.agreements.first(where: { $0.clusterID == agreement.clusterID }) else { continue }
            if Set(old.voters).symmetricDifference(agreement.voters).count > 1 { violated("two voters changed at once") }
            if old.isQuorate, agreement.isQuorate, agreement.revision < old.revision {
                violated("an acknowledged revision is gone")
            }
        }
        if before.quorate != nil, after.quorate == nil, !mayLackQuorum, !self.stopsOnPurpose(action, cluster) {
            violated("quorum was lost by the controller's own hand")
        }
        if case .retire(let name, _) = action, let node = before[name], node.data == .present,
            cluster.status.operation?.type != .restore, cluster.metadata.deletionTimestamp == nil,
            let quorate = before.quorate, (quorate.voters + quorate.learners).contains(node.memberID)
        {
            violated("the data of a listed member was moved aside")
        }
        if case .start(let starts) = action {
            for start in starts where start.options.clusterState == .new && before[start.name]?.data == .lost {
                violated("a member that lost its data was started as a new cluster")
            }
        }
        if case .disarmNoSpace = action, let node = before.nodes.first(where: \.isOverQuota) {
            violated("\(node.name) is still over its quota, and will raise the alarm again")
        }
        if action == .deleteData, cluster.spec.deletionPolicy == .retain { violated("data was deleted that is to be kept") }
        if after.agreements.count(where: \.isQuorate) > 1 { violated("two clusters serve at once") }
        return found
    }

    /// A restore and a deletion stop what runs.
    private static func stopsOnPurpose(_ action: Action, _ cluster: EtcdCluster) -> Bool {
        guard case .stop = action else { return false }
        return cluster.status.operation?.type == .restore || cluster.metadata.deletionTimestamp != nil
    }
}
