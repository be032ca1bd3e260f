internal import Backups
package import ClusterState
internal import EtcdWire
internal import Platform
package import Resources
internal import Runtimes
internal import StateStore
internal import WALArchive
internal import Workers

extension LiveObserver {
    package func observe(_ cluster: EtcdCluster) async -> ObservedCluster {
        let (cache, paths) = (self.cache(of: cluster), ClusterPaths(cluster))
        var observer = self
        observer.credentials = cache.credentials
        var observed = await observer.observeMembers(of: cluster, paths)
        let directories = paths.expectedDirectories(of: cluster, mounts: observed.volumes?.controllerMounts)
        let store = self.store(paths.backups).requiring(directories.first { $0.path == paths.backups.path })
        if self.isForBackupReport, let last = await cache.lastListing(ifUnavailable: paths.backups) {
            observed.setListing(last)
        } else {
            observed.setListing(await cache.list(store, at: paths.backups, for: paths.snapshotOwner))
        }
        if ArchiveWork(cluster.spec, cluster.status, observed).hasSource {
            observed.archive = await self.archives.observation(of: cluster.storeKey)
        }
        if !self.isForBackupReport, let listings = cache.archiveListings {
            observed.archives = await listings.listing(of: cluster, paths, observed)
        }
        return observed
    }

    /// A cluster's members as its runtime has listed them.
    package struct ProcessListing: Sendable {
        let configuration: RuntimeConfiguration
        let result: Result<[MemberProcess], RuntimeError>
    }

    func listProcesses(
        of cluster: EtcdCluster, _ paths: ClusterPaths,
        with list: (RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess]
    ) async -> ProcessListing {
        var configuration = paths.cluster
        if self.wantsClients(of: cluster) { configuration.wantsClients = true }
        do {
            return ProcessListing(configuration: configuration, result: .success(try await list(configuration)))
        } catch {
            return ProcessListing(configuration: configuration, result: .failure(error))
        }
    }

    /// Observes all but the backups.
    /// - Parameter processes: Nil unless the caller has just listed them.
    package func observeMembers(
        of cluster: EtcdCluster, _ paths: ClusterPaths, processes: ProcessListing? = nil
    ) async -> ObservedCluster {
        if let external = paths.external { return await self.observeExternal(external, of: cluster) }
        let startedAt = self.clock.now()
        let processes =
            if let processes { processes } else { await self.listProcesses(of: cluster, paths, with: self.runtime.members) }
        var observed = await self.observeManaged(cluster, paths, processes)
        if ArchiveWork.isWanted(cluster.spec, cluster.status) {
            observed.memberWAL = await self.memberWAL(of: cluster, observed, startedAt)
        }
        return observed
    }

    private func observeManaged(
        _ cluster: EtcdCluster, _ places: ClusterPaths, _ processes: ProcessListing
    ) async -> ObservedCluster {
        var (observed, places) = (ObservedCluster(), places)
        places.cluster = processes.configuration
        do {
            observed.processes = try processes.result.get()
            try await self.addDisplaced(to: &observed.processes, cluster, places.cluster)
            observed.hosts = await self.runtime.hosts(for: places.cluster)
            observed.strangers = try await self.runtime.strangers(of: places.cluster)
            observed.earlierMembers = try await self.earlierMembers(of: cluster, places.cluster, among: observed.processes)
            observed.takenNames = try await self.runtime.takenNames(of: places.cluster)
            observed.removed = await self.runtime.removed(of: places.cluster)
            observed.volumes = await self.runtime.volumes(of: places.cluster)
            if cluster.spec.bootstrap?.adopt?.inPlace == true {
                observed.found = try await self.runtime.found(for: places.cluster)
            }
        } catch {
            observed.runtimeFailure = error.message
        }
        await self.observeCertificates(of: cluster, places, &observed)
        let adoption = await self.adoption(of: cluster, places, observed)
        await self.observeRoot(of: cluster, adoption?.user, &observed)
        observed.probes = await self.probe(observed.processes.filter { $0.pid != nil }, of: cluster, observed.authorities)
        let leader = Self.leader(observed, of: cluster.expectedClusterID(observed.probes))
        observed.membership = await self.membership(of: observed, leader)
        await self.addQuorumEvidence(of: cluster, leader, &observed)
        await observed.findStalledFollowers(since: cluster.status) { self.connect([$0], timeout: Self.probeTimeout) }
        let witness = observed.probes.first { $0.reachesQuorum && $0.status != nil }?.name
        observed.alarms = await self.alarms(of: observed, leader ?? witness)
        observed.userRefusal = await self.userRefusal(of: observed, leader)
        observed.isAuthEnabled = await self.isAuthEnabled(of: cluster, observed, leader)
        if let adoption, cluster.adoptee != nil { observed.adopted = await self.look(at: adoption, of: cluster, observed) }
        if let adoption { await self.addCompatibility(adoption, of: cluster, &observed) }
        observed.holdsKubernetesData = await self.holdsKubernetesData(cluster, observed, leader)
        await self.addTokenKind(of: cluster, &observed)
        await self.addOldPods(places.cluster, &observed)
        await self.addClients(places.cluster, &observed)
        return observed
    }

