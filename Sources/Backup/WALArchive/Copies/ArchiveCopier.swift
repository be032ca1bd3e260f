package import Backups
internal import EtcdFiles
internal import Platform

/// One catch-up: lists the WAL archives of the first store and of a copy, and copies what the copy lacks, as it is stored.
///
/// That fills a new copy, repairs one, and takes one that was down to where its ``CopyWriter`` can continue from the spool. Only
/// bytes that match their checksums are copied, and nothing is removed from the copy because the source lacks it. The source is
/// read before the writer is locked, so a source that hangs does not delay the writer. Every call blocks.
package final class ArchiveCopier {
    /// What to copy.
    package struct Request: Sendable {
        /// The timeline that is being written.
        package var timeline: UInt64
        /// For each timeline to copy, the last entry of its oldest snapshot. WAL before that may be left out.
        package var oldestEntries: [UInt64: UInt64]
        /// False if no spool supplies the end of that timeline, as when all members are down. It is then copied too.
        package var hasSpool = true

        package init(timeline: UInt64, oldestEntries: [UInt64: UInt64]) {
            self.timeline = timeline
            self.oldestEntries = oldestEntries
        }
    }

    let source: any BackupFiles
    let writer: CopyWriter
    /// Whether it has changed what can be restored from the copy.
    package private(set) var hasChanged = false
    /// The last file that was not copied because it is damaged or missing in the source.
    package private(set) var sourceDamage: String?

    var copy: any BackupFiles { self.writer.files }

    package init(from source: any BackupFiles, to writer: CopyWriter) {
        // Pieces are copied as they are, and never as the file that they make up.
        self.source = (source as? PiecedFiles)?.files ?? source
        self.writer = writer
    }

    /// Copies a file that has no checksum of its stored bytes, if the source has it.
    func copyUnchecked(_ name: String, of location: ArchiveLocation) throws(BackupError) {
        guard let bytes = try self.source.readIfPresent(name, limit: CheckedSegment.maxFileSize) else { return }
        try self.writer.exclusively(in: location) { () throws(BackupError) in try self.put(name, bytes) }
    }

    // MARK: While the writer is locked

    /// Writes the files of a closed segment that the source has intact and the copy does not, the manifest last. What is
    /// damaged in the copy and cannot be replaced is moved aside, so that listings show the loss.
    /// - Returns: Whether the copy has the whole segment.
    func merge(_ theirs: CheckedSegment, into own: CheckedSegment, at path: String) throws(BackupError) -> Bool {
        var suffixes: [String] = []
        let replacesLog = theirs.isWhole && !own.isWhole
        if replacesLog { suffixes += ["", ArchiveDirectory.storedSuffix] }
        // An archive that began again after a loss may have another segment of the same name.
        let isSame = own.isWhole && own.manifest == theirs.manifest ?? own.manifest
        if replacesLog || isSame, theirs.times?.count ?? 0 > own.times?.count ?? 0 {
            suffixes.append(ArchiveDirectory.timesSuffix)
        }
        for suffix in suffixes {
            if let bytes = theirs.intact[suffix] { try self.put(path + suffix, bytes) }
        }
        if replacesLog, let manifest = theirs.intact[ArchiveDirectory.manifestSuffix] {
            // An interrupted upload from the spool may have used another encoding.
            let record = path + ArchiveDirectory.storedSuffix
            if theirs.intact[ArchiveDirectory.storedSuffix] == nil, try self.copy.stat(record) != nil {
                try self.remove([record])
            }
            try self.put(path + ArchiveDirectory.manifestSuffix, manifest)
            suffixes.append(ArchiveDirectory.manifestSuffix)
        }
        for (suffix, bytes) in own.damaged.sorted(by: { $0.key < $1.key }) where !suffixes.contains(suffix) {
            try self.moveAside(path + suffix, bytes)
        }
        if !theirs.isWhole, !own.isWhole { self.sourceDamage = "\(self.source.uri)/\(path) is damaged or missing" }
        return theirs.isWhole || own.isWhole
    }

    func moveAside(_ name: String, _ bytes: [UInt8]) throws(BackupError) {
        try self.copy.put("\(FileName(name).folder).\(FileName(name).leaf).damaged", bytes, if: .always)
        try self.remove([name])
    }

    func remove(_ names: [String]) throws(BackupError) {
        guard !names.isEmpty else { return }
        self.hasChanged = true
        defer { self.writer.onChange() }
        try self.copy.remove(names)
        self.writer.readBack.forget(names)
    }

    func put(_ name: String, _ bytes: [UInt8]) throws(BackupError) {
        let file = try self.copy.put(name, bytes, if: .always)
        self.writer.readBack.forget([name])
        self.writer.readBack.expect([file])
        if !name.hasSuffix(KeyList.suffix) { self.hasChanged = true }
    }
}

extension ArchivedSegment {
    /// The name of the segment after it.
    var successor: SegmentName {
        SegmentName(sequence: (SegmentName(self.name)?.sequence ?? 0) &+ 1, index: self.last.index &+ 1)
    }
}
