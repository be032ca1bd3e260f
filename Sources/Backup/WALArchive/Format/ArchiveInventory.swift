package import Backups
internal import Codecs
internal import Glibc
package import Platform

/// Summarizes the segments of WAL archives for the ``BackupCatalog``. Every call blocks, and changes nothing.
///
/// ``list(_:of:)`` finds missing files from names alone and reads few time marks: besides the listing, its cost
/// does not grow with the size of the archive. ``verify(_:)`` reads one segment whole.
package struct ArchiveInventory {
    /// Reads the records of a segment. Returns its last readable entry, if it has one, and what stops the reading there.
    package typealias SegmentReader = (SegmentSummary, any Disk) throws(BackupError) -> (last: UInt64?, damage: String?)

    /// ``compareWithManifests(_:)`` examines all segments of an archive up to this size, and otherwise this many at each end.
    private static let comparedCounts = (all: 32, ends: 4)
    /// At each end of an archive, how many of the segments that a snapshot ends in have their time marks read. That dates the
    /// snapshots that recovery windows begin with. Others are dated on demand; see ``addingTimes(to:)``.
    private static let datedCount = 8

    /// Reads segments that exist only in pieces too, and decodes them if the given disk does.
    package private(set) var disk: any Disk
    /// Whether a file that cannot be read counts as lost. Otherwise it is an error. The user must have agreed to lose data.
    package var skipsUnreadableFiles = false
    /// Whether a listing has each ``TimelineOrigin``, and includes the timelines that were restored from those asked for.
    package var followsRestores = false
    /// Reads files as they are stored.
    private var source: any Disk
    /// The same, but never from an earlier listing.
    private let current: any Disk
    private let readSegment: SegmentReader
    /// The last entries of the snapshots, by cluster id.
    private let snapshotEntries: [String: [UInt64]]

    /// - Parameter snapshots: Those whose times are looked up.
    package init(disk: any Disk, snapshots: [SnapshotManifest], readSegment: @escaping SegmentReader) {
        self.init(disk: disk, snapshots: snapshots, roots: [], readSegment: readSegment)
    }

    /// - Parameter roots: The roots that will be listed, the backup store before its spool. A segment that is removed from one
    ///   after it was listed is read from an earlier one.
    package init(disk: any Disk, snapshots: [SnapshotManifest], roots: [String], readSegment: @escaping SegmentReader) {
        self.source = disk.stored
        self.current = disk.stored
        let archives = ArchiveDisk(disk.stored, roots: roots)
        self.disk = (disk as? DecodingDisk)?.over(archives) ?? archives
        self.readSegment = readSegment
        self.snapshotEntries = Dictionary(grouping: snapshots, by: \.labels.clusterID).mapValues {
            $0.map(\.lastEntry)
        }
    }

    /// The segments of the archives below a root such as `/srv/backups/archive`.
    /// - Parameter clusterIDs: The clusters whose archives are read; nil for all.
    package func list(_ root: String, of clusterIDs: Set<String>?) throws(BackupError) -> [SegmentSummary] {
        try self.list(root, of: clusterIDs, comparesManifests: false)
    }

    /// - Parameter comparesManifests: Whether to apply ``compareWithManifests(_:)``, which then needs no listing of its own.
    package func list(
        _ root: String, of clusterIDs: Set<String>?, comparesManifests: Bool
    ) throws(BackupError)
        -> [SegmentSummary]
    {
        var segments: [SegmentSummary] = []
        let archives = ArchiveRoot(root, disk: self.source)
        let locations = try archives.locationsWithBranches()
        var clusterIDs = clusterIDs
        if self.followsRestores, let ids = clusterIDs { clusterIDs = try archives.addingDescendants(to: ids, among: locations) }
        for location in locations {
            guard clusterIDs?.contains(String(location.clusterID, radix: 16)) ?? true else { continue }
            let inventory = self.listingOnce(root)
            let listed = try inventory.list("\(root)/\(location.name)", location)
            segments += try comparesManifests ? self.compareWithManifests(listed, on: inventory.source) : listed
        }
        return segments
    }

    /// The same inventory, which lists a directory of a bucket once, and then reads each file with a single request.
    private func listingOnce(_ root: String) -> ArchiveInventory {
        guard SnapshotLocation.isInBucket(root), let listed = self.source.underlyingBackupDisk?.asListed() else { return self }
        var inventory = self
        inventory.source = listed
        inventory.disk = (self.disk as? DecodingDisk)?.over(listed) ?? listed
        return inventory
    }

    /// Reads the time marks of segments that were only listed, which shows outages and dates the snapshots that end in them.
    package func addingTimes(to segments: [SegmentSummary]) throws(BackupError) -> [SegmentSummary] {
        let (disk, skips) = (self.disk, self.skipsUnreadableFiles)
        let marks = try ConcurrentReads.map(segments, in: segments.first?.directory ?? "") { segment throws(BackupError) in
            try Self.marks(of: segment, isListed: false, disk, skips).marks
        }
        return zip(segments, marks).map { segment, marks in
            guard segment.coldStorageClass == nil else { return segment }
            var segment = segment
            self.add(marks, to: &segment)
            segment.lacksTimes = segment.lacksTimes || marks.last?.index ?? segment.after < segment.last
            return segment
        }
    }

    /// Reads every record of a segment, and compares where it ends with where it should.
    /// - Throws: ``BackupError/Code/needsIdentity`` if it cannot be decrypted, and its stored bytes are intact;
    ///   ``BackupError/Code/conflict`` if retention has removed it since it was listed.
    package func verify(_ segment: SegmentSummary) throws(BackupError) -> SegmentSummary {
        // The marks are read first: while an archive grows, the entries that they name are durable before them.
        let (marks, timesFailure) = try Self.marks(of: segment, isListed: false, self.disk, self.skipsUnreadableFiles)
        let expected = max(segment.last, segment.damage?.lostThrough ?? 0, marks.last?.index ?? 0)
        var (verified, reason) = (segment, segment.damage?.reason)
        do throws(BackupError) {
            let found = try self.readSegment(segment, self.disk)
            verified.last = max(found.last ?? 0, segment.after)
            reason = found.damage ?? reason
        } catch {
            guard error.code != .unavailable, !error.isOutOfSpace else { throw error }
            if error.code == .needsIdentity {
                guard let damage = try self.storedDamage(of: segment) else {
                    // Time marks are not encrypted, so their damage shows without the identity.
                    guard timesFailure != nil, segment.last > segment.after else { throw error }
                    verified.isVerified = true
                    verified.lacksTimes = true
                    self.add(marks, to: &verified)
                    return verified
                }
                reason = damage
            } else if !error.provesDamage, !self.skipsUnreadableFiles, try self.exists(segment.path) {
                throw error
            }
            verified.last = segment.after
            reason = reason ?? "it cannot be read: \(error.message)"
        }
        if verified.last < expected {
            let isBounded = segment.damage == nil || segment.damage?.lostThrough != nil
            verified.damage = .init(
                reason ?? "it ends at entry \(verified.last), but held entries up to \(expected)",
                lostThrough: isBounded ? expected : nil)
        } else if let reason, segment.damage == nil {
            verified.damage = .init(reason, lostThrough: verified.last == segment.end ? verified.last : nil)
        }
        // Without a later segment, the last entries may only not be marked yet.
        let isShort = marks.last?.index ?? segment.after < min(segment.last, verified.last)
        verified.lacksTimes = verified.last > verified.after && (timesFailure != nil || isShort)
        // Retention records the new start of an archive before it deletes anything.
        if verified.damage != nil || verified.lacksTimes, try segment.name < self.firstKept(in: segment.directory) {
            for path in [segment.path, segment.path + ArchiveDirectory.timesSuffix] where try !self.exists(path) {
                throw BackupError(.conflict, "\(segment.path): was removed by retention while it was being read; try again")
            }
        }
        verified.isVerified = true
        self.add(marks, to: &verified)
        return verified
    }

    /// Whether a file with this error may be left out. An outage and a lack of scratch space are not faults of the file.
    private func skips(_ error: DiskError) -> Bool { self.skipsUnreadableFiles && !error.isStoreAway && !error.isOutOfSpace }

    private func exists(_ path: String) throws(BackupError) -> Bool {
        do throws(DiskError) { return try ArchiveDisk(self.current).stat(path) != nil } catch { throw BackupError(error) }
    }

    /// What is wrong with the stored bytes of an encrypted segment. Pieces have their own hashes, which a listing checks.
    private func storedDamage(of segment: SegmentSummary) throws(BackupError) -> String? {
        do throws(BackupError) {
            let directory = ArchiveDirectory(segment.directory, disk: self.source)
            if let stored = try directory.storedForm(of: segment.name, self.source) {
                try stored.verify(segment.path, self.source)
            } else if try self.read(ArchivedSegment.manifestName(of: segment.path)) != nil {
                return "its \(ArchiveDirectory.storedSuffix) file is missing, so it cannot be checked without its identity"
            }
            return nil
        } catch {
            guard error.provesDamage else { throw error }
            return error.message
        }
    }

    /// Verifies the segments that do not match their manifests, and looks up their recipients. That takes a read of each
    /// manifest, so only the oldest and the newest segments of each archive are examined.
    func compareWithManifests(_ segments: [SegmentSummary]) throws(BackupError) -> [SegmentSummary] {
        try self.compareWithManifests(segments, on: self.source)
    }

    /// - Parameter listed: Reads the manifests. A segment in doubt is verified as it is now, not as it was listed.
    private func compareWithManifests(_ segments: [SegmentSummary], on listed: any Disk) throws(BackupError) -> [SegmentSummary]
    {
        var catalogs: [String: ArchiveDirectory.Catalog] = [:]
        for (directory, count) in Dictionary(segments.map { ($0.directory, 1) }, uniquingKeysWith: +) {
            let scope: ArchiveDirectory.Scope = count <= Self.comparedCounts.all ? .all : .ends(Self.comparedCounts.ends)
            do throws(BackupError) {
                catalogs[directory] = try ArchiveDirectory(directory, disk: listed).catalog(scope)
            } catch {
                if error.code == .unavailable { throw error }
            }
        }
        let names = catalogs.mapValues { Set($0.names) }
        return try segments.map { listed throws(BackupError) in
            var segment = listed
            let catalog = catalogs[segment.directory]
            segment.recipientIDs = catalog?.stored[segment.name]?.recipientIDs ?? []
            func has(_ suffix: String) -> Bool { names[segment.directory]?.contains(segment.name + suffix) == true }
            if !has(ArchiveDirectory.manifestSuffix), segment.recipientIDs.isEmpty {
                let parts = self.recipientIDs(ofPieces: segment)
                segment.pieceRecipientIDs = Set(parts)
                segment.recipientIDs = Set(parts.joined()).sorted()
                segment.hasPlaintextPieces = parts.contains(where: \.isEmpty)
            } else if !segment.recipientIDs.isEmpty, has(ArchiveDirectory.piecesSuffix) {
                // Pieces stay for a while beside the closed segment, which may have been encrypted later.
                let name = ArchivePiece.name(segment.path, 0)
                let piece = try self.read(name).flatMap { try? ArchivePiece(decoding: $0, of: name) }
                segment.hasPlaintextPieces = piece.map { AgeHeader.recipientIDs(of: $0.log[...]).isEmpty } ?? false
            }
            segment.hasUnknownRecipients =
                catalog?.stored[segment.name] == nil && segment.recipientIDs.isEmpty && has(ArchiveDirectory.storedSuffix)
            guard catalog?.damaged[segment.name] != nil, segment.coldStorageClass == nil else { return segment }
            do throws(BackupError) { return try self.verify(segment) } catch {
                guard error.code == .needsIdentity else { throw error }
                return segment
            }
        }
    }

    private func recipientIDs(ofPieces segment: SegmentSummary) -> [[String]] {
        guard let file = try? self.disk.stored.open(segment.path, .read) else { return [] }
        defer { try? file.close() }
        return (try? FileParts(of: file)?.recipientIDs(in: file)) ?? []
    }

    // MARK: Listing

    private func list(_ directory: String, _ location: ArchiveLocation) throws(BackupError) -> [SegmentSummary] {
        let names: Set<String>
        do throws(DiskError) { names = Set(try self.disk.list(directory)) } catch {
            guard error.code == ENOENT else { throw BackupError(error) }
            return []
        }
        var first = try names.contains(ArchiveDirectory.startName) ? self.firstKept(in: directory) : ""
        // Retention is removing the segments before the first, unless a snapshot still needs them, as in a copy of a store.
        let oldest = self.snapshotEntries[String(location.clusterID, radix: 16)]?.min() ?? .max
        var keepsEarlier = oldest < SegmentFile(first)?.after ?? 0
        while true {
            var segments = try self.summarize(names, from: first, keepsEarlier: keepsEarlier, in: directory, location)
            if self.followsRestores, names.contains(StoredOrigin.fileName), segments.first?.after == location.base {
                do throws(DiskError) {
                    segments[0].origin = try ArchiveDirectory(directory, disk: self.source).origin(of: location)
                } catch {
                    guard self.skips(error) else { throw BackupError(error) }
                }
            }
            // The archive is not empty: retention always keeps a segment, so that one was begun after the listing.
            if segments.isEmpty, names.contains(where: { SegmentFile($0) != nil }) {
                throw BackupError(.conflict, "\(directory): retention removed its segments while they were listed; try again")
            }
            guard segments.contains(where: { $0.damage != nil || $0.lacksTimes }) else { return segments }
            // Files that retention deleted after the names were listed look like damage.
            let current = try self.firstKept(in: directory)
            guard current > first else { return segments }
            first = current
            keepsEarlier = false
        }
    }

    private func summarize(
        _ names: Set<String>, from first: String, keepsEarlier: Bool, in directory: String, _ location: ArchiveLocation
    ) throws(BackupError) -> [SegmentSummary] {
        let clusterID = String(location.clusterID, radix: 16)
        let files = Set(names.compactMap { SegmentFile($0) }).filter { file in
            file.name >= first
                || keepsEarlier && names.isSuperset(of: [file.name, file.name + ArchiveDirectory.timesSuffix])
        }.sorted { $0.name < $1.name }
        let cold = self.source.coldFiles(in: directory)
        var segments = files.indices.map { place in
            let (file, end) = (files[place], place + 1 < files.count ? files[place + 1].after : nil)
            var segment = SegmentSummary(
                directory: directory, name: file.name, clusterID: clusterID, after: file.after, last: max(file.after, end ?? 0))
            segment.end = end
            segment.hasTimeJump = names.contains(file.name + ArchiveDirectory.jumpSuffix)
            segment.coldStorageClass = cold[file.name] ?? cold[file.name + ArchiveDirectory.timesSuffix]
            return segment
        }
        func hasSuccessor(_ place: Int) -> Bool {
            place + 1 < files.count && files[place + 1].sequence == files[place].sequence &+ 1
        }
        var entries = (self.snapshotEntries[clusterID] ?? []).sorted()[...]
        let withSnapshot = segments.indices.filter { place in
            entries = entries.drop { $0 < segments[place].after }
            return entries.first.map { $0 <= segments[place].last } ?? false
        }
        // The last segment may have no marks yet, so those of the one before it are needed too.
        var wanted = Set(
            files.indices.filter { place in
                place == 0 || place + 2 >= files.count || !hasSuccessor(place) || !names.contains(files[place].name)
                    || !names.contains(files[place].name + ArchiveDirectory.timesSuffix)
            })
        // A snapshot at the end of one segment is also at the start of the next.
        wanted.formUnion(withSnapshot.prefix(Self.datedCount) + withSnapshot.suffix(Self.datedCount))
        // Recovery windows end before segments in cold storage, and begin with the first snapshot after them.
        for place in segments.indices.dropFirst()
        where (segments[place].coldStorageClass == nil) != (segments[place - 1].coldStorageClass == nil) {
            wanted.formUnion([place - 1, place] + withSnapshot.drop { $0 < place }.prefix(2))
        }
        var described: Set<Int> = []
        while !wanted.isEmpty {
            let (places, disk, skips) = (wanted.sorted(), self.disk, self.skipsUnreadableFiles)
            described.formUnion(places)
            let marks = try ConcurrentReads.map(places.map { segments[$0] }, in: directory) { segment throws(BackupError) in
                try Self.marks(of: segment, isListed: names.contains(segment.name + ArchiveDirectory.timesSuffix), disk, skips)
            }
            for (place, marks) in zip(places, marks) {
                try self.describe(&segments[place], marks, names, hasSuccessor: hasSuccessor(place))
                // Segments that retention removed are not lost.
                if segments[place].name < first { segments[place].damage = nil }
                let segment = segments[place]
                guard segment.damage != nil || segment.lacksTimes || segment.end != nil && !hasSuccessor(place) else {
                    continue
                }
                // Recovery windows end before whatever is wrong, and begin after it or with the next snapshot.
                wanted.formUnion([place - 1, place + 1].filter(files.indices.contains))
                wanted.formUnion(withSnapshot.drop { $0 <= place }.prefix(2))
            }
            wanted.subtract(described)
        }
        return segments
    }

    /// Finds from a segment's time marks and from the names around it whether entries are missing.
    private func describe(
        _ segment: inout SegmentSummary, _ read: Marks, _ names: Set<String>, hasSuccessor: Bool
    ) throws(BackupError) {
        let (marks, timesFailure) = read
        let (marked, end) = (max(segment.after, marks.last?.index ?? 0), segment.end.map { max($0, segment.after) })

        let closed = hasSuccessor ? end : try self.manifest(of: segment, names)?.last.index
        if !hasSuccessor { segment.last = max(marked, closed ?? 0) }
        // A listing that overlaps the start of the last segment can have its time marks and lack the segment.
        if !names.contains(segment.name), try end != nil ? true : !self.exists(segment.path) {
            let known = end ?? (segment.last > segment.after ? segment.last : nil)
            segment.damage = .init("it is missing", lostThrough: known)
            segment.last = segment.after
        } else if let end, !hasSuccessor {
            segment.damage = .init("the segments that follow it are missing", lostThrough: end)
        }
        if names.contains(segment.name + ArchiveDirectory.piecesSuffix), let broken = try self.brokenPieces(of: segment) {
            segment.last = min(segment.last, marked)
            segment.damage = .init(broken.reason, lostThrough: end ?? broken.lostThrough)
        }
        segment.lacksTimes = segment.coldStorageClass == nil && (timesFailure != nil || marked < segment.last)
        self.add(marks, to: &segment)
    }

    private func add(_ marks: [TimeMark], to segment: inout SegmentSummary) {
        let (after, last) = (segment.after, segment.last)
        let readable = marks.prefix { $0.index <= last }
        segment.runs = [TimeRun](joining: Array(readable).confirmed.map(TimeRun.init))
        segment.hasOnlyUnconfirmedTimes = segment.runs.isEmpty && !readable.isEmpty
        segment.seenAt = [:]
        for index in self.snapshotEntries[segment.clusterID] ?? [] where after < index && index <= last {
            segment.seenAt[index] = readable.first { $0.index >= index }?.time
        }
    }

    /// A segment's time marks; or none, and why they cannot be read.
    private typealias Marks = (marks: [TimeMark], failure: String?)

    /// - Parameter isListed: Whether a listing has shown the file of the marks.
    private static func marks(
        of segment: SegmentSummary, isListed: Bool, _ disk: any Disk, _ skipsUnreadable: Bool
    ) throws(BackupError) -> Marks {
        guard segment.coldStorageClass == nil else { return ([], nil) }
        do throws(BackupError) {
            let directory = ArchiveDirectory(segment.directory, disk: disk)
            let marks = try isListed ? directory.listedTimes(of: segment.name) : directory.times(of: segment.name)
            let isOwn = marks.allSatisfy { segment.after <= $0.index && $0.index <= segment.end ?? .max }
            return isOwn ? (marks, nil) : ([], "\(segment.path): has the timestamps of another segment")

        } catch {
            guard error.provesDamage || skipsUnreadable && error.code != .unavailable && !error.isOutOfSpace else {
                throw error
            }
            return ([], error.message)
        }
    }

    /// Nil if there is none that can be read.
    private func manifest(of segment: SegmentSummary, _ names: Set<String>) throws(BackupError) -> ArchivedSegment? {
        guard names.contains(ArchivedSegment.manifestName(of: segment.name)) else { return nil }
        return try ArchiveDirectory(segment.directory, disk: self.source).manifest(of: segment.name)
    }

    /// The name of the first segment that retention keeps; empty if it has removed none.
    private func firstKept(in directory: String) throws(BackupError) -> String {
        guard let bytes = try self.read("\(directory)/\(ArchiveDirectory.startName)", on: self.current) else { return "" }
        return (try? ArchiveStart(decoding: bytes, of: directory))?.first ?? ""
    }

    /// Nil if the file is gone or has changed since it was listed.
    private func read(_ path: String, on disk: (any Disk)? = nil) throws(BackupError) -> [UInt8]? {
        do throws(DiskError) {
            return try (disk ?? self.source).bytes(of: path, limit: PieceChain.maximumPiece)
        } catch {
            guard [ENOENT, ESTALE].contains(error.code) || self.skips(error) else {
                throw BackupError(error)
            }
            return nil
        }
    }

    // MARK: Pieces

    /// Finds out whether a segment that is read from its pieces ends before the last of them.
    ///
    /// Pieces are read up to the first that is missing or damaged. The last piece records where the segment and its marks end,
    /// so the segment is whole exactly if that piece is sound and the files have those sizes.
    private func brokenPieces(
        of segment: SegmentSummary, areReadable: Bool = false
    ) throws(BackupError) -> SegmentSummary.Damage? {
        let folder = segment.path + ArchiveDirectory.piecesSuffix
        let names: [String]
        let sizes: (log: Int64, times: Int64)
        do throws(DiskError) {
            // The pieces are listed first, so that the sizes include all of them while the segment grows.
            names = try self.source.list(folder).filter(ArchivePiece.isPiece)
            sizes = (
                try self.disk.stat(segment.path)?.size ?? 0,
                try self.disk.stat(segment.path + ArchiveDirectory.timesSuffix)?.size ?? 0
            )
        } catch {
            if error.code == ENOENT { return nil }
            guard self.skips(error) else { throw BackupError(error) }
            return .init("its pieces cannot be read: \(error)", lostThrough: nil)
        }
        guard let name = names.max() else { return nil }
        guard let bytes = try self.read("\(folder)/\(name)"), let piece = try? ArchivePiece(decoding: bytes, of: name) else {
            // Pieces that remain beside a closed segment are not read any more.
            let isClosed = (try? self.source.stat(ArchivedSegment.manifestName(of: segment.path))) != nil
            return isClosed ? nil : .init("its last piece, \(name), is damaged or cannot be read", lostThrough: nil)
        }
        let isWhole =
            piece.times.isEmpty
            ? self.decodedSize(of: segment) ?? sizes.log >= piece.logStart + Int64(piece.logSize)
            : sizes.times >= piece.timesStart + Int64(piece.times.count)
        guard !isWhole else { return nil }
        let missing = names.enumerated().first { UInt64($0.element) != UInt64($0.offset) }?.offset
        if missing == nil, !areReadable {
            // An unreadable piece ends the segment too, but is not damaged. Reading it throws the cause, unless that passed.
            for name in names { _ = try self.read("\(folder)/\(name)") }
            return try self.brokenPieces(of: segment, areReadable: true)
        }
        let what = missing.map { "piece \($0) is missing" } ?? "one of its pieces is damaged or cannot be read"
        return .init("\(what), so the pieces after it cannot be used", lostThrough: TimeMarkText.lastIndex(in: piece.times))
    }

    /// How many decoded bytes a compressed or encrypted segment has at most; nil for a plain one.
    private func decodedSize(of segment: SegmentSummary) -> Int64? {
        guard let file = try? self.disk.stored.open(segment.path, .read) else { return nil }
        defer { try? file.close() }
        if let parts = try? FileParts(of: file) { return parts.decodedSize }
        // Its closing is under way or done: the whole file is written only after its last piece.
        let prefix = (try? file.read(at: 0, count: ContentFormat.prefixSize)) ?? []
        return ContentFormat(of: prefix) == nil ? nil : .max
    }
}

/// The name of a segment, found in the name of the segment itself or of a file that belongs to it.
private struct SegmentFile: Hashable {
    private static let suffixes = Set(
        ["", ArchiveDirectory.timesSuffix, ArchiveDirectory.manifestSuffix, ArchiveDirectory.piecesSuffix].map { ".wal\($0)" })

    let name: String
    let sequence: UInt64
    /// The entry before its first.
    let after: UInt64

    /// Format: etcd, `wal`: `%016x-%016x.wal`, with the sequence number and the index of the first entry. The first segment of
    /// an archive is named after the entry before its first.
    init?(_ file: String) {
        // An archive has up to 400,000 names, so they are not split into characters.
        let bytes = Array(file.utf8)
        func text(_ range: Range<Int>) -> String { String(decoding: bytes[range], as: UTF8.self) }
        guard bytes.count >= 37, bytes[16] == UInt8(ascii: "-"), Self.suffixes.contains(text(33..<bytes.count)),
            let sequence = UInt64(text(0..<16), radix: 16), let index = UInt64(text(17..<33), radix: 16)
        else { return nil }
        self.name = text(0..<37)
        self.sequence = sequence
        self.after = sequence == 0 || index == 0 ? index : index - 1
    }
}
