internal import Backups
internal import Platform

/// The database that the WAL of a planned path is replayed onto.
enum RestoreBase {
    /// The database that a preview has built.
    case preview(BuiltDatabase)
    /// The warm replica. Segments that end before the entry are not read, because it has replayed them.
    case replica(ReplicaFiles, firstNeededEntry: UInt64)
    /// The path's snapshot, unless a surviving member has a newer database.
    case snapshot

    /// Whether it replaces the snapshot, which is then not read.
    var isWarm: Bool { if case .snapshot = self { false } else { true } }

    var firstNeededEntry: UInt64 { if case .replica(_, let entry) = self { entry } else { 0 } }
}

/// The databases that may still replace the snapshot of a restore. They are only caches: the path is planned without them.
struct WarmBases {
    private var preview: BuiltDatabase?
    private(set) var replica: ReplicaFiles?

    init() {}

    init(_ input: HistoryInput, _ context: ReadContext, disk: any Disk) {
        self.preview = context.base
        // A restore that accepts damage returns what the store itself still has, and another release may replay differently.
        guard let directory = context.replicaDirectory, !input.options.allowsDamagedLog, !input.overridesRecordedRelease else {
            return
        }
        let files = ReplicaFiles(directory, disk: disk)
        if files.exists { self.replica = files }
    }

    var isEmpty: Bool { self.preview == nil && self.replica == nil }

    /// The cheapest base that shares a path's history: the preview, the replica or the snapshot. Reads only metadata.
    func choose(for target: RestoreTarget, along path: RecoveryPath) -> RestoreBase {
        if let preview, preview.timeline == path.clusterID { return .preview(preview) }
        if let replica, !path.isSnapshotAlone, let entry = replica.firstNeededEntry(for: target, along: path) {
            return .replica(replica, firstNeededEntry: entry)
        }
        return .snapshot
    }

    /// Removes a base and the cheaper ones. A replica that contradicts the newest snapshot must not be chosen later, when that
    /// snapshot turns out to be damaged and an older one is planned.
    mutating func remove(through base: RestoreBase) {
        self.preview = nil
        if case .preview = base { return }
        self.replica = nil
    }
}
