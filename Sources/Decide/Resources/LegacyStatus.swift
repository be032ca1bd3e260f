// Converts the status of an earlier version while it is decoded, where a field is absent. Those versions stored some state only
// inside messages. The text here is frozen: it does not follow the wording of today's messages.

extension BlockedAction {
    mutating func deriveTransience() {
        let phrases = [
            "healthy", "tried again", "started again", "caught up", "within", "asked twice", "has proven", "it is done",
            "replaced",
        ]
        self.goesOnByItself = phrases.contains { self.unblockedWhen.contains($0) }
    }
}

extension MemberStatus {
    mutating func deriveReachability() {
        self.isUnreachable =
            self.errors.contains("its pod does not answer") || self.errors.contains("its machine \(self.host) does not answer")
    }

    mutating func deriveDifference() {
        self.hasDifferentData = self.errors.contains("its data differs from that of the others")
    }
}

extension EtcdClusterStatus {
    mutating func deriveAlarms() {
        guard let condition = self.conditions[.alarmsActive], condition.status == .true else { return }
        self.alarms = ClusterAlarm.allCases.filter { condition.message.contains($0.rawValue) }
    }
}

extension EtcdCluster {
    /// Without a history, `spec.bootstrap.restore` would run again and replace newer data.
    mutating func deriveRestoreHistory() {
        guard self.status.completedRestores.isEmpty, self.status.lastRestore?.name == "",
            let source = self.spec.bootstrap?.restore
        else { return }
        self.status.completedRestores = [source.fingerprint(named: "", for: self)]
    }
}
