internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

extension RuleContext {
    /// How long data that was moved aside is to be kept; nil for ever. The default is as long as the backups' default window.
    var keepRemoved: Duration? {
        self.spec.recovery.keepRemoved
            ?? (self.status.applies(.keepRemoved) && self.mode.runsMembers ? .seconds(7 * 86_400) : nil)
    }
}

/// What was moved aside, and when it is deleted.
extension MembershipRules {
    /// Deletes what is older than the spec says; never what the last restore moved aside, nor what one is to read.
    mutating func clearRemoved() -> RuleResult? {
        guard let age = self.status.maintenance.keepRemoved.inForce, let removed = self.input.observed.removed,
            self.operation == nil,
            self.view.isQuorate
        else { return nil }
        // Which set is the newest is not known for sure while a machine is silent, unless the status names it.
        guard self.status.lastRestore != nil || removed.silent.isEmpty else { return nil }
        let kept = Set(self.lastMovedAside.map(\.path))
        let sources = self.openRestores.compactMap(\.spec.source.from)
        // What an earlier cluster of this name moved aside was not subject to the default.
        let start = self.spec.recovery.keepRemoved == nil ? self.cluster.metadata.creationTimestamp?.seconds : nil
        let old = removed.data.filter { $0.movedAt.seconds >= start ?? .min }.filter { data in
            data.movedAt + age <= self.now && !kept.contains(data.path) && !sources.contains { $0.contains(data.path) }
        }
        guard !old.isEmpty else { return nil }
        return self.act(
            .clearRemoved(old), why: "It was moved aside more than \(age.textInDays) ago (spec.recovery.keepRemoved).",
            yielding: true)
    }
}

extension Conditions {
    /// From so many bytes on, what was moved aside is worth a word.
    private static let much: Int64 = 1 << 30

    /// There only while what was moved aside takes more than the members' data, and much.
    func removedData() -> Condition? {
        guard let removed = self.builder.input.observed.removed, removed.bytes > max(Self.much, removed.liveBytes) else {
            return nil
        }
        let age = self.builder.keepRemoved
        let rule = age.map { "spec.recovery.keepRemoved deletes it after \($0.textInDays)" }
        return self.make(
            .removedDataKept, .true, "TakesMuch",
            "Data that was moved aside takes \(removed.bytes >> 20) MiB in removed/, next to "
                + "\(removed.liveBytes >> 20) MiB of live data. "
                + "\(rule ?? "spec.recovery.keepRemoved: 7d would delete older data").")
    }
}
