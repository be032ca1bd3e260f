package import Backups
package import ClusterState
internal import Codecs
internal import EtcdWire
internal import Platform
package import Resources
internal import StateStore

/// One cluster's election between two steps.
struct ElectionState: Sendable {
    var store: BackupLocation
    var election = WriterElection()
    /// Why the last step failed, and how many have in a row.
    var failure: (message: String, count: Int)?
    /// The ID of the last cluster that was looked up in the ``RestoreJournal``.
    var reportedClusterID: String?
    /// Of the store's current cluster, as the last step that succeeded has left it.
    var lineage: RestoreLineage?
    /// The ID of the status's cluster when a step last saw that with a quorum, even if the step failed.
    var steppedClusterID: String?
    /// The status's timeline in the last step that succeeded.
    var timelineID: String?

    /// Whether a step has found the result of a restore to be the store's current cluster. An undo returns to a cluster that
    /// may have been that all along, so only a step in its new timeline counts.
    func hasConfirmed(_ restore: RecordedRestore, in timelineID: String?) -> Bool {
        self.lineage?.clusterID == restore.clusterID && (!restore.isUndo || self.timelineID == timelineID)
    }
}

extension ExternalTasks {
    /// A few failed steps are as common as a slow bucket.
    private static let reportedFailures = 3

    /// Whether the election's first step has begun. Until then, this host's role is not known.
    package var hasHeldElection: Bool { self.elections.state.newest != nil }

    /// Takes the election's next step if that is due. Each step needs an observation from after the step before: a takeover
    /// compares the cluster's position with the one in the lease.
    package func elect(_ cluster: EtcdCluster, _ observed: ObservedCluster) async {
        let paths = ClusterPaths(cluster)
        // The first step comes before the first claim.
        self.stores.expectStores(of: cluster, paths)
        let (store, candidate) = (paths.backups, self.candidate(cluster, observed))
        let own = candidate.lease
        let named = cluster.spec.external?.clusterID.flatMap { UInt64($0, radix: 16) }
        let checksOrigin =
            observed.external?.isRestoreUnrecorded == true && !cluster.status.isPassive
            && named != observed.membership?.clusterID
        let input = [
            store.path, "\(own.owner.term) \(own.access)", candidate.role.map { "\($0)" }, own.clusterID, own.timelineID,
            own.rollbackID, candidate.supersedes, candidate.cluster?.description, candidate.storeID,
        ]
        await self.elections.startIfDue(
            for: input.map { $0 ?? "" }, using: WorkerFiles("\(store.path)/lease/\(cluster.metadata.uid)"),
            waitingAtMost: self.elections.turnTimeout
        ) { last in
            let before = last.flatMap { $0.store == store ? $0 : nil } ?? ElectionState(store: store)
            let state = (try? await blocking { self.step(before, candidate, checksOrigin: checksOrigin) }) ?? before
            // The lease must follow the claim at once: without it, other hosts take the backups for another cluster's.
            let isUnclaimed = state.election.outcome == .noLease && state.failure == nil
            return (state, .every(isUnclaimed ? .zero : state.election.interval))
        }
    }

    /// This host's role by the election's last step.
    /// - Parameter fingerprint: Of the cluster at the endpoints; nil if that could not be read.
    package func role(in cluster: EtcdCluster, seeing fingerprint: ClusterFingerprint?) -> WriterRole {
        guard cluster.spec.backup != nil else { return WriterRole(election: .noLease) }
        guard let state = self.elections.output, state.store == ClusterPaths(cluster).backups else {
            return WriterRole(election: .pending)
        }
        var role = WriterRole()
        role.steppedClusterID = state.steppedClusterID
        if let failure = state.failure, failure.count >= Self.reportedFailures { role.failure = failure.message }
        switch state.election.outcome(seeing: fingerprint) {
        case nil: break
        case .noLease: role.election = .noLease
        case .passive(let lease, let liveness):
            var seen = ElectionObservation.Lease(lease, isPassive: true)
            seen.liveness =
                state.failure != nil || liveness == .notSeen ? .notSeen : liveness == .expired ? .expired : .renewing
            if lease.access == .quorum, !lease.isReleased {
                seen.quorumElsewhere = liveness == .renewing ? .reported : .possible
            }
            role.election = .elected(seen)
        case .excluded(let lease, let current):
            var seen = ElectionObservation.Lease(lease, isPassive: true)
            seen.liveness = .notSeen
            seen.exclusion = ElectionObservation.Exclusion(currentCluster: current.description, token: lease.takeoverToken)
            role.election = .elected(seen)
        case .writer(let lease, let continuity):
            role.election = .elected(ElectionObservation.Lease(lease, isPassive: false))
            role.continuity = continuity
        }
        if var seen = role.election?.lease {
            seen.add(state.election.hosts, on: self.host, isCurrent: role.failure == nil)
            seen.lineage = state.lineage
            if seen.quorumElsewhere == nil, state.election.hosts.otherHosts.contains(where: { $0.state == .ready }) {
                seen.quorumElsewhere = .possible
            }
            let waited = self.elections.state.running.map { self.stores.clock.uptime() - $0.uptime } ?? .zero
            if seen.quorumElsewhere != nil, state.failure != nil || waited > .seconds(10) { seen.quorumElsewhere = .unreadable }
            role.election = .elected(seen)
        }
        return role
    }

