/// What the controller is doing to a member that was healthy, and that does not serve meanwhile.
package enum MemberDisruption: String, Sendable, Hashable, CaseIterable {
    case restarting = "Restarting"
    case defragmenting = "Defragmenting"
}

extension EtcdClusterStatus {
    /// Whether the controller's own work explains every member that is down or missing. Neither a ``Trouble`` nor an alert
    /// reports those members then. It ends when that work fails, is blocked or passes its deadline.
    package var isDisruptionPlanned: Bool {
        let isProgressing = self.conditions.has(.progressing, .true)
        if self.operation?.type == .restore { return isProgressing }
        guard self.conditions.has(.degraded, .true), !self.conditions.has(.quorate, .false),
            !self.members.contains(where: { $0.state == .unhealthy && $0.disruption == nil })
        else { return false }
        if self.members.contains(where: { $0.disruption != nil }) { return true }
        let isAboutToGrow = self.blocked.isEmpty && self.members.allSatisfy { $0.state == .ready }
        return isProgressing && (self.operation?.member != nil || isAboutToGrow)
    }
}
