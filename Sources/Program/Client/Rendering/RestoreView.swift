package import Platform
package import Resources

/// What a restore would do, and what one did.
package enum RestoreView {
    /// The preview of a restore: what will be lost, and then the steps.
    /// - Parameter isWide: Whether paths stay whole, and the snapshot has its size and hash.
    package static func proposal(
        for cluster: EtcdCluster, by restore: EtcdRestore, now: Timestamp, isWide: Bool = false
    ) -> [String] {
        var lines = ["What will be lost by restoring \(cluster.metadata.name):"]
        if let report = restore.status.report {
            // An earlier version's plan has no restored revision, and its summary does not list the lost ones.
            let lost = report.revision > 0 ? "" : " Possible data loss: \(self.lost(report))."
            lines += Prose.wrap(report.summary + lost, after: "  ", bySentence: true)
        }
        if cluster.condition(.quorate)?.status == .true, restore.status.report?.keepsAllWrites != true {
            lines.append("  The cluster has quorum now. Anything written before the restore starts will also be lost.")
        }
        let source = restore.spec.source.isUndo ? "the data that the last restore moved aside" : "these sources"
        let lastWrites = restore.status.report?.keepsAllWrites == true ? ", and add the last writes from its WALs" : ""
        let trial = restore.status.report?.usesReplica == true ? "the warm replica" : "a copy"
        lines +=
            ["", "The restore would:"]
            + Prose.wrap("build the data from \(source); this was tested on \(trial)", after: "  1. ")
        if let report = restore.status.report, isWide {
            lines += (self.moment(report) + self.source(report, now)).map { DescribeView.field($0.0, $0.1, indent: 5) }
            lines += self.field("From", report.sources, indent: 5)
        } else if let report = restore.status.report {
            lines += (self.moment(report) + self.shortSources(report, now)).flatMap { Prose.field($0.0, $0.1, indent: 5) }
        }
        let old = cluster.status.clusterID.map { ", with a new cluster ID instead of \($0)" } ?? ""
        return lines + [
            "  2. stop any old members that are still running",
            "  3. move the old data aside\(lastWrites); nothing is deleted",
            "  4. start one member from that data\(old)",
            "  5. scale up to \(Human.count(cluster.spec.replicas, "member"))", "",
        ]
    }

    /// The sources with shortened paths, without what the summary says already. Every note about them is kept.
    private static func shortSources(_ report: RestoreResult, _ now: Timestamp) -> [(String, String)] {
        let width = Prose.width - DescribeView.field("", "").count
        var fields: [(String, String)] = []
        if !report.usesReplica, let artifact = report.artifact {
            fields = [("Snapshot", Prose.shortened(artifact.uri, to: width)), ("Taken", Human.time(artifact.takenAt, at: now))]
        }
        let snapshot = report.artifact?.uri ?? ""
        // The summary has them as sentences, with a capital.
        let sources = report.sources.filter { !report.summary.contains($0.dropFirst()) }.map { source -> String in
            guard source.hasPrefix("/") || source.hasPrefix("s3://"), let end = source.firstRange(of: ": ")?.lowerBound else {
                return source
            }
            let path = String(source[..<end])
            let name = BackupsView.name(of: path)
            let isNamedAbove = !fields.isEmpty && path.hasSuffix(".snapshot") && name == BackupsView.name(of: snapshot)
            return (isNamedAbove ? name : Prose.shortened(path, to: width - 1)) + source[end...]
        }
        return fields + sources.enumerated().map { ($0 == 0 ? "From" : "", $1) }
    }

    /// How to carry out exactly what a plan shows.
    package static func approval(of plan: EtcdRestore) -> String {
        let end = plan.end.map { " (until \($0))" } ?? ""
        return "To run this plan\(end):\n  \(plan.approvalCommand)"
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
            nothing was done: --approve alone names no target, and \(what).
              \(first)  \(command)
              To see what can be restored:  quorate backups \(cluster)
            """
    }

    private static func isWhole(_ report: RestoreResult) -> Bool { report.target == .latest }

    /// What was asked for, and what it comes to.
    private static func moment(_ report: RestoreResult) -> [(String, String)] {
        guard !self.isWhole(report) else { return [] }
        let timing = report.timing.enumerated().map { ($0 == 0 ? "When" : "", $1) }
        let target = "\(report.target)"
        return [("Target", target)] + (report.resolved == target ? [] : [("Resolved", report.resolved)]) + timing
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
        if report.keepsAllWrites { return "nothing" }
        guard let lost = report.possiblyLost else {
            // Only a switchover from a hibernated source continues without a revision bump.
            return report.revision > 0 && report.startRevision == report.revision ? "nothing" : "any later writes"
        }
        let seen = lost.count == 1 ? "revision \(lost.lowerBound)" : "revisions \(lost.lowerBound) to \(lost.upperBound)"
        // A point before an earlier restore also loses writes that have lower revisions.
        if report.revision > 0, lost.lowerBound - 1 > report.revision {
            return "all writes after revision \(report.revision), including \(seen)"
        }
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