    /// - Parameter checksOrigin: Whether only the journal may have vouched for the cluster. The election lets the holder of the
    ///   lease back up whichever cluster it has followed.
    private func step(_ before: ElectionState, _ candidate: WriterElection.Candidate, checksOrigin: Bool) -> ElectionState {
        var state = before
        if candidate.lease.position != nil { state.steppedClusterID = candidate.lease.clusterID }
        do throws(BackupError) {
            let files = try self.stores.files(of: state.store)
            if checksOrigin, let cluster = candidate.cluster,
                try StoreRecord.read(of: candidate.lease.owner.cluster, in: files).standing(of: cluster) == .foreign
            {
                throw BackupError(
                    .refused,
                    "\(files.uri) has the backups of another cluster than the restored one. Give this one its own store or, if "
                        + "it has replaced that cluster, set spec.external.clusterID: \"\(cluster.clusterID)\"")
            }
            if let cluster = candidate.cluster, candidate.lease.access == .quorum, cluster.clusterID != state.reportedClusterID
            {
                // The step reports a store that fails, and the next one tries again.
                let key = candidate.lease.owner.cluster
                let isReported = (try? RestoreJournal.report(cluster, from: RestoreJournal.files, of: key, to: files)) == true
                if isReported { state.reportedClusterID = cluster.clusterID }
            }
            try state.election.step(candidate, in: files, at: self.stores.clock.uptime())
            state.lineage = state.election.remembered.flatMap { RestoreJournal.lineage(in: $0, RestoreJournal.files) }
            state.timelineID = candidate.lease.timelineID
            state.failure = nil
        } catch {
            state.failure = (error.message, (before.failure?.count ?? 0) + 1)
        }
        return state
    }

    private func candidate(_ cluster: EtcdCluster, _ observed: ObservedCluster) -> WriterElection.Candidate {
        let (paths, status) = (ClusterPaths(cluster), cluster.status)
        let writer = paths.snapshotOwner.writer
        var lease = WriterLease(
            owner: StoreWriter(cluster: writer.cluster, uid: writer.uid, term: writer.term), holder: cluster.metadata.uid,
            host: self.host)
        let responses = observed.probes.compactMap(\.status)
        lease.access = observed.external?.revision != nil ? .quorum : responses.isEmpty ? .unreachable : .withoutQuorum
        let seen = observed.membership.map { String($0.clusterID, radix: 16) }
        // A timeline belongs to the cluster that the status names.
        lease.clusterID = status.timelineID == nil ? seen ?? status.clusterID : status.clusterID
        lease.timelineID = status.timelineID
        lease.rollbackID = status.rollbackID
        if lease.access == .quorum, seen == lease.clusterID, let newest = responses.max(by: { $0.raftIndex < $1.raftIndex }) {
            lease.position = WriterLease.Position(
                revision: newest.header.revision, raftIndex: newest.raftIndex, raftTerm: newest.raftTerm)
        }
        let voters = (observed.membership?.members ?? []).filter { !$0.isLearner && !$0.name.isEmpty }
        lease.members = voters.flatMap { member in member.peerURLs.map { "\(member.name)=\($0)" } }.joined(separator: ",")
        lease.recipients = paths.encoding.recipients.map(\.description)
        var candidate = WriterElection.Candidate(
            lease, role: status.backup.writer.map { $0.isPassive ? .passive : .writer },
            supersedes: cluster.spec.backup?.supersedes)
        candidate.cluster = observed.fingerprint
        candidate.unstartedPeerURLs = (observed.membership?.members ?? []).filter(\.clientURLs.isEmpty).flatMap(\.peerURLs)
        candidate.respondingMembers = observed.probes.filter { $0.status != nil }.map(\.name)
        candidate.now = self.stores.clock.now()
        candidate.storeID = paths.snapshotOwner.hasUsedStore ? status.backup.storeID : nil
        return candidate
    }

    /// The ID of another cluster at the endpoints that may have taken the observed one's place; nil if there is none.
    ///
    /// A cluster with a quorum is left only for one that `restore-host` has made from it on this host. The hosts that such a
    /// restore has left out can form the old cluster again, and the controller still knows their endpoints.
    package func possibleSuccessor(of observed: ObservedCluster) async -> UInt64? {
        guard let external = observed.external, !external.otherClusters.isEmpty else { return nil }
        let others: [UInt64] = external.otherClusters.values.sorted()
        guard external.revision != nil, let clusterID = observed.membership?.clusterID else { return others.first }
        let noted: [RecordedRestore]? = try? await blocking { RestoreJournal.restores(in: RestoreJournal.files) }
        return RestoreJournal.successor(of: clusterID, in: others, among: noted ?? [])
    }

