internal import EtcdWire
internal import MemberCore
package import Platform
internal import Runtimes
internal import Store

/// How a cluster stands: what is on the machine, and what its members have agreed on, read from the members themselves.
package struct ClusterStanding: Sendable, Hashable {
    package struct Node: Sendable, Hashable {
        package var name: String
        var isRunning: Bool
        /// It runs and answers nobody.
        var isHung: Bool
        var data: DataState
        package var engine: EngineType
        /// Of its last run; 0 where there was none.
        package var clusterID: UInt64
        var memberID: UInt64
        /// Whether it responds, and its database fills the quota that it was started with.
        var isOverQuota = false
    }

    /// What the member says that has applied most of one cluster's log.
    struct Agreement: Sendable, Hashable {
        var clusterID: UInt64
        var voters: [UInt64]
        var learners: [UInt64]
        var removed: [UInt64]
        var revision: Int64
        var hasAlarms: Bool
        /// Whether a majority of the voters runs.
        var isQuorate: Bool
    }

    /// Sorted by name.
    var nodes: [Node] = []
    /// Of clusters of which a member runs.
    var agreements: [Agreement] = []
    /// File names.
    package var snapshots: [String] = []
    var hasLeader = false

    package subscript(name: String) -> Node? { self.nodes.first { $0.name == name } }
    /// The cluster that serves.
    var quorate: Agreement? { self.agreements.last(where: \.isQuorate) }
}

extension Machine {
    var standing: ClusterStanding {
        var standing = ClusterStanding()
        standing.hasLeader = self.leader != nil
        // What becomes of others' members once they ended is their affair.
        let places = self.places.values.filter { !$0.isForeign || $0.process?.isUp == true }
        standing.nodes = places.sorted { $0.place.name < $1.place.name }.map { place in
            ClusterStanding.Node(
                name: place.place.name, isRunning: place.process?.isUp == true,
                isHung: (place.process?.pausedUntil ?? .zero) > self.cluster.now, data: self.data(of: place),
                engine: place.engine, clusterID: place.process?.clusterID ?? 0, memberID: place.process?.id ?? 0,
                isOverQuota: self.isOverQuota(place))
        }
        for clusterID in Set(standing.nodes.filter(\.isRunning).map(\.clusterID)).sorted() {
            standing.agreements.append(self.agreement(of: clusterID, standing.nodes))
        }
        let backups = (try? self.disk.list("\(Runner.baseDirectory)/backups/\(Scenario.cluster)")) ?? []
        standing.snapshots = backups.filter { $0.hasSuffix(".snapshot") }
        return standing
    }

    private func isOverQuota(_ place: Place) -> Bool {
        guard let process = place.process, process.pausedUntil <= self.cluster.now, let quota = place.tuning?.quota,
            let size = process.withCore({ $0.status().dbSize })
        else { return false }
        return size >= quota / 100 * 95
    }

    private func agreement(of clusterID: UInt64, _ nodes: [ClusterStanding.Node]) -> ClusterStanding.Agreement {
        var agreement = ClusterStanding.Agreement(
            clusterID: clusterID, voters: [], learners: [], removed: [], revision: 0, hasAlarms: false, isQuorate: false)
        var applied: UInt64 = 0
        for member in self.cluster.members where member.clusterID == clusterID {
            _ = member.withCore { core in
                guard core.store.appliedIndex >= applied else { return }
                applied = core.store.appliedIndex
                agreement.voters = core.store.confState.voters
                agreement.learners = core.store.confState.learners
                agreement.removed = core.store.removedMembers
                agreement.revision = core.store.revision
                agreement.hasAlarms = !core.store.alarms.isEmpty
            }
        }
        let running = nodes.filter { $0.isRunning && !$0.isHung && $0.clusterID == clusterID }
        let present = agreement.voters.count { id in running.contains { $0.memberID == id } }
        agreement.isQuorate = !agreement.voters.isEmpty && present > agreement.voters.count / 2
        return agreement
    }
}
