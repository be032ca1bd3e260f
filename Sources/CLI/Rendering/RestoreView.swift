internal import Domain
package import Platform
package import Resources

/// What a restore would do, and what one did.
package enum RestoreView {
    package static func proposal(for cluster: EtcdCluster, by restore: EtcdRestore, now: Timestamp) -> [String] {
        let status = cluster.status
        let source = restore.spec.source.isUndo ? "the data that the last restore moved aside" : "these sources"
        let trial = restore.status.report?.usesReplica == true ? "the warm replica" : "a copy"
        var lines = [
            "Restoring \(cluster.metadata.name) would:", "", "  1. build the data from \(source); this was tested on \(trial)",
        ]
        if let report = restore.status.report {
            lines += (self.moment(report) + self.source(report, now)).map { DescribeView.field($0.0, $0.1, indent: 5) }
            lines += self.field("From", report.sources, indent: 5)
        }
        let old = status.clusterID.map { ", with a new cluster ID instead of \($0)" } ?? ""
        lines += [
            "  2. stop any old members that are still running",
            "  3. move the old data aside; nothing is deleted",
            "  4. start one member from that data, as a new cluster\(old)",
            "  5. scale up to \(Human.count(cluster.spec.replicas, "member"))",
        ]
        if let report = restore.status.report {
            // An earlier version's plan has no restored revision, and its summary does not list the lost ones.
            let lost = report.revision > 0 ? "" : " Possible data loss: \(self.lost(report))."
            lines += ["", report.summary + lost]
        }
        if cluster.condition(.quorate)?.status == .true {
            lines.append("The cluster has quorum now. Anything written before the restore starts will also be lost.")
        }
        return lines
    }

    /// How to carry out exactly what a plan shows.
    package static func approval(of plan: EtcdRestore) -> String {
        let end = plan.end.map { " (until \($0))" } ?? ""
        return "To run this plan\(end):  \(plan.approvalCommand)"
    }

    /// What to ask a person whose words may mean two things.
    package static func question(about other: EtcdRestore) -> String {
        let (name, cluster) = (other.metadata.name, other.spec.clusterRef)
        let source = other.spec.source
        let point = source.isEndOfArchive ? "the end of the WAL archive" : "\(source.target)"
        let target = source.isUndo ? "undo" : source.from.map { "\(point), from \($0)" } ?? point
        let what =
            other.spec.approved
            ? "\(name) (\(target)) is \(other.isOver ? "just completed" : "in progress")"
            : "the plan \(name) (\(target)) is waiting for approval"
        let first = other.spec.approved ? "To see its result:" : "To run that plan:"
        let command = other.spec.approved ? "quorate describe er \(name)" : other.approvalCommand
        return """
            nothing was done: --approve alone would restore the newest snapshot, and \(what).
              \(first)  \(command)
              To see what the newest snapshot would restore:  quorate restore \(cluster)
            """
    }

    private static func isWhole(_ report: RestoreResult) -> Bool { report.target == .latest }

    /// What was asked for, and what it comes to.
    private static func moment(_ report: RestoreResult) -> [(String, String)] {
        guard !self.isWhole(report) else { return [] }
        let timing = report.timing.enumerated().map { ($0 == 0 ? "When" : "", $1) }
        return [("Target", "\(report.target)"), ("Resolved", report.resolved)] + timing
    }

    /// A name, and below each other what belongs to it.
    package static func field(_ name: String, _ values: [String], indent: Int = 0) -> [String] {
        values.enumerated().map { DescribeView.field($0 == 0 ? name : "", $1, indent: indent) }
    }

    private static func source(_ report: RestoreResult, _ now: Timestamp) -> [(String, String)] {
        let snapshot: [(String, String)] =
            report.usesReplica
            ? [("Source", "the warm replica")] : report.artifact.map { DescribeView.artifact($0, now: now) } ?? []
        // The snapshot's own revision is only where the replay begins. Earlier versions did not record the restored one.
        guard report.revision > 0 else { return snapshot }
        return [("Up to", self.recoveryPoint(report.revision, report.writtenBy))] + snapshot.filter { $0.0 != "Revision" }
    }

    /// `revision 418, written at or before 2026-12-18T01:33:58Z`
    package static func recoveryPoint(_ revision: Int64, _ writtenBy: Timestamp?) -> String {
        "revision \(revision)" + (writtenBy.map { ", written at or before \($0)" } ?? "")
    }

    private static func lost(_ report: RestoreResult) -> String {
        guard let lost = report.possiblyLost else {
            // Only a switchover from a hibernated source continues without a revision bump.
            return report.revision > 0 && report.startRevision == report.revision ? "nothing" : "any later writes"
        }
        let seen = lost.count == 1 ? "revision \(lost.lowerBound)" : "revisions \(lost.lowerBound) to \(lost.upperBound)"
        return "\(seen), and any later writes"
    }

    package static func report(_ restore: EtcdRestore, now: Timestamp) -> [String] {
        // What a plan showed is no report of what was done.
        guard let report = restore.status.report, restore.status.reason.isEmpty else {
            return [restore.status.message].filter { !$0.isEmpty }
        }
        var lines = [report.summary, ""]
        lines += (self.moment(report) + self.source(report, now)).map { DescribeView.field($0.0, $0.1) }
        lines.append(DescribeView.field("Lost", self.lost(report)))
        lines += self.field("From", report.sources)
        if report.startRevision > 0 { lines.append(DescribeView.field("Continues at", "revision \(report.startRevision)")) }
        lines += self.field("Moved aside", report.movedAside)
        if let started = restore.status.startedAt, let completed = restore.status.completedAt {
            lines.append(DescribeView.field("Took", Human.age(completed - started)))
        }
        return lines
    }
}
