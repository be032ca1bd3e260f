internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

extension RuleContext {
    /// How many clusters' backups a message names.
    private static var maxNamedOrphans: Int { 3 }

    /// Why `mode: Auto` neither starts the cluster empty nor runs its `spec.bootstrap.restore`, although it has no backups of
    /// its own; nil if it may.
    var orphanWait: (why: String, until: String)? {
        guard self.input.observed.orphanSearch != nil else { return nil }
        let source = self.dueBootstrapRestore
        if let source, source.options.timeline == nil {
            // A recovery from one of the cluster's own stores does not wait for another one, which may be lost.
            let paths = ClusterPaths(self.cluster)
            let stores = [paths.backups.path] + paths.copies.map(\.store.path)
            if stores.contains(where: source.isLatestPoint) { return nil }
        }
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
        case .finished(let found)?:
            let orphans = source.map { source in found.filter { self.isLeftover(source, from: $0) } } ?? found
            // Only the newest counts, so that a value that stays in a manifest does not accept the next loss.
            guard let newest = orphans.first, newest.uid != self.spec.backup?.supersedes else { return nil }
            let namesakes = orphans.filter { $0.cluster.hasSuffix("/\(self.name)") }
            let sorted = namesakes + orphans.filter { !namesakes.contains($0) }
            var names = sorted.prefix(Self.maxNamedOrphans).map { "\($0.cluster) in \($0.store) (last snapshot \($0.takenAt))" }
            if sorted.count > names.count { names.append("\(sorted.count - names.count) more") }
            let why = "no cluster accounts for the backups of \(names.joined(separator: ", and of "))"
            let choices = "you decide. \(self.remedies(restoring: sorted[0]))"
            guard source != nil else {
                return (why, "\(choices). To start empty and keep the backups, set spec.backup.supersedes: \(newest.uid)")
            }
            return (
                "\(why). The same restore has already run for \(sorted[0].cluster), so it would leave out the writes since then",
                "\(choices). To run it again and keep the backups, set a new spec.bootstrap.restore.requestID"
            )
        }
    }

    /// Whether a request has already run for the cluster of these backups, and would restore older data than they have.
    ///
    /// For example, `shop/sales` was created from the backups of `shop/orders`, and its manifest still says so. If it is lost and
    /// applied without `-n shop`, the request is new to `default/sales`, but the backups of `shop/sales` record it.
    private func isLeftover(_ source: RestoreSource, from orphan: OrphanedBackups) -> Bool {
        let parts = orphan.cluster.split(separator: "/").map(String.init)
        guard parts.count == 2 else { return false }
        var earlier = self.cluster
        earlier.metadata.namespace = parts[0]
        earlier.metadata.name = parts[1]
        let restoresThem = source.isLatestPoint(in: orphan.store) && [nil, orphan.timeline].contains(source.options.timeline)
        return !restoresThem
            && orphan.completedRestores.contains(source.fingerprint(named: "", for: earlier))
    }

    /// That wait as a condition and a finding; nil while the search is pending, or another obstacle comes first.
    var orphanNotice: BackupFinding? {
        let search = self.input.observed.orphanSearch
        guard search != .pending, let wait = self.emptyStartObstacle, wait.cause == .orphans else { return nil }
        let problem: Problem = if case .failed? = search { .storeNotSearched } else { .existingBackups }
        return BackupFinding(problem, "\(self.startRefusal): \(wait.why). It waits until \(wait.until)")
    }

    private func remedies(restoring orphan: OrphanedBackups) -> String {
        let timeline = orphan.timeline.map { ", and spec.bootstrap.restore.timeline: \"\($0)\"" } ?? ""
        let hasOptions = self.spec.bootstrap?.restore.map { $0.target != .latest || $0.options.timeline != nil } ?? false
        let edit = hasOptions ? "remove the other fields of spec.bootstrap.restore, and set" : "set"
        let restore =
            "To restore \(orphan.cluster) into this cluster, \(edit) spec.bootstrap.restore.from: \(orphan.store)\(timeline)"
        let parts = orphan.cluster.split(separator: "/").map(String.init)
        guard parts.count == 2, parts != [self.cluster.metadata.namespace, self.name] else { return restore }
        let place = parts[1] == self.name ? "in the namespace \(parts[0])" : "with the name \(parts[1])"
        return "\(restore); or delete this cluster, and apply its spec \(place)"
    }
}
