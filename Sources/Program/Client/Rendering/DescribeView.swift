package import Platform
package import Resources

/// What `describe` prints of a cluster: a summary by default, and everything with `-o wide`.
package struct DescribeView {
    package var cluster: EtcdCluster
    package var events: [Event]
    package var snapshots: [EtcdSnapshot]
    package var now: Timestamp
    package var style = Style.plain

    package init(cluster: EtcdCluster, events: [Event], snapshots: [EtcdSnapshot], now: Timestamp, style: Style = .plain) {
        self.cluster = cluster.effective
        self.events = events
        self.snapshots = snapshots
        self.now = now
        self.style = style
    }

    /// Everything, top to bottom: what the cluster is, what is done, what is not and why, and what happened.
    package func wideLines() -> [String] {
        self.heading() + self.troubles() + self.operation() + self.blocked(self.cluster.status.blocked)
            + self.members(isWide: true) + self.oldMembers() + self.conditions() + self.backup() + self.maintenance()
            + self.history()
    }

    private func heading() -> [String] {
        let (meta, spec, status) = (self.cluster.metadata, self.cluster.spec, self.cluster.status)
        var fields: [(String, String)] = [
            ("Name", meta.name),
            ("Namespace", meta.namespace),
            ("Phase", self.style.paint(status.phase.rawValue, Columns.colour(of: status.phase.tone))),
            ("Replicas", "\(status.readyReplicas) ready of \(self.cluster.desiredReplicas)"),
            ("Engine", cluster.engineDescription),
            ("Cluster ID", status.clusterID ?? "-"),
            ("Leader", status.leader ?? "-"),
            ("Revision", status.revision > 0 ? String(status.revision) : "-"),
            ("Generation", self.generation()),
            ("Created", Human.time(meta.creationTimestamp, at: self.now)),
            ("Deletion", spec.deletionPolicy.rawValue),
        ]
        if let timeline = status.timelineID { fields.append(("Timeline", timeline)) }
        if let note = SpecFileNote(meta.annotations[SpecFileNote.annotation]) { fields.append(("File", self.file(note))) }
        return (fields + self.unusualStates()).map { Self.field($0.0, $0.1) }
    }

    /// The fields of a cluster that is being deleted or is paused.
    func unusualStates() -> [(String, String)] {
        let meta = self.cluster.metadata
        var fields: [(String, String)] = []
        if let deleted = meta.deletionTimestamp { fields.append(("Being deleted", Human.time(deleted, at: self.now))) }
        if self.cluster.spec.paused { fields.append(("Paused", "yes: nothing is changed until  quorate resume \(meta.name)")) }
        return fields
    }

    /// What a person should act on, the most urgent first, each with what to do.
    package func troubles() -> [String] {
        let troubles = self.cluster.troubles(at: self.now)
        guard !troubles.isEmpty else { return [] }
        let lines = troubles.flatMap { trouble in
            [
                "  " + self.style.paint(trouble.what, trouble.isGrave ? .red : .yellow),
                trouble.message.isEmpty ? nil : "    what     \(trouble.message)",
                trouble.remedy.text.isEmpty
                    ? nil : trouble.blocked.map { "    until    \($0.unblockedWhen)" } ?? "    do       \(trouble.remedy.text)",
            ].compactMap(\.self)
        }
        return self.style.section("Needs attention", lines)
    }

    private func file(_ note: SpecFileNote) -> String {
        guard let condition = self.cluster.condition(.synced), condition.status == .false else { return note.file }
        return self.style.paint("\(note.file) (\(condition.reason): see Synced below)", .yellow)
    }

    func generation() -> String {
        let (wanted, seen) = (self.cluster.metadata.generation, self.cluster.status.observedGeneration)
        return wanted == seen ? "\(wanted)" : "\(wanted) (the status below is still for \(seen))"
    }

    func operation() -> [String] {
        let jobs = self.cluster.status.jobs.map { "  \($0.summary(at: self.now))" }
        guard let operation = self.cluster.status.operation else {
            return self.style.section("In progress", jobs.isEmpty ? ["  nothing"] : jobs)
        }
        var lines = [
            "  \(operation.type.rawValue): \(operation.intent)",
            "  step \(operation.step), since \(Human.time(operation.startedAt, at: self.now))",
        ]
        if let member = operation.member { lines.append("  member \(member)") }
        if jobs.isEmpty, let progress = operation.details["progress"] { lines.append("  \(progress)") }
        let (ready, wanted) = (self.cluster.status.readyReplicas, self.cluster.desiredReplicas)
        if ready < wanted { lines.append("  \(ready) of \(Human.count(wanted, "member")) ready (\(ready * 100 / wanted) %)") }
        return self.style.section("In progress", lines + jobs)
    }

    func blocked(_ blocked: [BlockedAction]) -> [String] {
        guard !blocked.isEmpty else { return [] }
        return self.style.section("Blocked", Self.blocked(blocked, now: self.now))
    }

    /// What waits, why, since when, and until when.
    static func blocked(_ blocked: [BlockedAction], now: Timestamp) -> [String] {
        blocked.flatMap { action in
            [
                "  \(action.action)", "    why      \(action.reason)",
                "    since    \(action.since) (\(Human.age(now - action.since)))",
                "    until    \(action.unblockedWhen)",
            ]
        }
    }

    func members(isWide: Bool) -> [String] {
        let members = self.cluster.status.members
        guard !members.isEmpty else { return self.style.section("Members", ["  none yet"]) }
        var table = Columns.table(MemberStatus.rows, of: members, now: self.now, wide: isWide)
        if !isWide { table = table.dropping(["RAFT INDEX", "IN USE", "ENDPOINT", "ENGINE", "DB SIZE"], indent: 2) }
        var lines = table.lines(style: self.style, indent: 2)
        for member in members {
            for error in member.errors { lines.append(self.style.paint("  \(member.name): \(error)", .red)) }
            if let since = member.unhealthySince {
                lines.append(self.style.paint("  \(member.name): unhealthy since \(Human.time(since, at: self.now))", .yellow))
            }
        }
        lines += members.filter(\.runsOldProgram).map {
            self.style.paint("  \($0.name): runs a binary that was replaced after it started", .yellow)
        }
        lines += members.filter { isWide && !$0.dataDirectory.isEmpty }.map { "  \($0.name): data in \($0.dataDirectory)" }
        return self.style.section("Members", lines)
    }

    /// The members of a cluster that is being adopted, and who uses them.
    func oldMembers() -> [String] {
        guard let adoption = self.cluster.status.adoption, adoption.completedAt == nil, adoption.withdrawnAt == nil else {
            return []
        }
        var lines: [String] = []
        for member in adoption.members where member.removedAt == nil && !member.clients.isEmpty {
            let name = member.name.isEmpty ? member.id : member.name
            lines.append("  \(name): \(member.clients.joined(separator: ", "))")
        }
        if !adoption.clientsLeft.isEmpty {
            let left = "  only to old members: \(adoption.clientsLeft.joined(separator: ", "))"
            lines += [
                self.style.paint(left, .yellow),
                "    do       give them the new endpoints as well:  quorate endpoints \(self.cluster.metadata.name)",
            ]
        }
        return lines.isEmpty ? [] : self.style.section("Connected to old members", lines)
    }

    /// The conditions that say whether the cluster serves and is backed up. They are True when all is well.
    static let mainConditions: Set<ConditionKind?> = [
        .ready, .available, .quorate, .backupReady, .backupCopiesReady, .heartbeatSent,
    ]

    /// The main conditions, and the others that are not normal.
    var notableConditions: [Condition] {
        // `Reconciling` and `Stalled` repeat `Ready`. `Progressing` is False when a person must act, too.
        self.cluster.status.conditions.filter { condition in
            switch condition.kind {
            case _ where Self.mainConditions.contains(condition.kind): true
            case .adopting, .standbyReady: true
            case .hibernated: condition.reason != .notHibernated
            case .reconciling, .stalled: false
            case .progressing: condition.reason != .asSpecified
            default: !condition.isNormal && condition.reason != .measuring
            }
        }
    }

    private func conditions() -> [String] {
        let (all, shown) = (self.cluster.status.conditions, self.notableConditions)
        guard !all.isEmpty else { return [] }
        var printed = Set(self.cluster.troubles(at: self.now).map(\.message))
        let rows = shown.map { condition in
            var row = condition
            if !row.message.isEmpty, !printed.insert(row.message).inserted { row.message = "See above." }
            return row
        }
        var lines = Columns.conditions(rows, now: self.now).lines(style: self.style, indent: 2)
        let measuring = all.count { $0.reason == .measuring }
        if shown.count < all.count {
            let pending = measuring == 0 ? "" : ", of which \(measuring) are still being measured"
            lines.append("  For all \(all.count)\(pending): quorate get ec \(self.cluster.metadata.name) -o yaml")
        }
        return self.style.section("Conditions", lines)
    }

    func backup() -> [String] {
        guard self.cluster.spec.backup != nil else {
            return self.style.section("Backup", ["  none: add spec.backup to be able to restore this cluster"])
        }
        let status = self.cluster.status.backup
        var lines = (self.backupSettings() + self.recoveryWindow()).map { Self.field($0.0, $0.1, indent: 2) }
        if let proof = status.verification?.proofs.last {
            lines.append(
                Self.field("Verified", "\(proof.snapshot), \(Human.time(proof.time, at: self.now)): \(proof.words)", indent: 2))
        }
        if let replica = status.replica { lines.append(Self.field("Replica", replica.summary(at: self.now), indent: 2)) }
        if let failure = status.lastFailure { lines.append(Self.field("Last failure", failure, indent: 2)) }
        guard let last = status.lastSnapshot else {
            return self.style.section("Backup", lines + [Self.field("Last", "none yet", indent: 2)])
        }
        lines += Self.artifact(last, now: self.now).map { Self.field($0.0, $0.1, indent: 2) }
        if !self.snapshots.isEmpty {
            let newest = self.snapshots.sorted {
                ($0.metadata.creationTimestamp ?? self.now, $0.metadata.name) > (
                    $1.metadata.creationTimestamp ?? self.now, $1.metadata.name
                )
            }.prefix(10)
            let table = Columns.table(EtcdSnapshot.rows, of: Array(newest), now: self.now, wide: false)
            lines += [""] + table.lines(style: self.style, indent: 2)
        }
        return self.style.section("Backup", lines)
    }

    /// Who takes the snapshots, and when.
    func backupSettings() -> [(String, String)] {
        guard let spec = self.cluster.spec.backup else { return [] }
        let status = self.cluster.status.backup
        var fields: [(String, String)] = []
        if let writer = status.writer {
            let role =
                self.cluster.status.isWriterUnconfirmed
                ? ", when this controller could last use the store"
                : self.cluster.status.isExcluded
                    ? ", for another cluster than this host's"
                    : writer.isPassive ? "; this controller stands by, and sees changes to the backups up to a minute late" : ""
            fields.append(("Writer", (writer.host.isEmpty ? "none" : writer.host) + role))
            let others = self.cluster.status.reportedStandbys + writer.stoppedHosts.map { "\($0) (not ready)" }
            if !others.isEmpty { fields.append(("Standbys", others.joined(separator: ", "))) }
        }
        let next = spec.suspend ? " (suspended)" : status.nextScheduledTime.map { ", next at \($0)" } ?? ""
        let unscheduled = spec.hasWeeklySnapshots ? "none; once a week for the WAL archive" : "none, only on request"
        fields.append(("Schedule", spec.schedule.map { "\($0) \(spec.timeZone ?? "UTC")\(next)" } ?? unscheduled))
        if status.missedRuns > 0 { fields.append(("Missed runs", "\(status.missedRuns)")) }
        return fields
    }

    /// What can be restored, and what cannot be yet.
    func recoveryWindow() -> [(String, String)] {
        let status = self.cluster.status.backup
        var fields: [(String, String)] = []
        if let window = status.recoveryWindow {
            // Rounded up, so that the time as printed is in the window. A window may have no whole second yet.
            let earliest = window.earliest + .nanoseconds(999_999_999)
            let period = earliest.seconds > window.latest.seconds ? window.latest.rfc3339 : "\(earliest) to \(window.latest)"
            fields.append(("Restorable", "\(period); see  quorate backups \(self.cluster.metadata.name)"))
            if let start = window.byRevision {
                fields.append(("By revision", "from revision \(start.revision), of \(start.time)"))
            }
        }
        if let lag = status.archiveLag, lag.revisions > 0 {
            fields.append(("Archive lag", "\(lag.revisions) \(lag.revisions == 1 ? "entry" : "entries"), \(lag.seconds) s"))
        }
        return fields
    }

    /// One snapshot, as names and values.
    package static func artifact(_ artifact: SnapshotArtifact, now: Timestamp) -> [(String, String)] {
        // A file that somebody else made names no member, and a data directory has no hash.
        let member = artifact.member.isEmpty ? "" : " from \(artifact.member)"
        let hash = artifact.sha256.isEmpty ? [] : [("SHA-256", artifact.sha256)]
        return [
            ("Snapshot", artifact.uri),
            ("Taken", "\(artifact.takenAt) (\(Human.age(now - artifact.takenAt)) ago)\(member)"),
            ("Revision", String(artifact.revision)),
            ("Size", "\(Human.bytes(artifact.sizeBytes)) (\(artifact.sizeBytes) bytes)"),
        ] + hash
    }

    private func maintenance() -> [String] {
        let status = self.cluster.status.maintenance
        var lines: [String] = []
        if status.lastCompactedRevision > 0 {
            let moment = Human.time(status.lastCompactionTime, at: self.now)
            lines.append(Self.field("Compacted", "to revision \(status.lastCompactedRevision), \(moment)", indent: 2))
        }
        for (member, time) in status.lastDefragmentation.sorted(by: { $0.key < $1.key }) {
            lines.append(Self.field("Defragment", "\(member), \(Human.time(time, at: self.now))", indent: 2))
        }
        return lines.isEmpty ? [] : self.style.section("Maintenance", lines)
    }

    private func history() -> [String] {
        Self.history(self.events, now: self.now, style: self.style)
    }

    /// What happened to an object, the latest first.
    package static func history(_ events: [Event], now: Timestamp, style: Style) -> [String] {
        let title = ["", style.paint("Events", .bold)]
        guard !events.isEmpty else { return title + ["  none in the last hour"] }
        let newest = events.sorted { ($0.lastSeen, $0.reason) > ($1.lastSeen, $1.reason) }.prefix(20)
        return title + Columns.events(Array(newest), now: now).lines(style: style, indent: 2)
    }

    /// A name, padded, and its value.
    package static func field(_ name: String, _ value: String, indent: Int = 0) -> String {
        let pad = String(repeating: " ", count: max(2, 15 - indent - name.count))
        return String(repeating: " ", count: indent) + name + pad + value
    }
}

extension JobStatus {
    /// `Snapshot orders-1: running for 12s, streaming: 42 % (1.2 GiB of 2.9 GiB), 102 MiB/s, about 17 s left`
    func summary(at now: Timestamp) -> String {
        let parts = ["running for \(Human.age(now - self.startedAt))", self.message]
        return "\(self.type.rawValue) \(self.target): \(parts.filter { !$0.isEmpty }.joined(separator: ", "))"
    }
}
