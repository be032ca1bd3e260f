internal import ClusterState
internal import Logging
internal import Planning
internal import Platform
internal import Resources
internal import StateStore
internal import Synchronization

/// Logs a warning when a condition of a cluster becomes a problem, and a line when that is over. A service's log is often all
/// that a person looks at.
final class ProblemLog: Sendable {
    private struct Entry {
        /// Without their messages, which change with every measurement.
        var conditions: [[String]]
        var logged: Set<String> = []
        /// When the next problem outlasts its grace period.
        var nextAt: Timestamp?
    }

    private let log: Logger
    private let last = Mutex<Entry?>(nil)

    init(_ log: Logger) {
        self.log = log
    }

    /// - Parameters:
    ///   - cluster: With its new status.
    ///   - events: Those of the same turn, which are logged anyway.
    func update(_ cluster: EtcdCluster, events: [PendingEvent], at now: Timestamp) {
        let conditions =
            cluster.status.conditions.map { [$0.type, $0.status.rawValue, $0.reason.rawValue] }
            + cluster.status.backup.findings.map { [$0.severity.rawValue, $0.reason.rawValue] }
        let last = self.last.withLock { $0 }
        if let last, last.conditions == conditions, last.nextAt.map({ now < $0 }) ?? true { return }
        var cluster = cluster
        cluster.status.blocked = []
        let all = cluster.troubles
        let due = all.filter { $0.begins.map { $0 <= now } ?? true }
        let entry = Entry(
            conditions: conditions, logged: Set(due.map(\.what)), nextAt: all.compactMap(\.begins).filter { $0 > now }.min())
        for problem in due where last?.logged.contains(problem.what) != true {
            if events.contains(where: { $0.type == .warning && $0.message == problem.message }) { continue }
            let remedy = problem.remedy.text.isEmpty ? "" : " (\(problem.remedy.text))"
            self.log.warning("\(problem.what): \(problem.message)\(remedy)", metadata: .cluster(cluster, reason: problem.what))
        }
        for name in (last?.logged ?? []).subtracting(entry.logged).sorted() where cluster.metadata.deletionTimestamp == nil {
            self.log.info("No longer reported: \(name)", metadata: .cluster(cluster))
        }
        self.last.withLock { $0 = entry }
    }
}
