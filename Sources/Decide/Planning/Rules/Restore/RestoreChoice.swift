internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

/// The data that a restore begins with.
struct RestoreChoice {
    var question: TargetQuery
    var resolved: ResolvedTarget

    /// For people.
    var origin: String {
        guard self.question.aside.isEmpty else { return "the data that the last restore moved aside" }
        if self.resolved.usesSurvivors, self.resolved.snapshot != nil {
            return "the backups and the surviving members' data"
        }
        if self.resolved.usesReplica { return "the warm replica" }
        return self.resolved.snapshot?.uri ?? self.question.from ?? Restoration.leftovers
    }
}

/// The data that a restore starts from, or why it is not known yet.
enum RestoreChoiceResult {
    case known(RestoreChoice)
    /// This action finds it out.
    case ask(Action, why: String)
    /// There is nothing to restore, for this reason.
    case missing(String)
}

extension RuleContext {
    /// Whether a preview waits for the WAL archive, whose progress only another observation shows.
    var previewAwaitsArchive: Bool { self.openRestores.contains { $0.status.basis == nil && self.awaitsArchive($0) } }

    /// Whether the archive still lacks entries from before the request. It gets ten seconds to catch up.
    func awaitsArchive(_ restore: EtcdRestore) -> Bool {
        guard restore.spec.source.target != .latest || restore.spec.requestedSource.isEndOfArchive,
            let archive = self.input.observed.archive, self.view.isQuorate || archive.hasDelayedEntries,
            archive.failure == nil || archive.spool != nil, var asked = restore.metadata.creationTimestamp
        else { return false }
        // An edit discards the plan and renews the request.
        if restore.status.basis == nil, let expires = restore.status.expires { asked = expires - OneTimeRequests.timeout }
        let until = archive.spool?.completeUntil ?? archive.completeUntil ?? archive.openedAt
        if self.isReplicaBeyond(restore.spec.source.target, archivedUntil: until) { return false }
        return until < asked && (.zero..<Duration.seconds(10)).contains(self.now - asked)
    }

    /// Whether the warm replica has read later writes than a target from the store, which therefore has the target.
    /// - Parameter archivedUntil: The replica's time may be a snapshot's, or that of a mark beyond the recovery window.
    private func isReplicaBeyond(_ target: RestoreTarget, archivedUntil: Timestamp) -> Bool {
        guard let replica = self.input.observed.replica, replica.timelineID == self.status.currentTimeline else { return false }
        switch target {
        case .revision(let revision): return revision < replica.revision
        case .time(let time): return replica.sourceTime.map { time < min($0, archivedUntil) } ?? false
        case .latest, .beforeDelete: return false
        }
    }

    /// How long a refusal stands for a restore that no person would ask for again.
    private static var refusalLifetime: Duration { .seconds(30) }

