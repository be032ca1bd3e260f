package import Platform
package import Resources

/// Finds the restore that a user means who approves without naming a plan, such as a pending request or the plan just shown.
package enum RestoreIntent: Hashable {
    /// This plan, which asks for the same and was shown last.
    case plan(EtcdRestore)
    /// This order, which is under way.
    case underWay(EtcdRestore)
    /// This order, which was carried out just now; nothing happened since that would give another one a meaning.
    case done(EtcdRestore)
    /// Not clear: the last that was shown or done is something else.
    case unclear(EtcdRestore)
    /// What this plan showed, which was the last, and is not carried out any more.
    case late(EtcdRestore)
    /// Something new.
    case new

    /// For how long an order that is given again is taken for the same.
    private static let memory: Duration = .seconds(600)
    /// For how long a person may have a plan on the screen.
    private static let attention: Duration = .seconds(3600)
    /// How long before the command its moment was, where it was asked for so. Whoever types the same again means the moment
    /// that was shown, and not a later one.
    static let agoAnnotation = RequestAnnotation.toTimeAgo

    /// - Parameters:
    ///   - source: What was asked for.
    ///   - ago: How long ago its moment is, where that was typed.
    ///   - restores: All there are, of any cluster.
    ///   - snapshots: The same.
    package static func read(
        _ source: RestoreSource, ago: TimeSpan? = nil, of cluster: EtcdCluster, restores: [EtcdRestore],
        snapshots: [EtcdSnapshot], now: Timestamp
    ) -> RestoreIntent {
        let name = cluster.metadata.name
        // "restore orders --approve" says nothing of what is meant.
        let isPlain = source == RestoreSource()
        let isLost = cluster.status.phase == .quorumLost || cluster.condition(.progressing)?.reason == .unreachable
        var own = restores.filter { $0.spec.clusterRef == name }.sorted { Self.order($0) > Self.order($1) }
        // "2m" says too little by itself: what it last stood for is meant, whatever else was asked for since.
        let last = ago.flatMap { ago in
            own.first { $0.ago == ago && $0.spec.source.changedFields(since: source).allSatisfy { $0 == "target" } }
        }
        if let last { own = [last] }
        for restore in own {
            let isSame = restore.spec.source == source || last != nil
            switch (restore.spec.approved, restore.isOver) {
            case (false, false):
                // Such a plan ends at its own revision, and would discard the writes of a serving cluster since.
                let isPinned = restore.status.basis?.isQuorate == true && restore.status.report?.keepsAllWrites != true
                if isSame, source.isEndOfArchive, isPinned { continue }
                if isSame { return .plan(restore) }
                if isPlain { return .unclear(restore) }
            case (false, true):
                let isExpired = restore.status.reason == OneTimeRequests.Refusal.expired.rawValue
                guard isPlain && isExpired || last != nil && restore.status.report != nil,
                    now - (restore.metadata.creationTimestamp ?? now) < Self.attention
                else { continue }
                return .late(restore)
            case (true, false):
                // It may still be growing when all is lost again.
                if restore.status.phase == .growing, isLost { return .new }
                // The controller's own waits for proof, which a person who approves does not.
                if restore.isAutomatic, restore.awaitsBeginning { continue }
                if isSame { return .underWay(restore) }
                if isPlain { return .unclear(restore) }
            case (true, true):
                guard restore.status.phase == .succeeded else { continue }
                // Whatever was shown before it was of another cluster.
                guard Self.isFresh(restore, of: cluster, snapshots, now) else { return .new }
                if isSame { return .done(restore) }
                if isPlain { return .unclear(restore) }
                return .new
            }
        }
        return .new
    }

    private static func order(_ restore: EtcdRestore) -> (Int64, String) {
        (restore.metadata.creationTimestamp?.nanoseconds ?? 0, restore.metadata.name)
    }

    /// Whether a restore succeeded just now, and the cluster has served since; nor did anybody take a snapshot of it, which
    /// would be another one to go back to.
    private static func isFresh(
        _ restore: EtcdRestore, of cluster: EtcdCluster, _ snapshots: [EtcdSnapshot], _ now: Timestamp
    ) -> Bool {
        guard let done = restore.status.completedAt, now - done < self.memory,
            let quorate = cluster.condition(.quorate), quorate.status == .true, quorate.lastTransitionTime <= done
        else { return false }
        return !snapshots.contains { snapshot in
            snapshot.spec.clusterRef == cluster.metadata.name && !snapshot.isScheduled && snapshot.status.phase == .succeeded
                && snapshot.status.completedAt.map { $0 > done } ?? false
        }
    }
}

extension EtcdRestore {
    /// See ``RestoreIntent/agoAnnotation``.
    package var ago: TimeSpan? {
        get { self.metadata.annotations[RestoreIntent.agoAnnotation].flatMap { TimeSpan(argument: $0) } }
        set { self.metadata.annotations[RestoreIntent.agoAnnotation] = newValue?.description }
    }
}
