package import Backups

/// What is known of an external cluster besides its members' status and its member list.
package struct ExternalObservation: Sendable, Hashable {
    /// The revision of a linearizable read, which shows that there is quorum; nil if none succeeded.
    package var revision: Int64?
    /// Whether kube-apiserver compacts the cluster.
    package var isCompactedByKubernetes = false
    /// Why no read succeeded: a sentence without its full stop.
    package var failure: String?
    /// The IDs of other clusters that respond at endpoints of the spec, by endpoint.
    package var otherClusters: [String: UInt64] = [:]
    /// The IDs of the members that cannot be reached from here by design, as behind a load balancer. They are not down.
    package var hiddenMembers: Set<UInt64> = []
    /// Whether the endpoint is a proxy that lists only itself, so that the one member stands for the whole cluster.
    package var isProxied = false
    /// Nil if it could not be read.
    package var identity: Identity?
    /// As last read. Nil unless this controller writes the cluster's WAL archive.
    package var users: UserFingerprint?
    /// Why they keep failing to be read.
    package var usersFailure: String?
    /// Nil if no election is held, or it has had no result.
    package var election: ElectionObservation?
    /// Why the lease keeps failing to be read or written.
    package var electionFailure: String?
    /// Whether `restore-host` has made the cluster on this host, and the backup store has yet to record it as its current one.
    /// It is followed meanwhile, but not backed up.
    package var isRestoreUnrecorded = false
    /// Nil if the spec names none, or another controller stores them.
    package var hostFiles: HostFileBackup?
    /// Sentences about values that are encrypted at rest: that their keys are in no backup, and what to keep for a KMS.
    package var missingEncryptionKeys: String?
    package var kmsAdvice: String?

    /// What tells the cluster from others with its cluster ID.
    package struct Identity: Sendable, Hashable {
        package var kubeSystemUID: String?
        /// The digests of its CA certificates.
        package var authorities: [String]

        package init(kubeSystemUID: String?, authorities: [String]) {
            self.kubeSystemUID = kubeSystemUID
            self.authorities = authorities
        }
    }

    /// Whether `spec.external.hostFiles` are in the backup store.
    package enum HostFileBackup: Sendable, Hashable {
        case pending, stored
        case failed(String)
    }

    package init() {}
}
