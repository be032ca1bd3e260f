public import Backups
public import ClusterAPI
internal import Domain
internal import Platform
internal import Runtimes

extension Draft {
    // MARK: Beginning

    /// Begins the oldest restore that was approved. The others get a report of what they would do.
    mutating func beginRestore() -> Turn? {
        guard self.operation?.type != .restore else { return nil }
        let open = self.openRestores
        let askers = Set(open.map(\.metadata.name))
        self.memory.attended.formIntersection(askers)
        self.memory.resolved = self.memory.resolved.filter { askers.contains($0.key) || $0.key.isEmpty }
        for restore in open where !self.hasBegun(restore) {
            if restore.isAutomatic { continue }
            if self.repeats(restore) {
                self.followRepeated(restore)
            } else if restore.isPlan, restore.status.basis != nil {
                // A person was shown what it would do. It stays as it was shown, whatever is newer now.
                let reason = "\(restore.metadata.name) \(BlockedAction.waitsForApproval)"
                self.block("Restore", reason, until: restore.approvalCommand)
            } else if let turn = self.attend(to: restore) {
                return turn
            }
        }
        return nil
    }

    /// Finds the data that a restore begins with, and begins it if it was approved; else it is shown.
    mutating func attend(to restore: EtcdRestore) -> Turn? {
        if let difference = self.difference(since: restore) { return self.outdate(restore, difference) }
        if restore.spec.approved, let shown = restore.status.basis, shown.isQuorate != self.view.isQuorate { return nil }
        if self.awaitsArchive(restore) { return self.wait("Waiting for the archive to catch up with the cluster.") }
        switch self.choice(for: restore.spec.source, of: restore, wantsAll: self.bringsBackAll(restore)) {
        case .known(let choice):
            self.memory.attended.remove(restore.metadata.name)
            guard restore.spec.approved else {
                self.preview(restore, choice)
                return nil
            }
            if let difference = self.difference(since: restore, to: choice) { return self.outdate(restore, difference) }
            return self.begin(restore, with: choice)
        case .ask(let action, let why):
            self.memory.attended.insert(restore.metadata.name)
            return self.act(action, why: why)
        case .missing(let message) where restore.isAutomatic || self.awaitsStore:
            // No person would ask again: a store that is unmounted or away for a moment must not end it.
            if restore.status.message != message { self.write(restore, .pending, message) }
        case .missing(let message): self.write(restore, .failed, message)
        }
        return nil
    }

    /// - Parameter kept: Members that a deleted cluster of this name left. The spec asks for other data, so theirs is moved
    ///   aside.
    mutating func beginBootstrapRestore(from source: RestoreSource, insteadOf kept: [String]) -> Turn? {
        switch self.choice(for: source, of: nil, wantsAll: false) {
        case .known(let choice):
            let revision = choice.resolved?.revision ?? choice.manifest?.contents.revision ?? 0
            let instead =
                kept.isEmpty
                ? ""
                : " as spec.bootstrap.restore says. What a deleted cluster of this name left is moved aside first: "
                    + kept.joined(separator: ", ")
            self.event("RecoveryPlanned", "The cluster is made from \(choice.origin), revision \(revision)\(instead).")
            self.beginOperation(choice, for: source.target, request: nil)
            return self.continueRestore()
        case .ask(let action, let why): return self.act(action, why: why)
        case .missing(let message):
            let without = kept.isEmpty ? "the cluster begins empty" : "the cluster starts with the data that was kept"
            self.block(
                "Bootstrap", "spec.bootstrap.restore cannot be done: \(message)",
                until: "the snapshot is there; or spec.bootstrap.restore is taken out: then \(without)")
            return self.wait(message, for: .seconds(1))
        }
    }

