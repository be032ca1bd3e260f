package import Backups
package import Resources

/// The result of the election of the controller that writes an external cluster's backups.
package enum ElectionObservation: Sendable, Hashable {
    /// The backup store has not responded yet.
    case pending
    /// No lease concerns this controller, and ownership of the store alone decides whether it writes.
    case noLease
    case elected(Lease)

    /// Says that the store's current cluster is not the one at this controller's endpoints.
    package struct Exclusion: Sendable, Hashable {
        /// For messages.
        package var currentCluster: String
        /// The value of `spec.backup.supersedes` that takes the store over.
        package var token: String
        /// Says that a restore has replaced the cluster at the endpoints, which still serves, and which hosts to stop.
        package var replacement: String?
        /// False once the store's current cluster is known to have no writer that sees a quorum.
        package var mayCurrentClusterServe = false

        package init(currentCluster: String, token: String) {
            self.currentCluster = currentCluster
            self.token = token
        }
    }

    /// Says that a host has not joined the restore that produced the store's current cluster.
    package struct MissedRestore: Sendable, Hashable {
        /// How to join that cluster.
        package var advice: String
        /// Whether it is this host.
        package var isOwn: Bool
        /// Whether the host is known to be one of its members, so that no other remedy applies.
        var awaitsHost: Bool

        package init(advice: String, isOwn: Bool, awaitsHost: Bool) {
            self.advice = advice
            self.isOwn = isOwn
            self.awaitsHost = awaitsHost
        }
    }

    /// What the backup store says of a quorum that another protected host may reach.
    package enum QuorumElsewhere: Sendable, Hashable {
        /// The writer is renewing its lease, and reports one there.
        case reported
        /// Another host had one when it last reported. If it still does, it soon renews the lease or takes it over.
        case possible
        /// There are other hosts, and the store does not respond.
        case unreadable
    }

    package struct Lease: Sendable, Hashable {
        /// What a standby has seen of the writer.
        package enum Liveness: Sendable, Hashable {
            case renewing, notSeen, expired
        }

        package var writer: BackupWriter
        /// The uid of the writer's own object.
        package var holder = ""
        package var liveness = Liveness.renewing
        /// Nil if the backup store shows no other host that could reach a quorum.
        package var quorumElsewhere: QuorumElsewhere?
        package var supportsFailover = true
        package var exclusion: Exclusion?
        package var missedRestores: [MissedRestore] = []
        /// Why each of the writer's `stoppedHosts` cannot take over, as a sentence.
        package var hostProblems: [String: String] = [:]
        /// Says that a restore is half done, and how to continue it.
        package var incompleteRestore: String?
        /// Says that two clusters serve, and which hosts to stop.
        package var secondCluster: String?
        /// The restores that have led to the store's current cluster; nil if the store names none.
        package var lineage: RestoreLineage?
        /// Where the writer's backups stand, all hexadecimal.
        package var clusterID: String?
        package var timelineID: String?
        package var rollbackID: String?

        package init(_ writer: BackupWriter) {
            self.writer = writer
        }

        /// Says that the cluster at the endpoints is not the store's current one, and what to do; nil if it is.
        package var exclusionMessage: String? {
            guard let exclusion else { return nil }
            if let secondCluster { return secondCluster }
            if let replacement = exclusion.replacement {
                guard !exclusion.mayCurrentClusterServe else { return replacement }
                return "\(replacement) No controller reports that the restored cluster serves. Only if that is lost for good, "
                    + "keep this one instead, and set spec.backup.supersedes: \(exclusion.token)"
            }
            let missed = self.missedRestores.first(where: \.isOwn)
            if let missed, missed.awaitsHost || exclusion.mayCurrentClusterServe { return missed.advice }
            let host = self.writer.host.isEmpty ? "" : ", last written from \(self.writer.host)"
            return "This cluster is not backed up: its store has the backups of another cluster, "
                + "\(exclusion.currentCluster)\(host). Restore those, or give this cluster its own store in spec.backup.store; "
                + "or, to take the store over once no controller backs that cluster up, set spec.backup.supersedes: "
                + exclusion.token
                + (missed.map { "\n\($0.advice)" } ?? "")
        }

        /// Why one of the writer's `stoppedHosts` cannot take over, as a sentence.
        package func problem(of host: String) -> String { self.hostProblems[host] ?? "\(host) cannot take the backups over." }

        /// Whether the lease describes another controller's work, which a cluster with this status is to follow.
        package func isInherited(by status: EtcdClusterStatus, uid: String) -> Bool {
            let known = status.backup.writer
            return self.writer.isPassive || status.isPassive || self.writer.uid != known?.uid ?? uid
                || self.writer.term != known?.term ?? 0
        }
    }

    package var lease: Lease? { if case .elected(let lease) = self { lease } else { nil } }

    /// The writer that the status is to name. A controller that has lost its lease file goes on in its term.
    package func writer(after known: BackupWriter?) -> BackupWriter? {
        switch self {
        case .pending: known
        case .noLease: known?.isPassive == true ? nil : known
        case .elected(let lease): lease.writer
        }
    }
}
