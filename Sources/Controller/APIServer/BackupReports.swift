public import Resources

extension PlanProvider {
    public func backups(of cluster: EtcdCluster) async throws -> BackupReport {
        throw StatusError(503, "ServiceUnavailable", "this server cannot list backups")
    }
}

extension API {
    /// Serves what there is to restore a cluster from, at `etcdclusters/NAME/backups`.
    func backups(_ request: APIRequest, _ target: ResourcePath) async throws(StatusError) -> APIResponse {
        guard request.method == "GET" else { throw .methodNotAllowed(request.method) }
        try QueryOption.check(request, .use)
        do {
            let path = ObjectPath(namespace: target.namespace ?? "default", name: target.name ?? "")
            return .json(200, try await self.planner.backups(of: try await self.clusters.existing(path)).document)
        } catch {
            throw StatusError(error, kind: EtcdCluster.kind, plural: EtcdCluster.plural, name: target.name ?? "")
        }
    }
}