    /// Finds the data that a restore begins with, and the revision that its target means. The catalog of the backup store
    /// chooses the files, when the action is carried out.
    /// - Parameter restore: The request; nil for a cluster that is created from a backup.
    func choice(for source: RestoreSource, of restore: EtcdRestore?) -> RestoreChoiceResult {
        var question = TargetQuery(
            asker: restore?.metadata.name ?? "", source: source, snapshots: [], clusterID: self.replacedClusterID ?? "")
        question.wasAdopted = self.status.adoption != nil
        question.sourceEnd = self.sourceEnd
        question.mayUseReplicaAlone = restore.map(self.mayPromoteReplicaAlone) ?? false
        if self.isSwitchover(restore) {
            question.sourceHash = self.sourceHead?.record?.keyHash.flatMap { MemberHash(text: $0) }
        }
        question.keepsReplica = self.status.standby != nil && !self.isSwitchover(restore)
        if question.mayUseReplicaAlone { question.sourceFailure = self.sourceHead?.failure }
        if source.from == nil, !source.isUndo { question.releases = self.status.members.map(\.version).filter { !$0.isEmpty } }
        question.stagesData = restore?.spec.approved ?? true
        question.includesLaterWrites = restore.map(self.bringsBackAll) ?? false
        // The backups have every write of a hibernated cluster, so no member's disk needs to be readable.
        if question.includesLaterWrites, restore.map(self.isWaking) != true { question.survivors = self.survivingData }
        question.replaysArchive = !question.includesLaterWrites && self.replaysArchive(source, for: restore)
        if let refusal = self.refusal(of: question) ?? self.obstacleToKeepingWrites(question) { return .missing(refusal) }
        question.storeFallback = self.storeFallback(for: question, of: restore)
        if source.isUndo {
            question.aside = self.undoSources
            guard !question.aside.isEmpty else {
                return .missing("found no data that a restore of \(self.name) moved aside.\(self.silenceNote)")
            }
            // A restore that is interrupted may have moved only some of it.
            if self.restoration != nil { question.survivors = self.dataInPlace }
        } else if source.from == nil {
            let listing = self.input.observed.snapshots
            if listing == nil, question.storeFallback == nil || self.input.observed.storeTrouble == nil {
                return .missing(self.unreadableStore)
            }
            question.snapshots = listing?.snapshots ?? []
            // A new cluster inherits a deleted cluster's snapshots, but those of a lost one keep their uid.
            if restore == nil, question.snapshots.isEmpty {
                question.snapshots = self.predecessorSnapshots.filter { $0.labels.cluster == self.name }
            }
            question.damagedSnapshots = self.status.backup.verification?.results(for: []).damagedSnapshots ?? [:]
            if listing != nil, question.snapshots.isEmpty, question.survivors.isEmpty {
                return .missing(self.noSnapshot(source))
            }
        }
        if let restore, !self.isOpenEndedPromotion(restore) { Self.pin(&question, to: restore) }
        // The entries after the last revision, such as new leases, belong to a switchover too.
        if self.isSwitchover(restore) { question.target = .latest }
        if question.isOpenEnded {
            let archive = self.input.observed.archive
            question.lastSeen.revision = self.status.revision
            question.lastSeen.archivedIndex = archive?.spool?.position.index ?? archive?.position.index ?? 0
        }
        if question.stagesData, case .restorable(let preview)? = self.memory.resolved[question.asker]?.resolution {
            question.preview = preview
        }
        return self.answer(to: question, of: restore)
    }

    /// An approved plan restores what it showed, even if there is a newer snapshot by now, or the key was deleted again.
    private static func pin(_ question: inout TargetQuery, to restore: EtcdRestore) {
        guard restore.spec.approved, restore.status.basis != nil, let shown = restore.status.report else { return }
        if let artifact = shown.artifact, question.from == nil, question.target == .latest {
            question.snapshots.removeAll { $0.uri != artifact.uri }
        }
        guard shown.revision > 0 else { return }
        question.plannedRevision = shown.revision
        // A store that was named may belong to a cluster that still writes to it.
        let hasGrown = question.target == .latest && question.from != nil && shown.artifact?.revision ?? .max < shown.revision
        if case .beforeDelete = question.target { question.target = .revision(shown.revision) }
        if hasGrown && shown.revision > 1 || question.replaysArchive && !question.keepsAllWrites {
            question.target = .revision(shown.revision)
        }
    }

    func answer(to question: TargetQuery, of restore: EtcdRestore?) -> RestoreChoiceResult {
        let action = Action.resolveTarget(question)
        let why =
            question.stagesData
            ? "The restored data is built in full before any member is stopped."
            : "A preview tests the restore, and changes nothing."
        guard let answer = self.memory.resolved[question.asker], answer.question == action.id else {
            if self.jobs[.restore]?.action.id == action.id { return .ask(action, why: why) }
            let failure = self.memory.failures[action.retryID].flatMap { $0.isFinal(at: self.now) ? $0 : nil }
            return failure.map { .missing($0.message) } ?? .ask(action, why: why)
        }
        switch answer.resolution {
        case .restorable(var resolved):
            if let obstacle = self.obstacleToKeepingWrites(question, resolved) { return .missing(obstacle) }
            if let restore, let shown = restore.status.report, question.target != restore.spec.source.target {
                resolved.meaning = shown.resolved
            }
            return .known(RestoreChoice(question: question, resolved: resolved))
        case .refused(var message), .storeUnavailable(var message):
            if case .storeUnavailable = answer.resolution, question.from == nil { message += self.copyRemedy }
            let isRepeated = restore?.isAutomatic ?? true
            let isStale = !(.zero..<Self.refusalLifetime).contains(self.now - answer.time)
            return isRepeated && isStale && self.isDue(action) ? .ask(action, why: why) : .missing(message)
        }
    }

