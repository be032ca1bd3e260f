internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes
internal import StateStore
internal import Synchronization
internal import WALArchive
internal import Workers

// The steps of a turn that renew claims and run workers.

extension LiveSupervisor {
    /// After a longer pause between two turns, another host or site may have taken over unseen.
    private static let maxTurnPause = Duration.seconds(5)

    struct State {
        /// What work was last started for.
        var basis: Basis?
        var archive = ArchiveWork.stop
        /// The uptime from which the results about other hosts and sites are too old to decide on; nil if there are none.
        var outdatedAt: Duration?
        /// When this turn's observation began.
        var observedAt = Timestamp(seconds: 0)
        /// Whether the election has been given this turn's observation.
        var hasElected = false
        /// Whether the store was last listed with a claim. A new cluster makes none until its ID is stored.
        var hasClaimedStore = false
        /// Whether the cluster's deletion is complete, so that this host leaves its election for good.
        var isForgotten = false
    }

    /// What can change without a decision, and makes the workers' results void. For example, an archiver that has not heard of
    /// the newest snapshot reports too much WAL after it, and a decision on that would ask for another checkpoint.
    struct Basis: Equatable {
        let spec: EtcdClusterSpec
        let annotations: [String: String]
        let isDeleted: Bool
        let newestSnapshot: String?
        let conflict: OwnershipConflict?
        let fingerprint: ClusterFingerprint?
        let writer: BackupWriter?

        init(_ cluster: EtcdCluster, _ observed: ObservedCluster) {
            self.spec = cluster.spec
            self.annotations = cluster.metadata.annotations
            self.isDeleted = cluster.metadata.deletionTimestamp != nil
            self.newestSnapshot = observed.snapshots?.snapshots.last?.name
            self.conflict = observed.snapshots?.conflict
            self.fingerprint = observed.fingerprint
            self.writer = observed.external?.election?.lease?.writer
        }
    }

    func sharePolicy(of cluster: EtcdCluster) async -> BackupPolicyStatus? {
        await self.externalTasks?.sharePolicy(of: cluster)
    }

    func claim(_ cluster: EtcdCluster) async -> ClusterClaims {
        let paths = ClusterPaths(cluster)
        var claims = ClusterClaims()
        if cluster.mode.runsMembers || cluster.spec.backup == nil || self.externalTasks?.hasHeldElection != false {
            claims.listing = await self.claimStore(of: cluster, paths, seeing: self.state.withLock { $0.basis?.fingerprint })
        }
        if cluster.mode.runsMembers {
            do { try await self.authorities.synchronize(cluster) } catch { claims.authorityFailure = error.message }
            claims.processes = await self.observer.listProcesses(of: cluster, paths, with: self.runtime.tend)
        }
        self.state.withLock { state in
            state.observedAt = self.stores.clock.now()
            state.hasElected = false
        }
        return claims
    }

    func catchUp(
        with cluster: EtcdCluster, _ observed: ObservedCluster, among objects: ObjectReader, mayAct: () -> Bool
    ) async -> ObservedCluster {
        var observed = await self.updateWorkers(for: cluster, observed, mayAct: mayAct)
        observed.orphanSearch = await self.stores.orphans.search(for: cluster, observed) {
            try await objects.list(EtcdCluster.self).items
        }
        return observed
    }

    /// Passes the observed commit to the archiver. In a first turn, after the ``Basis`` has changed, and after a long pause, it
    /// also runs the work of the stored status, and replaces the workers' results in the observation.
    func updateWorkers(for cluster: EtcdCluster, _ observation: ObservedCluster, mayAct: () -> Bool) async -> ObservedCluster {
        var observed = observation
        // A slow state store must not hold the recovery point back.
        if let commit = observed.memberWAL?.commit { self.confirm(commit) }
        let (last, outdatedAt) = self.state.withLock { ($0.basis, $0.outdatedAt) }
        let isOutdated = outdatedAt.map { self.stores.clock.uptime() >= $0 } ?? false
        guard isOutdated || Basis(cluster, observed) != last, mayAct(), !Task.isCancelled else { return observed }
        let paths = ClusterPaths(cluster)
        if BackgroundWork(cluster, paths, observed).holdsElection, self.externalTasks != nil {
            await self.elect(cluster, observed)
            observed.setListing(await self.claimStore(of: cluster, paths, seeing: observed.fingerprint))
            await self.addResults(of: cluster, paths, to: &observed)
        }
        await self.startWorkers(BackgroundWork(cluster, paths, observed), for: cluster, observed)
        await self.addResults(of: cluster, paths, to: &observed)
        return observed
    }

