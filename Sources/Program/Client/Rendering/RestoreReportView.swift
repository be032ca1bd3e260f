package import Recovery

/// What `restore-files` prints.
package enum RestoreReportView {
    package static func lines(_ report: RestoreReport, style: Style) -> [String] {
        var lines = ["\(style.paint("restored", .green)) \(report.dataDirectory), target \(report.target)"]
        lines += self.rows([
            ("revision", "\(report.revision)" + (report.writtenBy.map { ", written at or before \($0)" } ?? "")),
            ("HashKV", report.hashKV.map { String($0) } ?? "unknown"),
            ("last entry", "\(report.index)" + (report.term > 0 ? " of term \(report.term)" : "")),
        ])
        if let sha256 = report.snapshotSHA256 {
            lines += self.rows([("checksum", sha256)])
        } else {
            lines += self.rows([("cluster", "\(report.clusterID), new"), ("member", report.memberID)])
        }
        lines += self.rows([
            (
                "starts at",
                "revision \(report.startRevision)"
                    + (report.bump == 0
                        ? ", not bumped" : ", bumped by \(report.bump)\(report.isMarkedCompacted ? ", compacted" : "")")
            )
        ])
        if report.bump > 0 { lines.append("  \(report.bumpReason)") }
        lines += self.section("Decisions", report.choices)
        lines += self.section(
            "Sources",
            report.parts.map { "\($0.file): \($0.what)" })
        if let time = report.time { lines += self.section("Point in time", time.sentences) }
        lines += self.section("Data loss", report.losses + ["any writes after revision \(report.revision)"])
        lines += self.section("Notes", report.notes)
        lines += self.section("Other members", report.otherMembers)
        guard report.snapshotSHA256 == nil || report.salvage != nil else { return lines }
        return lines + ["", "The report is in \(report.dataDirectory).report.json"]
    }

    private static func section(_ title: String, _ lines: [String]) -> [String] {
        lines.isEmpty ? [] : ["", "\(title):"] + lines.map { "  \($0)" }
    }

    private static func rows(_ rows: [(String, String)]) -> [String] {
        rows.map { "  \($0)\(String(repeating: " ", count: max(1, 12 - $0.count)))\($1)" }
    }
}
