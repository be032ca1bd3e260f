internal import Backups
internal import ClusterState
internal import Resources
internal import Synchronization
internal import WALArchive
internal import Workers

extension LiveSupervisor {
    func observe(_ cluster: EtcdCluster, _ claims: ClusterClaims) async -> ObservedCluster {
        let paths = ClusterPaths(cluster)
        var observed = await self.observer.observeMembers(of: cluster, paths, processes: claims.processes)
        if let failure = claims.authorityFailure {
            observed.authorities = nil
            observed.authorityFailure = failure
        }
        if let listing = claims.listing { observed.setListing(listing) }
        observed.isBackupStoreHeld = self.stores.archives.holds.isHeld(paths.backups.path)
        if cluster.mode.runsMembers {
            observed.stagedFiles = (try? StagedData(paths.cluster, disk: self.stores.disk).names()) ?? []
        }
        observed.identityIDs = await self.stores.observeIdentityIDs(paths)
        observed.hasIdentityMismatch = paths.matchesNoRecipient(observed.identityIDs)
        if cluster.status.standby != nil, self.replica.hasUsers, let password = await self.rootPassword(of: cluster) {
            observed.root?.differsFromReplica = await self.replica.refuses(rootPassword: password)
        }
        await self.addResults(of: cluster, paths, to: &observed)
        return observed
    }

    /// Nil if the spec names none, or it cannot be read.
    func rootPassword(of cluster: EtcdCluster) async -> String? {
        cluster.spec.auth == nil ? nil : try? await self.authorities.rootPasswords(of: cluster).wanted.get()
    }

    /// Nil unless the cluster has an election of its writer.
    func role(in cluster: EtcdCluster, seeing fingerprint: ClusterFingerprint?) -> WriterRole? {
        cluster.spec.external == nil ? nil : self.externalTasks?.role(in: cluster, seeing: fingerprint)
    }

    /// Whether the archive is listed only once its archiver has started, later in this first turn. In a bucket that takes many
    /// round trips. An external cluster's archiver needs the listing.
    func startsArchiverFirst(of cluster: EtcdCluster, _ paths: ClusterPaths, _ observed: ObservedCluster) -> Bool {
        self.state.withLock { $0.basis == nil } && paths.backups.isInBucket && cluster.spec.external == nil
            && ArchiveWork(cluster.spec, cluster.status, observed).hasSource
    }

    /// Adds the workers' last results, in place of any that the observation has.
    func addResults(of stored: EtcdCluster, _ paths: ClusterPaths, to observed: inout ObservedCluster) async {
        let role = self.role(in: stored, seeing: observed.fingerprint)
        let cluster = role?.applied(to: stored) ?? stored
        if let role {
            observed.external?.election = role.election
            observed.external?.electionFailure = role.failure
            self.externalTasks?.addHostFiles(of: cluster, to: &observed)
        }
        let isArchived = role?.mayArchive(stored) != false && ArchiveWork(cluster.spec, cluster.status, observed).hasSource
        observed.archive = isArchived ? await self.archiver.observation(of: self.key, within: LogArchives.timeout) : nil
        let listings = self.stores.archiveListings
        observed.archives =
            self.startsArchiverFirst(of: stored, paths, observed)
            ? listings.lastListing(damaged: []) : await listings.listing(of: cluster, paths, observed)
        observed.copies = self.copies.observations(of: stored, archive: observed.archive)
        observed.site = self.sites.observation(of: stored, paths)
        observed.replica = self.replica.status
        observed.heartbeatFailure = self.heartbeats?.failure(of: stored)
        self.monitor.addResults(of: stored, to: &observed)
    }
}