    @discardableResult
    func supervise(_ work: BackgroundWork, for cluster: EtcdCluster, _ observed: ObservedCluster) async -> Bool {
        await self.startWorkers(work, for: cluster, observed)
        let writer = self.role(in: cluster, seeing: observed.fingerprint)?.election?.lease?.writer
        guard writer == observed.external?.election?.lease?.writer else { return false }
        await self.heartbeats?.run(work.heartbeat, for: cluster)
        return true
    }

    /// Tells the archiver of a later commit, if the member that it reads has reported it.
    func confirm(_ commit: MemberWAL.Commit) {
        guard case .readWAL(let wal, _) = self.state.withLock({ $0.archive }), wal.commit?.member == commit.member else {
            return
        }
        _ = self.stores.archives.confirmCommit(commit.index, at: commit.time, of: self.key)
    }

    private func claimStore(
        of cluster: EtcdCluster, _ paths: ClusterPaths, seeing fingerprint: ClusterFingerprint?
    ) async -> RemoteListings.Listing {
        let elected = self.role(in: cluster, seeing: fingerprint)?.applied(to: cluster)
        let paths = elected.map { ClusterPaths($0) } ?? paths
        self.state.withLock { $0.hasClaimedStore = paths.snapshotOwner.claimsStore }
        var listing = await self.stores.claimStore(of: cluster, paths)
        listing.snapshots?.otherClusters.askFailure = self.life.askFailure(in: paths.backups)
        return listing
    }

    private func elect(_ cluster: EtcdCluster, _ observed: ObservedCluster) async {
        guard !self.state.withLock({ exchange(&$0.hasElected, with: true) }) else { return }
        await self.externalTasks?.elect(cluster, observed)
    }

    private func startWorkers(_ work: BackgroundWork, for cluster: EtcdCluster, _ observation: ObservedCluster) async {
        guard !self.workers.isClosed else { return }
        if self.comparesData, self.state.withLock({ $0.basis == nil }) {
            await self.hasher.removeAbandonedFiles(ClusterPaths(cluster))
        }
        let paths = ClusterPaths(cluster)
        let lacksArchives = self.startsArchiverFirst(of: cluster, paths, observation)
        let observedAt = self.state.withLock { state in
            state.basis = Basis(cluster, observation)
            state.archive = work.archive
            state.outdatedAt = work.holdsElection || work.sites != nil ? self.stores.clock.uptime() + Self.maxTurnPause : nil
            return state.observedAt
        }
        if work.keepsRootPassword { _ = try? await self.authorities.keepRootPassword(of: cluster) }
        if work.holdsElection { await self.elect(cluster, observation) }
        // That step may have lost the lease since the decision.
        let role = self.role(in: cluster, seeing: observation.fingerprint)
        if work.storesHostFiles, role?.isInherited(by: cluster) == false {
            await self.externalTasks?.storeHostFiles(of: cluster, observation) { [observer] in
                await observer.encryptionAtRest(in: observation)
            }
        }
        // The copies read the archive's spool, and a standby's replica what the sites' round has listed.
        var observed = observation
        var archive = role?.mayArchive(cluster) == false ? .stop : work.archive
        if let role {
            observed.external?.election = role.election
            if archive.hasSource, role.awaitsLineage(of: cluster) { archive = .keep }
        }
        if archive.hasSource, paths.snapshotOwner.claimsStore, !self.state.withLock({ $0.hasClaimedStore }) {
            // The store would refuse its writes. The next turn claims that, and then starts the archiver before it decides.
            archive = .keep
            self.state.withLock { $0.outdatedAt = .zero }
        }
        observed.archive = await self.archive.run(
            archive, for: cluster, paths, observed, continuesArchive: role?.continuesArchive ?? false)
        if let target = work.record { await self.records.run(target, for: cluster, paths) }
        if lacksArchives { observed.archives = await self.stores.archiveListings.listing(of: cluster, paths, observed) }
        await self.life.run(for: cluster, paths, observed, hasClaimedStore: self.state.withLock { $0.hasClaimedStore })
        await self.copies.run(work.copies, for: cluster, paths, observed)
        if let sites = work.sites { await self.sites.run(sites, for: cluster, paths, observed) }
        observed.site = self.sites.observation(of: cluster, paths)
        await self.monitor.run(work, for: cluster, observed, observedAt: observedAt) { [hasher] in
            try await hasher.hashes(of: $0, at: $1, paths)
        }
        await self.replica.run(work.replica, for: cluster, paths, observed)
    }
}