    /// A snapshot that was read wholly.
    func artifact(for uri: String?, then next: (SnapshotManifest) -> RestoreAnswer) -> RestoreAnswer {
        let why = "A restore needs a snapshot that has not been verified yet."
        if let uri {
            if let verified = self.memory.verified[uri] { return next(verified) }
            if let failure = self.memory.failures[Action.verifySnapshot(uri: uri).retryKey], failure.isFinal(at: self.now) {
                return .missing(failure.message)
            }
            return .ask(.verifySnapshot(uri: uri), why: why)
        }
        guard let listing = self.input.observed.snapshots else { return .missing(self.unreadableStore) }
        // The newest whole one: damaged ones are skipped.
        for manifest in listing.snapshots.reversed() {
            if self.memory.verified[manifest.uri] != nil { return next(manifest) }
            let action = Action.verifySnapshot(uri: manifest.uri)
            if self.memory.failures[action.retryKey]?.isFinal(at: self.now) != true { return .ask(action, why: why) }
        }
        return .missing("there is no whole snapshot of this cluster\(self.othersNote)")
    }

    private mutating func begin(_ restore: EtcdRestore, with choice: RestoreChoice) -> Turn? {
        let target = choice.resolved.map { ", up to \($0.words)" } ?? ""
        self.event(
            "RecoveryApproved", "Restore \(restore.metadata.name) begins from \(choice.origin)\(target).", .warning)
        self.beginOperation(
            choice, for: restore.spec.source.target, request: restore.metadata.name,
            wantsAll: self.bringsBackAll(restore)
                && (choice.resolved == nil || choice.manifest.map { $0.labels.clusterID == self.status.clusterID } ?? true))
        // The object says no more than "stopping" before the operation is stored: a crash in between begins it again.
        self.report(.stopping)
        return self.wait("The restore \(restore.metadata.name) begins.", for: .milliseconds(10))
    }

    /// Whether the surviving logs and the archive are restored with the snapshot: when the cluster has no quorum, and the
    /// request names no snapshot.
    func bringsBackAll(_ restore: EtcdRestore) -> Bool {
        restore.spec.source.from == nil && !restore.spec.source.isUndo && !self.view.isQuorate
    }

    private mutating func beginOperation(
        _ choice: RestoreChoice, for target: RestoreTarget, request: String?, wantsAll: Bool = false
    ) {
        let revision = choice.resolved?.revision ?? choice.manifest?.contents.reached ?? 0
        // Its name must be free on machines that do not answer, too.
        let unseen = self.view.members.filter(\.isUnseen).map(\.name) + self.view.abandoned
        let name = self.name
        let free = (1...9).map { "\(name)-\($0)" }.first { !unseen.contains($0) } ?? "\(name)-1"
        let member = self.isInPods ? self.takeNames(1)[0] : free
        if !unseen.isEmpty {
            self.event(
                "MachinesMissing",
                "\(unseen.joined(separator: ", ")) could not be stopped, since their \(self.whereabouts) do not answer. What "
                    + "clients still write there is lost; they are stopped when their \(self.whereabouts) are back.", .warning)
        }
        var restoration = Restoration(
            member: member, request: request, token: self.newToken(), revision: revision,
            lastSeen: request == nil ? 0 : self.status.revision)
        restoration.snapshot = choice.manifest.map { manifest in
            Restoration.Snapshot(uri: manifest.uri, sha256: manifest.sha256, clusterID: manifest.labels.clusterID)
        }
        if let resolved = choice.resolved {
            restoration.target = target
            restoration.resolved = resolved.words
            restoration.timing = resolved.timing
        }
        if !choice.aside.isEmpty {
            restoration.undone = choice.aside.map(\.path)
            restoration.since = self.startRevision
        }
        // Without a snapshot, all that is left is restored, whichever cluster it is of.
        if wantsAll { restoration.lostCluster = self.status.clusterID ?? (choice.manifest == nil ? "" : nil) }
        self.begin(
            .restore(restoration), step: .stop, intent: "Restore revision \(revision) from \(choice.origin).")
        self.memory.movedAside = []
        self.status.phase = .recovering
    }

    // MARK: The steps

