internal import Backups
internal import EtcdFiles
internal import EtcdWire
internal import Platform

/// The disk space that the archives of a spool take.
struct SpoolUsage {
    /// A spool may always have this many bytes, even inside the reserve. Otherwise a nearly full volume would stop archiving
    /// although the backup store accepts every upload.
    static let minimum: Int64 = 4 << 20

    private let root: String
    private(set) var bytes: Int64 = 0
    /// The number of closed segments in each archive.
    private(set) var closedSegments: [ArchiveLocation: Int] = [:]

    /// Blocks.
    init(of root: String, disk: any Disk) throws {
        self.root = root
        for location in try ArchiveRoot(root, disk: disk).locations() {
            for name in try disk.list("\(root)/\(location.name)") {
                if name.hasSuffix(ArchiveDirectory.manifestSuffix) {
                    self.closedSegments[location, default: 0] += 1
                } else {
                    self.bytes += try disk.stat("\(root)/\(location.name)/\(name)")?.size ?? 0
                }
            }
        }
    }

    /// The first of an external cluster's revisions that may be appended in one round. A batch can have tens of megabytes, so
    /// one that would pass the limit or the reserve is cut to ``minimum`` bytes, or to its first revision.
    func fitting(_ records: [RevisionRecord], limit: Int64, _ reserve: FreeSpaceReserve) -> [RevisionRecord] {
        var total: Int64 = 0
        let ends = records.map { record in
            for event in record.events { total += Int64(event.kv.key.count + event.kv.value.count) }
            return total
        }
        guard total > limit - self.bytes || reserve.shortage(writing: total, at: self.root) != nil else { return records }
        return Array(records.prefix(max(1, ends.count { $0 <= Self.minimum })))
    }

    /// Why the spool may not grow, as a sentence without its full stop; nil if it may.
    func shortage(limit: Int64, _ reserve: FreeSpaceReserve) -> String? {
        guard self.bytes < limit else {
            return "the spool \(self.root) has reached spec.backup.archive.spoolLimit, \(limit >> 20) MiB"
        }
        guard self.bytes >= Self.minimum, let shortage = reserve.shortage(writing: 1, at: self.root) else { return nil }
        return "No space is left for the spool \(self.root): \(shortage)"
    }
}

extension Spooled {
    /// Finds where a spool ends while its archiver is closed, so that it can be uploaded. Unlike opening the archive, this
    /// needs no free space. It also frees the space of a write that failed halfway. Blocks.
    /// - Parameter clusterID: The cluster that is archived now. If the spool has no archive of it, another one is chosen.
    /// - Returns: Nil if there is no open segment, it is damaged, or another archiver has it.
    static func read(_ root: String, of clusterID: UInt64, disk: any Disk, now: Timestamp) throws -> Spooled? {
        let archives = ArchiveRoot(root, disk: disk)
        let locations = try archives.locations()
        guard let location = locations.last(where: { $0.clusterID == clusterID }) ?? locations.last else { return nil }
        let directory = archives.directory(location)
        let catalog = try directory.endsCatalog()
        // There are two if the space ran out between beginning a segment and writing the manifest of the one before.
        guard catalog.damaged.isEmpty, let segment = catalog.open.first, let newest = catalog.open.last else { return nil }
        let lock = try disk.open("\(directory.path)/\(newest)", .readWrite)
        defer { try? lock.close() }
        guard try lock.tryLock() else { return nil }
        let end = try SpooledArchive(path: directory.path, disk: disk).end(of: segment)
        guard end.isWhole, end.log > 0 else { return nil }
        if segment == newest, try lock.size() > end.log {
            // The member still has these entries. Opening the archive would first copy the whole segment, to keep them.
            try lock.truncate(to: end.log)
            try? disk.remove("\(directory.path)/\(segment).broken")
        }
        var after = catalog.closed.last?.last
        if after == nil {
            let base = try OpenArchive.base(of: location, directory.path, disk)
            after = LogPosition(index: base.index, term: base.term)
        }
        guard let after else { return nil }
        return Spooled(
            location: location, segment: segment, logBytes: end.log, timesBytes: end.times, position: end.lastEntry ?? after,
            completeUntil: TimeMark.completeUntil(try directory.times(of: segment), after: after.index), at: now)
    }
}
