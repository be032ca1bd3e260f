internal import Platform
package import Resources

/// What a cluster can be restored from, for how long, and how.
package enum BackupsView {
    package static func lines(_ report: BackupReport, of cluster: String, style: Style = .plain) -> [String] {
        var lines: [String] = []
        if report.isStoreUnreadable {
            lines.append("It is not known what \(cluster) can be restored from.")
        } else if report.snapshots.isEmpty {
            lines.append("\(cluster) has no restorable snapshot.")
        } else {
            lines += self.snapshots(report).lines(style: style)
            lines += [""] + self.next(report) + self.times(report) + self.places(report)
            if let newest = report.newestCommand {
                let table = self.commands(report, newest: newest, of: cluster)
                lines += ["", style.paint("To restore", .bold)] + table.lines(indent: 2).dropFirst()
            }
        }
        if !report.pendingRemovals.isEmpty {
            lines += ["", style.paint("Pending removal", .bold)] + self.pending(report.pendingRemovals, listsFirstStore: false)
            lines.append("  \(PendingRemoval.remedy(cluster: cluster))")
        }
        if !report.copies.isEmpty { lines += ["", style.paint("Copies", .bold)] + self.copies(report.copies) }
        if !report.recipients.isEmpty { lines += ["", style.paint("Recipients", .bold)] + self.recipients(report.recipients) }
        if !report.damaged.isEmpty {
            lines += ["", style.paint("Damaged, and not used for restores", .bold)]
            lines += report.damaged.map { "  \(style.paint($0.name, .red)): \($0.reason)" }
        }
        let groups = [
            ("Of a predecessor, and removed only on request", report.others.filter { !$0.keptBy.isEmpty }),
            ("Not known to belong to this cluster, and never removed", report.others.filter { $0.keptBy.isEmpty }),
        ]
        for (title, rows) in groups where !rows.isEmpty {
            lines += ["", style.paint(title, .bold)]
            lines += rows.map { "  \($0.takenAt)  \($0.uri)" }
        }
        let findings = report.findings.filter { $0.severity != .info }
        if !findings.isEmpty {
            lines += ["", style.paint("Findings", .bold)] + findings.map { "  \($0.severity.label) \($0.text)" }
        }
        let notes = report.notes.filter { note in !findings.contains { $0.message == note } }
        if !notes.isEmpty { lines += ["", style.paint("Note", .bold)] + notes.map { "  \($0)" } }
        return lines
    }

    /// What changed retention policies will remove, and when.
    /// - Parameter listsFirstStore: False if the first store's snapshots are in a table already.
    package static func pending(_ removals: [PendingRemovalReport], listsFirstStore: Bool = true) -> [String] {
        removals.flatMap { removal in
            let rows = listsFirstStore || removal.summary.copy != nil ? removal.snapshots : []
            return ["  \(removal.summary.id.map { "\($0): " } ?? "")\(removal.summary.message)"]
                + rows.map { "    \($0.takenAt)  revision \($0.revision)  \($0.uri)" }
        }
    }

    /// The preview of a request to remove predecessors' backups.
    package static func removal(of rows: [BackupRow]) -> [String] {
        let head = "\(Human.count(rows.count, "snapshot")) will be removed, with the WAL archives. This cannot be undone."
        return [head] + rows.map { "  \($0.takenAt)  revision \($0.revision)  \($0.uri)" }
    }

    /// The preview of a request to remove one snapshot.
    package static func removal(ofOnly row: BackupRow, copies: [String]) -> [String] {
        let loss =
            row.dependentPoints.map { points in
                points.earliest.seconds == points.latest.seconds
                    ? "Its point in time, \(points.earliest), can then no longer be restored."
                    : "The points in time from \(points.earliest) until \(points.latest) can then no longer be restored."
            } ?? "No point in time is lost: an older snapshot and the WAL archive restore them all, more slowly."
        return [
            "This snapshot will be removed. This cannot be undone.", "  \(row.takenAt)  revision \(row.revision)  \(row.uri)",
            loss,
        ]
            + copies.map { "The copy \($0) keeps it until its own retention removes it." }
    }

    private static func copies(_ copies: [BackupCopyStatus]) -> [String] {
        var table = TextTable(header: ["NAME", "STATE", "LAG", "FROM", "TO", "STORE"])
        table.rows = copies.map { copy in
            [
                .init(copy.name), .init(copy.reason), .init(copy.lagSeconds.map { Human.age(.seconds($0)) } ?? "-"),
                .init(copy.recoveryWindow.map { "\($0.earliest)" } ?? "-"), .init(copy.latest.map { "\($0)" } ?? "-"),
                .init(copy.store),
            ]
        }
        if copies.contains(where: { $0.verification != nil }) {
            table.header.append("VERIFIED")
            for (index, copy) in copies.enumerated() {
                let last = copy.verification?.proofs.last { $0.result.isGood && !$0.foundDamage }
                table.rows[index].append(.init(last.map { "\($0.time)" } ?? "-"))
            }
        }
        return table.lines(indent: 2) + copies.filter { !$0.message.isEmpty }.map { "  \($0.name): \($0.message)" }
    }

    private static func recipients(_ stores: [StoreRecipients]) -> [String] {
        func cell(_ ids: [String]?) -> TextTable.Cell {
            .init(ids.map { $0.isEmpty ? "-" : $0.joined(separator: ",") } ?? "unknown")
        }
        var table = TextTable(header: ["STORE", "SNAPSHOTS", "WAL"])
        table.rows = stores.map { [.init($0.copy.map { "copy \($0)" } ?? "first store"), cell($0.snapshots), cell($0.wal)] }
        let isComplete = stores.allSatisfy { $0.snapshots != nil && $0.wal != nil }
        return table.lines(indent: 2) + (isComplete ? [] : ["  What could not be listed may need any earlier identity."])
    }

    private static func snapshots(_ report: BackupReport) -> TextTable {
        var table = TextTable(header: ["TAKEN", "REVISION", "SIZE", "KEPT BY", "UNTIL"])
        let showsVerified = report.snapshots.contains { $0.verifiedAt != nil }
        if showsVerified { table.header.append("VERIFIED") }
        let showsRecipients = report.snapshots.contains { !$0.recipientIDs.isEmpty }
        if showsRecipients { table.header.append("ENCRYPTED FOR") }
        let showsTimelines = report.isExternal && Set(report.snapshots.map(\.clusterID)).count > 1
        if showsTimelines { table.header.append("TIMELINE") }
        table.header.append("SNAPSHOT")
        table.rows = report.snapshots.map { row in
            var cells: [TextTable.Cell] = [
                .init("\(row.takenAt)"), .init(String(row.revision)), .init(Human.bytes(row.storedBytes ?? row.sizeBytes)),
                .init(self.keptBy(row)),
                .init(self.end(of: row), row.isRemovedNext ? .yellow : nil),
            ]
            if showsVerified { cells.append(.init(row.verifiedAt.map { "\($0)" } ?? "-")) }
            if showsRecipients { cells.append(.init(row.recipientIDs.isEmpty ? "-" : row.recipientIDs.joined(separator: ","))) }
            if showsTimelines { cells.append(.init(row.clusterID)) }
            return cells + [.init(row.uri + (row.unusableReason == nil ? "" : " (unusable)"))]
        }
        return table
    }

    /// The controller names only the rollback for the snapshots before one, but their pins outlast its acceptance.
    private static func keptBy(_ row: BackupRow) -> String {
        let reasons = row.keptBy + (row.isPinned && !row.keptBy.contains("pinned") ? ["pinned"] : [])
        return reasons.isEmpty ? "-" : reasons.joined(separator: ",")
    }

    private static func end(of row: BackupRow) -> String {
        if row.isRemovedNext { return row.keptBy.isEmpty ? "now" : "next snapshot" }
        return row.keptUntil.map { "\($0)" } ?? "-"
    }

    private static func next(_ report: BackupReport) -> [String] {
        let going = report.snapshots.count { $0.isRemovedNext }
        let removes = "removes \(going == 0 ? "none" : String(going)) of these"
        return [report.nextRun.map { "The next snapshot is due at \($0), and \(removes)." } ?? "The next snapshot \(removes)."]
    }

    private static func times(_ report: BackupReport) -> [String] {
        guard let window = report.window else { return [] }
        guard window.earliest < window.latest else {
            return ["The only point in time that can be restored is \(window.earliest)."]
        }
        guard !report.stretches.isEmpty else {
            return ["Only snapshots can be restored; point-in-time recovery is not possible."]
        }
        let head = "Any point in time from \(window.earliest) to \(window.latest) can be restored"
        guard !report.gaps.isEmpty else { return ["\(head)."] }
        // Gaps that only a snapshot parts are told as one.
        var runs: [(gap: RecoveryWindow, snapshots: Int)] = []
        for gap in report.gaps {
            if let last = runs.last, last.gap.latest == gap.earliest {
                runs[runs.count - 1] = (RecoveryWindow(earliest: last.gap.earliest, latest: gap.latest), last.snapshots + 1)
            } else {
                runs.append((gap, 0))
            }
        }
        return ["\(head), except for these gaps:"]
            + runs.map { gap, count in
                let rest = count == 0 ? "" : ", where there \(count == 1 ? "is" : "are") only \(Human.count(count, "snapshot"))"
                let isArchived = report.revisionOnly.contains { $0.earliest == gap.earliest }
                return "  \(gap.earliest) to \(gap.latest)\(isArchived ? ", which can be restored only by revision" : rest)"
            }
    }

    /// What would be left if the controller's machine were gone.
    private static func places(_ report: BackupReport) -> [String] {
        guard let stored = report.stored, !report.stretches.isEmpty else { return [] }
        let store = report.snapshots.last?.uri.hasPrefix("file:") == true ? "store" : "bucket"
        if report.damaged.contains(where: { $0.name == DamagedSnapshot.archiveName }) {
            return ["The WAL archive in the \(store) is damaged, so the \(store) alone may not restore all of it."]
        }
        guard let unsent = report.unsent else { return ["All of it is in the \(store)."] }
        let age = Human.age(.seconds(unsent.seconds))
        let rest =
            unsent.revisions.map { "the last \(Human.count(Int(clamping: $0), "revision")), since \(age) ago" }
            ?? "the writes since then, \(age) ago: the \(store) has not been listed yet"
        return [
            "The \(store) covers \(stored.earliest) to \(stored.latest).",
            "Only the controller's host has \(rest).",
        ]
    }

    private static func commands(_ report: BackupReport, newest: String, of cluster: String) -> TextTable {
        var table = TextTable(header: ["", ""])
        func add(_ target: String, _ command: String, missing: [String] = [], for subject: String = "this") {
            table.rows.append([.init(target), .init(command)])
            guard !missing.isEmpty else { return }
            table.rows.append(["", .init("\(subject) needs another identity, for \(missing.joined(separator: ","))")])
        }
        add(
            report.isExternal ? "the latest point in the store" : "the newest snapshot", newest,
            missing: report.newestMissingIdentities)
        if !report.isExternal { add("another snapshot", "quorate restore \(cluster) --from SNAPSHOT") }
        for stretch in report.stretches.reversed() {
            add(
                "a point in time from \(stretch.earliest) to \(stretch.latest)", stretch.command,
                missing: stretch.missingIdentities, for: "some or all of this period")
        }
        return table
    }
}

extension BackupFinding.Severity {
    /// The four letters that begin a finding's line.
    package var label: String { self.isFailure ? "FAIL" : self == .warning ? "WARN" : "INFO" }
}
