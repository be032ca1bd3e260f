package import Backups
package import ClusterState
package import Resources
package import StateStore
internal import Workers

/// Does all I/O on one cluster's members and backup stores, and owns the work that runs between its turns.
///
/// The reconciler calls the steps of a turn in the order of this list, and the turns of one cluster do not overlap. There are
/// no default implementations, so a supervisor that wraps another cannot forget a step.
package protocol ClusterSupervisor: Sendable {
    /// Exchanges an external cluster's backup policy with its other hosts.
    /// - Returns: The policy to store; nil if there is none.
    func sharePolicy(of cluster: EtcdCluster) async -> BackupPolicyStatus?

    /// Renews what the stored object owns. These writes come before the observation, because they are what shows that another
    /// controller has taken the cluster over.
    func claim(_ cluster: EtcdCluster) async -> ClusterClaims

    /// Probes the members, and adds what the claims and the workers have published. It only reads.
    func observe(_ cluster: EtcdCluster, _ claims: ClusterClaims) async -> ObservedCluster

    /// Runs the background work that cannot wait for a decision, as the stored object asks for it.
    /// - Parameter mayAct: Whether this controller still leads. If not, the object may be outdated, and no worker is given it.
    /// - Returns: The observation with the results of that work.
    func catchUp(
        with cluster: EtcdCluster, _ observed: ObservedCluster, among objects: ObjectReader, mayAct: () -> Bool
    ) async -> ObservedCluster

    /// How long the next turn can wait, because the cluster is idle and its members are polled; nil if no longer than usual.
    func idlePause(after input: DecisionInput, _ decision: Decision) -> Duration?

    /// Starts and cancels workers to match a decision.
    /// - Parameter cluster: With the status that is stored.
    /// - Returns: False if the election has had another result since the observation. The decision must not be acted on then.
    @discardableResult
    func supervise(_ work: BackgroundWork, for cluster: EtcdCluster, _ observed: ObservedCluster) async -> Bool

    /// A short read that shows whether the backup store of a queued job responds; nil if the job needs none.
    func storeProbe(for job: Action, on cluster: EtcdCluster) -> (@Sendable () async -> Void)?

    /// Throws if a job that is about to begin would remove backups that another cluster needs.
    func check(_ job: Action, on cluster: EtcdCluster, among objects: ObjectReader) async throws

    /// Carries out one action, and reports its progress where it can.
    func perform(
        _ action: Action, on cluster: EtcdCluster, progress: @escaping @Sendable (ActionProgress) -> Void
    ) async throws -> Outcome

    /// Called at any time, when this cluster or another has changed a backup store.
    func invalidateListings(of store: BackupLocation)

    /// Cancels all work, and waits briefly for its end.
    func end(_ ending: WorkEnding) async
}

/// What the renewal of a cluster's claims has read, so that the observation need not read it again.
package struct ClusterClaims: Sendable {
    /// Nil for an external cluster.
    var processes: LiveObserver.ProcessListing?
    /// Nil until an external cluster's first election, which decides in whose name the store is claimed.
    var listing: RemoteListings.Listing?
    /// Why the CAs do not match their Secret.
    var authorityFailure: String?
}

/// What becomes of a cluster's WAL archive and writer lease when its supervisor ends.
package enum WorkEnding: Sendable {
    /// Both are left as they are, because another controller may have taken over.
    case stop
    /// The spool is uploaded to each store, since that of a pod is lost with it. Then the lease is released.
    case handOver
}
