internal import Backups
internal import Platform

/// The end of an archive that its next writer cannot append to, where that writer begins a new one.
///
/// Appending needs the archive's last records, which a controller with only public keys cannot read. Time marks are never
/// encrypted, so it can still learn the last entry. The new archive begins after that entry, and restores read both as one.
struct ArchiveHandover: Equatable {
    var location: ArchiveLocation
    /// The last entry that has a time mark. Entries after it are archived again.
    var end: UInt64
}

extension ArchiveRoot {
    /// Finds where an archive ends. One without entries is removed, because its successor takes its name.
    func handOver(_ location: ArchiveLocation) throws(BackupError) -> ArchiveHandover {
        let directory = self.readingPieces.directory(location)
        let catalog = try directory.endsCatalog()
        var end = max(location.base, catalog.closed.last?.last.index ?? 0)
        for segment in catalog.open {
            do { end = max(end, try directory.times(of: segment).last?.index ?? 0) } catch {
                // Damaged marks only make the new archive begin earlier.
                guard error.code == .damaged else { throw error }
            }
        }
        if end == location.base {
            guard catalog.damaged.isEmpty, catalog.open.count <= 1 else {
                throw BackupError(.damaged, "\(directory.path): is damaged and cannot be continued; move it out of the store")
            }
            try self.retire(location)
            try self.sweep()
        }
        return ArchiveHandover(location: location, end: end)
    }
}

extension ArchiveDirectory {
    /// Whether it has pieces or encoded segments, which only an ``ArchiveMirror`` writes.
    func isMirrored() throws(DiskError) -> Bool {
        try self.disk.list(self.path).contains { $0.hasSuffix(Self.piecesSuffix) || $0.hasSuffix(Self.storedSuffix) }
    }
}
