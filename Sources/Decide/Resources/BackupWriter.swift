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
    /// The hosts that have reported to this writer that they stand by, and those that no longer do. Empty on a standby.
    package var standbyHosts: [String] = []
    package var stoppedHosts: [String] = []

    /// The message about one of ``stoppedHosts``.
    package static func stoppedMessage(_ host: String) -> String {
        "\(host) has stopped reporting that it stands by: its controller is down, or cannot use etcd or the backup store."
    }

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
            "standbyHosts", &self.standbyHosts, .list(of: .text), "On the writer: the hosts that are ready to take over.",
            isOmitted: self.standbyHosts.isEmpty)
        list.field(
            "stoppedHosts", &self.stoppedHosts, .list(of: .text),
            "On the writer: the hosts that no longer report that. Each is listed for a week.",
            isOmitted: self.stoppedHosts.isEmpty)
    }
}

extension EtcdClusterStatus {
    /// Whether another controller writes this external cluster's backups, and maintains it.
    package var isPassive: Bool { self.backup.writer?.isPassive == true }

    /// The cluster ID that an external cluster must have: the spec's, unless a restore replaced that, or the last known.
    package func pinnedClusterID(_ spec: ExternalSpec) -> String? {
        (spec.clusterID == self.replacedClusterID ? nil : spec.clusterID) ?? self.clusterID
    }
}
