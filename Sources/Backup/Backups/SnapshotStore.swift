package import Platform

/// What can be seen of a ``SnapshotStore``, for those who change nothing.
package protocol SnapshotReader: Sendable {
    /// Every whole snapshot, oldest first. One whose manifest or file is damaged is left out and named in `damaged`.
    func list() async throws(BackupError) -> SnapshotListing
    /// The cluster's own snapshots: all that it may count, remove, and restore without being told which.
    func list(of owner: SnapshotOwner) async throws(BackupError) -> SnapshotListing
}

/// Where the snapshots of one cluster are kept. A snapshot is listed only once it is whole: its bytes are hashed while
/// they arrive, written under a temporary name, synced, renamed, and described by a manifest that is written last.
package protocol SnapshotStore: SnapshotReader {
    /// Refuses where the store lacks space for a snapshot of this many bytes. Does nothing where the free space is not known.
    func requireSpace(for sizeBytes: Int64) async throws(BackupError)
    /// Begins to receive a snapshot, and removes what unfinished ones left.
    /// - Parameter streaming: Nil to store the snapshot as it is, and read its contents back from the store.
    func begin(_ name: String, streaming: SnapshotStreaming?) async throws(BackupError) -> any SnapshotWriter
    /// Reads the whole file again and compares its size, hash and contents with the manifest. Of a compressed or encrypted file
    /// it compares the stored bytes alone.
    /// - Parameter progress: Called now and then with the bytes read and the file's size.
    func verify(
        _ manifest: SnapshotManifest, progress: @escaping @Sendable (_ done: Int64, _ total: Int64) -> Void
    ) async throws(BackupError)
    /// Marks snapshots as a cluster's, durably, in place of the marks that they have; see ``SnapshotOwner``. After a failure,
    /// any of them may be marked.
    func mark(_ manifests: [SnapshotManifest], as owner: String) async throws(BackupError)
    /// Removes snapshots one after the other, in the order given, of each the manifest first. Refuses the last good one. What
    /// was removed before a failure stays removed.
    func remove(_ manifests: [SnapshotManifest]) async throws(BackupError)
    /// Why the cluster may not write to the store; nil if it may. See ``StoreOwners``.
    /// - Parameters:
    ///   - snapshots: All snapshots in the store.
    ///   - claiming: Whether to take ownership if it may.
    func conflict(
        of owner: SnapshotOwner, among snapshots: [SnapshotManifest], claiming: Bool
    ) async throws(BackupError) -> OwnershipConflict?
    /// The same store, which refuses every change once the writer has lost it.
    func fenced(for writer: StoreWriter) -> any SnapshotStore
    /// Keeps the ``RecordFile`` of the writer's cluster.
    func keep(_ record: [UInt8], of writer: StoreWriter) async throws(BackupError)
    /// Removes the record and the ownership of the cluster with this uid.
    func forget(_ uid: String) async throws(BackupError)
}

extension SnapshotStore {
    package func requireSpace(for sizeBytes: Int64) async throws(BackupError) {}

    package func begin(_ name: String) async throws(BackupError) -> any SnapshotWriter {
        try await self.begin(name, streaming: nil)
    }

    package func mark(_ manifest: SnapshotManifest, as owner: String) async throws(BackupError) {
        try await self.mark([manifest], as: owner)
    }

    package func remove(_ manifest: SnapshotManifest) async throws(BackupError) { try await self.remove([manifest]) }

    package func verify(_ manifest: SnapshotManifest) async throws(BackupError) {
        try await self.verify(manifest) { _, _ in }
    }
}

/// What a look into a store of snapshots found.
package struct SnapshotListing: Sendable, Hashable {
    package var snapshots: [SnapshotManifest]
    /// What is wrong with each damaged manifest or file, by name.
    package var damaged: [String: String]
    /// The manifests in ``damaged`` that could not be read, and so may be intact.
    package var unreadable: Set<String> = []
    /// The manifests in ``damaged`` whose snapshot is missing or has the wrong size, each with the name of that file.
    package var faultySnapshots: [String: String] = [:]
    /// The names of the files and folders that are not part of a backup store, except hidden ones.
    package var foreign: Set<String> = []
    /// The names of the clusters that have a ``HibernationRecord``.
    package var hibernatedClusters: Set<String> = []
    /// The names of the clusters that have recorded their role as a site, in `.site.NAME.json`.
    package var siteClusters: Set<String> = []
    package static let sitePrefix = ".site."
    /// Whole ones that are not of the cluster that was asked for, oldest first.
    package var others: [SnapshotManifest] = []
    /// Why the cluster that was asked for may not write to the store; nil if it may.
    package var conflict: OwnershipConflict?
    /// The ID in the store's `.owners.json`; nil if it has none, or no cluster was asked for.
    package var storeID: String?
    /// Empty if no cluster was asked for.
    package var otherClusters = OtherClusters()
    /// See ``BackupFiles/limitation``.
    package var limitation: String?
    /// The names of the snapshots that the store has a pin for.
    package var pinned: Set<String> = []
    /// The names of the pins whose snapshot is damaged or missing.
    package var brokenPins: Set<String> = []
    /// By the uid of their cluster. Nil if there are none, and none is expected.
    package var retentionRecords: [String: RetentionRecord.Stored]?
    /// By the name of their cluster. Those that cannot be read are left out.
    package var verifications: [String: VerificationRecord] = [:]
    /// Why the cluster's retention record could not be updated.
    package var retentionFailure: String?
    /// Looked up only for a cluster that is yet to be created, in a store without snapshots.
    package var earlierBackups: EarlierBackups?
    /// Why ``earlierBackups`` would not be found if the bucket were emptied.
    package var versionListingFailure: String?

    package init(snapshots: [SnapshotManifest], damaged: [String: String]) {
        self.snapshots = snapshots
        self.damaged = damaged
    }

    /// ``damaged`` for messages: by the name of the file that is at fault, which need not be the manifest.
    package var damageByFile: [String: String] {
        Dictionary(self.damaged.map { (self.faultySnapshots[$0.key] ?? $0.key, $0.value) }) { min($0, $1) }
    }
}

