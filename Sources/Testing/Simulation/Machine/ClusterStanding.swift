public import Domain
internal import EtcdWire
internal import MemberCore
internal import Platform
public import Runtimes
internal import Store

/// How a cluster stands: what is on the machine, and what its members have agreed on, read from the members themselves.
public struct ClusterStanding: Sendable, Hashable {
    public struct Node: Sendable, Hashable {
        public var name: String
        public var isRunning: Bool
        /// It runs and answers nobody.
        public var isHung: Bool
        public var data: DataState
        public var engine: EngineType
        /// Of its last run; 0 where there was none.
        public var clusterID: UInt64
        public var memberID: UInt64
        /// Whether it responds, and its database fills the quota that it was started with.
        var isOverQuota = false
    }

    /// What the member says that has applied most of one cluster's log.
    public struct Agreement: Sendable, Hashable {
        public var clusterID: UInt64
        public var voters: [UInt64]
        public var learners: [UInt64]
        public var removed: [UInt64]
        public var revision: Int64
        public var hasAlarms: Bool
        /// Whether a majority of the voters runs.
        public var isQuorate: Bool
    }

    /// Sorted by name.
    public var nodes: [Node] = []
    /// Of clusters of which a member runs.
    public var agreements: [Agreement] = []
    /// File names.
    public var snapshots: [String] = []
    var hasLeader = false

    public subscript(name: String) -> Node? { self.nodes.first { $0.name == name } }
    /// The cluster that serves.
    public var quorate: Agreement? { self.agreements.last(where: \.isQuorate) }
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