    /// Stop all, move all aside, write the data of one member, start it. Each step looks at the machine first, so that it can
    /// be taken again after any crash. Nothing is deleted.
    mutating func continueRestore() -> Turn? {
        guard let operation = self.operation, case .restore(var restoration) = operation.change else { return nil }
        restoration.movedAside += self.memory.movedAside.filter { !restoration.movedAside.contains($0) }
        self.memory.movedAside = []
        // The members are looked at once more before they are stopped.
        if operation.step == .stop, restoration.request != nil {
            restoration.lastSeen = max(restoration.lastSeen, self.status.revision)
        }
        self.operation?.change = .restore(restoration)
        if let turn = self.cancelRestore(restoration) { return turn }
        switch operation.step {
        case .stop: return self.stopMembers(restoration)
        case .moveAside: return self.moveDataAside(restoration)
        case .restore: return self.restoreData(restoration)
        default: return self.startRestored(restoration)
        }
    }

    private mutating func stopMembers(_ restoration: Restoration) -> Turn? {
        self.report(.stopping)
        let running = self.view.members.filter(\.isRunning).map(\.name)
        if !running.isEmpty {
            return self.act(.stop(members: running, grace: .seconds(5)), why: "The old cluster's members are stopped first.")
        }
        self.operation?.step = .moveAside
        return self.moveDataAside(restoration)
    }

    private mutating func moveDataAside(_ restoration: Restoration) -> Turn? {
        self.report(.movingAside)
        if self.view.members.contains(where: \.isRunning) {
            self.operation?.step = .stop
            return self.stopMembers(restoration)
        }
        if let next = self.view.members.first(where: { $0.process != nil }) {
            return self.act(
                .retire(member: next.name, label: restoration.request ?? "restore"),
                why: "The old data is moved aside, never deleted.")
        }
        // This step is stored before a new place is made. So from here on no place holds old data.
        self.operation?.step = .restore
        self.status.clusterID = nil
        self.status.token = restoration.token
        self.status.members = []
        return self.wait("The old data is out of the way.", for: .milliseconds(10))
    }

    private mutating func restoreData(_ restoration: Restoration) -> Turn? {
        self.report(.restoring)
        let member = restoration.member
        if self.isTaken(member) {
            var renamed = restoration
            renamed.member = self.takeNames(1)[0]
            self.operation?.change = .restore(renamed)
            return self.wait("Something else has the name \(member).", for: .milliseconds(10))
        }
        guard let process = self.view[member]?.process, !self.awaitsPod(member) else {
            return self.provision([member], why: "The first member needs a directory and ports.")
        }
        switch process.data {
        case .present:
            self.operation?.step = .start
            return self.startRestored(restoration)
        case .lost:
            return self.act(.retire(member: member, label: "broken-restore"), why: "The restored data is gone again.")
        case .empty:
            return self.act(
                .restore(member: member, uri: restoration.snapshot?.uri, options: restoration.options),
                why: "What is brought back becomes the data of the first member.")
        }
    }

    private mutating func startRestored(_ restoration: Restoration) -> Turn? {
        self.report(.starting)
        let name = restoration.member
        guard let member = self.view[name], let process = member.process, process.data == .present else {
            self.operation?.step = .restore
            return self.restoreData(restoration)
        }
        if !member.isRunning {
            if let turn = self.issueCertificates() { return turn }
            guard self.mayStart(name) else { return self.wait("Waiting to start \(name) again.") }
            let only = [InitialMember(name: name, peerURL: process.place.peerURL)]
            let options = self.startOptions(.existing, cluster: only, security: self.wantedSecurity(of: name))
            return self.act(
                .start(members: [self.memberStart(name, options)]),
                why: "The restored member is started.")
        }
        guard self.view.isQuorate, let clusterID = self.view.clusterID else {
            return self.wait("Waiting for the restored member to lead.")
        }
        self.status.clusterID = String(clusterID, radix: 16)
        (self.status.revision, self.memory.revision) = (self.view.revision, self.view.revision)
        // The member's place records what was restored.
        let restored = process.origin
        self.status.lastRestore = LastRestore(
            name: restoration.request ?? "", startRevision: restored?.startRevision ?? self.view.revision)
        // What is written from here on is in no backup yet: the next snapshot is due at once.
        self.status.backup.recoveryWindow = nil
        self.status.backup.lastScheduledTime = nil
        self.report(.growing, restored)
        let loss = Self.lossSummary(
            restored: restored?.revision ?? restoration.revision, lastSeen: restoration.lastSeen,
            isAsked: restoration.target != .latest, since: restoration.since)
        // No restore's report names it where the spec asked.
        let aside = restoration.request == nil ? restoration.movedAside : []
        let kept = aside.isEmpty ? "" : " The data that was there before is in \(aside.joined(separator: ", "))."
        self.event("RecoverySucceeded", "Cluster \(String(clusterID, radix: 16)): \(loss)\(kept)")
        self.operation = nil
        return self.wait("The restored member leads; the cluster grows to \(self.spec.replicas).", for: .milliseconds(10))
    }

