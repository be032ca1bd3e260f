internal import Backups
internal import ClusterAPI
internal import Domain
internal import Platform
internal import Runtimes

/// The data that a restore begins with.
struct RestoreChoice {
    /// The snapshot that it begins with; nil where what is left of the members is all there is.
    var manifest: SnapshotManifest?
    /// Nil for the whole snapshot, and all there is after it.
    var resolved: ResolvedTarget?
    /// What a restore moved aside, where that is brought back; else empty.
    var aside: [RemovedData] = []

    /// For people.
    var origin: String {
        self.aside.first.map { "what \($0.label) moved aside" } ?? self.manifest?.uri ?? RestoreOptions.leftovers
    }
}

/// The answer to what a restore begins with.
enum RestoreAnswer {
    case known(RestoreChoice)
    /// This action finds it out.
    case ask(Action, why: String)
    /// There is nothing to restore, for this reason.
    case missing(String)
}

extension Draft {
    /// Finds the data that a restore begins with, and the revision that its target means.
    /// - Parameters:
    ///   - restore: The request; nil for a cluster that is created from a backup.
    ///   - wantsAll: Whether to use the members' surviving data too.
    func choice(for source: RestoreSource, of restore: EtcdRestore?, wantsAll: Bool) -> RestoreAnswer {
        guard !source.isUndo else { return self.undoChoice(of: restore) }
        guard source.target != .latest else {
            // What was approved is what was shown, even if there is a newer snapshot.
            if let shown = restore?.shownSnapshot {
                return self.artifact(for: source.from ?? shown.uri) { .known(RestoreChoice(manifest: $0)) }
            }
            let answer = self.artifact(for: source.from) { .known(RestoreChoice(manifest: $0)) }
            // Only where the store can be read and is empty, the members' disks are all there is.
            guard case .missing = answer, self.input.observed.snapshots != nil, wantsAll, !self.left.isEmpty else {
                return answer
            }
            return self.resolve(source, of: restore, among: [], wantsAll: true)
        }
        if let refusal = self.refusal(of: source, wantsAll: wantsAll) { return .missing(refusal) }
        if let from = source.from {
            return self.artifact(for: from) { self.resolve(source, of: restore, among: [$0], wantsAll: false) }
        }
        guard let listing = self.input.observed.snapshots else { return .missing(self.unreadableStore) }
        let clusterID = self.clusterID(for: source.target, in: listing.snapshots)
        let candidates = listing.snapshots.filter { $0.labels.clusterID == clusterID }
        guard !candidates.isEmpty || wantsAll && !self.left.isEmpty else {
            return .missing(
                "there is no whole snapshot to begin with; quorate snapshot \(self.name) takes one\(self.othersNote)")
        }
        let isOwn = candidates.isEmpty || clusterID == self.status.clusterID
        return self.resolve(source, of: restore, among: candidates, wantsAll: wantsAll && isOwn)
    }

    /// Data directories of members whose data is there.
    private var left: [String] {
        self.view.members.compactMap(\.process).filter { $0.data == .present && !$0.isUnseen }.map(\.place.dataDirectory)
    }