/// Receives one snapshot.
package protocol SnapshotWriter: Sendable {
    /// The next bytes of the stream, the trailing SHA-256 included.
    func write(_ bytes: [UInt8]) async throws(BackupError)
    /// Checks the trailing hash, reads the labels from inside the file, and makes it durable and listed.
    func commit(_ labels: SnapshotLabels) async throws(BackupError) -> SnapshotManifest
    /// Drops what was written.
    func abandon() async
}

/// What the snapshot file itself does not say.
package struct SnapshotLabels: Sendable, Hashable {
    package var cluster: String
    /// The mark of the cluster that it belongs to; empty in a snapshot from before there were marks.
    package var uid: String
    /// Hexadecimal, as the member answered on the connection the snapshot came over.
    package var clusterID: String
    /// The name of the member it was streamed from.
    package var member: String
    package var takenAt: Timestamp
    /// What that member said of its keys; nil where it was not asked, or could not tell.
    package var memberHash: MemberHash?
    /// The etcd release that the member reported, such as `3.5.30`; nil in older manifests.
    package var etcdVersion: String?
    /// The IDs of the earlier etcd clusters whose data this one continues, hexadecimal and sorted.
    package var ancestorClusterIDs: [String] = []
    /// The fingerprints of the restore requests that the data has been through, oldest first.
    package var completedRestores: [String] = []
    /// The cluster's `status.defaults`, which a cluster that continues it inherits. Empty in older manifests.
    package var defaults: [String] = []
    /// The etcd cluster ID of an external cluster. ``clusterID`` is then the ID of a timeline.
    package var externalClusterID: String?
    /// The ID of an external cluster's last ``Rollback``, and the same again if the user has accepted it.
    package var rollbackID: String?
    package var acceptedRollbackID: String?
    /// Nil unless `restore-host` has made that rollback.
    package var restoreOrigin: RestoreOrigin?
    /// The users of an external cluster, as they were read before the snapshot began; nil if they were not.
    package var users: UserFingerprint?
    /// The periods whose backups cannot be trusted, as far as the store still has backups of them.
    package var divergences: [Divergence] = []
    /// Whether it was taken only because the WAL since the previous snapshot had outgrown the database. It shortens a restore
    /// and adds no recovery point, so the retention rules do not count it.
    package var isCheckpoint = false
    /// Whether it was scheduled although the spec names no schedule. It never pushes a requested snapshot out of retention.
    package var isByDefaultSchedule = false
    /// The name of the copy to write the snapshot to; nil for the first store. Only an action has it, and no manifest.
    package var destinationCopy: String?
    /// The manifest's own `clusterUID`, if a mark overrides it.
    private var overriddenUID: String?

    /// The uid of the cluster that took the snapshot, whichever owns it now; empty in older snapshots.
    package var originUID: String { self.overriddenUID ?? self.uid }

    package init(cluster: String, uid: String = "", clusterID: String, member: String, takenAt: Timestamp) {
        self.cluster = cluster
        self.uid = uid
        self.clusterID = clusterID
        self.member = member
        self.takenAt = takenAt
    }

    /// Changes the owner, and keeps ``originUID``.
    package mutating func mark(as owner: String) {
        let origin = self.originUID
        self.uid = owner
        self.overriddenUID = origin == owner ? nil : origin
    }
}

