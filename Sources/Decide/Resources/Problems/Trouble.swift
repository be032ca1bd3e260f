package import Platform

/// A ``Problem`` that a cluster has, or an action of it that is blocked. `get ec`, `describe`, the API's table and the
/// dashboard take it from here alone, so that they agree.
package struct Trouble: Sendable, Hashable {
    /// In a few words: `Backups failing`.
    package var what: String
    /// What is known of it.
    package var message: String
    package var remedy: Remedy
    /// Its place in the ranking; 0 is the most urgent.
    package var urgency: Int
    package var severity: Severity
    /// From when on it counts. The controller fixes much before that; nil for what counts at once.
    package var begins: Timestamp?
    /// The action, if the trouble is that it is blocked.
    package var blocked: BlockedAction?

    package init(
        what: String, message: String, remedy: Remedy = Remedy(), urgency: Int, severity: Severity, begins: Timestamp? = nil,
        blocked: BlockedAction? = nil
    ) {
        self.what = what
        self.message = message
        self.remedy = remedy
        self.urgency = urgency
        self.severity = severity
        self.begins = begins
        self.blocked = blocked
    }

    /// Whether it is displayed in red.
    package var isGrave: Bool { self.severity.isFailure }
}

extension EtcdCluster {
    /// What a person should act on, the most urgent first.
    package func troubles(at now: Timestamp) -> [Trouble] {
        self.troubles.filter { $0.begins.map { $0 <= now } ?? true }
    }

    /// The most urgent trouble in a few words; empty where all is well.
    package func trouble(at now: Timestamp) -> String { self.troubles(at: now).first?.what ?? "" }

    /// The same as ``troubles(at:)`` with what does not count yet.
    package var troubles: [Trouble] {
        // Members of a cluster that is deleted go, as they should.
        let isDeleted = self.metadata.deletionTimestamp != nil
        var troubles = isDeleted ? [] : ConditionKind.allCases.compactMap(self.trouble(in:)).sorted { $0.urgency < $1.urgency }
        for blocked in self.status.blocked where !self.expects(blocked) {
            if troubles.contains(where: { $0.begins == nil && blocked.isRepeated(in: $0.message) }) { continue }
            troubles.append(
                Trouble(
                    what: "Blocked: \(blocked.action)", message: blocked.reason,
                    // It has no command to copy, because its text can come from a spec.
                    remedy: Remedy(blocked.unblockedWhen.isEmpty ? "" : "Continues when: \(blocked.unblockedWhen)"),
                    urgency: Problem.all.count + 1, severity: .warning,
                    // A step may have to wait for the one before.
                    begins: self.isChanging ? blocked.since + .seconds(60) : nil, blocked: blocked))
        }
        if !isDeleted { troubles += self.untitledFindings }
        // Several conditions may say the same.
        var said: Set<String> = []
        return troubles.filter { $0.message.isEmpty || said.insert($0.message).inserted }
    }

    private func trouble(in kind: ConditionKind) -> Trouble? {
        guard let condition = self.latest(kind) else { return nil }
        for (rank, problem) in Problem.entries(
            of: kind, for: condition.reason, where: { $0.display?.status == condition.status })
        {
            guard let display = problem.display, let title = display.title, display.applies(self, condition) else { continue }
            return Trouble(
                what: title, message: condition.message, remedy: problem.remedy(self), urgency: rank + 1,
                severity: problem.severity, begins: display.begins(self, condition))
        }
        return nil
    }

    /// The findings about backups that no condition reports as a trouble.
    private var untitledFindings: [Trouble] {
        self.status.backup.findings.compactMap { finding in
            let problem = finding.problem
            guard [.critical, .warning].contains(finding.severity), problem?.display?.title == nil else { return nil }
            return Trouble(
                what: "Backups: \(finding.reason)", message: finding.text, remedy: problem?.remedy(self) ?? Remedy(),
                urgency: Problem.all.count + 1, severity: finding.severity)
        }
    }

    /// A condition of the status. What the note on the spec file says is newer than what the controller made of it.
    private func latest(_ type: ConditionKind) -> Condition? {
        let condition = self.status.conditions[type]
        guard type == .synced, let note = SpecFileNote(self.metadata.annotations[SpecFileNote.annotation]) else {
            return condition
        }
        return note.problem.map { problem in
            Condition(
                type: type.rawValue, status: .false, reason: problem.reason, message: problem.message,
                observedGeneration: self.metadata.generation,
                lastTransitionTime: condition?.lastTransitionTime ?? Timestamp(seconds: 0))
        }
    }

    /// Blocked actions that go on by themselves, and those that somebody has asked to wait.
    private func expects(_ blocked: BlockedAction) -> Bool {
        blocked.goesOnByItself || self.spec.paused && blocked.isFor(.everything)
            || self.spec.backup?.suspend == true && blocked.isFor(.snapshot)
    }
}

extension BlockedAction {
    /// Whether a message gives both the reason for this wait and what ends it, so that a reader needs only one of the two.
    package func isRepeated(in message: String) -> Bool {
        !self.unblockedWhen.isEmpty && message.contains(self.reason) && message.contains(self.unblockedWhen)
    }
}

extension EtcdClusterStatus {
    package func hasAlarm(_ alarm: ClusterAlarm) -> Bool { self.alarms.contains(alarm) }
}