    /// The id of the cluster that a restore would replace. While one is under way, the cluster that that one replaces.
    var replacedClusterID: String? { self.status.clusterID ?? self.restoration?.replacedClusterID }

    /// The data directories of the old members that have their data, and have not been moved aside.
    private var dataInPlace: [String] {
        guard self.restoration == nil || self.holdsOldMembers else { return [] }
        return self.view.members.compactMap(\.process).filter { $0.data == .present && !$0.isUnreachable }.map(
            \.place.dataDirectory)
    }

    /// The voters that had data when they last responded, and that a restore skips.
    var unreadSurvivors: [MemberView] { self.view.voters.filter { $0.process?.data == .present && $0.isUnreachable } }

    /// The data directories of the old members, wherever they are now.
    private var survivingData: [String] { self.dataInPlace + (self.restoration?.movedAside ?? []).map { "\($0)/data" } }

    /// Why a target cannot be reached, as far as that is known without reading any backup.
    private func refusal(of question: TargetQuery) -> String? {
        switch question.target {
        case .time(let time):
            if time > self.now { return "\(time.rfc3339) is in the future\(self.windowNote)" }
            // The logs of a lost cluster's members reach further than its archive.
            guard question.from == nil, !question.includesLaterWrites, let window = self.restorableWindow, time > window.latest
            else { return nil }
            return "\(time.rfc3339) is outside the recovery window\(self.windowNote)"
        case .revision(let revision):
            // Without quorum, the members and the archive may have more than the controller saw.
            guard question.from == nil, self.view.isQuorate, self.status.revision > 0, revision > self.status.revision else {
                return nil
            }
            return "revision \(revision) does not exist yet: the latest is \(self.status.revision)\(self.windowNote)"
        case .beforeDelete, .latest: return nil
        }
    }

    private func noSnapshot(_ source: RestoreSource) -> String {
        guard source.target != .latest else {
            let (revision, path) = (self.input.observed.replica?.revision ?? 0, "\(self.input.paths.replicaDirectory)/db")
            let replica =
                revision > 0 ? ". The warm replica has revision \(revision): restore it with --from \(shellQuoted(path))" : ""
            return "there is no intact snapshot of this cluster\(self.othersNote)\(replica)"
        }
        return "there is no intact snapshot to start from; \(self.cluster.howTo(.snapshot, "", " takes one"))\(self.othersNote)"
    }

    /// Names the times that can be restored, for the end of a sentence.
    private var windowNote: String {
        if let window = self.restorableWindow {
            let times = "\(window.earliest.rfc3339) to \(window.latest.rfc3339)"
            guard self.status.lastRestore != nil else { return "; the recovery window is \(times)" }
            return "; the recovery window since the last restore is \(times); for earlier points, "
                + self.cluster.howTo(.readBackups, "see ")
        }
        if self.spec.backup?.archive != nil {
            return "; there is no recovery window now: \(self.cluster.howTo(.readBackups, "see "))"
        }
        return "; there is no recovery window, because the WAL is not archived: only snapshots can be restored"
    }

    /// Names the newest snapshot that a restore may be made from if it is asked for by its name.
    var othersNote: String {
        guard let other = self.input.observed.snapshots?.others.last else { return self.copyRemedy }
        return "; \(other.uri) may belong to another cluster: name it to restore it anyway"
    }

