internal import Backups
internal import Platform

// Recognizes a command that this host has carried out already. Restoring again would discard the writes since.
extension HostRestore {
    /// Notes a restore on this host before its data is put in place. An entry counts only while the member has that data.
    static func addToJournal(_ restore: RecordedRestore, _ io: any HostRestoreIO) {
        let journal = io.journal
        do throws(BackupError) {
            try StoreRecord.record(restore, of: journal.cluster, after: try journal.read(), in: try journal.open())
        } catch {
            io.note("The restore is not noted on this host, so only the backup store can know of it: \(error.message)")
        }
    }

    /// The restore that has produced a member's data, from the store's record or else from this host's journal.
    /// - Returns: Nil if there is none, or if a later one has replaced it or is about to.
    func restore(thatProduced clusterID: String?, in record: StoreRecord) -> RecordedRestore? {
        guard let id = clusterID else { return nil }
        var noted = (try? self.io.journal.read())?.restores.last { $0.clusterID == id && !$0.isUndo }
        // Only the store knows how a restore has ended.
        noted?.state = record.current?.clusterID == id ? .completed : .pending
        let recorded = record.restores.last { $0.clusterID == id && !$0.members.isEmpty }
        guard let own = recorded ?? noted else { return nil }
        let place = record.restores.lastIndex { $0.clusterID == id }
        for (index, other) in record.restores.enumerated() where other.state != .abandoned {
            if let place {
                if index > place { return nil }
            } else if other.replacedClusterID == id {
                return nil
            } else if let time = other.time, let ownTime = own.time, time > ownTime {
                return nil
            }
        }
        return own
    }

    /// The flags of a printed `--new-restore`. With the token, it begins only one restore, however often it is run.
    static func newRestoreFlags(token: String) -> [String] { ["--new-restore", "--initial-cluster-token", token] }

    /// The flags that restore the end of a timeline, in place of a restored cluster.
    static func flags(goingBackFrom clusterID: String, to timeline: String?) -> [String] {
        // Without --new-restore, it would repeat a restore to the latest point of that timeline.
        optionalFlag("--timeline", timeline) + self.newRestoreFlags(token: "back-from-\(clusterID)")
    }

    /// A token that no restore has. Previews on several hosts give the same one, so that their commands make one cluster.
    func unusedToken(after record: StoreRecord) -> String {
        let shared = (record.restores.last?.clusterID ?? record.current?.clusterID).map { "after-\($0)" }
        return shared.flatMap { self.restore(withToken: $0, in: record) == nil ? $0 : nil } ?? "restore-\(self.time)"
    }

    private func restore(withToken token: String, in record: StoreRecord) -> RecordedRestore? {
        (((try? self.io.journal.read())?.restores ?? []) + record.restores).last { $0.parameters["token"] == token }
    }

    /// The restore that this `--new-restore` has begun already, going by its token.
    /// - Throws: If the options ask for something else than that restore.
    func begunRestore(in record: StoreRecord) throws(CommandError) -> RecordedRestore? {
        let own = self.options.selection
        guard self.options.beginsNewRestore, let token = own.token, let begun = self.restore(withToken: token, in: record)
        else { return nil }
        // The approval that a preview prints names the end of a timeline by its revision.
        let isToEnd = own.target == .latest && own.snapshot == nil && own.recovery.timeline == begun.parameters["timeline"]
        guard isToEnd || self.options.agree(with: begun) else { throw Self.usedToken(of: begun) }
        return begun
    }

    static func usedToken(of restore: RecordedRestore) -> CommandError {
        CommandError(
            .unsafe,
            "\(restore.summary) with this token already. Nothing was changed. To begin another restore, which discards the "
                + "writes since, leave out --initial-cluster-token")
    }

