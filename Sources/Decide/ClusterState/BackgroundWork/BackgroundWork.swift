internal import Backups
internal import Codecs
internal import EtcdWire
internal import Platform
package import Resources
internal import Runtimes

/// The work that is to run between a cluster's turns. `decide` returns it, and the cluster's supervisor starts and cancels
/// workers to match once the status is stored.
package struct BackgroundWork: Sendable, Hashable {
    package enum Replica: Sendable, Hashable {
        /// Removes the replica. The status says why one that the spec asks for cannot be kept.
        case remove(ReplicaStatus?)
        case followOwnStore(ReplicaSpec, maxLag: Duration)
        /// Follows the store of `spec.standby`. Without one, the replica is only kept.
        case followSource(ReplicaSpec)
    }

    /// Makes the hibernation records and the site's record match the status, and reads the store of `spec.standby`.
    package struct Sites: Sendable, Hashable {
        /// Nil while the cluster is paused: no record is withdrawn then, so the result must not count after a resume.
        package var hibernation: HibernationStatus?
        package var site: SiteRecord?
        package var recordsRole: Bool
        package var interval: Duration
    }

    /// Where the record that `quorate run --recover` reads is written.
    package enum RecordTarget: Sendable, Hashable {
        case members, membersAndStore
    }

    package var archive = ArchiveWork.stop
    package var copies: [CopyLocation] = []
    package var replica = Replica.remove(nil)
    package var sites: Sites?
    package var record: RecordTarget?
    /// Whether to take part in the election of an external cluster's writer.
    package var holdsElection = false
    package var storesHostFiles = false
    /// A comparison can make the members read their whole database, so passive hosts leave it to the writer.
    package var comparesData = false
    /// The names of the members whose `dbSizeInUse` is kept up to date.
    package var refreshedSizes: [String] = []
    /// Whether to store root's password. A user may have created root, whose password is needed to set the next one.
    package var keepsRootPassword = false
    /// Set while the backups are good.
    package var heartbeat: HeartbeatSpec?

    /// No work.
    package init() {}

    /// - Parameters:
    ///   - cluster: With the status that the work is for.
    ///   - paths: Only what follows from the spec is used.
    ///   - awaitsSource: Whether a rule is waiting for a fresh read of the other site's store.
    package init(
        _ cluster: EtcdCluster, _ paths: ClusterPaths, _ observed: ObservedCluster, awaitsSource: Bool = false,
        isRestoreRequested: Bool = false
    ) {
        let (spec, status) = (cluster.spec, cluster.status)
        let ownsStore = spec.backup != nil && observed.ownsUsedStore
        self.archive = ArchiveWork(spec, status, observed, isRestoreRequested: isRestoreRequested)
        self.copies = status.isPassive ? [] : paths.copies
        self.replica = Self.replica(of: cluster, paths)
        self.sites = Self.sites(of: cluster, paths, observed, awaitsSource: awaitsSource)
        // On Kubernetes, everything of a cluster is in Kubernetes. A deleted one is not to be taken over.
        if cluster.metadata.deletionTimestamp == nil, paths.cluster.pods == nil,
            !observed.processes.isEmpty || observed.runtimeFailure != nil
        {
            self.record = ownsStore && observed.runtimeFailure == nil ? .membersAndStore : .members
        }
        self.holdsElection = spec.external != nil && spec.backup != nil
        self.storesHostFiles =
            self.holdsElection && ownsStore && !status.isPassive && observed.external?.isRestoreUnrecorded != true
        self.comparesData = !status.isPassive
        self.refreshedSizes = Self.defragmentationCandidates(of: cluster, observed)
        self.keepsRootPassword =
            observed.root?.login == .asSpecified && observed.root?.isKept == false && observed.isAuthEnabled == true
        self.heartbeat = Self.heartbeat(of: cluster)
    }

    private static func replica(of cluster: EtcdCluster, _ paths: ClusterPaths) -> Replica {
        // A standby whose state was lost has its replica before it has its status again.
        let isUncreated = cluster.status.clusterID == nil && cluster.status.operation == nil
        let isUndecided = paths.standbySource != nil && isUncreated && cluster.status.site?.role != .active
        if cluster.status.standby != nil || isUndecided { return .followSource(cluster.spec.backup?.replica ?? ReplicaSpec()) }
        guard let spec = cluster.replicaSpec, let archive = cluster.spec.backup?.archive else { return .remove(nil) }
        if !paths.encoding.recipients.isEmpty, paths.identity == nil {
            return .remove(ReplicaStatus(.failed, "it cannot decrypt the backups: name an identity in spec.backup.encryption"))
        }
        // It may have been built from that member's data.
        if let member = cluster.status.members.first(where: \.hasDifferentData) {
            return .remove(ReplicaStatus(.building, "it is rebuilt once the data of \(member.name) no longer differs"))
        }
        return .followOwnStore(spec, maxLag: archive.maxLag)
    }

    private static func sites(
        of cluster: EtcdCluster, _ paths: ClusterPaths, _ observed: ObservedCluster, awaitsSource: Bool
    ) -> Sites? {
        let status = cluster.status
        let recordsRole = cluster.recordsRole(in: observed)
        guard status.hibernation != nil || recordsRole else { return nil }
        let isChanging = status.hibernation.map { $0.step != .hibernated } ?? false
        // A standby's record costs one request, and a later promotion is to end soon. A lost site's store is listed for good.
        let other = observed.site?.source.flatMap { $0.site ?? $0.lastSite }
        let isWatched = other.map { $0.role == .standby || $0.epoch >= status.site?.epoch ?? 0 } ?? false
        let watchSeconds = min(30, max(1, (cluster.spec.standby?.maxLag.components.seconds ?? 150) / 5))
        // An automatic restore must not miss a recent promotion.
        let activeSeconds = status.phase == .quorumLost ? 2 : isWatched ? watchSeconds : 60
        let isSwitching = status.standby == nil || observed.site?.source?.site?.openHandover != nil
        let standbySeconds = max(2, watchSeconds * 2 / 3)
        let steadySeconds =
            !status.isDormant
            ? activeSeconds : paths.standbySource == nil ? 30 : isSwitching ? min(5, standbySeconds) : standbySeconds
        return Sites(
            hibernation: cluster.spec.paused ? nil : status.hibernation, site: status.site,
            recordsRole: recordsRole && cluster.spec.backup != nil,
            interval: awaitsSource ? .milliseconds(200) : .seconds(isChanging ? 1 : steadySeconds))
    }

    /// The etcd voters that the controller would defragment if they had enough free pages.
    private static func defragmentationCandidates(of cluster: EtcdCluster, _ observed: ObservedCluster) -> [String] {
        let needsSpace =
            cluster.status.maintenance.isQuotaRaised
            || cluster.status.hasAlarm(.noSpace) && cluster.spec.external?.clearNoSpace != false
        guard !cluster.spec.paused, !cluster.status.isPassive, let clusterID = observed.membership?.clusterID,
            String(clusterID, radix: 16) == cluster.status.clusterID,
            let minSize = needsSpace ? 0 : cluster.spec.maintenance.defragmentation?.minReclaim
        else { return [] }
        return observed.members.filter { member in
            guard let status = member.status, member.process?.engine != .native else { return false }
            return status.header.clusterID == clusterID && status.leader != 0 && !status.isLearner && status.dbSize >= minSize
        }.map(\.name)
    }

    /// Nil while a finding is a failure. The heartbeat's own failure is retried. A passive host sends none: it does not judge
    /// the writer's work, and its requests to the same URL would hide that the writer's have stopped.
    private static func heartbeat(of cluster: EtcdCluster) -> HeartbeatSpec? {
        guard let backup = cluster.spec.backup, !cluster.status.isPassive else { return nil }
        let isFailing = cluster.status.backup.findings.contains { $0.severity.isFailure && $0.conditionKind != .heartbeatSent }
        return isFailing && !planted(.heartbeatIgnoresFindings) ? nil : backup.heartbeat
    }
}
