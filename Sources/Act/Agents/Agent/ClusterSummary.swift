internal import Platform
internal import Resources
internal import Runtimes
internal import StateStore

/// What an agent tells other agents of a ``ClusterRecord``, so that a host that was away learns, without a controller, that its
/// members were replaced. It has no secrets.
struct ClusterSummary: Codable, Hashable, Sendable {
    /// `default/orders`
    var cluster: String
    /// When the controller wrote the record, in microseconds since 1970.
    var writtenAt: Int64
    /// The etcd cluster ID, hexadecimal; nil while the cluster is created or restored.
    var clusterID: String?
    /// The ID of the cluster that this one was last restored from.
    var sourceClusterID: String?
    /// The token of the new cluster that a restore is creating; else nil.
    var restoreToken: String?
    /// The names of all members; nil while an operation may be changing them.
    var members: [String]?
}

extension ClusterSummary {
    /// Nil for a record that is not of a cluster on hosts, or cannot be read.
    init?(_ record: ClusterRecord) {
        guard let machines = record.machines,
            let status = (try? EtcdCluster(stored: Array(record.object.utf8), modRevision: 0))?.status
        else { return nil }
        let isRestoring = status.clusterID == nil && status.operation?.type == .restore
        self.init(
            cluster: record.cluster, writtenAt: machines.writtenAt, clusterID: status.clusterID,
            sourceClusterID: status.lastRestore?.sourceClusterID, restoreToken: isRestoring ? status.token : nil,
            members: status.operation == nil && !status.members.isEmpty ? status.members.map(\.name) : nil)
    }

    /// Why a member must not run, as the newest of these summaries has it; nil if nothing is known against it.
    ///
    /// No response proves nothing, so after a power cut every member starts, whichever hosts are still down.
    static func objection(to member: UnattendedMember, among summaries: [ClusterSummary]) -> String? {
        let own = summaries.filter { $0.cluster == member.cluster.key }
        // A clock that was set back must not make the cluster from before a restore look newer.
        let replaced = Set(own.filter { $0.clusterID == member.clusterID }.compactMap(\.sourceClusterID))
        let current = own.filter { $0.clusterID.map { !replaced.contains($0) } ?? true }
        guard let newest = current.max(by: { $0.writtenAt < $1.writtenAt }),
            newest.writtenAt > member.createdAt.nanoseconds / 1000
        else { return nil }
        if let token = newest.restoreToken, token != member.token { return "a restore has replaced its cluster" }
        if let id = newest.clusterID, let dataID = member.clusterID, id != dataID {
            return "its data is of cluster \(dataID), which cluster \(id) has replaced"
        }
        // A removed member has no quorum, and exits by itself once it reaches another.
        if !member.isRunning, newest.members?.contains(member.name) == false { return "it was removed from its cluster" }
        return nil
    }
}