    /// Whether another cluster at the endpoints belongs to the lineage of the one whose backups the store has.
    package func isInLineage(_ other: ClusterFingerprint, of cluster: EtcdCluster) async -> Bool {
        guard cluster.spec.backup != nil else { return false }
        let paths = ClusterPaths(cluster)
        let input = [paths.backups.path, other.description]
        await self.records.startIfDue(for: input, waitingAtMost: self.records.turnTimeout) { _ in
            let record = try? await blocking {
                try StoreRecord.read(of: paths.snapshotOwner.key, in: try self.stores.files(of: paths.backups))
            }
            return (record ?? StoreRecord(), .every(.seconds(5)))
        }
        let pinned = cluster.spec.external.flatMap(cluster.status.pinnedClusterID).flatMap { UInt64($0, radix: 16) }
        let entries: [RecordedRestore]? = try? await blocking { RestoreJournal.entries(in: RestoreJournal.files) }
        return RestoreJournal.isInLineage(
            other, of: pinned.map { String($0, radix: 16) }, self.records.output ?? StoreRecord(),
            remembered: self.elections.output?.election.remembered, entries: entries ?? [])
    }

    /// See ``ExternalObservation/isRestoreUnrecorded``.
    package func isRestoreUnrecorded(_ observed: ObservedCluster, of cluster: EtcdCluster) async -> Bool {
        let status = cluster.status
        guard cluster.spec.backup != nil, let followed = status.clusterID else { return false }
        let id = observed.membership.map { String($0.clusterID, radix: 16) } ?? followed
        let lacksSnapshot = status.rollbackID == status.timelineID && status.backup.lastSnapshot?.clusterID != status.timelineID
        guard id != followed || status.rollbackID != nil && lacksSnapshot else { return false }
        let entries: [RecordedRestore]? = try? await blocking { RestoreJournal.entries(in: RestoreJournal.files) }
        guard let restore = entries?.last(where: { $0.clusterID == id }) else { return false }
        return self.elections.output?.hasConfirmed(restore, in: id == followed ? status.timelineID : nil) != true
    }

    /// Releases the lease if this controller holds it, so that a passive host takes over at once. Call it after the last upload.
    package func releaseLease() async {
        guard let state = self.elections.output else { return }
        // A lease that is not released expires.
        await within(.seconds(3), self.stores.clock) {
            try? await blocking { try state.election.release(in: try self.stores.files(of: state.store)) }
        }
    }

    /// Leaves the cluster's backups to the other hosts for good. Call it after the last upload.
    package func retire() async {
        guard let state = self.elections.output else { return }
        // Otherwise the lease expires, and the others report this host as stopped.
        await within(.seconds(10), self.stores.clock) {
            try? await blocking { try state.election.retire(self.host, in: try self.stores.files(of: state.store)) }
        }
    }
}

extension ElectionObservation.Lease {
    /// - Parameter isCurrent: False if the store has stopped responding since, so that the other hosts may have changed.
    fileprivate mutating func add(_ hosts: HostsView, on host: String, isCurrent: Bool) {
        self.missedRestores = hosts.missedRestores.map {
            .init(advice: $0.advice, isOwn: $0.host == host.lowercased(), awaitsHost: $0.awaitsHost)
        }
        self.exclusion?.replacement = hosts.replacedCluster
        self.exclusion?.mayCurrentClusterServe = hosts.mayCurrentClusterServe
        guard isCurrent else { return }
        self.incompleteRestore = hosts.incompleteRestore
        self.secondCluster = hosts.secondCluster
        self.writer.standbyHosts = hosts.otherHosts.filter { $0.state == .ready }.map(\.name)
        self.writer.stoppedHosts = hosts.otherHosts.filter { $0.state != .ready }.map(\.name)
        for other in hosts.otherHosts { self.hostProblems[other.name] = other.problem }
    }

    fileprivate init(_ lease: WriterLease, isPassive: Bool) {
        self.init(BackupWriter(uid: lease.owner.uid, term: lease.owner.term, host: lease.host, isPassive: isPassive))
        self.holder = lease.holder
        self.supportsFailover = lease.supportsFailover
        self.clusterID = lease.clusterID
        self.timelineID = lease.timelineID
        self.rollbackID = lease.rollbackID
    }
}

extension ObservedCluster {
    /// What identifies the cluster that an ``ExternalProbe`` has observed; nil if no member could be read.
    package var fingerprint: ClusterFingerprint? {
        guard let id = self.membership?.clusterID, let identity = self.external?.identity else { return nil }
        var fingerprint = ClusterFingerprint(clusterID: String(id, radix: 16))
        fingerprint.kubeSystemUID = identity.kubeSystemUID
        fingerprint.authorities = identity.authorities
        return fingerprint
    }
}
