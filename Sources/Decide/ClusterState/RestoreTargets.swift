package import Backups
package import Platform
package import Resources

/// What a request asks for, and the data to resolve that against. The properties of its source can be used on it directly.
@dynamicMemberLookup
package struct TargetQuery: Sendable, Hashable {
    /// The restore that asks; empty for a cluster that is to be created.
    package var asker: String
    /// If it names a snapshot, data directory or backup store, that is used instead of `snapshots`.
    package var source: RestoreSource
    /// The cluster's own snapshots, oldest first, and why those that verification found damaged cannot be used.
    package var snapshots: [SnapshotManifest]
    package var damagedSnapshots: [String: String] = [:]
    /// The cluster that the restore replaces, hexadecimal; empty if there is none, or its id is not known.
    package var clusterID: String
    /// Whether the target `latest` includes the WAL archive and `survivors`. Otherwise it is a snapshot alone.
    package var includesLaterWrites = false
    /// Whether the target `latest` includes the WAL archive, without `survivors`.
    package var replaysArchive = false
    /// The data directories of the members of a cluster that lost its quorum.
    package var survivors: [String] = []
    /// Whether others created the cluster, perhaps on a copied database. A survivor's WAL alone may then lack earlier data.
    package var wasAdopted = false
    /// See ``RestoreBasis/sourceEnd``. Data that was built before it changed is not used.
    package var sourceEnd: String?
    /// Of the live keys that the source of a switchover has handed over.
    package var sourceHash: MemberHash?
    /// Whether this is a fenced promotion, which restores the standby's replica if `from` lacks writes of that.
    package var mayUseReplicaAlone = false
    /// Whether the replica may be the only copy of its data, so that the restore copies it instead of taking its file.
    package var keepsReplica = false
    /// Why `from` could not be read just now. Such a promotion then does not wait for it again.
    package var sourceFailure: String?
    /// Nil if the restore waits for a backup store that does not respond.
    @Indirect package var storeFallback: StoreFallback?
    /// Member directories that a restore moved aside. If there are any, no backup is read.
    package var aside: [String] = []
    /// Whether a restore is to begin with the data. Otherwise this is a preview.
    package var stagesData = false
    /// The revision that the approved plan showed; nil for a restore that had no preview.
    package var plannedRevision: Int64?
    /// The result of the request's preview, if this controller ran it. See ``reusablePreview``.
    @Indirect package var preview: ResolvedTarget?
    /// How far the controller has seen the cluster get.
    package var lastSeen = ObservedPosition()
    /// The releases that the members of the replaced cluster reported last.
    package var releases: [String] = []

    package init(asker: String, source: RestoreSource = .blank, snapshots: [SnapshotManifest], clusterID: String) {
        self.asker = asker
        self.source = source
        self.snapshots = snapshots
        self.clusterID = clusterID
    }

    package subscript<Value>(dynamicMember keyPath: WritableKeyPath<RestoreSource, Value>) -> Value {
        get { self.source[keyPath: keyPath] }
        set { self.source[keyPath: keyPath] = newValue }
    }

    /// Identifies the question, while snapshots come and go.
    var identity: [String] {
        let source = self.aside.isEmpty ? [self.from ?? "", self.from == nil ? self.clusterID : ""] : []
        let isUnlisted = self.from == nil && self.storeFallback?.isListed == false
        let selection = [
            self.options.timeline, self.sourceEnd, self.replaysArchive ? "archive" : nil, isUnlisted ? "unlisted" : nil,
        ]
        // "damaged" keeps the action IDs of earlier versions.
        let options = self.options.withoutTimeline.fields.map { $0 == "allowDamagedLog" ? "damaged" : "\($0)=\($1)" }
        return [self.target.detail, String(self.survivors.isEmpty), String(self.stagesData)] + source
            + selection.compactMap(\.self) + options.sorted()
    }

    /// The question, for people.
    package var key: String {
        let source =
            !self.aside.isEmpty
            ? "from the data that was moved aside" : self.from.map { "from \($0)" } ?? "of cluster \(self.clusterID)"
        let survivors = self.survivors.isEmpty ? "" : ", with the data of its members"
        return "\(self.target) \(source)\(survivors)\(self.stagesData ? "" : ", as a preview")"
    }
}

/// The result of a ``TargetQuery``.
package struct TargetQueryResult: Sendable, Hashable {
    /// The action that asked.
    package var question: ActionID
    package var resolution: TargetResolution
    /// When it was found.
    package var time: Timestamp

    package init(question: ActionID, resolution: TargetResolution, time: Timestamp) {
        self.question = question
        self.resolution = resolution
        self.time = time
    }
}

