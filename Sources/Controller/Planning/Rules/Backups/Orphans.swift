internal import ClusterState
internal import PlanningCore
internal import Platform
internal import Resources

extension RuleContext {
    /// How many clusters' backups a message names.
    private static var maxNamedOrphans: Int { 3 }

    /// Why `mode: Auto` does not start the cluster empty, although it has no backups of its own; nil if it may.
    var orphanWait: (why: String, until: String)? {
        switch self.input.observed.orphanSearch {
        case nil: return nil
        case .pending?:
            return (
                "the search for backups under another name or namespace has not finished",
                "it has finished, or spec.bootstrap.mode is removed"
            )
        case .failed(let cause)?:
            return (
                "it may have backups under another name or namespace, and the search for them failed: \(cause)",
                "the search succeeds, or spec.bootstrap.mode is removed"
            )
        case .finished(let orphans)?:
            // Only the newest counts, so that a value that stays in a manifest does not accept the next loss.
            guard let newest = orphans.first, newest.uid != self.spec.backup?.supersedes else { return nil }
            let namesakes = orphans.filter { $0.cluster.hasSuffix("/\(self.name)") }
            let sorted = namesakes + orphans.filter { !namesakes.contains($0) }
            var names = sorted.prefix(Self.maxNamedOrphans).map { "\($0.cluster) in \($0.store) (last snapshot \($0.takenAt))" }
            if sorted.count > names.count { names.append("\(sorted.count - names.count) more") }
            return (
                "no cluster accounts for the backups of \(names.joined(separator: ", and of "))",
                "you decide. \(self.remedies(restoring: sorted[0])). To start empty and keep the backups, set "
                    + "spec.backup.supersedes: \(newest.uid)"
            )
        }
    }

    /// That wait as a condition and a finding; nil while the search is pending, or another obstacle comes first.
    var orphanNotice: StoreNotice? {
        let search = self.input.observed.orphanSearch
        guard search != .pending, let wait = self.orphanWait, self.emptyStartObstacle?.why == wait.why else { return nil }
        let reason = if case .failed? = search { "BackupStoreUnreadable" } else { "ExistingBackups" }
        return (reason, "\(self.name) will not start empty: \(wait.why). It waits until \(wait.until)")
    }

    private func remedies(restoring orphan: OrphanedBackups) -> String {
        let timeline = orphan.timeline.map { ", and spec.bootstrap.restore.timeline: \"\($0)\"" } ?? ""
        let restore =
            "To restore \(orphan.cluster) into this cluster, set spec.bootstrap.restore.from: \(orphan.store)\(timeline)"
        let parts = orphan.cluster.split(separator: "/").map(String.init)
        guard parts.count == 2, parts != [self.cluster.metadata.namespace, self.name] else { return restore }
        let place = parts[1] == self.name ? "in the namespace \(parts[0])" : "with the name \(parts[1])"
        return "\(restore); or delete this cluster, and apply its spec \(place)"
    }
}
