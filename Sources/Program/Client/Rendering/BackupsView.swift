internal import Platform
package import Resources

/// What a cluster can be restored from, for how long, and how.
package enum BackupsView {
    /// The default view lists this many of the newest snapshots, and older ones only if they are unusable.
    private static let snapshotCount = 5

    /// What is wrong, what can be restored and how, and then the snapshots.
    /// - Parameter hasArchive: Whether the spec has a WAL archive, without which `--to-end` is refused.
    package static func lines(
        _ report: BackupReport, of cluster: String, hasArchive: Bool = false, isWide: Bool = false, style: Style = .plain
    ) -> [String] {
        var lines = self.problems(report, style) + [""]
        // The snapshots are those of the first store, and say nothing about a copy.
        let place = report.copies.isEmpty ? "" : " in the first store"
        if report.isStoreUnreadable {
            lines.append("It is not known what \(cluster) can be restored from\(place).")
        } else if report.snapshots.isEmpty {
            lines.append("\(cluster) has no restorable snapshot\(place).")
        } else {
            lines += self.times(report) + self.places(report)
            if let newest = report.newestCommand {
                let offers = self.offers(report, newest: newest, of: cluster, hasArchive: hasArchive, isWide: isWide)
                lines += style.section("To restore", self.lines(of: offers))
            }
            lines +=
                isWide
                ? style.section("Snapshots", self.allSnapshots(report).lines(style: style, indent: 2))
                : self.newestSnapshots(report, style)
            lines += self.next(report)
        }
        if !report.pendingRemovals.isEmpty {
            // Only the wide table shows when each of the first store's snapshots is removed.
            let removals = self.pending(report.pendingRemovals, listsFirstStore: !isWide)
            lines += style.section("Pending removal", removals + ["  \(PendingRemoval.remedy(cluster: cluster))"])
        }
        if !report.copies.isEmpty { lines += style.section("Copies", self.copies(report, isWide: isWide)) }
        if report.recipients.contains(where: { isWide || $0.snapshots == nil || $0.wal == nil }) {
            lines += style.section("Recipients", self.recipients(report.recipients))
        }
        let groups = [
            ("Of a predecessor, and removed only on request", report.others.filter { !$0.keptBy.isEmpty }),
            ("Not known to belong to this cluster, and never removed", report.others.filter { $0.keptBy.isEmpty }),
        ]
        for (title, rows) in groups where !rows.isEmpty {
            // These are restored by their URI, so it stays whole.
            let shown = isWide ? rows : Array(rows.suffix(Self.snapshotCount))
            lines += style.section(title, self.omitted(rows.count - shown.count) + shown.map { "  \($0.takenAt)  \($0.uri)" })
        }
        if !isWide, !report.snapshots.isEmpty { lines += ["", "For every snapshot with its URI and expiry, add -o wide."] }
        return Array(lines.drop(while: \.isEmpty))
    }

    /// The findings, the damage and the notes, each message once.
    private static func problems(_ report: BackupReport, _ style: Style) -> [String] {
        var findings: [String] = []
        for finding in report.findings where finding.severity != .info {
            let line = "  \(finding.severity.label) \(finding.text)"
            if !findings.contains(line) { findings.append(line) }
        }
        func isNew(_ message: String) -> Bool { !findings.contains { $0.contains(message) } }
        let damaged = report.damaged.map { "  \(style.paint($0.name, .red))\(isNew($0.reason) ? ": \($0.reason)" : "")" }
        let notes = report.notes.filter(isNew).flatMap { Prose.wrap(Prose.omittingCause(of: $0, ifIn: findings), after: "  ") }
        return [("Findings", findings), ("Damaged, and not used for restores", damaged), ("Note", notes)]
            .flatMap { title, lines in lines.isEmpty ? [] : style.section(title, lines) }
    }

    /// A snapshot's name, as `--from` and `--pin` take it.
    static func name(of uri: String) -> String {
        let file = uri.split(separator: "/").last ?? ""
        return String(file.hasSuffix(".snapshot") ? file.dropLast(".snapshot".count) : file)
    }

    /// A URI without its last component.
    static func directory(of uri: String) -> String { String(uri[..<(uri.lastIndex(of: "/") ?? uri.endIndex)]) }

    private static func omitted(_ count: Int) -> [String] { count == 0 ? [] : ["  (\(count) older not shown)"] }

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

    private static func copies(_ report: BackupReport, isWide: Bool) -> [String] {
        let copies = report.copies
        var table = TextTable(header: ["NAME", "STATE", "LAG", "FROM", "TO", "STORE"])
        table.rows = copies.map { copy in
            [
                .init(copy.name), .init(copy.reason.rawValue), .init(copy.lagSeconds.map { Human.age(.seconds($0)) } ?? "-"),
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
        if !isWide { table = table.dropping(["STORE", "VERIFIED", "FROM"], indent: 2) }
        let untold = copies.filter { copy in
            !copy.message.isEmpty
                && !report.findings.contains { $0.severity != .info && $0.copy == copy.name && $0.message == copy.message }
        }
        return table.lines(indent: 2) + untold.flatMap { Prose.wrap("\($0.name): \($0.message)", after: "  ") }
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

    /// By name, below the directory that they share.
    private static func newestSnapshots(_ report: BackupReport, _ style: Style) -> [String] {
        let first = report.snapshots.count - Self.snapshotCount
        let rows = report.snapshots.enumerated().filter { $0 >= first || $1.unusableReason != nil }.map(\.element)
        let showsTimelines = report.isExternal && Set(report.snapshots.map(\.clusterID)).count > 1
        var table = TextTable(header: ["SNAPSHOT", "AGE", "REVISION", "SIZE", "VERIFIED", "KEPT BY"])
        if showsTimelines { table.header.append("TIMELINE") }
        table.rows = rows.map { row in
            let cells = [
                row.name + (row.unusableReason == nil ? "" : " (unusable)"), Human.age(report.time - row.takenAt),
                String(row.revision), Human.bytes(row.storedBytes ?? row.sizeBytes), row.verifiedAt == nil ? "-" : "yes",
                self.keptBy(row),
            ]
            return (cells + (showsTimelines ? [row.clusterID] : [])).map { TextTable.Cell($0) }
        }
        let lines = table.dropping(["SIZE", "KEPT BY", "VERIFIED", "REVISION"], indent: 2).lines(style: style, indent: 2)
        let title = "Snapshots in "
        let store = Prose.shortened(self.directory(of: rows.last?.uri ?? ""), to: Prose.width - title.count)
        return style.section(title + store, [lines[0]] + self.omitted(report.snapshots.count - rows.count) + lines.dropFirst())
    }

    private static func allSnapshots(_ report: BackupReport) -> TextTable {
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
        let removes = "removes \(going == 0 ? "none" : String(going)) of \(report.snapshots.count)"
        return ["  The next snapshot \(report.nextRun.map { "is due at \($0), and " } ?? "")\(removes)."]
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
        // Gaps of one kind that only a snapshot parts are told as one.
        var runs: [(gap: RecoveryWindow, snapshots: Int, isArchived: Bool)] = []
        for gap in report.gaps {
            let isArchived = report.revisionOnly.contains(gap)
            if let last = runs.last, last.gap.latest == gap.earliest, last.isArchived == isArchived {
                runs[runs.count - 1].gap.latest = gap.latest
                runs[runs.count - 1].snapshots += 1
            } else {
                runs.append((gap, 0, isArchived))
            }
        }
        return ["\(head), except:"]
            + runs.map { gap, count, isArchived in
                let rest = count == 0 ? "" : ", where there \(count == 1 ? "is" : "are") only \(Human.count(count, "snapshot"))"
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

    /// A point to restore, and its command.
    private struct Offer {
        var target: String
        var command: String
        /// The recipients whose identity the command needs, and the spec is not known to have.
        var missingIdentities: [String] = []
        var isPeriod = false
    }

    /// The latest point comes first, because it loses the least. `restore NAME` alone leaves out the WAL archive.
    private static func offers(
        _ report: BackupReport, newest: String, of cluster: String, hasArchive: Bool, isWide: Bool
    ) -> [Offer] {
        var periods: [Offer] = []
        for stretch in report.stretches.reversed() {
            // The commands differ only in their time, and the periods are listed above.
            let isNamed = isWide || !stretch.missingIdentities.isEmpty
            guard isNamed || periods.isEmpty else { continue }
            let target = "a point in time" + (isNamed ? " from \(stretch.earliest) to \(stretch.latest)" : "")
            periods.append(
                Offer(target: target, command: stretch.command, missingIdentities: stretch.missingIdentities, isPeriod: true))
        }
        var snapshot = Offer(target: "the newest snapshot", command: newest, missingIdentities: report.newestMissingIdentities)
        guard !report.isExternal else {
            snapshot.target = "the latest point in the store"
            return [snapshot] + periods
        }
        let snapshots = [snapshot, Offer(target: "another snapshot", command: "quorate restore \(cluster) --from SNAPSHOT")]
        guard let last = report.stretches.last else { return snapshots }
        guard hasArchive else {
            // What remains of an archive that the spec no longer has.
            let isLater = report.snapshots.allSatisfy { $0.takenAt <= last.latest }
            return isLater ? periods + snapshots : snapshots + periods
        }
        let latest = Offer(
            target: "the latest point", command: "quorate restore \(cluster) --to-end",
            missingIdentities: report.newestMissingIdentities)
        return [latest] + periods + snapshots
    }

    private static func lines(of offers: [Offer]) -> [String] {
        var table = TextTable(header: ["", ""])
        for offer in offers {
            table.rows.append([.init(offer.target), .init(offer.command)])
            guard !offer.missingIdentities.isEmpty else { continue }
            let subject = offer.isPeriod ? "some or all of this period" : "this"
            let missing = offer.missingIdentities.joined(separator: ",")
            table.rows.append(["", .init("\(subject) needs another identity, for \(missing)")])
        }
        let lines = Array(table.lines(indent: 2).dropFirst())
        guard lines.contains(where: { $0.count > Prose.width }) else { return lines }
        // A long command gets a line of its own, and is never broken.
        return table.rows.flatMap { row in (row[0].text.isEmpty ? [] : ["  \(row[0].text)"]) + ["    \(row[1].text)"] }
    }
}

extension Severity {
    /// The four letters that begin a finding's line.
    package var label: String { self.isFailure ? "FAIL" : self == .warning ? "WARN" : "INFO" }
}
