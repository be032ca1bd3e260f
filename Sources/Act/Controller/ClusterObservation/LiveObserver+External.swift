package import Backups
package import ClusterState
internal import EtcdWire
internal import Resources
internal import Runtimes
internal import Workers

extension LiveObserver {
    func observeExternal(_ spec: ExternalSpec, of cluster: EtcdCluster) async -> ObservedCluster {
        do throws(ActionError) {
            let access = try await (self.authorities as? any ExternalCredentialsReader)?.credentials(spec, of: cluster)
            let probe = ExternalProbe(
                connector: self.connector, credentials: access?.credentials, timeout: max(self.adoptionTimeout, .seconds(3)))
            var observed = await probe.observe(spec, cluster.status)
            if let externalTasks, let other = await externalTasks.possibleSuccessor(of: observed) {
                let restored = await probe.observe(spec, cluster.status, as: other)
                // While hosts are restored one by one, both clusters have members. The restored one needs a quorum.
                if restored.external?.revision != nil, let fingerprint = restored.fingerprint,
                    await externalTasks.isInLineage(fingerprint, of: cluster)
                {
                    observed = restored
                }
            }
            let isRestoreUnrecorded = await self.externalTasks?.isRestoreUnrecorded(observed, of: cluster)
            observed.external?.isRestoreUnrecorded = isRestoreUnrecorded == true
            // On Kubernetes, a directory store may be lost with the operator's pod.
            if let mounts = await self.runtime.volumes(of: ClusterPaths(cluster).cluster)?.controllerMounts {
                observed.volumes = VolumeObservation()
                observed.volumes?.controllerMounts = mounts
            }
            observed.certificateFiles = access?.expiry ?? [:]
            for member in observed.members { self.credentials[member.endpoint] = access?.credentials }
            await self.addUsers(of: cluster, to: &observed)
            return observed
        } catch {
            return ExternalProbe.failure(error.message, cluster.status)
        }
    }

    /// Samples an external cluster's values; nil if it does not respond.
    package func encryptionAtRest(in observed: ObservedCluster) async -> EncryptionAtRest? {
        guard let endpoint = observed.members.first(where: { $0.status?.isLearner == false })?.endpoint else { return nil }
        let probe = ExternalProbe(connector: self.connector, credentials: self.credentials[endpoint], timeout: .seconds(5))
        return await probe.encryptionAtRest(at: endpoint)
    }
}
