internal import Platform

/// A host that stands by to write an external cluster's backups, as it last reported itself in the ``StoreRecord``.
///
/// The age of a report is counted in the writer's renewals, so that neither the hosts' clocks nor an outage of the store make a
/// host look stopped.
package struct PassiveHost: Sendable, Hashable {
    /// The number of renewals between two reports of a host: those of two minutes.
    static let reportInterval: UInt64 = 12
    /// The number of renewals without a report after which a host counts as stopped: those of five minutes.
    private static let maxAge: UInt64 = 30
    /// For how long a stopped host stays in the record. It may have been removed for good.
    static let retention = Duration.seconds(7 * 86_400)
    /// The record is read before every upload.
    static let maxCount = 32

    package var name: String
    /// The lease's count of renewals at the report; nil if the host has shut down, or has lost the lease.
    var renewals: UInt64?
    /// When the entry was written.
    var time: Timestamp

    package func isStopped(under lease: WriterLease) -> Bool {
        self.renewals.map { lease.renewals &- $0 > Self.maxAge } ?? true
    }
}

extension PassiveHost {
    init?(_ node: Node) {
        guard let name = node["host"]?.string, let seconds = node["time"]?.int, (0..<1 << 33).contains(seconds) else {
            return nil
        }
        self.init(
            name: name, renewals: node["renewals"]?.int.map { UInt64(clamping: $0) }, time: Timestamp(seconds: Int64(seconds)))
    }

    var node: Node {
        var fields: Mapping = ["host": .string(self.name), "time": .int(self.time.seconds)]
        fields["renewals"] = self.renewals.map { .int($0) }
        return .mapping(fields)
    }
}

extension StoreRecord {
    /// Replaces a host's entry.
    /// - Parameter renewals: See ``PassiveHost/renewals``.
    mutating func report(_ host: String, renewals: UInt64?, at time: Timestamp) {
        guard !host.isEmpty else { return }
        let entry = PassiveHost(name: host, renewals: renewals, time: Timestamp(seconds: time.seconds))
        self.passiveHosts = Array((self.passiveHosts.filter { $0.name != host } + [entry]).suffix(PassiveHost.maxCount))
    }

    /// Removes the writer's own entry, those of hosts that stopped long ago or have left the cluster, and outdated reports.
    /// - Parameter members: The voters of the stored lease. kubeadm names a member after its host.
    mutating func prunePassiveHosts(under lease: WriterLease, after members: String, at time: Timestamp) {
        func names(_ members: String) -> [String] { members.split(separator: ",").map { String($0.prefix { $0 != "=" }) } }
        let left = Set(names(members)).subtracting(names(lease.members))
        self.passiveHosts.removeAll { left.contains($0.name.lowercased()) }
        self.reports.removeAll { !$0.isFresh(under: lease) || $0.holder == lease.holder }
        self.passiveHosts.removeAll {
            $0.name == lease.host || $0.isStopped(under: lease) && time - $0.time > PassiveHost.retention
        }
    }
}