/// Whether a target can be restored. A refusal is a result, not a failed action: nothing is wrong with the cluster.
package enum TargetResolution: Sendable, Hashable {
    case restorable(ResolvedTarget)
    /// With the cause, and a remedy where there is one.
    case refused(String)
    /// The same, if the cause is a backup store that does not respond.
    case storeUnavailable(String)
}

/// The plan of a restore. A preview shows it, the operation stores it, and the first member's data is made from it.
package struct ResolvedRestore: Sendable, Hashable {
    /// What identifies the snapshot that the data begins with.
    package struct Snapshot: Sendable, Hashable {
        package var uri: String
        /// Of its database image, hexadecimal; nil if that is not known.
        package var sha256: String?
        package var clusterID: String

        package init(uri: String, sha256: String?, clusterID: String) {
            self.uri = uri
            self.sha256 = sha256
            self.clusterID = clusterID
        }
    }

    package var revision: Int64
    /// A time by which that revision had been written; nil if no source records one.
    package var writtenBy: Timestamp?
    /// The highest revision that the sources hold or imply. The new cluster continues above it.
    package var highestRevision: Int64 = 0
    /// Nil where logs and members' data have everything.
    package var snapshot: Snapshot?
    /// Nil if the data could not be made again from the backups of a timeline.
    package var replayed: ReplayedTimeline?
    /// What the target means: one sentence.
    package var meaning = ""
    /// When the revision was current, and what shows that: a sentence each.
    package var timing: [String] = []
    /// Which source has which part, and what is left out: a sentence each.
    package var sources: [String] = []
    /// Backups that are damaged or not used, though the target does not exclude them: a sentence each.
    package var omitted: [String] = []
    /// The size of the restored database, in bytes.
    package var sizeBytes: Int64 = 0
    /// The name under which the restored database is kept; nil for a preview, and for what earlier versions began.
    package var staged: String?
    /// Nil unless the cluster's backup store was left out.
    package var skippedStore: SkippedStore?

    package init(revision: Int64) { self.revision = revision }
}

/// What a restore to a target yields, found by doing it on a copy: the plan, whose properties can be used directly, and the
/// observations that are needed only until the restore begins.
@dynamicMemberLookup
package struct ResolvedTarget: Sendable, Hashable {
    package var plan: ResolvedRestore
    /// The manifest of the plan's snapshot.
    package var snapshot: SnapshotManifest? { didSet { self.plan.snapshot = self.snapshot?.planned } }
    /// The index of the last entry that was restored.
    package var lastEntry: UInt64 = 0
    /// The id of the cluster whose backups were used, hexadecimal; empty if that is not known.
    package var clusterID = ""
    /// Whether any of it comes from the data of the lost cluster's members.
    package var usesSurvivors = false
    /// Whether authentication is enabled in the restored data.
    package var isAuthEnabled = false
    /// The database of a preview; nil if it was not kept.
    @Indirect package var kept: KeptPreview?
    /// Whether the data was continued from the warm replica.
    package var usesReplica = false
    /// False if a database that was built earlier stood in for `snapshot`, which then was not verified.
    package var isSnapshotRead = true

    package init(revision: Int64, snapshot: SnapshotManifest?, meaning: String) {
        self.plan = ResolvedRestore(revision: revision)
        self.plan.snapshot = snapshot?.planned
        self.plan.meaning = meaning
        self.snapshot = snapshot
    }

    package subscript<Value>(dynamicMember keyPath: WritableKeyPath<ResolvedRestore, Value>) -> Value {
        get { self.plan[keyPath: keyPath] }
        set { self.plan[keyPath: keyPath] = newValue }
    }
}

extension SnapshotManifest {
    fileprivate var planned: ResolvedRestore.Snapshot {
        ResolvedRestore.Snapshot(uri: self.uri, sha256: self.sha256, clusterID: self.labels.clusterID)
    }
}

extension RestoreTarget {
    package init?(detail: String) {
        guard detail != "latest" else {
            self = .latest
            return
        }
        guard let colon = detail.firstIndex(of: ":") else { return nil }
        let value = String(detail[detail.index(after: colon)...])
        switch detail[..<colon] {
        case "revision": self = .revision(Int64(value) ?? 0)
        case "time": self = .time(Timestamp(rfc3339: value) ?? Timestamp(nanoseconds: 0))
        case "beforeDelete": self = .beforeDelete(value)
        default: return nil
        }
    }
}
