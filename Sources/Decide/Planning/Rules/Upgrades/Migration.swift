internal import ClusterState
internal import Resources

extension MembershipRules {
    /// Holds up the next step of an adoption, an engine change or an upgrade until the new members are known to have the data of
    /// the old ones. Releases can apply the same WAL differently, and the old members are the only copy of the original.
    /// - Parameters:
    ///   - action: What waits, as `status.blocked` names it.
    ///   - remedy: What a person can do if the data does not match.
    mutating func requireMatchingData(for action: String, remedy: String) -> Readiness {
        switch self.input.observed.migration {
        case nil, .same: return .ready
        case .pending:
            self.block(action, "the data of old and new members is being compared", until: "it matches", isTransient: true)
            return .notYet(self.wait("Comparing the data of old and new members."))
        case .failed(let failure):
            self.block(
                action, "the data of old and new members could not be compared: \(failure)",
                until: "it is compared and matches; or \(remedy)", isTransient: true)
            return .notYet(nil)
        case .differ(let revision, let groups):
            let sides = groups.map { $0.joined(separator: ", ") }.joined(separator: " against ")
            let reason = "old and new members have different data at revision \(revision) (HashKV of \(sides))"
            if !self.cluster.status.blocked.contains(where: { $0.action == action && !$0.goesOnByItself }) {
                self.event("MigrationHalted", "\(action) is halted: \(reason).", .warning)
            }
            self.block(action, reason, until: remedy)
            return .notYet(nil)
        }
    }
}