    /// - Parameter aside: What a restore moved aside, where nothing else is to be read.
    func resolve(
        _ source: RestoreSource, of restore: EtcdRestore?, among candidates: [SnapshotManifest], wantsAll: Bool,
        aside: [RemovedData] = []
    ) -> RestoreAnswer {
        var target = source.target
        let shown = restore?.status.report
        // The restore does what was approved, even if the key was deleted again since.
        if case .beforeDelete = target, let shown, shown.target == target, shown.revision > 0 {
            target = .revision(shown.revision)
        }
        // With no snapshot to begin with, the members' databases are needed too.
        let logs = wantsAll ? self.left.map { candidates.isEmpty ? $0 : "\($0)/member/wal" } : []
        var question = TargetQuestion(
            asker: restore?.metadata.name ?? "", target: target, snapshots: candidates.map(\.uri),
            clusterID: candidates.first?.labels.clusterID ?? self.status.clusterID ?? "", logs: logs, from: source.from)
        if let first = aside.first {
            question.aside = aside.map(\.path)
            question.from = "what \(first.label) moved aside"
            question.clusterID = ""
        }
        let action = Action.resolveTarget(question)
        guard let answer = self.memory.resolved[question.asker], answer.key == question.key else {
            if let failure = self.memory.failures[action.retryKey], failure.isFinal(at: self.now) {
                return .missing(failure.message + (candidates.isEmpty ? "" : self.windowNote))
            }
            return .ask(action, why: "A restore asks for \(target), which is tried out first.")
        }
        var resolved = answer.resolved
        if let shown, target != source.target { resolved.words = shown.resolved }
        guard let snapshot = resolved.snapshot else {
            return .known(RestoreChoice(manifest: candidates.first, resolved: resolved, aside: aside))
        }
        guard let manifest = candidates.first(where: { $0.uri == snapshot }) else {
            return .ask(action, why: "The snapshot that the restore was to begin with is gone.")
        }
        return .known(RestoreChoice(manifest: manifest, resolved: resolved))
    }

    /// The id of the cluster that a target belongs to: the store may also hold snapshots from before an earlier restore.
    private func clusterID(for target: RestoreTarget, in snapshots: [SnapshotManifest]) -> String? {
        let current = snapshots.filter { $0.labels.clusterID == self.status.clusterID }
        switch target {
        case .time(let time):
            if self.status.backup.recoveryWindow != nil, !current.isEmpty { return self.status.clusterID }
            return (snapshots.last { $0.labels.takenAt <= time } ?? snapshots.first)?.labels.clusterID
        case .revision(let revision):
            if current.contains(where: { $0.contents.compactRevision <= revision }) { return self.status.clusterID }
            return (snapshots.last { $0.contents.revision <= revision } ?? snapshots.first)?.labels.clusterID
        case .beforeDelete, .latest:
            return (current.last ?? snapshots.last)?.labels.clusterID
        }
    }

    /// Why a target cannot be reached, as far as the status shows.
    private func refusal(of source: RestoreSource, wantsAll: Bool) -> String? {
        switch source.target {
        case .time(let time):
            if time > self.now { return "\(time.rfc3339) is in the future\(self.windowNote)" }
            guard source.from == nil else { return nil }
            if let window = self.restorableWindow {
                // The logs of a lost cluster's members reach further than its archive.
                let isOutside = time < window.earliest || time > window.latest && !wantsAll
                return isOutside ? "\(time.rfc3339) is outside of what can be restored\(self.windowNote)" : nil
            }
            let snapshots = self.input.observed.snapshots?.snapshots ?? []
            guard let oldest = snapshots.first, time < oldest.labels.takenAt else { return nil }
            return "\(time.rfc3339) is before the oldest snapshot, of \(oldest.labels.takenAt.rfc3339)\(self.windowNote)"
        case .revision(let revision):
            guard self.status.revision > 0, revision > self.status.revision else { return nil }
            return "revision \(revision) was not seen yet: the highest is \(self.status.revision)\(self.windowNote)"
        case .beforeDelete, .latest: return nil
        }
    }

    /// Names the times that can be restored, for the end of a sentence.
    private var windowNote: String {
        if let window = self.restorableWindow {
            return "; the recovery window is \(window.earliest.rfc3339) to \(window.latest.rfc3339)"
        }
        return
            "; there is no recovery window, since the log is not archived: only what is in a snapshot can be brought back"
    }

    /// Names the newest snapshot that a restore may be made from if it is asked for by its name.
    var othersNote: String {
        guard let other = self.input.observed.snapshots?.others.last else { return "" }
        return "; \(other.uri) may belong to another cluster: name it to restore it anyway"
    }

    var unreadableStore: String {
        "the backup store cannot be read: \(self.input.observed.backupFailure ?? "none is configured")"
    }

