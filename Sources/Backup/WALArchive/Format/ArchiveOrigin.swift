internal import Backups
internal import Glibc
internal import Platform

extension TimelineOrigin {
    /// The archive that continues the first state, and so has the record.
    var location: ArchiveLocation? {
        UInt64(self.timelineID, radix: 16).map { ArchiveLocation(clusterID: $0, base: self.baseEntry) }
    }

    /// Writes the record unless the store has an intact one. Blocks.
    ///
    /// The store must have some of the archive already: a directory without a segment would pass for an archive that was lost.
    func store(in files: any BackupFiles) throws(BackupError) {
        guard let location else { return }
        let name = SentArchive.folder(of: location) + StoredOrigin.fileName
        let stored = try files.readIfPresent(name, limit: ArchiveDirectory.maxOriginSize)
        guard stored.flatMap({ StoredOrigin(decoding: $0, of: name, timelineID: self.timelineID).origin }) == nil else {
            return
        }
        try files.put(name, StoredOrigin.encoded(self), if: .always)
    }
}

extension ArchiveDirectory {
    fileprivate static let maxOriginSize = 1 << 16

    /// Nil if the archive has no such record.
    func origin(of location: ArchiveLocation) throws(DiskError) -> StoredOrigin? {
        guard location.branch == nil else { return nil }
        let path = "\(self.path)/\(StoredOrigin.fileName)"
        do throws(DiskError) {
            let bytes = try self.disk.stored.bytes(of: path, limit: Int64(Self.maxOriginSize))
            return StoredOrigin(decoding: bytes, of: path, timelineID: String(location.clusterID, radix: 16))
        } catch {
            if [ENOENT, ENOTDIR].contains(error.code) { return nil }
            guard BackupError(error).provesDamage else { throw error }
            return .damaged("\(error)")
        }
    }
}

extension ArchiveRoot {
    /// The IDs of some timelines, and of those that restores have begun from them.
    /// - Parameter locations: The archives here.
    func addingDescendants(to ids: Set<String>, among locations: [ArchiveLocation]) throws(BackupError) -> Set<String> {
        var origins: [TimelineOrigin] = []
        for location in locations.firstOfTimelines.values where !ids.contains(String(location.clusterID, radix: 16)) {
            do throws(DiskError) {
                origins += [try self.directory(location).origin(of: location)?.origin].compactMap(\.self)
            } catch {
                // In a shared store, it may be another cluster's file that this one may not read.
                guard error.code == EACCES else { throw BackupError(error) }
            }
        }
        var ids = ids
        while let child = origins.first(where: { ids.contains($0.parent.timelineID) && !ids.contains($0.timelineID) }) {
            ids.insert(child.timelineID)
        }
        return ids
    }

    /// The timeline that the live one is rebuilt from while it has no snapshot, if pruning that one's WAL up to its oldest kept
    /// snapshot would remove the point that was restored.
    func timelineToSpare(for live: UInt64, _ kept: KeptSnapshots, among locations: [ArchiveLocation]) throws -> UInt64? {
        var (timeline, seen) = (live, Set<UInt64>())
        while kept.oldest[timeline] == nil, seen.insert(timeline).inserted {
            guard let location = locations.firstOfTimelines[timeline],
                let point = try self.directory(location).origin(of: location)?.origin?.parent,
                let parent = UInt64(point.timelineID, radix: 16)
            else { return nil }
            if kept.oldest[parent] ?? 0 > point.entry { return parent }
            timeline = parent
        }
        return nil
    }
}

extension [ArchiveLocation] {
    /// The only archives that can have a record, by the ID of their timeline.
    fileprivate var firstOfTimelines: [UInt64: ArchiveLocation] {
        Dictionary(self.filter { $0.branch == nil }.map { ($0.clusterID, $0) }) { $0.base <= $1.base ? $0 : $1 }
    }
}
