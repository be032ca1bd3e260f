package import Backups
package import Platform
internal import WALArchive

/// Builds the ``BackupCatalog`` of a source, and keeps it current as files are verified. Every call blocks; nothing in the
/// store is changed.
package struct CatalogReader {
    package private(set) var catalog = BackupCatalog(StoreContents(snapshots: []))
    package private(set) var contents: StoreContents
    package private(set) var results: VerificationResults
    /// Why archive roots could not be listed. Other copies of their archives are used.
    package private(set) var unreadableRoots: [BackupError] = []
    /// The first error that made a file unusable.
    private(set) var firstError: RecoveryError?
    /// Why a snapshot could not be read. The catalog offers paths without it, but it is not known to be damaged.
    private(set) var unreadableSnapshot: RecoveryError?
    /// Why each encrypted file could not be opened, by its path. Their stored bytes are intact.
    private(set) var unopened: [String: RecoveryError] = [:]
    let inventory: ArchiveInventory
    /// Whether every file will be verified, so that none is downloaded in vain however far ahead that is done.
    var verifiesAllFiles = false
    private let progress: ProgressReport?
    /// URIs of the snapshots that were hashed. No path is offered from one whose hash is wrong.
    private(set) var hashed: Set<String> = []
    /// URIs of the snapshots whose pages and rows were read.
    private var checked: Set<String> = []
    /// Paths of the segments whose time marks were read to date a snapshot.
    private var dated: Set<String> = []

    /// - Parameter comparesManifests: See ``ArchiveInventory/compareWithManifests(_:)``.
    package init(_ source: BackupSource, disk: any Disk, comparesManifests: Bool = false, progress: ProgressReport? = nil) {
        self.inventory = source.inventory(on: disk)
        self.progress = progress
        self.results = source.results
        self.firstError = source.firstError
        self.contents = StoreContents(snapshots: source.snapshots)
        self.contents.pinned = source.pinned
        // A spool is listed before its store. In the other order, a segment that is uploaded and pruned in between is in
        // neither listing.
        for root in source.archiveRoots.reversed() {
            do throws(BackupError) {
                let segments = try self.inventory.list(root, of: source.clusterIDs, comparesManifests: comparesManifests)
                self.contents.segments.insert(contentsOf: segments, at: 0)
            } catch {
                self.unreadableRoots.insert(error, at: 0)
            }
        }
        self.catalog = BackupCatalog(self.contents, self.results)
    }

    /// Chooses a path, reads what decides where it ends, and chooses again, until reading shows nothing new.
    /// - Parameters:
    ///   - readsAll: Whether to read every segment. Otherwise the replay checks all but the last, so that the WAL is
    ///     downloaded once.
    ///   - readsTimes: Whether to read the time marks of every segment, any of which may show an outage or a wrong clock.
    ///   - isListed: Whether the caller needs only the key lists of a path, whose files are then not read.
    ///   - choose: Must not return a path from a snapshot that the catalog has as damaged, if hashes are checked.
    /// - Returns: Also a path that cannot be decrypted; see ``missingIdentity(along:)``.
    mutating func verifiedPath(
        snapshots: SnapshotReading = .skip, readsAll: Bool = false, readsTimes: Bool = false,
        isListed: (RecoveryPath) -> Bool = { _ in false }, _ choose: (BackupCatalog) -> RecoveryPath?
    ) throws(RecoveryError) -> RecoveryPath? {
        while true {
            let misdated = Set(self.catalog.timelines.filter { readsTimes && $0.hasMisdatedEntries }.map(\.clusterID))
            if try self.readTimes(where: { misdated.contains($0.clusterID) }) { continue }
            guard let path = choose(self.catalog) else { return nil }

            if self.missingIdentity(along: path) != nil { return path }
            if try self.dateSnapshots(of: path, readsAll: readsTimes) { continue }
            if isListed(path) {
                // An open segment whose time marks are lost looks empty in a listing.
                let unmarked = self.contents.segments.filter {
                    $0.clusterID == path.clusterID && $0.end == nil && $0.runs.isEmpty
                }
                if try self.verify(unmarked) { continue }
                return path
            }
            // If the last segment is damaged, the recovery window ends in the one before it.
            let lastSound = path.segments.lastIndex { $0.damage == nil && !$0.lacksTimes }
            var unread = path
            if !readsAll { unread.segments.removeFirst(lastSound ?? 0) }
            if try !self.verify(unread, snapshots: snapshots) { return path }
        }
    }

    /// Replays a path whose gap, if any, is known to the caller. The database exists while `body` runs.
    /// - Parameter scratch: A path that does not exist. Nothing is left there.
    func withLatestState<Value>(
        along path: RecoveryPath, observer: ReplayObserver, scratch: String, _ body: (BuiltState) throws(RecoveryError) -> Value
    ) throws(RecoveryError) -> Value {
        defer { if path.rebuiltBase != nil { RebuiltDatabase.remove(beside: scratch, disk: self.inventory.disk) } }
        var backups = ChosenBackups(path: path)
        if let uri = path.snapshot?.uri, self.hashed.contains(uri) { backups.snapshotState = .hashed }
        var part = try HistoryPart(
            HistoryInput(), backups: backups, scratch: scratch, disk: self.inventory.disk, progress: self.progress)
        part.observer = observer
        try part.evidence.checkCluster(part.input, hasCatalogedSnapshot: path.hasDatabase)
        defer { try? part.writer.abandon() }
        return try body(try StateBuilder.build(.latest, from: part))
    }

    /// Looks up when the archive saw the last entries of a path's snapshot and of the next one. A listing dates most snapshots
    /// only by when they were begun.
    /// - Returns: Whether anything was read. The catalog may then offer another path.
    mutating func dateSnapshots(of path: RecoveryPath, readsAll: Bool = false) throws(RecoveryError) -> Bool {
        // Every restore begins here. It must not continue without an archive that only needs more scratch space.
        if let error = self.unreadableRoots.first(where: \.isOutOfSpace) { throw RecoveryError(error) }
        let first = path.snapshot?.lastEntry ?? 0
        let next = self.catalog[path.clusterID]?.snapshots.first { $0.lastEntry > first }?.lastEntry ?? first
        return try self.readTimes { segment in
            let hasSnapshot = [first, next].contains { segment.after < $0 && $0 <= segment.last }
            return segment.clusterID == path.clusterID
                && (hasSnapshot || readsAll && first <= segment.last && segment.after < path.lastEntry)
        }
    }

    /// Reads the time marks around each recorded outage, without which a recovery window would span it.
    package mutating func readTimesNearJumps() throws(RecoveryError) {
        let segments = self.contents.segments
        let paths = Set(segments.indices.filter { Self.isNearTimeJump($0, in: segments) }.map { segments[$0].path })
        _ = try self.readTimes { paths.contains($0.path) }
    }

    /// A jump can lie between two segments, so the marks of a marked segment's neighbours are needed too.
    package static func isNearTimeJump(_ place: Int, in segments: [SegmentSummary]) -> Bool {
        segments[max(0, place - 1)..<min(segments.count, place + 2)].contains(where: \.hasTimeJump)
    }

    private mutating func readTimes(where isWanted: (SegmentSummary) -> Bool) throws(RecoveryError) -> Bool {
        let segments = self.contents.segments
        let places = segments.indices.filter {
            segments[$0].runs.isEmpty && isWanted(segments[$0]) && self.dated.insert(segments[$0].path).inserted
        }

        let (inventory, unread) = (self.inventory, places.map { segments[$0] })
        let read = try RecoveryError.inStore { () throws(BackupError) in try inventory.addingTimes(to: unread) }
        for (place, segment) in zip(places, read) { self.contents.segments[place] = segment }
        if !places.isEmpty { self.catalog = BackupCatalog(self.contents, self.results) }
        return !places.isEmpty
    }

    /// Reads the files of a path that were not verified yet.
    /// - Returns: Whether there were any. The catalog may then offer another path.
    mutating func verify(_ path: RecoveryPath, snapshots: SnapshotReading) throws(RecoveryError) -> Bool {
        if let snapshot = path.snapshot, try !self.verify(snapshot, snapshots) { return true }
        // A listing knows the end of an open segment only from its time marks. If they are lost, it may reach further.
        let own = self.contents.segments.filter { $0.clusterID == path.clusterID && $0.after <= path.lastEntry }
        var open = Dictionary(grouping: own, by: \.directory).compactMap { $0.value.max { $0.name < $1.name } }
        // A bucket's copy takes many round trips. It adds nothing if its marks are intact, and the spool reaches as far.
        if case .skip = snapshots, let last = path.segments.last, last.damage == nil, !SnapshotLocation.isInBucket(last.path) {
            open.removeAll {
                SnapshotLocation.isInBucket($0.path) && $0.damage == nil && !$0.lacksTimes && !$0.runs.isEmpty
                    && $0.last <= last.last
            }
        }
        return try self.verify(path.segments + (path.isSnapshotAlone ? [] : open))
    }

    /// - Returns: False if the snapshot was read and rejected.
    private mutating func verify(_ snapshot: SnapshotManifest, _ reading: SnapshotReading) throws(RecoveryError) -> Bool {
        guard snapshot.hasManifest, !self.hashed.contains(snapshot.uri) else { return true }
        let placement: SnapshotPlacement?
        switch reading {
        case .skip: return true
        case .hash: placement = nil
        case .place(let given): placement = given
        }
        placement?.uri = nil
        try placement?.writer.begin()
        do throws(RecoveryError) {
            try SnapshotTrial.checkHash(
                snapshot, try snapshot.path, self.inventory.disk, self.progress, into: placement?.writer)
        } catch {
            // A failure to write the copy says nothing about the snapshot.
            guard error.file != placement?.writer.database else { throw error }
            try self.reject(snapshot, error)
            self.hashed.insert(snapshot.uri)
            return false
        }
        self.hashed.insert(snapshot.uri)
        placement?.uri = snapshot.uri
        return true
    }

    /// Checks the hash, the pages and the rows of a snapshot, unless that was done.
    /// - Returns: Whether it was read. The catalog may then offer another path.
    @discardableResult
    mutating func check(_ snapshot: SnapshotManifest) throws(RecoveryError) -> Bool {
        guard self.checked.insert(snapshot.uri).inserted else { return false }
        do throws(RecoveryError) {
            try SnapshotTrial.check(snapshot, at: try snapshot.path, disk: self.inventory.disk, progress: self.progress)
            if snapshot.hasManifest { self.hashed.insert(snapshot.uri) }
        } catch {
            guard error.code != .disk else { throw error }
            try self.reject(snapshot, error)
        }
        return true
    }

    /// Checks snapshots in turn. Only those of one block are downloaded ahead: opening a large one evicts the one before it.
    mutating func check(_ snapshots: [SnapshotManifest]) throws(RecoveryError) {
        let unchecked = snapshots.filter { !self.checked.contains($0.uri) }
        let small = unchecked.map { $0.storedBytes <= BackupDisk.blockSize ? (try? $0.path) ?? "" : "" }
        let prefetcher = SegmentPrefetcher(small, disk: self.inventory.disk, isFirstBlockOnly: true)
        for (position, snapshot) in unchecked.enumerated() {
            prefetcher.advance(to: position)
            try self.check(snapshot)
        }
    }

    /// Prefetchers for the first block of each segment's file with each suffix; none unless ``verifiesAllFiles``.
    func firstBlockPrefetchers(of segments: [String], suffixes: [String] = [""]) -> [SegmentPrefetcher] {
        guard self.verifiesAllFiles else { return [] }
        return suffixes.map { suffix in
            SegmentPrefetcher(segments.map { $0 + suffix }, disk: self.inventory.disk, isFirstBlockOnly: true)
        }
    }

    /// Takes over segments that the ``inventory`` has verified.
    mutating func accept(_ verified: [SegmentSummary]) {
        let byPath = Dictionary(verified.map { ($0.path, $0) }) { first, _ in first }
        self.contents.segments = self.contents.segments.map { byPath[$0.path] ?? $0 }
        if !verified.isEmpty { self.catalog = BackupCatalog(self.contents, self.results) }
    }

    /// Reads every record of the segments that were not verified yet.
    /// - Returns: Whether there were any.
    @discardableResult
    mutating func verify(_ segments: [SegmentSummary]) throws(RecoveryError) -> Bool {
        let wanted = Set(segments.map(\.path))
        let places = self.contents.segments.indices.filter {
            let segment = self.contents.segments[$0]
            return !segment.isVerified && segment.coldStorageClass == nil && wanted.contains(segment.path)
        }
        let paths = places.map { self.contents.segments[$0].path }
        // A segment that cannot be decrypted is compared with the record of its stored form.
        let suffixes = ["", ArchiveDirectory.timesSuffix] + (self.unopened.isEmpty ? [] : [ArchiveDirectory.storedSuffix])
        let prefetchers =
            [SegmentPrefetcher(paths, disk: self.inventory.disk)] + self.firstBlockPrefetchers(of: paths, suffixes: suffixes)
        for (done, place) in places.enumerated() {
            for prefetcher in prefetchers { prefetcher.advance(to: done) }
            let segment = self.contents.segments[place]
            self.progress?(
                RecoveryProgress(.reading, segment.directory, done: Int64(done), total: Int64(places.count), unit: .segments))
            do throws(BackupError) { self.contents.segments[place] = try self.inventory.verify(segment) } catch {
                guard error.code == .needsIdentity else { throw RecoveryError(error) }
                self.unopened[segment.path] = RecoveryError(error)
                self.contents.segments[place].isVerified = true
            }
        }
        if !places.isEmpty { self.catalog = BackupCatalog(self.contents, self.results) }
        return !places.isEmpty
    }

    /// Why a file of a path could not be decrypted; nil if all that were read could be.
    func missingIdentity(along path: RecoveryPath) -> RecoveryError? {
        let files = [try? path.firstSnapshot?.path].compactMap(\.self) + path.lineage.flatMap(\.segments).map(\.path)
        return files.lazy.compactMap { self.unopened[$0] }.first
    }

    /// Records that a snapshot is damaged, cannot be read, or cannot be decrypted.
    /// - Throws: If the store is unavailable, this host is out of space, or a second snapshot cannot be read: the cause is then
    ///   not in the snapshots.
    mutating func reject(_ snapshot: SnapshotManifest, _ error: RecoveryError) throws(RecoveryError) {
        guard !error.isStoreAway, !error.isOutOfSpace else { throw error }
        guard error.code != .needsIdentity else {
            self.unopened[try snapshot.path] = error
            return
        }
        if error.code != .damaged, !self.inventory.skipsUnreadableFiles {
            if let first = self.unreadableSnapshot { throw first }
            self.unreadableSnapshot = error
        }
        self.firstError = self.firstError ?? error
        self.results.damagedSnapshots[snapshot.name] = error.description
        self.catalog = BackupCatalog(self.contents, self.results)
    }
}
