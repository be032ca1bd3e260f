internal import Platform
package import Resources

/// What `restore --prefix` prints.
package enum UndeleteView {
    /// Every key that comes back, and then what does not, so that the end says what counts.
    package static func list(
        _ keys: [UndeleteKey], _ findings: UndeleteFindings, in order: UndeleteRequest, style: Style
    ) -> [String] {
        let place = order.prefix.isEmpty ? "" : " below \(order.prefix)"
        let back = keys.filter { $0.fate == .comesBack }
        var lines = ["Keys\(place) at revision \(findings.revision), compared with now, revision \(findings.seenRevision)"]
        lines += findings.reasons.map { "  \($0)" } + [""]
        let held = Dictionary(grouping: keys.filter { $0.fate == .failed }) { $0.reason ?? "" }
        if back.isEmpty, !held.isEmpty {
            lines.append("No missing key\(place) can be restored.")
        } else if back.isEmpty {
            lines.append("Nothing to restore: no key\(place) from that point in time is missing.")
            if order.target == .latest {
                lines.append(
                    (order.from == nil ? "That point in time is the newest snapshot. " : "")
                        + "To find keys written after it and deleted since, use --before-delete KEY or --to-time 10m.")
            }
        } else {
            let rows: [[TextTable.Cell]] = back.map { key in
                [
                    .init(key.key), .init(Human.bytes(key.size)), .init("revision \(key.revision)"),
                    .init(key.deletedAt.map { "revision \($0)" } ?? "-"),
                    .init(key.hadEndedLease ? "expired: restored without it" : ""),
                ]
            }
            let hasLeases = back.contains(where: \.hadEndedLease)
            let header = ["MISSING KEY", "SIZE", "WRITTEN BY", "DELETED BY"] + (hasLeases ? ["LEASE"] : [])
            lines += TextTable(header: header, rows: rows.map { Array($0.prefix(header.count)) }).lines(style: style)
            let bytes = back.reduce(0) { $0 + $1.size }
            lines += ["", "\(Human.count(back.count, "key")) to restore, \(Human.bytes(bytes)) in total."]
            let revisions = Set(back.compactMap(\.deletedAt))
            if let first = revisions.min(), let last = revisions.max(), first < last {
                lines.append(
                    "They were deleted by revisions \(first) to \(last). To skip later deletions, add "
                        + "--deleted-until \(first)."
                )
            }
        }
        lines += self.others(keys, findings)
        for (reason, keys) in held.sorted(by: { $0.key < $1.key }) {
            lines += ["", "\(style.paint("Held back", .red)), because \(reason):"] + keys.map { "  \($0.key)" }
        }
        return lines + (findings.warnings.isEmpty ? [] : [""] + findings.warnings)
    }

    /// What is not written, and how to have it.
    private static func others(_ keys: [UndeleteKey], _ findings: UndeleteFindings) -> [String] {
        func names(_ fate: UndeleteKey.Fate, _ title: String) -> [String] {
            let some = keys.filter { $0.fate == fate }
            return some.isEmpty ? [] : ["\(title):"] + some.map { "  \($0.key)" }
        }
        var lines = names(.writtenAgain, "Skipped, because they were written again after they were deleted")
        lines += names(
            .leaseEnded, "Skipped, because their lease has expired (--ended-leases restores them without one)")
        lines += names(.deletedLater, "Skipped, because a later revision deleted them")
        let others = [(findings.changed, "changed"), (findings.new, "new")].filter { $0.0 > 0 }
        if !others.isEmpty {
            let what = others.map { Human.count(Int($0.0), "\($0.1) key") }.joined(separator: " and ")
            lines.append("\(what) since then: left unchanged.")
        }
        if findings.deletedBefore > 0 {
            let last = findings.lastDeletedBefore
            lines.append(
                "\(Human.count(Int(findings.deletedBefore), "key")) deleted before that point in time, most "
                    + "recently by revision \(last)"
                    + (last > 1 ? ": --to-revision \(last - 1) goes further back." : "."))
        }
        return lines
    }

    package static func report(_ result: UndeleteResult, _ keys: [UndeleteKey], style: Style) -> [String] {
        var lines = ["", "\(style.paint("restored", .green)): \(Human.count(Int(result.back), "key"))"]
        let changed = keys.filter { $0.fate == .changedMeanwhile }
        if !changed.isEmpty { lines += ["skipped, because they were written in the meantime:"] + changed.map { "  \($0.key)" } }
        let failed = keys.filter { $0.fate == .failed }
        if !failed.isEmpty { lines += ["failed:"] + failed.map { "  \($0.key): \($0.reason ?? "")" } }
        return lines
    }

    /// In tens: each is a line.
    package static func share(_ progress: UndeleteProgress) -> String {
        progress.total > 0 ? "\(min(10, progress.done * 10 / progress.total) * 10) %" : ""
    }
}