    /// Prefers the WAL of the leader, which is the first to know what is committed, unless its host is unreachable. Nil if no
    /// member has a WAL.
    private func memberWAL(of cluster: EtcdCluster, _ observed: ObservedCluster, _ observedAt: Timestamp) async -> MemberWAL? {
        if let hibernation = cluster.status.hibernation, let index = hibernation.raftIndex,
            let stopped = observed.processes.first(where: { $0.place.name == hibernation.member && $0.pid == nil })
        {
            var wal = MemberWAL(dataDirectory: stopped.place.dataDirectory, clientURL: stopped.place.clientURL)
            wal.commit = MemberWAL.Commit(index: index, at: observedAt)
            return wal
        }
        let claimant = Self.leader(observed, of: cluster.expectedClusterID(observed.probes))
        // A leader that is cut off claims to lead for a while. Its member list, like a linearizable read, needs a quorum.
        let hasQuorum = observed.membership != nil || observed.probes.contains { $0.name == claimant && $0.reachesQuorum }
        let leader = hasQuorum ? claimant : nil
        // Only a member with a process has a WAL that can be read.
        let running = observed.members.compactMap(\.process).filter { $0.pid != nil && $0.data == .present }
        let stopped = running.isEmpty ? self.unflushedMember(of: cluster, observed) : nil
        let readable = running.filter { !$0.isUnreachable }
        let probes = observed.probes.filter { probe in
            probe.status != nil && readable.contains { $0.place.name == probe.name }
        }
        let best =
            probes.first { $0.name == leader } ?? probes.first(where: \.reachesQuorum)
            ?? probes.first { $0.status?.leader != 0 } ?? probes.first
        guard
            let member = readable.first(where: { $0.place.name == best?.name }) ?? readable.first ?? running.first
                ?? stopped?.process
        else { return nil }
        let probe = observed.probes.first { $0.name == member.place.name }
        var said = member.place.name == leader ? probe?.status : nil
        if said == nil, probe?.reachesQuorum == true, var status = probe?.status {
            // It has applied all that was committed when its read began.
            status.raftIndex = status.raftAppliedIndex
            said = status
        } else if said == nil, let other = observed.member(named: leader)?.status ?? observed.adopted?.leader {
            said = await self.follower(member.place, of: other)
        }
        var wal = MemberWAL(dataDirectory: member.place.dataDirectory, clientURL: member.place.clientURL)
        // Every member has the same WAL, but the watch stream of one whose data differs would contradict it.
        let differing = Set(cluster.status.members.filter(\.hasDifferentData).map(\.name))
        wal.endpoints = running.filter { !differing.contains($0.place.name) }.map(\.place.clientURL)
        wal.commit =
            said.map { MemberWAL.Commit(index: $0.raftIndex, at: observedAt, by: $0.header.memberID) } ?? stopped?.commit
        return wal
    }

    /// The stopped member of a deleted cluster that had got furthest, if this controller started after the members were
    /// stopped. The deletion flushes the archive from that member's WAL.
    private func unflushedMember(
        of cluster: EtcdCluster, _ observed: ObservedCluster
    ) -> (process: MemberProcess, commit: MemberWAL.Commit)? {
        guard let deletedAt = cluster.metadata.deletionTimestamp, cluster.status.clusterID != nil,
            !self.archives.isFollowing(cluster.storeKey)
        else { return nil }
        let present = observed.processes.filter { $0.data == .present && !$0.isUnreachable }
        // A member that was not stopped by the controller has an output: it crashed.
        let readable = present.contains { $0.lastOutput == nil } ? present.filter { $0.lastOutput == nil } : present
        for member in cluster.status.members.sorted(by: { $0.raftIndex > $1.raftIndex }) where member.state != .removing {
            guard let process = readable.first(where: { $0.place.name == member.name }) else { continue }
            return (process, MemberWAL.Commit(index: member.raftIndex, at: deletedAt, by: UInt64(member.id, radix: 16)))
        }
        return nil
    }

