internal import Backups
internal import ClusterState
internal import EtcdWire
internal import ExternalBackups
internal import ExternalClusters
internal import MemberAccess
internal import Resources
internal import Runtimes
internal import WALArchive

extension LiveObserver {
    func observeExternal(_ spec: ExternalSpec, of cluster: EtcdCluster) async -> ObservedCluster {
        do throws(ActionError) {
            let access = try await (self.authorities as? any ExternalCredentialsReader)?.credentials(spec, of: cluster)
            let probe = ExternalProbe(
                connector: self.connector, credentials: access?.credentials, timeout: max(self.adoptionTimeout, .seconds(3)))
            var observed = await probe.observe(spec, cluster.status)
            if observed.external?.revision == nil, let other = observed.external?.otherClusters.values.min(), let externalTasks
            {
                let restored = await probe.observe(spec, cluster.status, as: other)
                // While hosts are restored one by one, both clusters have members, and at most one has a quorum.
                if restored.external?.revision != nil, let fingerprint = restored.fingerprint,
                    await externalTasks.isInLineage(fingerprint, of: cluster)
                {
                    observed = restored
                }
            }
            // On Kubernetes, a directory store may be lost with the operator's pod.
            if let mounts = await self.runtime.volumes(of: ClusterPaths(cluster).cluster)?.controllerMounts {
                observed.volumes = VolumeObservation()
                observed.volumes?.controllerMounts = mounts
            }
            observed.certificateFiles = access?.expiry ?? [:]
            for member in observed.members { self.credentials.scoped(to: cluster)[member.endpoint] = access?.credentials }
            return observed
        } catch {
            return ExternalProbe.failure(error.message, cluster.status)
        }
    }

    /// Holds the election of an external cluster's writer, and gives the cluster the role that its next status will have.
    /// - Returns: Whether the previous writer's archive is known to continue; nil if no archive may be written in this turn.
    func followElection(_ cluster: inout EtcdCluster, _ observed: inout ObservedCluster) async -> Bool? {
        guard observed.external != nil, let externalTasks else { return false }
        let continuity = await externalTasks.elect(cluster, &observed)
        guard let election = observed.external?.election else { return false }
        // The status must have the previous writer's timeline first.
        let isInherited = election.lease?.isInherited(by: cluster.status, uid: cluster.metadata.uid) ?? cluster.status.isStandby
        cluster.status.backup.writer = election.writer(after: cluster.status.backup.writer)
        // The store's record must keep the previous writer's value until the status has it.
        if isInherited { cluster.status.maintenance.compaction = DelayedSetting() }
        return isInherited || continuity == .pending ? nil : continuity == .confirmed
    }

    func storeHostFiles(of cluster: EtcdCluster, _ observed: inout ObservedCluster) async {
        guard observed.external != nil, let externalTasks else { return }
        let endpoint = observed.members.first { $0.status?.isLearner == false }?.endpoint
        let credentials = endpoint.flatMap { self.credentials.scoped(to: cluster)[$0] }
        let probe = ExternalProbe(connector: self.connector, credentials: credentials, timeout: .seconds(5))
        await externalTasks.storeHostFiles(of: cluster, &observed) {
            guard let endpoint else { return nil }
            return await probe.encryptionAtRest(at: endpoint)
        }
    }

    /// Makes the archive read from the voters of an external cluster, except those whose data differs from the majority's.
    /// Returns false until the cluster has a timeline.
    func addWatch(
        of cluster: EtcdCluster, _ observed: ObservedCluster, continuesArchive: Bool, to source: inout LogArchives.Source
    ) -> Bool {
        let status = cluster.status
        guard let clusterID = status.clusterID.flatMap({ UInt64($0, radix: 16) }),
            let timelineID = status.timelineID.flatMap({ UInt64($0, radix: 16) })
        else { return false }
        let differing = Set(status.members.filter(\.isReportedDifferent).map(\.name))
        let voters = observed.members.filter { $0.status?.isLearner != true && !differing.contains($0.name) }
        let healthy = voters.filter { $0.status?.leader ?? 0 != 0 }
        source.endpoints = (healthy.isEmpty ? voters : healthy).map(\.endpoint)
        source.credentials = source.endpoints.first.flatMap { self.credentials.scoped(to: cluster)[$0] }
        let snapshot = observed.snapshots?.snapshots.last { $0.labels.clusterID == status.timelineID }
        source.watched = WatchedCluster(clusterID: clusterID, timelineID: timelineID, snapshotHash: snapshot?.labels.memberHash)
        source.watched?.continuesArchive = continuesArchive
        return true
    }
}
