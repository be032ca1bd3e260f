internal import ClusterState
internal import Platform
internal import Resources

extension Conditions {
    /// There only while members run a release of etcd that may lose entries. The cluster is well all the same, so it is True.
    func updateAdvised() -> Condition? {
        MembershipRules.entryLoss(self.status.members, self.builder.mode).map {
            self.make(.updateAdvised, .true, "EtcdMayLoseEntries", $0)
        }
    }
}

extension MembershipRules {
    /// Warns once of a release that may lose entries; the condition stays.
    mutating func reportRelease(_ members: [MemberStatus]) {
        let isKnown = self.cluster.status.conditions[.updateAdvised] != nil
        guard !isKnown, let message = Self.entryLoss(members, self.mode) else { return }
        self.event("EtcdMayLoseEntries", message, .warning)
    }

    /// What is to be said of members whose release may lose entries; nil where there is none.
    fileprivate static func entryLoss(_ members: [MemberStatus], _ mode: ClusterMode) -> String? {
        let affected = members.filter {
            ($0.engine == EngineType.etcd.rawValue || !mode.runsMembers)
                && ReleaseVersion($0.version)?.mayLoseEntries == true
        }
        guard !affected.isEmpty else { return nil }
        let versions = Set(affected.map(\.version)).sorted().joined(separator: " and ")
        let risk = "Members run etcd \(versions). Versions 3.5.0 to 3.5.2 can lose entries if they are killed under load. "
        guard mode.runsMembers else { return risk + "Upgrade them to the latest 3.5 release." }
        return risk
            + "Install 3.5.3 or later and set it in spec.engine.version, or use type Native. Until then, members "
            + "compare their data with the others' at each start."
    }
}