    /// Whether the archive still lacks entries from before the request. It gets ten seconds to catch up.
    func awaitsArchive(_ restore: EtcdRestore) -> Bool {
        guard restore.spec.source.target != .latest, self.view.isQuorate, let archive = self.input.observed.archive,
            archive.failure == nil || archive.spool != nil, let asked = restore.metadata.creationTimestamp
        else { return false }
        let until = archive.spool?.completeUntil ?? archive.completeUntil ?? archive.openedAt
        return until < asked && (.zero..<Duration.seconds(10)).contains(self.now - asked)
    }
}

// MARK: What was shown is what happens

extension Draft {
    /// How the cluster stands, for a plan that is shown now.
    var basis: RestoreBasis {
        let isQuorate = self.view.isQuorate
        let survivors = self.view.members.filter { $0.process?.data == .present && !$0.isUnseen }.map(\.name)
        return RestoreBasis(
            clusterID: self.status.clusterID ?? "", isQuorate: isQuorate, survivors: isQuorate ? [] : survivors)
    }

    /// What of the cluster is no longer as it was when a plan was shown that is approved now; nil where all is, and where
    /// nothing was shown. Writes to a cluster that serves are none of it: the plan says that they are lost.
    func difference(since restore: EtcdRestore) -> String? {
        guard restore.spec.approved, let shown = restore.status.basis else { return nil }
        let now = self.basis
        if shown.clusterID != now.clusterID {
            let (old, new) = (Self.named(shown.clusterID), Self.named(now.clusterID))
            return "it was shown for \(old), and \(self.name) is \(new) now"
        }
        if shown.isQuorate, !now.isQuorate {
            // It may be an election, which is over soon.
            guard self.status.phase == .quorumLost else { return nil }
            return
                "\(self.name) has lost its quorum since it was shown: what its members still have can be brought back as well"
        }
        if !shown.isQuorate, now.isQuorate {
            return "\(self.name) has quorum again since it was shown, and would be stopped"
        }
        let gone = shown.survivors.filter { !now.survivors.contains($0) }
        if !gone.isEmpty, restore.spec.source.from == nil, !restore.spec.source.isUndo {
            return "the data of \(gone.joined(separator: ", ")) is gone since it was shown, and would not be brought back"
        }
        guard restore.spec.source.from == nil, let artifact = restore.status.report?.artifact,
            let listing = self.input.observed.snapshots,
            !listing.snapshots.contains(where: { $0.uri == artifact.uri && $0.sha256 == artifact.sha256 })
        else { return nil }
        return "the snapshot that was shown is gone: \(artifact.uri)"
    }

    /// The same of the data that a restore would begin with.
    func difference(since restore: EtcdRestore, to choice: RestoreChoice) -> String? {
        guard restore.spec.approved, restore.status.basis != nil, let shown = restore.status.report else { return nil }
        if let artifact = shown.artifact, let manifest = choice.manifest,
            artifact.uri != manifest.uri || artifact.sha256 != manifest.sha256
        {
            return "it would begin from \(manifest.uri), and not from the snapshot that was shown: \(artifact.uri)"
        }
        guard shown.revision > 0, let revision = choice.resolved?.revision, revision != shown.revision else { return nil }
        return "revision \(revision) would be brought back, and not \(shown.revision) as was shown"
    }

    private static func named(_ clusterID: String) -> String {
        clusterID.isEmpty ? "no cluster yet" : "cluster \(clusterID)"
    }

    mutating func outdate(_ restore: EtcdRestore, _ difference: String) -> Turn? {
        self.refuse(
            restore, .outdated, "Not carried out: \(difference). \(restore.planCommand) shows what it would do now.")
        return nil
    }
}

extension EtcdRestore {
    /// The snapshot that a person was shown before approving.
    fileprivate var shownSnapshot: SnapshotArtifact? {
        self.spec.approved && self.status.basis != nil ? self.status.report?.artifact : nil
    }
}
