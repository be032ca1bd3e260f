// Earlier versions stored some state only inside messages. These accessors prefer the typed field, and fall back on the text
// that those versions wrote. The text here is frozen: it does not follow the wording of today's messages.

extension BlockedAction {
    /// Whether the wait is expected to end without a person.
    public var goesOnByItself: Bool {
        let phrases = [
            "healthy", "tried again", "started again", "caught up", "within", "asked twice", "has proven", "it is done",
            "replaced",
        ]
        return self.isTransient ?? phrases.contains { self.unblockedWhen.contains($0) }
    }
}

extension MemberStatus {
    /// Whether the status reports that the member's host or pod does not respond.
    public var isReportedUnreachable: Bool {
        self.isUnreachable || self.errors.contains("its pod does not answer")
            || self.errors.contains("its machine \(self.host) does not answer")
    }

    /// Whether the status reports that the member's data differs from that of the others.
    public var isReportedDifferent: Bool {
        self.hasDifferentData || self.errors.contains("its data differs from that of the others")
    }
}

extension EtcdClusterStatus {
    /// Whether the status reports this alarm.
    public func hasAlarm(_ alarm: ClusterAlarm) -> Bool {
        guard self.alarms.isEmpty else { return self.alarms.contains(alarm) }
        return self.conditions.contains {
            $0.kind == .alarmsActive && $0.status == .true && $0.message.contains(alarm.rawValue)
        }
    }
}