    // MARK: Reporting

    /// Completes the restores whose cluster has grown to its size.
    mutating func completeGrownRestores() {
        let wanted = self.spec.replicas
        let ready = self.view.voters.count(where: \.isHealthy)
        let isGrown =
            self.view.isQuorate && self.view.voters.count == wanted && ready == wanted && self.operation == nil
        for restore in self.input.requests.restores where restore.status.phase == .growing {
            let message = "\(ready) of \(wanted) members are up (\(min(100, ready * 100 / max(1, wanted))) %)"
            if isGrown {
                // First: after a crash in between, this one is still there to tell them by.
                self.answerRepeated(of: restore)
                self.write(restore, .succeeded, restore.status.report?.summary ?? "")
            } else if restore.status.message != message {
                self.write(restore, .growing, message)
            }
        }
    }

    private mutating func preview(_ restore: EtcdRestore, _ choice: RestoreChoice) {
        var restore = restore
        var report = self.makeReport(
            choice.manifest?.artifact, of: restore.spec.source.target, restored: choice.resolved?.revision,
            lastSeen: self.status.revision, since: restore.spec.source.isUndo ? self.startRevision : 0)
        if let resolved = choice.resolved {
            report.resolved = resolved.words
            report.timing = resolved.timing
            report.sources = resolved.sources
        }
        if choice.manifest != nil, self.bringsBackAll(restore), restore.spec.source.target == .latest {
            report.summary += " Later writes in the surviving members' logs and in the archive are brought back as well."
        }
        if restore.spec.source.isUndo { report.summary += self.silenceNote }
        report.summary += self.usersNote(of: choice)
        let unseen = self.view.members.filter(\.isUnseen).map(\.name)
        if !unseen.isEmpty {
            report.summary +=
                " \(unseen.joined(separator: ", ")) cannot be stopped, since their \(self.whereabouts) do not answer. If they "
                + "run, clients may still write there, and that would be lost: mend the network first if you can."
        }
        restore.status.report = report
        restore.status.basis = self.basis
        // However long it took to read the snapshot, a person has time to read this.
        restore.status.expires = self.now + Orders.patience
        let end = restore.end ?? self.now
        self.write(restore, .awaitingApproval, "Nothing is done unless it is approved by \(end): \(restore.approvalCommand)")
    }

