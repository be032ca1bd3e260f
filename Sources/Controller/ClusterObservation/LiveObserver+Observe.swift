internal import BackupAccess
internal import Backups
public import ClusterState
internal import EtcdAPI
internal import EtcdWire
internal import MemberAccess
internal import Platform
public import Resources
internal import Runtimes
internal import StateStore
internal import WALArchive

extension LiveObserver {
    public func observe(_ cluster: EtcdCluster) async -> ObservedCluster {
        let beganAt = self.clock.now()
        var (cluster, places) = (cluster, ClusterPaths(cluster))
        var observed =
            if let external = places.external { await self.observeExternal(external, of: cluster) } else {
                await self.observeMembers(of: cluster, places)
            }
        let continuesArchive = await self.followElection(&cluster, &observed)
        if observed.external?.election != nil { places = ClusterPaths(cluster) }
        if cluster.status.operation?.type == .restore,
            let known = self.listings(places.backups).listingBeforeRestore(at: places.backups, for: places.snapshotOwner)
        {
            observed.snapshots = known
        } else {
            await self.observeSnapshots(places, &observed)
        }
        await self.storeHostFiles(of: cluster, &observed)
        observed.archive = await self.archive(of: cluster, places, observed, beganAt, continuesArchive: continuesArchive)
        if cluster.spec.backup?.archive != nil, !cluster.status.isStandby,
            let snapshots = observed.snapshots?.archiveBases(for: cluster),
            let listings = self.archiveListings
        {
            let damaged = observed.damagedSegmentPaths(cluster.status)
            // Listing a long archive takes seconds, which must not delay the start of a restored cluster.
            let isRestoring = cluster.status.operation?.type == .restore && cluster.status.clusterID == nil
            observed.archives =
                observed.storeTrouble == nil && !isRestoring
                ? await listings.listing(of: places, snapshots, archive: observed.archive, damaged: damaged)
                : listings.lastListing(of: places, damaged: damaged)
        }
        return observed
    }

