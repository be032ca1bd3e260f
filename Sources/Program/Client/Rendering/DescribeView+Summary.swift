internal import Platform
internal import Resources

// The default view. It leaves out only what is normal. A problem's message stays on one line, so that grep finds it.
extension DescribeView {
    /// Normal events are shown until the list has this many. Warnings are shown beyond that.
    private static let eventCount = 3

    /// What is wrong, what can be restored, the members and the latest events: about one screen for a healthy cluster.
    package func lines() -> [String] {
        let status = self.cluster.status
        let troubles = self.cluster.troubles(at: self.now)
        var printed = Set(troubles.map(\.message))
        var lines = self.summaryHeading() + self.troubles()
        if status.operation != nil || !status.jobs.isEmpty { lines += self.operation() }
        lines += self.blocked(
            status.blocked.filter { action in
                !troubles.contains { $0.blocked?.action == action.action || action.isRepeated(in: $0.message) }
            })
        lines += self.abnormalConditions(&printed)
        lines += self.backupSummary(&printed)
        lines += self.members(isWide: false) + self.oldMembers() + self.latestEvents(printed)
        return lines + ["", "For every detail, add -o wide."]
    }

    private func summaryHeading() -> [String] {
        let (meta, status) = (self.cluster.metadata, self.cluster.status)
        let phase = self.style.paint(status.phase.rawValue, Columns.colour(of: status.phase.tone))
        let measuring = status.conditions.count { $0.reason == .measuring }
        var fields = [
            ("Name", meta.name + (meta.namespace == "default" ? "" : ", in namespace \(meta.namespace)")),
            (
                "Phase",
                "\(phase), \(status.readyReplicas) of \(Human.count(self.cluster.desiredReplicas, "member")) ready"
                    + (measuring == 0 ? "" : "; \(Human.count(measuring, "condition")) still being measured")
            ),
            // The status is not written for every revision.
            (
                "Cluster ID",
                (status.clusterID ?? "-") + (status.revision > 0 ? ", at revision \(status.revision) or later" : "")
            ),
        ]
        if meta.generation != status.observedGeneration { fields.append(("Generation", self.generation())) }
        return (fields + self.unusualStates()).map { Self.field($0.0, $0.1) }
    }

    /// - Parameter printed: The messages that stand above, and are not repeated.
    private func abnormalConditions(_ printed: inout Set<String>) -> [String] {
        var lines: [String] = []
        for condition in self.notableConditions {
            if Self.mainConditions.contains(condition.kind), condition.status == .true { continue }
            let age = Human.age(of: condition.lastTransitionTime, at: self.now)
            lines.append("  \(condition.type) is \(condition.status.rawValue) (\(condition.reason)) for \(age)")
            let repeatsWait = self.cluster.status.blocked.contains { $0.isRepeated(in: condition.message) }
            if condition.kind == .progressing, repeatsWait { continue }
            guard !condition.message.isEmpty, printed.insert(condition.message).inserted else { continue }
            lines += Prose.wrap(condition.message, after: "    ")
        }
        return lines.isEmpty ? [] : self.style.section("Conditions", lines)
    }

    private func backupSummary(_ printed: inout Set<String>) -> [String] {
        guard self.cluster.spec.backup != nil else { return self.backup() }
        let status = self.cluster.status.backup
        var lines: [String] = []
        for finding in status.findings where finding.severity != .info {
            guard !printed.contains(where: { $0.contains(finding.message) }) else { continue }
            printed.insert(finding.text)
            lines.append("  \(finding.severity.label) \(finding.text)")
        }
        if let failure = status.lastFailure, !printed.contains(where: { $0.contains(failure) }) {
            lines.append(Self.field("Last failure", failure, indent: 2))
        }
        var fields = self.recoveryWindow()
        let last = status.lastSnapshot.map { snapshot in
            "\(BackupsView.name(of: snapshot.uri)), \(Human.age(self.now - snapshot.takenAt)) ago, revision \(snapshot.revision)"
        }
        fields.append(("Snapshot", last ?? "none yet"))
        if let result = status.verification?.proofs.last {
            // Anything less than a comparison with the member has a limit that the reader must know.
            let outcome = result.result == .compared ? "its keys match the member's" : result.words
            fields.append(("Verified", "\(result.snapshot), \(Human.age(self.now - result.time)) ago: \(outcome)"))
        }
        if !status.copies.isEmpty {
            fields.append(("Copies", status.copies.map { "\($0.name) (\($0.reason))" }.joined(separator: ", ")))
        }
        if let replica = status.replica { fields.append(("Replica", replica.summary(at: self.now))) }
        lines += (fields + self.backupSettings()).flatMap { Prose.field($0.0, $0.1, indent: 2) }
        return self.style.section("Backup", lines)
    }

    private func latestEvents(_ printed: Set<String>) -> [String] {
        let all = self.events.sorted { ($0.lastSeen, $0.reason) > ($1.lastSeen, $1.reason) }.prefix(20)
        var normalCount = Self.eventCount - all.count { $0.type == .warning }
        var lines: [String] = []
        for event in all {
            let isWarning = event.type == .warning
            guard isWarning || normalCount > 0 else { continue }
            if !isWarning { normalCount -= 1 }
            let age = Human.age(of: event.lastSeen, at: self.now)
            var message = event.message.split(whereSeparator: \.isNewline).joined(separator: " ")
            if let known = printed.filter({ !$0.isEmpty && message.hasPrefix($0) }).max() {
                message = "See above." + message.dropFirst(known.count)
            }
            let text = "\(isWarning ? "Warning " : "")\(event.reason): \(message)\(event.count > 1 ? " (x\(event.count))" : "")"
            lines += Prose.field("\(age) ago", text, indent: 2).map { self.style.paint($0, isWarning ? .yellow : nil) }
        }
        return lines.isEmpty ? [] : self.style.section("Events", lines)
    }
}
