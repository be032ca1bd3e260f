package import ObjectRecovery
internal import Platform

/// What the subcommands of `objects` print.
package struct ObjectsView {
    /// How many names a row of a plan shows.
    private static let maxNames = 4
    /// How many objects are listed for each reason why they are not written.
    private static let maxListed = 20
    /// How many bursts of deletions are shown.
    private static let maxBursts = 5

    private let request: ObjectRequest
    private let style: Style

    package init(request: ObjectRequest, style: Style) {
        self.request = request
        self.style = style
    }

    /// - Parameter undo: Returns the command that undoes a burst of deletions.
    package func lines(_ report: ChangeReport, undo: (ChangeReport.Burst) -> String) -> [String] {
        guard report.totalObjects > 0 else {
            let period = (self.request.since.map { " since \($0)" } ?? "") + (self.request.until.map { " until \($0)" } ?? "")
            let read = report.period.map { " (\(Self.revisions(of: $0)))" } ?? ""
            let scope = report.missingRevisions == nil ? period : " in the revisions that could be read\(read)"
            return ["No \(self.request.isDeletedOnly ? "deletions" : "changes") found\(scope)."] + Self.missing(from: report)
        }
        let groups = report.groups.map { [$0.namespace, $0.resource, "\($0.created)", "\($0.changed)", "\($0.deleted)"] }
        let objects = report.objects.map { item -> [String] in
            let object = item.object
            return [
                item.time ?? "", "\(item.revision)", item.change.rawValue, object.namespace,
                "\(object.resource)/\(object.name)",
            ]
        }
        var lines = self.table(["NAMESPACE", "RESOURCE", "CREATED", "CHANGED", "DELETED"], groups)
        lines += Self.omission("first", groups.count, of: report.totalGroups, "row") + [""]
        lines += self.table(["TIME", "REVISION", "CHANGE", "NAMESPACE", "OBJECT"], objects)
        lines += Self.omission("last", objects.count, of: report.totalObjects, "object")
        if !self.request.isDeletedOnly {
            lines.append(
                "A row sums up the period, and has the time of the last write or deletion; `objects history` lists each.")
        }
        lines += Self.undated(report.objects.map(\.time)) + Self.missing(from: report)
        if let resources = report.routineResources {
            lines += ["", "Some \(Self.some(resources)) are created and deleted all the time. No undo is suggested for those."]
        }
        let bursts = report.bursts ?? []
        for burst in bursts.mostRelevant(Self.maxBursts) {
            let place = burst.namespaces.isEmpty ? "" : " in \(Self.some(burst.namespaces))"
            let types = burst.resources.map { String($0.prefix { $0 != "." }) }
            let time = burst.period.firstTime.map { " at \($0)" } ?? ""
            lines += [
                "", "\(burst.deleted) objects were deleted together\(time): \(Self.some(types))\(place).",
                "To preview the undo:  \(undo(burst))",
            ]
        }
        return lines + (bursts.count > Self.maxBursts ? ["", "-o json lists the other bursts of deletions too."] : [])
    }

    package func lines(_ report: ListReport) -> [String] {
        guard report.totalObjects > 0 else { return ["No objects found at revision \(report.revision)."] }
        let rows = report.objects.map {
            [$0.object.namespace, "\($0.object.resource)/\($0.object.name)", "\($0.revision)", Human.bytes(Int64($0.bytes))]
        }
        return self.table(["NAMESPACE", "OBJECT", "REVISION", "SIZE"], rows)
            + Self.omission("first", rows.count, of: report.totalObjects, "object")
            + ["", "\(Human.count(report.totalObjects, "object")) at revision \(report.revision)."]
    }

    package func lines(_ report: VersionReport) -> [String] {
        let rows = report.versions.map { [$0.time ?? "", "\($0.revision)", $0.change.rawValue, $0.manager ?? ""] }
        let table = self.table(["TIME", "REVISION", "CHANGE", "FIELD MANAGER"], rows)
        var lines = Array(table.prefix(1))
        for (row, version) in zip(table.dropFirst(), report.versions) {
            lines += [row] + version.differences.map { "    \($0)" }
        }
        lines += Self.omission("last", rows.count, of: report.totalVersions, "version")
        return lines + Self.undated(report.versions.filter { $0.change != .existed }.map(\.time))
    }

    package func lines(_ report: UsageReport) -> [String] {
        func table(_ title: String, _ rows: [UsageReport.Row]) -> [String] {
            let cells = rows.map {
                [$0.name, "\($0.objects)", Human.bytes($0.bytes), "\($0.writes)", Human.bytes($0.writtenBytes)]
            }
            return self.table([title, "OBJECTS", "SIZE", "WRITES", "WRITTEN"], cells) + [""]
        }
        let writes = report.writesSinceRevision.map { " Writes are counted from revision \($0)." } ?? ""
        let objects = (report.mostWritten ?? []).map { item -> [String] in
            let (object, mark) = (item.object, item.isExact ? "" : "+")
            return [
                object.namespace, "\(object.resource)/\(object.name)", "\(item.writes)\(mark)",
                Human.bytes(item.writtenBytes) + mark, item.managers.joined(separator: ", "),
            ]
        }
        var lines = table("RESOURCE", report.resources) + table("NAMESPACE", report.namespaces + [report.total])
        if !objects.isEmpty {
            lines += self.table(["NAMESPACE", "OBJECT", "WRITES", "WRITTEN", "FIELD MANAGERS"], objects) + [""]
        }
        return lines
            + ["The \(self.request.limit) largest and the \(self.request.limit) most written; --limit shows more."]
            + ["Sizes are those at revision \(report.revision), without older versions and free pages.\(writes)"]
    }

    package func lines(_ report: RecordReport) -> [String] {
        guard !report.records.isEmpty else { return ["No records found."] }
        let rows = report.records.map { record -> [String] in
            let names = (record.objects.first.map(Self.name) ?? "") + (record.totalObjects > 1 ? ", ..." : "")
            return [record.id, record.time, record.verb, record.isFinished ? "yes" : "no", "\(record.totalObjects)", names]
        }
        let objects = self.request.record == nil ? [] : [""] + report.records.flatMap(\.objects).map(Self.name)
        return self.table(["ID", "TIME", "COMMAND", "FINISHED", "COUNT", "OBJECTS"], rows) + objects
    }

    package func lines(_ plan: ObjectPlan) -> [String] {
        var lines = [self.title(of: plan)]
        let titles: [(ObjectPlan.Action, String)] =
            [(.restore, "TO RESTORE"), (.cancelDeletion, "TERMINATING, TO KEEP")]
            + (plan.period == nil ? [] : [(.revert, "TO REVERT"), (.remove, "TO REMOVE")])
        for (action, title) in titles {
            let groups = Dictionary(grouping: plan.objects.filter { $0.action == action }.map(\.object), by: \.resource)
            let rows = groups.sorted { $0.key < $1.key }.map { resource, objects in
                let names = objects.prefix(Self.maxNames).map { object in
                    ["", plan.object?.namespace, plan.object?.name].contains(object.namespace)
                        ? object.name : "\(object.namespace)/\(object.name)"
                }
                return [
                    resource, "\(objects.count)", names.joined(separator: ", ") + (objects.count > names.count ? ", ..." : ""),
                ]
            }
            if !rows.isEmpty { lines += [""] + self.table([title, "COUNT", "NAMES"], rows) }
        }
        let removed = plan.objects.filter { $0.action == .remove }
        if removed.count > Self.maxNames { lines += ["", "To remove:"] + removed.map { "  \(Self.name($0.object))" } }
        let reverted = plan.objects.filter { $0.differences != nil }
        if reverted.isEmpty, !plan.differences.isEmpty { lines += [""] + plan.differences.map { "  \($0)" } }
        for item in reverted.prefix(Self.maxListed) {
            let remark =
                item.action == .restore ? " was also edited, and comes back without the edits (--deleted keeps them)" : ""
            let differences = plan.period == nil ? plan.differences : Self.limited(item.differences ?? [])
            lines += ["", "\(Self.name(item.object))\(remark):"] + (differences + Self.fields(of: item)).map { "  \($0)" }
        }
        if reverted.count > Self.maxListed {
            lines += ["", "-o json has the differences of \(reverted.count - Self.maxListed) more."]
        }
        lines += self.reasons("Not written", .yellow, plan.objects.filter { $0.action == .skip })
        lines += self.reasons(
            plan.period == nil ? "Cannot come back" : "Cannot be undone", .red, plan.objects.filter { $0.action == .blocked })
        let state = self.request.removesCreated == true || self.request.record != nil ? "undone" : "there"
        let unchanged = plan.objects.count { $0.action == .unchanged }
        lines += [
            "",
            "\(Human.count(plan.writeCount, "object")) to write" + (unchanged > 0 ? ", \(unchanged) already \(state)." : "."),
        ]
        guard plan.writeCount > 0 else { return lines + plan.warnings }
        return lines + plan.warnings + ["These writes go straight to etcd, and bypass validation, admission and audit."]
    }

    private func title(of plan: ObjectPlan) -> String {
        if let record = self.request.record { return "Undo of record \(record)" }
        if let period = plan.period {
            let time = period.firstTime.map { ", which began at \($0)" } ?? ""
            return "Undo of revisions \(period.firstRevision) to \(period.lastRevision)\(time)"
        }
        let names = ([plan.object].compactMap(\.self) + (plan.moreObjects ?? [])).map(Self.name)
        let deletion =
            ", just before \(names.count == 1 ? "its" : "the first") deletion" + (plan.deletionTime.map { " at \($0)" } ?? "")
        return "\(names.joined(separator: ", ")) as of revision \(plan.revision)\(self.request.target == nil ? deletion : "")"
    }

    package func lines(_ result: ObjectResult) -> [String] {
        if self.request.verb == .revert, result.reverted == 0, result.lost.isEmpty {
            return [
                "",
                "\(self.style.paint("unchanged", .yellow)): nothing was written, because the object already has that version",
            ]
        }
        if self.request.verb == .revert {
            let success = "\(self.style.paint("reverted", .green)): it has lasted for \(self.request.settleSeconds) s"
            return result.lost.isEmpty ? ["", success] : self.reasons("Not reverted", .red, result.lost)
        }
        var summary = "\(Human.count(result.present, "object")) present \(self.request.settleSeconds) s after the last write"
        if let count = result.reverted, count > 0 { summary += "; \(count) of them reverted" }
        if let count = result.removed, count > 0 { summary += "; \(count) removed" }
        if result.repaired > 0 { summary += "; \(result.repaired) had to be written again" }
        if result.replaced > 0 { summary += "; controllers replaced \(result.replaced) more" }
        if let count = result.stillMissing {
            summary += "; \(count) more, listed above, \(count == 1 ? "is" : "are") still missing"
        }
        let verdict = result.lost.isEmpty ? self.style.paint("recovered", .green) : self.style.paint("incomplete", .red)
        return self.reasons("Not recovered", .red, result.lost) + ["", "\(verdict): \(summary)"]
    }

    private func reasons(_ title: String, _ colour: Style.Colour, _ items: [ObjectPlan.Item]) -> [String] {
        Dictionary(grouping: items) { $0.reason ?? "" }.sorted { $0.key < $1.key }.flatMap { reason, items -> [String] in
            let rest = items.count > Self.maxListed ? ["  and \(items.count - Self.maxListed) more; -o json lists all"] : []
            let listed = items.prefix(Self.maxListed).flatMap { item -> [String] in
                let details = Self.fields(of: item) + (item.command.map { ["To remove it yourself:  \($0)"] } ?? [])
                return ["  \(Self.name(item.object))"] + details.map { "    \(PatchScript.printable($0))" }
            }
            return ["", "\(self.style.paint(title, colour)), because \(reason):"] + listed + rest
        }
    }

    static func fields(of item: ObjectPlan.Item) -> [String] {
        [("undone", item.undone), ("conflict", item.conflicts), ("left alone", item.leftAlone)].flatMap { title, fields in
            Self.limited(
                (fields ?? []).map { field in
                    let managers = field.managers.isEmpty ? "" : " (\(field.managers.joined(separator: ", ")))"
                    return PatchScript.printable("\(title): \(field.path)\(managers)\(field.reason.map { ": \($0)" } ?? "")")
                })
        }
    }

    private static func limited(_ lines: [String]) -> [String] {
        guard lines.count > Self.maxListed else { return lines }
        return lines.prefix(Self.maxListed) + ["and \(lines.count - Self.maxListed) more; -o json lists all"]
    }

    private func table(_ header: [String], _ rows: [[String]]) -> [String] {
        TextTable(header: header, rows: rows.map { $0.map { TextTable.Cell($0.isEmpty ? "-" : $0) } }).lines(style: self.style)
    }

    private static func some(_ names: [String]) -> String {
        names.prefix(Self.maxNames).joined(separator: ", ")
            + (names.count > Self.maxNames ? " and \(names.count - Self.maxNames) more" : "")
    }

    static func name(_ object: ReportedObject) -> String {
        PatchScript.printable("\(object.resource)/\(object.name)" + (object.namespace.isEmpty ? "" : " -n \(object.namespace)"))
    }

    private static func omission(_ which: String, _ shown: Int, of total: Int, _ noun: String) -> [String] {
        shown < total ? ["The \(which) \(shown) of \(Human.count(total, noun)). --limit shows more."] : []
    }

    private static func revisions(of period: ReportedPeriod) -> String {
        "\(period.firstRevision)" + (period.lastRevision > period.firstRevision ? " to \(period.lastRevision)" : "")
    }

    private static func missing(from report: ChangeReport) -> [String] {
        guard let missing = report.missingRevisions else { return [] }
        let ranges = Self.some(missing.map(Self.revisions))
        return ["Changes may be missing: the period may include revisions that could not be read (\(ranges))."]
    }

    private static func undated(_ times: [String?]) -> [String] {
        times.contains(nil) ? ["Only the WAL archive records times. Changes without one may be outside the period."] : []
    }
}
