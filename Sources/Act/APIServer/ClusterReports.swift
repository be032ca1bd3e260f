internal import Platform
package import Resources

extension PlanProvider {
    package func backups(of cluster: EtcdCluster) async throws -> BackupReport {
        throw StatusError(503, "ServiceUnavailable", "this server cannot list backups")
    }
}

extension API {
    /// Serves a read-only report on a cluster, such as `etcdclusters/NAME/backups`.
    func report(
        _ request: APIRequest, _ target: ResourcePath, _ make: (EtcdCluster) async throws -> Node
    ) async throws(StatusError) -> APIResponse {
        guard request.method == "GET" else { throw .methodNotAllowed(request.method) }
        try QueryOption.check(request, .use)
        do {
            let path = ObjectPath(namespace: target.namespace ?? "default", name: target.name ?? "")
            return .json(200, try await make(self.clusters.existing(path)))
        } catch {
            throw StatusError(error, kind: EtcdCluster.kind, plural: EtcdCluster.plural, name: target.name ?? "")
        }
    }
}
