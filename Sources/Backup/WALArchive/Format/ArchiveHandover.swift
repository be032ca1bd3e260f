internal import Backups
internal import EtcdFiles
internal import EtcdWire
internal import Platform

/// The end of an archive that its next writer cannot append to, where that writer begins a new one.
///
/// Appending needs the archive's last records. A controller with only public keys cannot read them, and they may not have
/// arrived. Time marks are never encrypted, so it can still learn the last entry. The new archive begins after that entry, and
/// restores read both as one.
struct ArchiveHandover: Equatable {
    var location: ArchiveLocation
    /// The last entry that has a time mark. Entries after it are archived again.
    var end: UInt64
    /// The data of that entry, if it could be read. An external cluster is compared with it before its archive continues.
    var lastRecord: [UInt8] = []
    /// The last time mark of an archive without entries, which is removed. Its successor begins with that mark.
    var idleUntil: Timestamp?
}

extension ArchiveRoot {
    /// Finds where an archive ends. One without entries is removed, because its successor takes its name.
    func handOver(_ location: ArchiveLocation) throws(BackupError) -> ArchiveHandover {
        let directory = self.readingPieces.directory(location)
        let catalog = try directory.endsCatalog()
        var end = max(location.base, try directory.lastEntry(in: catalog))
        // A segment that was appended to in place is the only copy of its entries, whether or not it has time marks.
        if end == location.base, let name = catalog.open.first, !catalog.names.contains(name + ArchivePiece.folderSuffix) {
            do {
                end = try SpooledArchive(path: directory.path, disk: directory.disk).end(of: name).lastEntry?.index ?? end
            } catch {
                throw BackupError(.disk, "\(error)")
            }
        }
        var handover = ArchiveHandover(location: location, end: end)
        if end == location.base {
            guard catalog.damaged.isEmpty, catalog.open.count <= 1 else {
                throw BackupError(.damaged, "\(directory.path): is damaged and cannot be continued; move it out of the store")
            }
            do { handover.idleUntil = try directory.lastMark() } catch {
                guard error.code == .damaged else { throw error }
            }
            try self.retire(location)
            try self.sweep()
        }
        return handover
    }

    /// The data of the last entry before a handover; empty if there is none, or it is damaged.
    func record(_ handover: ArchiveHandover) throws -> [UInt8] {
        guard handover.end > handover.location.base else { return [] }
        do throws(WALError) { return try self.directory(handover.location).entry(handover.end)?.data ?? [] } catch {
            guard error.code != .disk else { throw error }
            return []
        }
    }
}

extension OpenArchive {
    /// Keeps the idle period before a handover restorable. Called on a new archive.
    func inheritMark(of handover: ArchiveHandover, _ now: Timestamp) throws {
        if let time = handover.idleUntil { try self.complete(LogArchiver.Commit(index: handover.end, at: time), now) }
    }
}

extension SentArchive {
    /// Where the archive ends, without listing it; nil unless its last closed segment is whole, and only pieces follow that.
    func handover(_ found: Found) throws(BackupError) -> ArchiveHandover? {
        guard let closed, found.wholeOpen == nil, !found.hasGap else { return nil }
        var size: Int64? = closed.sizeBytes
        if let record = try self.readIfThere(closed.name + ArchiveDirectory.storedSuffix) {
            size = try? StoredForm(SealedText.read(record, of: closed.name), of: closed.name).sizeBytes
        }
        guard let size, try self.files.stat(self.folder + closed.name)?.size == size else { return nil }
        let marked = found.open.flatMap { TimeMarkText.lastIndex(in: $0.times) } ?? 0
        return ArchiveHandover(location: self.location, end: max(closed.last.index, marked))
    }
}

extension ArchiveDirectory {
    /// The last entry that an intact manifest or time mark names; 0 if none does.
    func lastEntry(in catalog: Catalog) throws(BackupError) -> UInt64 {
        var last = catalog.closed.last?.last.index ?? 0
        for segment in catalog.open {
            do { last = max(last, try self.times(of: segment).last?.index ?? 0) } catch {
                guard error.code == .damaged else { throw error }
            }
        }
        return last
    }

    /// Reads one entry of a plain archive; nil if it is not there.
    func entry(_ index: UInt64) throws(WALError) -> RaftEntry? {
        guard let segment = try LogReader.segments(self.path, disk: self.disk).last(where: { $0.index <= index }) else {
            return nil
        }
        var cursor = LogReader.cursor(self.path, segments: [segment], disk: self.disk)
        while let item = try cursor.next() {
            if case .entry(let entry) = item.kind, entry.index == index { return entry }
        }
        return nil
    }

    /// Whether it has pieces or encoded segments, which only an ``ArchiveMirror`` writes.
    func isMirrored() throws(DiskError) -> Bool {
        try self.disk.list(self.path).contains { $0.hasSuffix(Self.piecesSuffix) || $0.hasSuffix(Self.storedSuffix) }
    }
}