    /// Writes to the restore that asked how far it is.
    /// - Parameter restored: What was brought back, once that is known.
    private mutating func report(_ phase: RestorePhase, _ restored: RestoredData? = nil) {
        guard case .restore(let restoration)? = self.operation?.change,
            var restore = self.input.requests.restores.first(where: { $0.metadata.name == restoration.request })
        else { return }
        if restore.status.startedAt == nil { restore.status.startedAt = self.now }
        let uri = restoration.snapshot?.uri
        let manifest = self.input.observed.snapshots?.snapshots.first { $0.uri == uri } ?? self.memory.verified[uri ?? ""]
        let artifact = manifest?.artifact ?? restore.status.report?.artifact
        if artifact != nil || uri == nil {
            let isKnown = restoration.target != .latest || artifact == nil
            var report = self.makeReport(
                artifact, of: restoration.target, restored: restored?.revision ?? (isKnown ? restoration.revision : nil),
                lastSeen: restoration.lastSeen, since: restoration.since)
            report.resolved = restoration.resolved ?? ""
            report.timing = restoration.timing
            report.startRevision = restored?.startRevision ?? 0
            report.sources = restored?.sources ?? []
            report.movedAside = restoration.movedAside
            restore.status.report = report
        }
        let failure = self.memory.failures.filter { self.now - $0.value.last < .seconds(60) }.max {
            $0.value.last < $1.value.last
        }
        self.write(
            restore, phase, failure.map { "\($0.key): \($0.value.message); it is tried again" } ?? self.operation?.intent ?? "")
    }

    mutating func write(_ restore: EtcdRestore, _ phase: RestorePhase, _ message: String) {
        var restore = restore
        restore.status.phase = phase
        restore.status.message = message
        if phase == .succeeded || phase == .failed { restore.status.completedAt = restore.status.completedAt ?? self.now }
        self.write(restore)
    }

    /// - Parameter since: See ``Restoration/since``.
    private func makeReport(
        _ artifact: SnapshotArtifact?, of target: RestoreTarget, restored: Int64?, lastSeen: Int64, since: Int64
    ) -> RestoreResult {
        let revision = max(restored ?? artifact?.revision ?? 0, 1)
        // The cluster went on from far above what is brought back: no write had the revisions between.
        let kept = since > 0 ? since : revision
        let summary = Self.lossSummary(restored: revision, lastSeen: lastSeen, isAsked: target != .latest, since: since)
        var report = RestoreResult(
            artifact: artifact, lastSeenRevision: lastSeen, possiblyLost: lastSeen > kept ? (kept + 1)...lastSeen : nil,
            summary: summary, movedAside: [])
        report.target = target
        report.revision = restored ?? 0
        return report
    }

    /// - Parameters:
    ///   - isAsked: Whether a moment was asked for: then what came after it is not wanted.
    ///   - since: See ``Restoration/since``.
    static func lossSummary(restored: Int64, lastSeen: Int64, isAsked: Bool = false, since: Int64 = 0) -> String {
        if since > 0 { return self.undoSummary(restored: restored, since: since, lastSeen: lastSeen) }
        let lost = lastSeen > restored + 1 ? "revisions \(restored + 1) to \(lastSeen)" : "revision \(lastSeen)"
        if lastSeen > restored, isAsked {
            return
                "revision \(restored) is brought back; \(lost), which came after it, would be gone, as would any written after "
                + "the controller's last look."
        }
        if lastSeen > restored {
            return
                "revision \(restored) is brought back; \(lost) may be lost, as may any written after the controller's last "
                + "look."
        }
        return "revision \(restored) is brought back; no later revision was seen, but any written after the controller's last "
            + "look would be lost."
    }
}

extension Restoration {
    fileprivate var options: RestoreOptions {
        var options = RestoreOptions(token: self.token, sha256: self.snapshot?.sha256)
        options.snapshotClusterID = self.snapshot?.clusterID ?? ""
        options.lastSeen = self.lastSeen
        options.target = self.target
        // The deletion was found when the restore began, and is not searched for again.
        if case .beforeDelete = self.target { options.target = .revision(self.revision) }
        options.aside = self.undone
        options.lostCluster = self.lostCluster.map { RestoreOptions.LostCluster(id: $0, survivors: self.movedAside) }
        return options
    }
}

extension SnapshotManifest {
    /// The manifest as resources carry it.
    public var artifact: SnapshotArtifact {
        SnapshotArtifact(
            uri: self.uri, sizeBytes: self.sizeBytes, sha256: self.sha256, revision: self.contents.revision,
            raftIndex: self.contents.raftIndex, raftTerm: self.contents.raftTerm, clusterID: self.labels.clusterID,
            takenAt: self.labels.takenAt, member: self.labels.member)
    }
}
