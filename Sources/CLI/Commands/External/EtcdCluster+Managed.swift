internal import ClusterState
internal import Domain
internal import Resources

extension EtcdCluster {
    /// Throws if the cluster's mode does not allow the request.
    func check(_ request: MemberRequest) throws(CommandError) {
        if let refusal = self.mode.refusal(of: request, cluster: self.metadata.name) { throw CommandError(.unsafe, refusal) }
    }
}
