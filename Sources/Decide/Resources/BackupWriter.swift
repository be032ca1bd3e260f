/// `status.backup.writer`: which of an external cluster's controllers writes its backups, as this one last saw it.
package struct BackupWriter: Sendable, Hashable {
    /// The uid under which all of them write to the backup store.
    package var uid: String
    /// Rises with each takeover.
    package var term: Int64
    /// The name of the writer's host.
    package var host: String
    /// Whether the writer is another controller.
    package var isPassive: Bool
    /// The other hosts that could take over, and those that could not. Empty while this controller cannot read the store.
    package var standbyHosts: [String] = []
    package var stoppedHosts: [String] = []

    package init(uid: String, term: Int64, host: String, isPassive: Bool) {
        self.uid = uid
        self.term = term
        self.host = host
        self.isPassive = isPassive
    }
}

extension BackupWriter: Fielded {
    package static var blank: BackupWriter { BackupWriter(uid: "", term: 0, host: "", isPassive: false) }

    package mutating func fields(_ list: inout Fields) {
        list.field("uid", &self.uid, .text, "The uid under which the cluster's controllers write to the store.", .required)
        list.field("term", &self.term, .integer, "The writer's term, which rises with each takeover.")
        list.field("host", &self.host, .text, "The host of the controller that writes the backups.")
        list.field("standby", &self.isPassive, .bool, "Whether that is another controller.")
        list.field(
            "standbyHosts", &self.standbyHosts, .list(of: .text), "The hosts that last reported as ready.",
            isOmitted: self.standbyHosts.isEmpty)
        list.field(
            "stoppedHosts", &self.stoppedHosts, .list(of: .text),
            "The hosts that cannot take over. One that is absent is listed for a week.",
            isOmitted: self.stoppedHosts.isEmpty)
    }
}

extension EtcdClusterStatus {
    /// Whether another controller writes this external cluster's backups, and maintains it.
    package var isPassive: Bool { self.backup.writer?.isPassive == true }

    /// The writer's `standbyHosts`, for people. A lost host's last report outlives it by minutes, but its member, which kubeadm
    /// names after it, fails at once.
    package var reportedStandbys: [String] {
        (self.backup.writer?.standbyHosts ?? []).map { host in
            let isInDoubt = self.members.contains { $0.name.lowercased() == host.lowercased() && $0.state == .unhealthy }
            return isInDoubt ? "\(host) (may be down)" : host
        }
    }

    /// Whether the cluster at this controller's endpoints is another one than that whose backups the store has.
    package var isExcluded: Bool { self.isPassive && self.conditions.has(.standby, .false) }

    /// Whether `backup.writer` is only what this controller saw before it lost its access to the store.
    package var isWriterUnconfirmed: Bool {
        let failures = [Problem.leaseUnavailable.reason, Problem.leaseRenewalFailed.reason]
        return self.backup.findings.contains {
            failures.contains($0.reason) || $0.conditionKind == .backupReady && $0.severity == .unknown && $0.preventsRestore
        }
    }

    /// The cluster ID that an external cluster must have: the spec's, unless a restore replaced that, or the last known.
    package func pinnedClusterID(_ spec: ExternalSpec) -> String? {
        (spec.clusterID == self.replacedClusterID ? nil : spec.clusterID) ?? self.clusterID
    }
}
