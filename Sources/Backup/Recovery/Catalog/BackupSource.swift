package import Backups
internal import EtcdFiles
internal import EtcdWire
package import Platform
package import WALArchive

/// Backups as the source of a restore: snapshots and WAL archives, among which the ``BackupCatalog`` chooses.
package struct BackupSource: Sendable, Hashable {
    /// Oldest first, then those without a manifest, which have no place in the chain.
    package var snapshots: [SnapshotManifest]
    /// Directories that hold WAL archives, such as `/srv/backups/archive`. Several may have copies of one archive. A
    /// spool must come after its backup store.
    package var archiveRoots: [String]
    /// The clusters whose archives are read, hexadecimal; nil for all.
    package var clusterIDs: Set<String>?
    /// The cluster that counts as the newest, and that the other sources of the restore belong to.
    package var currentClusterID: String?
    package var results = VerificationResults()
    /// Whether the target `latest` includes the WAL archive. Otherwise it is the newest usable snapshot alone.
    package var replaysArchive = true
    /// Whether a damaged snapshot may be skipped for an older one even if data is lost by that. For callers that show a plan.
    package var skipsDamagedSnapshots = false
    /// Whether the store's snapshots are left out. A spool may then continue the warm replica, and needs none.
    package var isStoreLeftOut = false
    /// Whether a restored timeline counts before its first snapshot, if it has a ``RebuiltBase``.
    package var followsRestores = true
    /// See ``ArchiveInventory/skipsUnreadableFiles``.
    var skipsUnreadableFiles = false
    /// See ``StoreContents/pinned``.
    var pinned: Set<String> = []
    /// What a reader of the report must know about the store: a sentence each.
    var notes: [String] = []
    /// The first error that made a file unusable, which says more than "nothing to restore from".
    var firstError: RecoveryError?

    package init(snapshots: [SnapshotManifest], archiveRoots: [String]) {
        self.snapshots = snapshots
        self.archiveRoots = archiveRoots
    }

    /// Reads the manifests of a whole backup store; nil if the path is anything else. Blocks.
    package init?(store path: String, disk: any Disk) throws(RecoveryError) {
        let path = RecoverySource.withoutTrailingSlash(path)
        guard let names = try Self.names(inStore: path, disk) else { return nil }
        self.init(snapshots: [], archiveRoots: names.contains("archive") ? ["\(path)/archive"] : [])
        self.pinned = Set(names.compactMap(SnapshotDirectory.pinnedName))
        var unlabelled: [String] = []
        let (files, present) = (SnapshotManifest.files(among: names), Set(names))
        let manifests = try RecoveryError.inStore { () throws(BackupError) in
            try SnapshotManifest.beside(files, in: path, disk: disk)
        }
        let cold = disk.coldFiles(in: path)
        for (file, manifest) in zip(files, manifests) {
            // A manifest under another name describes another snapshot, and must not stand in for that one.
            guard var manifest, manifest.name + ".snapshot" == file else {
                if cold[file] == nil {
                    unlabelled.append("\(path)/\(file)")
                } else {
                    self.notes.append("\(path)/\(file) has no manifest and is in cold storage, and is skipped")
                }
                continue
            }
            manifest.coldStorageClass = cold[file]
            self.snapshots.append(manifest)
            if !present.contains(file) { self.results.damagedSnapshots[manifest.name] = "it is missing" }
        }
        self.snapshots = self.snapshots.oldestFirst
        if files.isEmpty { unlabelled = names.filter(Self.isForeignSnapshot).map { "\(path)/\($0)" } }
        if !unlabelled.isEmpty { try self.add(unlabelled: unlabelled, disk) }
    }

    /// The same for callers that read no snapshot, and so can find damage only by the sizes of the files.
    package init?(listing path: String, disk: any Disk) throws(RecoveryError) {
        try self.init(store: path, disk: disk)
        let damaged = SnapshotManifest.wrongSizes(of: self.snapshots, in: RecoverySource.withoutTrailingSlash(path), disk: disk)
        self.results.damagedSnapshots.merge(damaged) { found, _ in found }
    }

    /// Whether a path is a backup store, and not a member's data or a directory of segments. Blocks.
    package static func isStore(_ path: String, disk: any Disk) throws(RecoveryError) -> Bool {
        try self.names(inStore: RecoverySource.withoutTrailingSlash(path), disk) != nil
    }

    private static func names(inStore path: String, _ disk: any Disk) throws(RecoveryError) -> [String]? {
        try RecoveryError.onDisk { () throws(DiskError) -> [String]? in
            guard try disk.stat(path)?.isDirectory == true else { return nil }
            let names = try disk.list(path)
            if names.contains(where: ["member", "wal", "snap"].contains) { return nil }
            // A segment that was copied into a store must not be restored in its place.
            let isOurs = names.contains("archive") && names.contains { $0.hasSuffix(".snapshot") }
            if !isOurs, names.contains(where: { SegmentName($0) != nil }) { return nil }
            if names.contains("archive") || !SnapshotManifest.files(among: names).isEmpty { return names }
            // A member's `snap` directory, and the directory of kine's table.
            if names.contains("db") || names.contains("state.db") { return nil }
            return names.contains(where: Self.isForeignSnapshot) ? names : nil
        }
    }

    /// Whether a file is named as cron jobs and distributions name their snapshots, such as `etcd-20261220.db.gz`, or
    /// `etcd-snapshot-node1-1797724800.zip` of K3s and RKE2.
    private static func isForeignSnapshot(_ name: String) -> Bool {
        var stem = name
        for suffix in [".age", ".zst", ".gz", ".zip"] where stem.hasSuffix(suffix) { stem.removeLast(suffix.count) }
        if stem.hasPrefix(".") || stem.hasSuffix(".snap.db") { return false }
        let isOfK3s =
            (stem.hasPrefix("etcd-snapshot-") || stem.hasPrefix("on-demand-")) && stem.suffix(10).allSatisfy(\.isNumber)
        return isOfK3s || stem.hasSuffix(".db") || stem.hasSuffix(".snapshot")
    }

    /// The names of the clusters that have snapshots here, sorted: several in a store that is shared.
    package var clusterNames: [String] { Set(self.snapshots.map(\.labels.cluster)).subtracting([""]).sorted() }

    /// Leaves out the backups of all clusters with other names.
    package mutating func select(cluster name: String) {
        guard self.clusterNames != [name] else { return }
        self.removeSnapshots { $0.labels.cluster != name }
    }

    /// The backups of each `NAMESPACE/NAME`, if clusters in several namespaces have written them; otherwise empty. Blocks.
    package func splitByNamespace(disk: any Disk) -> [(key: String, source: BackupSource)] {
        let timelines = StoreOwners.timelinesByNamespace(of: self.snapshots, disk: disk)
        return timelines.keys.sorted().map { key in
            let foreign = Set(timelines.filter { $0.key != key }.values.joined())
            var own = self
            own.removeSnapshots { foreign.contains($0.labels.clusterID) }
            return (key, own)
        }
    }

    private mutating func removeSnapshots(where isRemoved: (SnapshotManifest) -> Bool) {
        self.pinned.subtract(self.snapshots.filter(isRemoved).map(\.name))
        self.snapshots.removeAll(where: isRemoved)
        self.clusterIDs = Set(self.snapshots.map(\.labels.clusterID))
    }

    /// Refuses backups of clusters that have the same name in different namespaces: the newest may be of any of them. Blocks.
    package func requireOneNamespace(disk: any Disk) throws(RecoveryError) {
        let timelines = StoreOwners.timelinesByNamespace(of: self.snapshots, disk: disk)
        guard !timelines.isEmpty else { return }
        let catalog = CatalogReader(self, disk: disk).catalog
        func describe(_ id: String) -> String { catalog[id].map { "\(id) (\($0.extent))" } ?? id }
        let clusters = timelines.map { "\($0.key) has \($0.value.map(describe).joined(separator: ", then "))" }.sorted()
        throw RecoveryError(
            .refused, "",
            "the store has backups of clusters in several namespaces. Choose a timeline with --timeline ID (in a spec: "
                + "timeline): \(clusters.joined(separator: "; "))")
    }

    /// Adds the backups of another store.
    mutating func merge(_ other: BackupSource) {
        let all = self.snapshots + other.snapshots
        self.snapshots = all.filter(\.hasManifest).oldestFirst + all.filter { !$0.hasManifest }
        self.archiveRoots += other.archiveRoots
        self.results.damagedSnapshots.merge(other.results.damagedSnapshots) { first, _ in first }
        self.notes += other.notes
        self.firstError = self.firstError ?? other.firstError
    }

    /// The inventory that reads this source's archives.
    package func inventory(on disk: any Disk) -> ArchiveInventory {
        var inventory = ArchiveInventory(disk: disk, snapshots: self.snapshots, roots: self.archiveRoots) {
            segment, disk throws(BackupError) in
            do throws(RecoveryError) {
                let facts = try LogWalk.run(segment.directory, segments: [segment.name], disk: disk)
                let damage = facts.findings.first(where: \.isDamage)
                // Entries behind the damage do not follow those before it.
                let stretch = facts.stretches.first.flatMap { $0.firstIndex <= segment.after + 1 ? $0 : nil }
                if let damage { return (stretch?.lastIndex, "at byte \(damage.offset): \(damage.what)") }
                let isCut = try Self.lacksClosingRecord(segment, facts, disk)
                return (stretch?.lastIndex, isCut ? "it is cut off after its last entry" : nil)
            } catch {
                if error.code == .needsIdentity { throw BackupError(.needsIdentity, error.description) }
                guard error.code == .disk else { throw BackupError(.damaged, error.what) }
                var failure = BackupError(error.isStoreAway ? .unavailable : .disk, error.description)
                failure.isOutOfSpace = error.isOutOfSpace
                throw failure
            }
        }
        inventory.skipsUnreadableFiles = self.skipsUnreadableFiles
        inventory.followsRestores = self.followsRestores
        return inventory
    }

    /// Whether a closed segment has all its entries, but not the records after them, whose checksum the next segment continues.
    /// The pieces that stand in for a lost segment can end there.
    private static func lacksClosingRecord(
        _ segment: SegmentSummary, _ facts: LogFacts, _ disk: any Disk
    ) throws(RecoveryError) -> Bool {
        guard facts.lastIndex == segment.end, facts.snapshots.last?.index != facts.lastIndex else { return false }
        let manifest = try RecoveryError.inStore { () throws(BackupError) in
            try ArchiveDirectory(segment.directory, disk: disk).manifest(of: segment.name)
        }
        return facts.segments.last?.usedBytes ?? 0 < manifest?.sizeBytes ?? .max
    }

    // MARK: Snapshots without a manifest

    /// Adds files that `etcdctl snapshot save` wrote, or whose manifest is lost. Their members tell which cluster they are of.
    private mutating func add(unlabelled files: [String], _ disk: any Disk) throws(RecoveryError) {
        // All timelines of an external cluster have the same members, so those identify none of them.
        var clusters = self.snapshots.filter { $0.labels.unit == .raftEntries }.map {
            (id: $0.labels.clusterID, members: Set($0.contents.members))
        }
        var archived: [ArchivedCluster]?
        for file in files {
            guard var manifest = try self.describe(file, disk) else { continue }
            let members = Set(manifest.contents.members)
            if archived == nil, clusters.allSatisfy({ $0.members.isDisjoint(with: members) }) {
                archived = try self.archivedClusters(disk)
            }
            // A pruned archive may name no member. It must then have the snapshot's last entry, and be the only one that fits.
            let prefixes = Set(members.compactMap { UInt64($0, radix: 16) }.map { UInt16(truncatingIfNeeded: $0) })
            let fitting = (archived ?? []).filter { archive in
                let isUnclaimed = archive.members.isEmpty && !clusters.contains { $0.id == archive.id }
                return archive.entries.contains(manifest.contents.raftIndex)
                    && (archive.proposers.isEmpty ? isUnclaimed : !archive.proposers.isDisjoint(with: prefixes))
            }
            let named = clusters + (archived ?? []).map { ($0.id, $0.members) }
            let match = named.first { !$0.1.isDisjoint(with: members) }?.0 ?? (fitting.count == 1 ? fitting[0].id : nil)
            manifest.labels.clusterID = match ?? "of \(manifest.name)"
            clusters.append((manifest.labels.clusterID, members))
            self.snapshots.append(manifest)
        }
    }

    /// What a manifest would say; nil if the file is no database.
    private mutating func describe(_ file: String, _ disk: any Disk) throws(RecoveryError) -> SnapshotManifest? {
        do throws(RecoveryError) {
            let database = try DatabaseSummary.open(file, disk: disk)
            var manifest = SnapshotManifest(
                unlabelled: String(file.split(separator: "/").last ?? ""), uri: SnapshotLocation(path: file).uri,
                database.contents)
            (manifest.labels.takenAt, manifest.sizeBytes) = (database.file.modified, database.file.imageSize)
            return manifest
        } catch {
            guard error.code != .disk else { throw error }
            self.notes.append("\(error); it has no manifest either, and is skipped")
            self.firstError = self.firstError ?? error
            return nil
        }
    }

    /// What the archive of one cluster shows of it.
    private struct ArchivedCluster {
        var id: String
        /// The members that its entries mention.
        var members: Set<String> = []
        /// The low 16 bits of the ids of the members that proposed its entries; see ``TimeChoice/earliest(requestID:before:)``.
        var proposers: Set<UInt16> = []
        /// From the entry before its first to its last.
        var entries: ClosedRange<UInt64>
    }

    private func archivedClusters(_ disk: any Disk) throws(RecoveryError) -> [ArchivedCluster] {
        let inventory = self.inventory(on: disk)
        var clusters: [String: ArchivedCluster] = [:]
        // An external cluster's entries name no members, so its WAL need not be read.
        var external = Set(self.snapshots.filter { $0.labels.unit == .revisions }.map(\.labels.clusterID))
        for root in self.archiveRoots {
            for segment in try RecoveryError.inStore({ () throws(BackupError) in try inventory.list(root, of: nil) }) {
                // A segment that is known to be unreadable must not fail the restores that do not need it.
                let isLost = segment.damage != nil && segment.last == segment.after
                if isLost || segment.coldStorageClass != nil || external.contains(segment.clusterID) { continue }
                var cluster = clusters[segment.clusterID] ?? .init(id: segment.clusterID, entries: segment.after...segment.last)
                cluster.entries = min(cluster.entries.lowerBound, segment.after)...max(cluster.entries.upperBound, segment.last)
                do throws(RecoveryError) {
                    let facts = try LogWalk.run(
                        segment.directory, segments: [segment.name], disk: inventory.disk,
                        visit: { entry, _, _ in
                            if entry.kind == .confChange, let change = try? ConfChange(decoding: entry.data) {
                                cluster.members.insert(String(change.nodeID, radix: 16))
                            } else if let id = (try? EntryContent(entry))?.requestID, id >> 48 != 0 {
                                cluster.proposers.insert(UInt16(id >> 48))
                            }
                        })
                    if facts.hasRevisionRecords {
                        external.insert(segment.clusterID)
                        continue
                    }
                } catch {
                    guard error.code != .disk else { throw error }
                }
                clusters[segment.clusterID] = cluster
            }
        }
        return clusters.values.sorted { $0.id < $1.id }
    }
}

extension SnapshotManifest {
    /// The catalog entry of a database that has no manifest.
    init(unlabelled name: String, uri: String, _ contents: SnapshotContents) {
        let labels = SnapshotLabels(cluster: "", clusterID: "", member: "", takenAt: Timestamp(seconds: 0))
        self.init(name: name, uri: uri, labels: labels, sizeBytes: 0, sha256: "", contents: contents, previous: "")
    }
}
