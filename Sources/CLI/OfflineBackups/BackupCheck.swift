package import YAML
internal import Backups
internal import Domain
package import Platform
internal import Recovery
internal import Rendering
package import Resources
internal import WALArchive

/// The output of `quorate check`: the findings of a cluster or a store, and its ages compared with the limits of the flags.
package struct BackupCheck {
    private static let archiveAge = Duration.seconds(300)
    private static let snapshotAge = Duration.seconds(26 * 3600)
    private static let verificationAge = Duration.seconds(8 * 86_400)
    /// How far the clock of the controller may be ahead of this host's.
    private static let clockTolerance = Duration.seconds(300)

    private let now: Timestamp
    private let maxAge: Duration?
    private let maxVerificationAge: Duration?
    /// A check that passed has no severity.
    private var findings: [(subject: String, message: String, severity: BackupFinding.Severity?)] = []

    /// Nil selects the default limit.
    package init(now: Timestamp, maxAge: Duration?, maxVerificationAge: Duration?) {
        self.now = now
        self.maxAge = maxAge
        self.maxVerificationAge = maxVerificationAge
    }

    private mutating func add(_ subject: String, _ finding: String, isGood: Bool) {
        self.add(subject, finding, severity: isGood ? nil : .critical)
    }

    private mutating func add(_ subject: String, _ finding: String, severity: BackupFinding.Severity?) {
        self.findings.append((subject, finding.split(whereSeparator: \.isNewline).joined(separator: " "), severity))
    }

    package var hasFailed: Bool { self.findings.contains { $0.severity?.isFailure == true } }
    package var lines: [String] { self.findings.map { "\($0.severity?.label ?? "OK  ") \($0.subject): \($0.message)" } }

    package var document: Node {
        let findings = self.findings.map { finding in
            Node.mapping([
                "subject": .string(finding.subject), "message": .string(finding.message),
                "ok": .bool(finding.severity?.isFailure != true), "severity": .string((finding.severity ?? .info).rawValue),
            ])
        }
        return .mapping(["ok": .bool(!self.hasFailed), "findings": .sequence(findings)])
    }

    private mutating func add(_ subject: String, _ what: String, at time: Timestamp, limit: Duration) {
        let age = self.now - time
        guard age >= .zero - Self.clockTolerance else {
            return self.add(subject, "\(what) is dated \(time), in the future: check the clocks", isGood: false)
        }
        let finding = "\(what) is from \(time), \(Human.age(max(.zero, age))) ago"
        self.add(subject, finding + (age <= limit ? "" : "; the limit is \(Human.age(limit))"), isGood: age <= limit)
    }

    private mutating func addVerification(_ subject: String, at time: Timestamp?) {
        guard self.maxVerificationAge != .zero else { return }
        if let time {
            return self.add(subject, "the last verification", at: time, limit: self.maxVerificationAge ?? Self.verificationAge)
        }
        if self.maxVerificationAge != nil { self.add(subject, "no verification is recorded", isGood: false) }
    }

    // MARK: A cluster

    package mutating func add(_ cluster: EtcdCluster, _ report: BackupReport) {
        let (name, status) = (cluster.metadata.name, cluster.status)
        guard let spec = cluster.effective.spec.backup else { return self.add(name, "it has no spec.backup", isGood: false) }
        if let standby = status.conditions[.standbyReady] {
            return self.add(name, standby.message, isGood: standby.status == .true)
        }
        let isArchived = spec.archive != nil
        if report.isStoreUnreadable || report.isOutOfDate {
            self.add(name, report.notes.first ?? "the backup store cannot be read", isGood: false)
        } else if let latest = (report.stored ?? report.window)?.latest {
            // Nothing was written since the snapshot.
            let isIdle =
                !isArchived && report.snapshots.last?.revision ?? 0 >= max(status.revision, 1)
                && status.conditions.has(.quorate, .true)
            let limit = self.maxAge ?? (isArchived ? Self.archiveAge : Self.snapshotAge)
            // The controller keeps comparing the stores with the last write, unless the cluster is paused.
            let isComplete = status.hibernation?.isArchived == true && !cluster.spec.paused
            self.add(name, "the newest restorable point", at: isIdle || isComplete ? self.now : latest, limit: limit)
        } else {
            let place = status.backup.copies.isEmpty ? "" : " from the first store"
            self.add(name, "nothing can be restored\(place)", isGood: false)
        }
        if status.hibernation?.step == .archiving, let block = status.blocked.first(where: { $0.action == "Hibernate" }) {
            self.add(name, "the backups are not known to have the last write: \(block.reason)", isGood: false)
        }
        let findings = status.reportedBackupFindings
        for finding in findings {
            let subject = finding.copy.map { "\(name), copy \($0)" } ?? name
            let condition = status.conditions.first { $0.type == finding.condition && finding.copy == nil }
            let prefix = condition.map { "\($0.type) is \($0.status.rawValue): " } ?? ""
            self.add(subject, prefix + finding.message, severity: finding.severity)
        }
        if let replica = status.backup.replica, replica.phase == .following, replica.lastMatch != nil {
            self.add("\(name), replica", replica.summary(at: self.now), isGood: true)
        }
        // The writer verifies and copies. A standby has a finding that says so.
        guard !status.isPassive else { return }
        if status.hibernation != nil {
            self.add(name, "it is hibernated, so no verification is due", isGood: true)
        } else if let last = status.backup.verification?.lastGood?.time {
            self.addVerification(name, at: last)
        } else if spec.verification == nil {
            self.addVerification(name, at: nil)
        } else if let created = cluster.metadata.creationTimestamp, self.maxVerificationAge != .zero {
            let due = created + (self.maxVerificationAge ?? Self.verificationAge)
            self.add(name, "no snapshot has been verified yet; the limit for the first is \(due)", isGood: self.now <= due)
        }
        for copy in status.backup.copies where copy.ready == .true && !findings.contains(where: { $0.copy == copy.name }) {
            self.add(
                "\(name), copy \(copy.name)", copy.message.isEmpty ? "it is up to date" : copy.message, isGood: true)
        }
    }

    // MARK: A store

    /// Blocks.
    package mutating func add(store path: String, _ access: BackupAccess) {
        do {
            guard let source = try BackupSource(listing: path, disk: access.disk),
                source.snapshots.contains(where: \.hasManifest) || source.archiveRoots.isEmpty && !source.snapshots.isEmpty
            else {
                let advice = access.alternatives(to: path).map { ". \($0)" }.joined()
                return self.add(path, "it has no snapshot\(advice)", isGood: false)
            }
            let own = try access.ownBackups(in: source, at: path)
            for store in AssessedStore.all(in: own, at: path, access, readsVerification: self.maxVerificationAge != .zero) {
                for finding in store.findings { self.add(store.title, finding.message, severity: finding.severity) }
                if let record = try? HibernationRecord.read(of: store.name, in: OfflineStore(path, access.opener).files),
                    store.planner.plan(to: .latest).path.map(record.matches) == true
                {
                    self.add(
                        store.title, "it is hibernated since \(record.since), and the store has its last write", isGood: true)
                    continue
                }
                try self.addNewestPoint(of: store.planner, store.title, access.disk)
                if store.verification?.damage == nil { self.addVerification(store.title, at: store.verification?.time) }
            }
        } catch {
            let advice = access.alternatives(to: path, asksStore: false).map { ". \($0)" }.joined()
            self.add(path, "it cannot be read: \(error)\(advice)", isGood: false)
        }
    }

    private mutating func addNewestPoint(of planner: RestorePlanner, _ name: String, _ disk: any Disk) throws {
        guard let path = planner.plan(to: .latest).path else { return }
        let marked = path.segments.last { $0.times != nil }
        let times = [path.snapshot?.labels.takenAt, marked?.runs.last?.last.time].compactMap(\.self)
        guard let latest = times.max() else { return self.add(name, "the backups have no timestamps", isGood: false) }
        // The path of a snapshot that was taken after the archive had stopped has no segments, but its timeline has.
        let isArchived = planner.catalog[path.clusterID]?.segments.isEmpty == false
        var limit = self.maxAge ?? (isArchived ? Self.archiveAge : Self.snapshotAge)
        if let marked {
            let marks = try ArchiveDirectory(marked.directory, disk: disk).times(of: marked.name)
            limit += TimeMark.idleInterval(since: marks.first { $0.index == marks.last?.index }?.time ?? latest, at: latest)
        }
        self.add(name, "the newest restorable point", at: latest, limit: limit)
    }
}