    /// The restores whose data this host has had, before the restore that has produced its present data.
    func earlierRestores(_ situation: Situation) -> [RecordedRestore] {
        guard let present = situation.restore else { return [] }
        return situation.lineage.record.restores.filter {
            $0.clusterID != present.clusterID && (try? self.keptData(of: $0.clusterID, on: situation.host)) != nil
        }
    }

    /// Refuses the approval that a preview has printed, if it was carried out before a later restore.
    func requireNoEarlierApproval(_ situation: Situation) throws(CommandError) {
        guard !self.options.beginsNewRestore, self.options.selection.snapshot != nil, self.options.hasFixedTarget,
            let earlier = self.earlierRestores(situation).last(where: self.options.agree)
        else { return }
        throw CommandError(
            .unsafe,
            "\(earlier.summary) to this point already, and a later restore has replaced it. Nothing was changed. To go back "
                + "there again, which discards the writes since, add --new-restore")
    }

    /// Whether this is a `--new-restore` whose earlier attempt was noted, but has not replaced the data of this restore.
    func retriesNewRestore(after restore: RecordedRestore) -> Bool {
        guard self.options.beginsNewRestore, let last = (try? self.io.journal.read())?.restores.last(where: { !$0.isUndo })
        else { return false }
        return last.clusterID != restore.clusterID
    }

    /// Whether the options ask for the restore that has produced this host's data.
    /// - Parameters:
    ///   - live: What this host's member reports.
    ///   - peersServe: Whether the other restored members have a quorum.
    func repeats(_ restore: RecordedRestore, _ live: LiveCluster, peersServe: () -> Bool) -> Bool {
        let (options, own, isRecent) = (self.options, self.options.selection, self.isRecent(restore))
        guard options.agree(with: restore), !options.beginsNewRestore, restore.state != .abandoned || live.hasQuorum else {
            return false
        }
        if own.snapshot != nil || options.hasFixedTarget { return true }
        // Much later, "10m" and "before the last deletion" mean another point.
        guard own.target == .latest else { return isRecent }
        let (isAlone, isPending) = (InitialCluster(restore.members).names.count == 1, restore.state == .pending)
        guard restore.isToLatest else { return isRecent && isPending && !isAlone && !live.hasQuorum }
        if live.hasQuorum || peersServe() {
            // A preview without flags is how the timelines are listed.
            return isRecent || options.isApproved || options.members != nil || !options.namesNoPoint
        }
        // A single member without a quorum is still starting, unless it has served or has been joined. Then it is lost again.
        let wasJoined = InitialCluster(live.voters).names.count > 1 || !live.unstartedPeerURLs.isEmpty
        return isRecent && (!isAlone || isPending && !wasJoined)
    }

    /// Refuses a `--new-restore` to the latest point while a restored cluster serves, and its backups have not begun. The
    /// latest backup is then from before the restore.
    func requireBackedUpWrites(_ situation: Situation) throws(CommandError) {
        guard self.options.beginsNewRestore, self.options.namesNoPoint, !self.options.allowsOtherCluster,
            situation.live.hasQuorum, let restore = situation.restore, self.source.timeline(of: restore.clusterID) == nil
        else { return }
        let store = self.source.store
        guard store.outage != nil || situation.live.revision >= restore.firstOwnRevision else { return }
        let lack = store.outage == nil ? "has no backup of it yet" : "cannot be checked for a backup of it"
        throw CommandError(
            .unsafe,
            "the restored cluster \(restore.clusterID) serves, and \(store.path) \(lack), so a new restore could lose every "
                + "write since the last one. Nothing was changed. Its backups begin once quorate.service runs and reaches the "
                + "store. To discard those writes, name the point to go back to, with --to-time, --to-revision or --timeline")
    }

    func alreadyRestored(to clusterID: String) -> String {
        let condition = self.options.selection.token == nil ? "" : " without --initial-cluster-token"
        return
            "This host has been restored to cluster \(clusterID) already. To discard its data and go back to the backups, "
            + "which can lack its last writes, use --new-restore\(condition)."
    }
}
