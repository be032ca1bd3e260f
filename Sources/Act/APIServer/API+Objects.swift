internal import Controller
internal import ObjectRecovery
internal import Resources

extension API {
    /// Runs an ``ObjectRequest``, and streams its events.
    func objects(_ request: APIRequest, _ target: ResourcePath) async throws(StatusError) -> APIResponse {
        guard let service = self.objects else { throw .unknownPath(request.target) }
        guard request.method == "POST" else { throw .methodNotAllowed(request.method) }
        try QueryOption.check(request, .use)
        let isDryRun = try request.isDryRun()
        guard var body = ObjectJSON.decode(ObjectRequest.self, request.body) else {
            throw .badRequest("the body is not a request of `quorate objects`; use the same version as the controller")
        }
        if let problem = body.problem { throw .badRequest(problem) }
        if isDryRun, body.verb == .reindex { throw .badRequest("reindex has no dry run") }
        if isDryRun { body.isApproved = false }
        do {
            let path = ObjectPath(namespace: target.namespace ?? "default", name: target.name ?? "")
            let cluster = try await self.clusters.existing(path)
            let events = service.run(body, in: cluster)
            return .objects(body.isApproved ? self.recoveries.recording(events, of: body.verb, in: cluster) : events)
        } catch {
            throw StatusError(error, kind: EtcdCluster.kind, plural: EtcdCluster.plural, name: target.name ?? "")
        }
    }
}
