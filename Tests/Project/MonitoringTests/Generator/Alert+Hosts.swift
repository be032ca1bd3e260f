internal import Resources

/// The hosts that protect one external cluster. Each exports its own view, which pages only if no better one contradicts it.
extension Alert {
    private static let terms = "quorate_backup_host_term"
    private static let writers = "\(Self.terms){role='writer'}"
    /// An excluded host's etcd is not the cluster that is backed up.
    private static let participants = "\(Self.terms){role!='excluded'}"
    /// Control planes often share their name, but not their store's uid.
    private static let sameHosts = "on (\(Self.key), uid)"

    /// Every host that was seen within a day.
    static let knownHosts = "last_over_time(\(Self.terms)[1d])"
    /// Those of them for which some host still reports.
    static let representedHosts = "(\(Self.knownHosts) and \(Self.sameHosts) \(Self.participants))"

    /// The hosts for whose backups another host answers: the standbys of a writer, and a writer that has not learnt of its
    /// successor because it cannot read the store.
    static let relievedHosts =
        "(\(Self.terms){role!='writer'} and \(Self.sameHosts) \(Self.writers) "
        + "or \(Self.writers) < \(Self.sameHosts) group_left () max by (\(Self.key), uid) (\(Self.writers)))"

    /// The hosts of the clusters that one of them sees with a quorum.
    static let hostsWithQuorum =
        "(\(Self.terms) and \(Self.sameHosts) (\(Self.participants) and \(Self.sameController) quorate_cluster_quorate == 1))"

    /// A series for each cluster or, for an external one, for each of its hosts.
    static func perHost(_ query: String, _ labels: String...) -> String {
        let names = "group by (\(Self.key), instance, backup_host) (\(Self.terms))"
        return "max by (\(([Self.key, "backup_host"] + labels).joined(separator: ", "))) ((\(query)) * \(Self.sameController) "
            + "group_left (backup_host) \(names) or \(Self.sameController) (\(query)))"
    }

    /// The failures of the backups, without those that every host reports of the cluster.
    private static var ownFailures: String {
        let shared = [ConditionKind.rollbackDetected, .restoreIncomplete, .secondCluster].map(\.rawValue).joined(separator: "|")
        return "quorate_backup_findings{\(Severity.critical.findingsMatcher),condition!~'\(shared)'}"
    }

    static let ofHosts: [Alert] = [
        Alert(
            "QuorateHostFailing",
            "max by (\(Self.key), backup_host) (\(Self.relievedHosts) and \(Self.sameController) \(Self.ownFailures) "
                + "or \(Self.hostsWithQuorum) and \(Self.sameController) quorate_cluster_quorate == 0)",
            minutes: 10, .warning, "This host cannot use the backup store or etcd. Another host reports on the cluster.",
            advice: "Run sudo quorate check \(Self.cluster) on that host, and fix the cause that it names.", part: "HostFailing"
        ),
        // The store no longer lists a retired host, even if Prometheus has missed its deletion.
        Alert(
            "QuorateHostDown",
            "max by (\(Self.key), backup_host) (quorate_backup_host_ready == 0 or \(Self.representedHosts) "
                + "and \(Self.sameController) \(Self.absentControllers) and on (\(Self.key), backup_host) quorate_backup_host_ready) "
                + "unless on (\(Self.key), backup_host) ALERTS{alertname='QuorateHostFailing'}",
            minutes: 10, Problem.passiveHostStopped.severity,
            "This host cannot take the backups over, or Prometheus does not reach it. Another host reports on the cluster.",
            advice: "Run sudo quorate check \(Self.cluster) on another host to see why. Then repair this one, or retire it.",
            part: "HostDown"),
    ]
}