/// The manifest of one snapshot. It has the hash of the manifest before it, so that a missing or changed one shows.
package struct SnapshotManifest: Sendable, Hashable {
    package var name: String
    /// `file:///…/orders-20261122T230000Z.snapshot`
    package var uri: String
    package var labels: SnapshotLabels
    /// Bytes of the snapshot, the trailing hash included, before any compression or encryption.
    package var sizeBytes: Int64
    /// Hexadecimal SHA-256 of the database image, which is also the file's last 32 bytes.
    package var sha256: String
    /// Read from inside the file.
    package var contents: SnapshotContents
    /// Hexadecimal SHA-256 of the predecessor's manifest file; empty for the first.
    package var previous: String
    /// The predecessor's name; empty for the first.
    package var previousName: String
    /// One more than the predecessor's; 0 in manifests written before there were numbers.
    package var number: Int64
    /// Nil if the file is neither compressed nor encrypted.
    package var stored: StoredForm?
    /// The ``BackupFile/coldStorageClass`` of the snapshot's file. It comes from a listing, and is not stored.
    package var coldStorageClass: String?
    /// The divergences of its timeline in manifests that a listing leaves out, because their snapshots are damaged. Not stored.
    var inheritedDivergences: [Divergence] = []

    /// The entry of the WAL archive that the snapshot ends with. An external cluster's entries are numbered by revision.
    package var lastEntry: UInt64 {
        self.labels.externalClusterID == nil ? self.contents.raftIndex : UInt64(clamping: self.contents.reached)
    }

    /// Bytes of the file in the store.
    package var storedBytes: Int64 { self.stored?.sizeBytes ?? self.sizeBytes }

    package init(
        name: String, uri: String, labels: SnapshotLabels, sizeBytes: Int64, sha256: String, contents: SnapshotContents,
        previous: String, previousName: String = "", number: Int64 = 0
    ) {
        self.name = name
        self.uri = uri
        self.labels = labels
        self.sizeBytes = sizeBytes
        self.sha256 = sha256
        self.contents = contents
        self.previous = previous
        self.previousName = previousName
        self.number = number
    }
}

/// The contents of a snapshot, read from its pages.
package struct SnapshotContents: Sendable, Hashable {
    /// The highest of any key, as `etcdutl snapshot status` tells it; 0 without keys.
    package var revision: Int64
    package var compactRevision: Int64
    /// `consistent_index` and `term` of the `meta` bucket; the term is 0 in files of etcd 3.4.
    package var raftIndex: UInt64
    package var raftTerm: UInt64
    /// Live keys, and rows of the `key` bucket, history included.
    package var keys: Int64
    package var rows: Int64
    /// Ids of the members, hexadecimal, sorted.
    package var members: [String]
    /// Whether etcd asks everybody for a user who comes to this data; nil where nobody has looked, as for manifests of earlier
    /// versions.
    package var isAuthEnabled: Bool?

    /// The revision of a member that has this data: a store without keys begins at 1.
    package var reached: Int64 { max(self.revision, 1) }

    package init(
        revision: Int64, compactRevision: Int64, raftIndex: UInt64, raftTerm: UInt64, keys: Int64, rows: Int64,
        members: [String], isAuthEnabled: Bool? = nil
    ) {
        self.revision = revision
        self.compactRevision = compactRevision
        self.raftIndex = raftIndex
        self.raftTerm = raftTerm
        self.keys = keys
        self.rows = rows
        self.members = members
        self.isAuthEnabled = isAuthEnabled
    }
}

/// What a backup store could not do.
package struct BackupError: Error, Hashable, CustomStringConvertible {
    package enum Code: Sendable, Hashable {
        /// The stream broke off, or its hash does not match.
        case incomplete
        /// A file is damaged; the message names it and the offset.
        case damaged
        case notFound
        /// It would be unsafe.
        case refused
        /// Somebody else has changed the store in between.
        case conflict
        /// The store does not answer, or not now.
        case unavailable
        /// The store does not let us do this: a key, a right or the clock is wrong.
        case denied
        /// There is no room left.
        case full
        /// A file is encrypted, and no identity at hand opens it.
        case needsIdentity
        case disk
    }

    package var code: Code
    package var message: String
    /// Whether it stays so until a person does something, though its code alone would not say so.
    package var isLasting: Bool
    /// Whether a write on this host failed for lack of space. No backup may be skipped because of that.
    package var isOutOfSpace = false
    /// The file or store that the error is about, and the message without it; nil unless they were given separately.
    private(set) var path: String?
    private(set) var cause: String?

    package init(_ code: Code, _ message: String, isLasting: Bool = false) {
        self.code = code
        self.message = message
        self.isLasting = isLasting
    }

    package init(_ code: Code, at path: String, _ cause: String, isLasting: Bool = false) {
        self.init(code, "\(path): \(cause)", isLasting: isLasting)
        self.path = path
        self.cause = cause
    }

    /// Whether it is of no use to wait: a person has to do what the message says.
    package var needsPerson: Bool { self.isLasting || [.denied, .full, .refused, .needsIdentity].contains(self.code) }

    package var description: String { self.message }
}