    private func observeMembers(of cluster: EtcdCluster, _ places: ClusterPaths) async -> ObservedCluster {
        var (observed, places) = (ObservedCluster(), places)
        if self.wantsClients(of: cluster) { places.cluster.wantsClients = true }
        do {
            observed.processes = try await self.processes(places.cluster)
            try await self.addDisplaced(to: &observed.processes, cluster, places.cluster)
            observed.hosts = await self.runtime.hosts(for: places.cluster)
            observed.strangers = try await self.runtime.strangers(of: places.cluster)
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
        observed.alarms = await self.alarms(of: observed, leader)
        observed.userRefusal = await self.userRefusal(of: observed, leader)
        observed.isAuthEnabled = await self.isAuthEnabled(of: cluster, observed, leader)
        if let adoption, cluster.adoptee != nil { observed.adopted = await self.look(at: adoption, of: cluster, observed) }
        if let adoption { await self.addCompatibility(adoption, of: cluster, &observed) }
        await self.addTokenKind(of: cluster, &observed)
        await self.addOldPods(places.cluster, &observed)
        await self.addClients(places.cluster, &observed)
        return observed
    }

    private func observeSnapshots(_ places: ClusterPaths, _ observed: inout ObservedCluster) async {
        let (store, owner) = (self.store(places.backups), places.snapshotOwner)
        let look = await self.listings(places.backups).look(at: places.backups, for: owner) { () throws(BackupError) in
            try await store.list(of: owner)
        }
        observed.snapshots = look.snapshots
        observed.storeTrouble = look.trouble
        if observed.snapshots == nil { observed.backupFailure = observed.storeTrouble?.error.message }
    }

    /// - Parameter continuesArchive: See ``followElection(_:_:)``.
    private func archive(
        of cluster: EtcdCluster, _ places: ClusterPaths, _ observed: ObservedCluster, _ observedAt: Timestamp,
        continuesArchive: Bool?
    ) async -> ArchiveObservation? {
        // Once the archive is complete, the members' hosts may be shut down.
        if cluster.status.isDormant, ![.stopping, .archiving].contains(cluster.status.hibernation?.step) {
            return await self.archives.state(of: cluster.storeKey, following: nil)
        }
        // While the store is missing, the spool keeps the writes for when it is back.
        guard let spec = cluster.spec.backup?.archive, [nil, .missing].contains(observed.snapshots?.conflict),
            let continuesArchive, !cluster.status.isStandby
        else {
            return await self.archives.state(of: cluster.storeKey, following: nil)
        }
        var source = LogArchives.Source(
            cluster: "\(places.cluster.key)/\(places.snapshotOwner.uid)", root: places.spool,
            store: places.backups, log: "", endpoints: [], maxLag: spec.maxLag,
            kept: observed.storeTrouble == nil
                ? KeptSnapshots(
                    observed.snapshots, cluster, retention: StoreRetention(cluster, cluster.status, observed.snapshots)) : nil,
            writer: places.snapshotOwner.writer)
        source.storeID = places.snapshotOwner.storeID
        source.encoding = places.encoding
        source.spoolLimit = spec.spoolLimit
        source.newestSnapshotEntry = observed.snapshots?.snapshots.last { $0.labels.clusterID == places.timelineID }?.lastEntry
        source.damagedSegments = cluster.status.backup.verification?.damagedSegmentPaths ?? []
        let hasSource =
            places.external == nil
            ? await self.addLog(of: cluster, observed, observedAt, to: &source)
            : self.addWatch(of: cluster, observed, continuesArchive: continuesArchive, to: &source)
        return hasSource ? await self.archives.state(of: cluster.storeKey, following: source) : nil
    }

    /// Makes the archive read the WAL of the leader, which is the first to know what is committed. Returns false if no member
    /// has a WAL.
    private func addLog(
        of cluster: EtcdCluster, _ observed: ObservedCluster, _ observedAt: Timestamp, to source: inout LogArchives.Source
    ) async -> Bool {
        if let hibernation = cluster.status.hibernation, let index = hibernation.raftIndex,
            let stopped = observed.processes.first(where: { $0.place.name == hibernation.member && $0.pid == nil })
        {
            source.log = "\(stopped.place.dataDirectory)/member/wal"
            source.commit = LogArchiver.Commit(index: index, at: observedAt)
            return true
        }
        let leader = Self.leader(observed, of: cluster.expectedClusterID(observed.probes))
        // Only a member with a process has a WAL that can be read.
        let running = observed.members.compactMap(\.process).filter { $0.pid != nil && $0.data == .present }
        let stopped = running.isEmpty ? self.unflushedMember(of: cluster, observed) : nil
        guard let member = running.first(where: { $0.place.name == leader }) ?? running.first ?? stopped?.process else {
            return false
        }
        let isLeader = member.place.name == leader
        var said = observed.probes.first { isLeader && $0.name == leader }?.status
        if leader == nil, let other = observed.adopted?.leader { said = await self.follower(member.place, of: other) }
        source.log = "\(member.place.dataDirectory)/member/wal"
        // Every member has the same WAL, but the watch stream of one whose data differs would contradict it.
        let differing = Set(cluster.status.members.filter(\.isReportedDifferent).map(\.name))
        source.endpoints = running.filter { !differing.contains($0.place.name) }.map(\.place.clientURL)
        source.credentials = self.credentials[member.place.clientURL]
        source.commit =
            said.map { LogArchiver.Commit(index: $0.raftIndex, at: observedAt, by: $0.header.memberID) } ?? stopped?.commit
        return true
    }

    /// The stopped member of a deleted cluster that had got furthest, if this controller started after the members were
    /// stopped. The deletion flushes the archive from that member's WAL.
    private func unflushedMember(
        of cluster: EtcdCluster, _ observed: ObservedCluster
    ) -> (process: MemberProcess, commit: LogArchiver.Commit)? {
        guard let deletedAt = cluster.metadata.deletionTimestamp, cluster.status.clusterID != nil,
            !self.archives.isFollowing(cluster.storeKey)
        else { return nil }
        let present = observed.processes.filter { $0.data == .present && !$0.isUnreachable }
        // A member that was not stopped by the controller has an output: it crashed, or its pod is gone.
        let readable = present.contains { $0.lastOutput == nil } ? present.filter { $0.lastOutput == nil } : present
        for member in cluster.status.members.sorted(by: { $0.raftIndex > $1.raftIndex }) where member.state != .removing {
            guard let process = readable.first(where: { $0.place.name == member.name }) else { continue }
            return (process, LogArchiver.Commit(index: member.raftIndex, at: deletedAt, by: UInt64(member.id, radix: 16)))
        }
        return nil
    }

    /// What a member says of its log under a leader that is none of ours; nil while it lacks something that the leader had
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

    /// The alarms from the leader. It is asked only when a member reports an alarm, since each request is an entry of the log.
    private func alarms(of observed: ObservedCluster, _ leader: String?) async -> [AlarmMember]? {
        guard let member = observed.member(named: leader) else { return nil }
        let errors = observed.probes.flatMap { $0.status?.errors ?? [] }
        guard errors.contains(where: { $0.contains("alarm:") }) else { return [] }
        let connection = self.connect([member.endpoint], timeout: Self.probeTimeout)
        return try? await connection.alarms()
    }
}