    /// What a member says of its log under a leader whose WAL cannot be read; nil while it lacks something that the leader had
    /// committed. It is asked after the leader: what it has then is all that was committed when the look began.
    func follower(_ place: MemberLocation, of leader: StatusResponse) async -> StatusResponse? {
        let status = try? await self.connect([place.clientURL], timeout: Self.probeTimeout).status()
        guard var status, status.header.clusterID == leader.header.clusterID else { return nil }
        // A follower's commit index can be ahead of its WAL, which may still hold a former leader's entries at those indexes.
        status.raftIndex = status.raftAppliedIndex
        return status.raftIndex >= leader.raftIndex ? status : nil
    }

    private func probe(
        _ running: [MemberProcess], of cluster: EtcdCluster, _ authorities: [AuthorityStatus]?
    ) async -> [MemberProbe] {
        await withTaskGroup(of: MemberProbe.self) { group in
            for process in running {
                group.addTask {
                    let url = process.place.clientURL
                    var probe = await self.connect([url], timeout: Self.probeTimeout).probe(process.place.name, at: url)
                    probe.provenAuthority = await self.provenAuthority(of: process, cluster, authorities)
                    return probe
                }
            }
            var probes: [MemberProbe] = []
            for await probe in group { probes.append(probe) }
            return probes.sorted { $0.name < $1.name }
        }
    }

    /// Finds out whether etcd's users are on. Up to 3.5.27 everybody is told how a member is, and changes alone are refused.
    private func userRefusal(of observed: ObservedCluster, _ leader: String?) async -> String? {
        // Who was let in just now is not refused.
        guard observed.root?.login != .asSpecified, let member = observed.member(named: leader) else { return nil }
        return await self.userRefusal(at: member.endpoint)
    }

    func userRefusal(at endpoint: String, timeout: Duration = Self.probeTimeout) async -> String? {
        let connection = self.connect([endpoint], timeout: timeout)
        do {
            _ = try await connection.range(RangeRequest(key: [0], serializable: true))
            return nil
        } catch {
            return error.needsUser ? error.description : nil
        }
    }

    /// The name of the leader. If several members claim to lead, the one with the newest term does.
    /// - Parameter clusterID: See ``EtcdCluster/expectedClusterID(_:)``.
    static func leader(_ observed: ObservedCluster, of clusterID: UInt64?) -> String? {
        observed.probes.filter { probe in
            guard let status = probe.status, clusterID == nil || status.header.clusterID == clusterID else { return false }
            return status.leader != 0 && status.leader == status.header.memberID
        }.max { ($0.status?.raftTerm ?? 0) < ($1.status?.raftTerm ?? 0) }?.name
    }

    /// The member list from the leader itself: another member's may be old.
    private func membership(of observed: ObservedCluster, _ leader: String?) async -> ObservedMembership? {
        guard let member = observed.member(named: leader) else { return nil }
        return await self.membership(at: member.endpoint)
    }

    /// - Parameter isCurrent: Whether the list must be what a quorum has agreed on. Else it may be old.
    func membership(
        at endpoint: String, isCurrent: Bool = true, timeout: Duration = Self.probeTimeout
    ) async -> ObservedMembership? {
        let connection = self.connect([endpoint], timeout: timeout)
        guard let list = try? await connection.memberList(MemberListRequest(linearizable: isCurrent)) else { return nil }
        return ObservedMembership(clusterID: list.header.clusterID, members: list.members.sorted { $0.id < $1.id })
    }

    /// The alarms from a member that reaches a quorum. It is asked only when a member reports an alarm, since each request is an
    /// entry of the log.
    private func alarms(of observed: ObservedCluster, _ name: String?) async -> [AlarmMember]? {
        guard let member = observed.member(named: name) else { return nil }
        guard observed.probes.contains(where: { $0.status?.reportsAlarm == true }) else { return [] }
        let connection = self.connect([member.endpoint], timeout: Self.probeTimeout)
        return try? await connection.alarms()
    }
}
