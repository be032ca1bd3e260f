internal import Backups
internal import ClusterState
package import Platform
internal import Recovery
package import Resources
internal import WALArchive

/// The output of `quorate check`: the findings of a cluster or a store, and its ages. `BackupHealth` judges both.
package struct BackupCheck {
    private let now: Timestamp
    private let limits: AgeLimits
    /// A check that passed has no severity.
    private var findings: [(subject: String, message: String, severity: Severity?)] = []

    /// Nil selects the default limit.
    package init(now: Timestamp, maxAge: Duration?, maxVerificationAge: Duration?) {
        self.now = now
        self.limits = AgeLimits(maxAge: maxAge, maxVerificationAge: maxVerificationAge)
    }

    private mutating func add(_ subject: String, _ finding: String, isGood: Bool) {
        self.add(subject, finding, severity: isGood ? nil : .critical)
    }

    private mutating func add(_ subject: String, _ finding: String, severity: Severity?) {
        self.findings.append((subject, finding.split(whereSeparator: \.isNewline).joined(separator: " "), severity))
    }

    package var hasFailed: Bool { self.findings.contains { $0.severity?.isFailure == true } }

    /// A cause that several findings about one subject share is printed with the last of them.
    package var lines: [String] {
        self.findings.enumerated().compactMap { index, finding in
            let later = self.findings.dropFirst(index + 1).filter { $0.subject == finding.subject }
            if later.contains(where: { $0 == finding }) { return nil }
            let message = Prose.omittingCause(of: finding.message, ifIn: later.map(\.message))
            return "\(finding.severity?.label ?? "OK  ") \(finding.subject): \(message)"
        }
    }

    package var document: Node {
        let findings = self.findings.map { finding in
            Node.mapping([
                "subject": .string(finding.subject), "message": .string(finding.message),
                "ok": .bool(finding.severity?.isFailure != true), "severity": .string((finding.severity ?? .info).rawValue),
            ])
        }
        return .mapping(["ok": .bool(!self.hasFailed), "findings": .sequence(findings)])
    }

    private mutating func add(_ subject: String, _ age: BackupAge) {
        let severity = age.finding(at: self.now)?.severity
        let what = age.subject == .newestPoint ? "the newest restorable point" : "the last verification"
        let message =
            if age.subject == .firstVerification {
                "no snapshot has been verified yet; the limit for the first is \(age.time + age.limit)"
            } else if age.isInFuture(at: self.now) {
                "\(what) is dated \(age.time), in the future: check the clocks"
            } else {
                "\(what) is from \(age.time), \(Human.age(max(.zero, self.now - age.time))) ago"
                    + (severity == nil ? "" : "; the limit is \(Human.age(age.limit))")
            }
        self.add(subject, message, severity: severity)
    }

    /// - Parameter age: Nil if no verification is recorded or expected, which fails only if `--max-verification-age` asks for one.
    private mutating func addVerification(_ subject: String, _ age: BackupAge?) {
        if let age { return self.add(subject, age) }
        guard let limit = self.limits.maxVerificationAge, limit != .zero else { return }
        self.add(subject, "no verification is recorded", isGood: false)
    }

    // MARK: A cluster

    package mutating func add(_ cluster: EtcdCluster, _ report: BackupReport) {
        let cluster = cluster.effective
        let (name, status) = (cluster.metadata.name, cluster.status)
        // The ages have lines of their own, and the flags may set other limits for them.
        let findings = status.backup.findings.filter { !AgeLimits.isAboutAge($0) }
        guard cluster.spec.backup != nil else {
            self.add(name, "it has no spec.backup", isGood: false)
            return self.add(status.backup.findings.filter { $0.severity != .info }, of: cluster)
        }
        if let standby = status.conditions[.standbyReady] {
            let severity = findings.first { $0.conditionKind == .standbyReady }?.severity ?? .critical
            self.add(name, standby.message, severity: standby.status == .true ? nil : severity)
            return self.add(findings.filter { $0.conditionKind != .standbyReady }, of: cluster)
        }
        if let quorate = status.conditions[.quorate], quorate.status == .false, quorate.reason == .quorumLost {
            // The verdict is about the backups, which may be complete without a quorum.
            let isFailing = findings.contains { $0.severity.isFailure }
            self.add(name, "the cluster has no quorum: \(quorate.message)", severity: isFailing ? Severity.critical : .info)
        }
        if report.isStoreUnreadable || report.isOutOfDate {
            self.add(name, report.notes.first ?? "the backup store cannot be read", isGood: false)
        } else if let latest = (report.stored ?? report.window)?.latest {
            let revision = report.snapshots.last?.revision ?? 0
            self.add(name, self.limits.newestPoint(of: cluster, at: latest, revision: revision, now: self.now))
        } else if status.currentTimeline == nil, !report.others.isEmpty {
            self.add(name, "it has no backups of its own", isGood: false)
        } else {
            let place = status.backup.copies.isEmpty ? "" : " from the first store"
            self.add(name, "nothing can be restored\(place)", isGood: false)
        }
        self.add(findings, of: cluster)
        if let writer = status.backup.writer, !writer.host.isEmpty, !status.isWriterUnconfirmed, !status.isExcluded {
            let standbys = writer.standbyHosts.isEmpty ? "none" : status.reportedStandbys.joined(separator: ", ")
            let message = "the writer is \(writer.host); standbys, by reports up to five minutes old: \(standbys)"
            self.add(name, message, severity: .info)
        }
        if let replica = status.backup.replica, replica.phase == .following, replica.lastMatch != nil {
            self.add("\(name), replica", replica.summary(at: self.now), isGood: true)
        }
        // The writer verifies and copies. A standby has a finding that says so.
        guard !status.isPassive else { return }
        if status.hibernation != nil {
            self.add(name, "it is hibernated, so no verification is due", isGood: true)
        } else {
            self.addVerification(name, self.limits.verification(of: cluster))
        }
        for copy in status.backup.copies where copy.ready == .true && !findings.contains(where: { $0.copy == copy.name }) {
            self.add(
                "\(name), copy \(copy.name)", copy.message.isEmpty ? "it is up to date" : copy.message, isGood: true)
        }
    }

    private mutating func add(_ findings: [BackupFinding], of cluster: EtcdCluster) {
        let name = cluster.metadata.name
        for finding in findings {
            let subject = finding.copy.map { "\(name), copy \($0)" } ?? name
            let condition = cluster.status.conditions.first { $0.type == finding.condition && finding.copy == nil }
            let prefix = condition.map { "\($0.type) is \($0.status.rawValue): " } ?? ""
            self.add(subject, prefix + finding.message, severity: finding.severity)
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
            let readsVerification = self.limits.maxVerificationAge != .zero
            for store in AssessedStore.all(in: own, at: path, access, readsVerification: readsVerification) {
                for finding in store.findings { self.add(store.title, finding.message, severity: finding.severity) }
                if let record = try? HibernationRecord.read(of: store.name, in: OfflineStore(path, access.opener).files),
                    store.planner.plan(to: .latest).path.map(record.matches) == true
                {
                    self.add(
                        store.title, "it is hibernated since \(record.since), and the store has its last write", isGood: true)
                    continue
                }
                try self.addNewestPoint(of: store.planner, store.title, access.disk)
                if let timeline = store.planner.plan(to: .latest).path.flatMap({ store.planner.catalog[$0.clusterID] }) {
                    self.addUncheckedUsers(after: timeline.snapshots.last, store.title)
                }
                guard store.verification?.damage == nil else { continue }
                if let verification = store.verification {
                    self.addVerification(store.title, self.limits.verification(at: verification.time))
                } else {
                    let cluster = try? store.recordedCluster(in: OfflineStore(path, access.opener).files)
                    self.addVerification(store.title, cluster.flatMap(self.limits.firstVerification))
                }
            }
        } catch {
            let advice = access.alternatives(to: path, asksStore: false).map { ". \($0)" }.joined()
            self.add(path, "it cannot be read: \(error)\(advice)", isGood: false)
        }
    }

    /// An external cluster's WAL archive has no users or roles, so the store cannot show that they have changed.
    mutating func addUncheckedUsers(after newest: SnapshotManifest?, _ name: String) {
        guard let labels = newest?.labels, labels.users?.hasUsers == true else { return }
        self.add(
            name,
            "users and roles were not checked: a restore has those of \(labels.takenAt). To compare them with the cluster's, "
                + "run: quorate check \(labels.cluster)", severity: .info)
    }

    private mutating func addNewestPoint(of planner: RestorePlanner, _ name: String, _ disk: any Disk) throws {
        guard let path = planner.plan(to: .latest).path else { return }
        let marked = path.segments.last { $0.times != nil }
        let times = [path.snapshot?.labels.takenAt, marked?.runs.last?.last.time].compactMap(\.self)
        guard let latest = times.max() else { return self.add(name, "the backups have no timestamps", isGood: false) }
        // The path of a snapshot that was taken after the archive had stopped has no segments, but its timeline has.
        let isArchived = planner.catalog[path.clusterID]?.segments.isEmpty == false
        var idleAllowance = Duration.zero
        if let marked {
            let marks = try ArchiveDirectory(marked.directory, disk: disk).times(of: marked.name)
            idleAllowance = TimeMark.idleInterval(
                since: marks.first { $0.index == marks.last?.index }?.time ?? latest, at: latest)
        }
        self.add(name, self.limits.newestPoint(at: latest, isArchived: isArchived, idleAllowance: idleAllowance))
    }
}
