internal import Platform

/// Why a host cannot stand by, as it last reported in the ``StoreRecord``. The other hosts cannot see that themselves.
///
/// Its age is counted in the writer's renewals, as that of a ``PassiveHost`` is.
package struct HostReport: Sendable, Hashable {
    package enum Problem: String, Sendable, Hashable {
        case unreachable, withoutQuorum
        /// The etcd at its endpoints is not the store's current cluster.
        case otherCluster
        /// That etcd descends from the same original as the current cluster, and has a quorum.
        case secondCluster
    }

    /// The uid of its own `EtcdCluster` object. A host that returns can have the name of its replacement.
    var holder: String
    package var host: String
    package var problem: Problem
    /// Of a second cluster: its ID, and its voters as etcd's `--initial-cluster`.
    var clusterID = ""
    var members = ""
    /// The lease's count of renewals at the report.
    var renewals: UInt64 = 0

    /// The number of renewals between two reports. That of a second cluster pages, so it must end soon after its host stops.
    private var interval: UInt64 { self.problem == .secondCluster ? 3 : PassiveHost.reportInterval }

    func isFresh(under lease: WriterLease) -> Bool { lease.renewals &- self.renewals <= self.interval * 5 / 2 }

    /// Whether the stored report says the same, and need not be repeated yet.
    fileprivate func isCovered(by stored: HostReport, under lease: WriterLease) -> Bool {
        var same = self
        same.renewals = stored.renewals
        return same == stored && lease.renewals &- stored.renewals < self.interval
    }
}

extension HostReport {
    init?(_ node: Node) {
        guard let host = node["host"]?.string, let problem = node["problem"]?.string.flatMap({ Problem(rawValue: $0) }),
            let holder = node["holder"]?.string, let renewals = node["renewals"]?.int
        else { return nil }
        self.init(
            holder: holder, host: host, problem: problem, clusterID: node["clusterID"]?.string ?? "",
            members: node["members"]?.string ?? "", renewals: UInt64(clamping: renewals))
    }

    /// - Parameter own: The lease that the host would write.
    init(_ problem: Problem, of own: WriterLease) { self.init(holder: own.holder, host: own.host, problem: problem) }

    var node: Node {
        var fields: Mapping = [
            "holder": .string(self.holder), "host": .string(self.host), "problem": .string(self.problem.rawValue),
            "renewals": .int(self.renewals),
        ]
        if self.problem == .secondCluster {
            fields["clusterID"] = .string(self.clusterID)
            fields["members"] = .string(self.members)
        }
        return .mapping(fields)
    }
}

extension StoreRecord {
    /// Replaces or, for nil, removes a host's report.
    /// - Returns: Whether the record has changed.
    mutating func update(_ report: HostReport?, of holder: String, under lease: WriterLease) -> Bool {
        let stored = self.reports.first { $0.holder == holder }
        guard report != nil || stored != nil else { return false }
        if let report, let stored, report.isCovered(by: stored, under: lease) { return false }
        self.reports.removeAll { $0.holder == holder }
        if var report {
            report.renewals = lease.renewals
            self.reports = Array((self.reports + [report]).suffix(PassiveHost.maxCount))
        }
        return true
    }

    /// The hosts beside the writer, by name.
    package var otherHosts: [OtherHost] {
        guard let lease else { return [] }
        let reports = self.reports.filter { $0.isFresh(under: lease) }
        return Set(self.passiveHosts.map(\.name) + reports.map(\.host)).subtracting([lease.host]).sorted().map { name in
            if let report = reports.first(where: { $0.host == name }) {
                return OtherHost(name: name, state: .failing(report.problem))
            }
            let entry = self.passiveHosts.first { $0.name == name }
            guard entry?.isStopped(under: lease) != false else { return OtherHost(name: name, state: .ready) }
            return OtherHost(name: name, state: entry?.renewals == nil ? .stopped : .silent)
        }
    }

    /// Whether a host other than the writer is known to back the cluster up, or to have done so within a week.
    package var hasOtherHosts: Bool {
        // Without conditional writes, hosts only request renewals.
        !self.otherHosts.isEmpty || self.lease.map { !$0.supportsFailover && $0.requestedRenewals > 0 } == true
    }
}

/// What the store says about a host that is not the writer.
package struct OtherHost: Sendable, Hashable {
    package enum State: Sendable, Hashable {
        case ready
        /// It has shut down, or has lost the lease and not reported since.
        case stopped
        /// Its reports have ended.
        case silent
        case failing(HostReport.Problem)
    }

    package let name: String
    package let state: State

    /// Why it cannot take over, as a sentence; nil if it can.
    package var problem: String? {
        let why: String
        switch self.state {
        case .ready: return nil
        case .stopped: why = "its controller has stopped, or has lost access to the backup store"
        case .silent: why = "it has not reported for five minutes, so it is down or cannot use the backup store"
        case .failing(.unreachable): why = "it cannot read etcd"
        case .failing(.withoutQuorum): why = "the etcd members that it reaches have no quorum"
        case .failing(.otherCluster), .failing(.secondCluster): why = "its etcd belongs to another cluster"
        }
        return "\(self.name) cannot take the backups over: \(why)."
    }
}
