package import Platform
package import Resources

/// Plans what the controller would do.
package protocol PlanProvider: Sendable {
    /// - Parameters:
    ///   - cluster: As it is stored; or as it would be, when there is none yet.
    ///   - proposed: What its spec would be; nil to plan for the spec it has.
    func plan(for cluster: EtcdCluster, proposed: EtcdClusterSpec?) async throws -> Plan

    /// Waits until spec files that were saved a moment ago are followed, so that what is planned for is what they say.
    func catchUp() async

    /// Why there is no such cluster though a spec file may have it; nil where files are no reason.
    func refusal(of cluster: ResourceIdentity) async -> String?

    /// Looks at what there is to restore a cluster from, and changes nothing.
    func backups(of cluster: EtcdCluster) async throws -> BackupReport

    /// The progress and the report of a drill that the controller runs or ran recently; nil for any other.
    func output(ofDrill drill: ResourceIdentity) -> Node?
}

extension PlanProvider {
    package func catchUp() async {}
    package func refusal(of cluster: ResourceIdentity) async -> String? { nil }
    package func output(ofDrill drill: ResourceIdentity) -> Node? { nil }
}

extension API {
    /// Answers with the plan of a cluster as it is wanted now.
    func plan(
        _ request: APIRequest, _ target: ResourcePath, by endpoint: any ResourceServing
    ) async throws(StatusError) -> APIResponse {
        // A spec that is sent along is planned for, whatever the files say.
        guard request.body.isEmpty, let namespace = target.namespace, let name = target.name else {
            return try await endpoint.respond(to: request, target)
        }
        await self.planner.catchUp()
        do throws(StatusError) {
            return try await endpoint.respond(to: request, target)
        } catch {
            throw await self.explained(error, namespace, name)
        }
    }

    /// Adds why there is no such cluster, where a file that has it was refused.
    func explained(_ error: StatusError, _ namespace: String, _ name: String) async -> StatusError {
        let identity = ResourceIdentity(kind: EtcdCluster.kind, namespace: namespace, name: name)
        guard error.code == 404, let refusal = await self.planner.refusal(of: identity) else { return error }
        var error = error
        error.message += ": \(refusal)"
        return error
    }
}