    /// Names the copies that have, or may have, more than a restore of the latest point: sentences after a space, or nothing.
    func copiesNote(on choice: RestoreChoice) -> String {
        let (question, observed) = (choice.question, self.input.observed)
        guard question.includesLaterWrites, question.target == .latest else { return "" }
        if choice.resolved.skippedStore != nil {
            return observed.copies.map { " The copy \($0.name) was not compared, and may have later writes." }.joined()
        }
        let unread = observed.copies.filter {
            $0.snapshots == nil || $0.archives.failure != nil || !observed.archives.isCurrent
        }
        let note = unread.map { " The copy \($0.name) could not be compared, and may have later writes." }.joined()
        guard observed.archives.isCurrent, let ahead = self.copyAhead(of: question.snapshots) else { return note }
        let survivors = choice.resolved.usesSurvivors ? ", though the surviving members may have those writes too" : ""
        return "\(note) The copy \(ahead.location.name) goes further than the backup store, to \(ahead.time)\(survivors). "
            + "To restore it, use \(self.fromOption(ahead.location.store.path))."
    }
}

// MARK: What was shown is what happens

extension RestoreRules {
    /// How the cluster stands, for a plan that is shown now.
    var basis: RestoreBasis {
        let isQuorate = self.view.isQuorate
        let survivors = self.view.members.filter { self.dataInPlace.contains($0.process?.place.dataDirectory ?? "") }.map(
            \.name)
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
            return "the plan was made for \(old), and \(self.name) is now \(new)"
        }
        if shown.isQuorate, !now.isQuorate {
            // It may be an election, which is over soon.
            guard self.isQuorumOverdue else { return nil }
            return "\(self.quorumChangeText) since the plan was made, so the data of its members can be recovered too"
        }
        if !shown.isQuorate, now.isQuorate {
            return "\(self.name) has regained quorum since the plan was made, and would be stopped"
        }
        guard self.effectiveSource(restore.spec.source).from == nil else { return nil }
        let gone = shown.survivors.filter { !now.survivors.contains($0) }
        if !gone.isEmpty, restore.spec.source.from == nil, !restore.spec.source.isUndo {
            return "the data of \(gone.joined(separator: ", ")) has disappeared since the plan was made, and would "
                + "not be restored"
        }
        guard restore.spec.source.from == nil, let artifact = restore.status.report?.artifact,
            let listing = self.input.observed.snapshots,
            !listing.snapshots.contains(where: { $0.uri == artifact.uri && $0.sha256 == artifact.sha256 })
        else { return nil }
        return "the snapshot in the plan no longer exists: \(artifact.uri)"
    }

    /// The same of the data that a restore would begin with.
    func difference(since restore: EtcdRestore, to choice: RestoreChoice) -> String? {
        guard restore.spec.approved, restore.status.basis != nil, let shown = restore.status.report else { return nil }
        // Such a promotion may start from a later snapshot of the same timeline.
        let mayAdvance = self.isOpenEndedPromotion(restore)
        if let artifact = shown.artifact, let manifest = choice.resolved.snapshot, choice.question.target == .latest,
            artifact.uri == manifest.uri
                ? artifact.sha256 != manifest.sha256 : !mayAdvance || artifact.clusterID != manifest.labels.clusterID
        {
            return "it would start from \(manifest.uri), and not from the snapshot in the plan: \(artifact.uri)"
        }
        guard shown.revision > 0, choice.resolved.revision != shown.revision else { return nil }
        if choice.question.isOpenEnded || mayAdvance, choice.resolved.revision > shown.revision { return nil }
        return "revision \(choice.resolved.revision) would be restored, and not \(shown.revision) as planned"
    }

    private static func named(_ clusterID: String) -> String {
        clusterID.isEmpty ? "no cluster yet" : "cluster \(clusterID)"
    }

    mutating func outdate(_ restore: EtcdRestore, _ difference: String) -> RuleResult? {
        self.refuse(
            restore, .outdated,
            "Nothing was restored: \(difference). \(self.cluster.sentence(for: .planAgain(restore), " shows a new plan")).")
        return nil
    }
}
