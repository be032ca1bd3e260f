package import Backups

/// The files beside an archived segment, for those who move whole archives from one store to another.
extension ArchivedSegment {
    static func manifestName(of segment: String) -> String { segment + ArchiveDirectory.manifestSuffix }

    static func timesName(of segment: String) -> String { segment + ArchiveDirectory.timesSuffix }

    /// The segment of which this is the manifest's name; nil for any other file.
    package static func segment(ofManifest name: String) -> String? {
        name.hasSuffix(ArchiveDirectory.manifestSuffix) ? String(name.dropLast(ArchiveDirectory.manifestSuffix.count)) : nil
    }

    /// Reads the file of a manifest.
    /// - Parameter path: Where it is from, for errors.
    package init(manifest: [UInt8], of path: String) throws(BackupError) {
        try self.init(decoding: manifest, of: path)
    }

    /// The file that says where an archive begins of which older segments were removed.
    static var startName: String { ArchiveDirectory.startName }

    /// What that file says where this segment is the first.
    package var start: [UInt8] {
        ArchiveStart(first: self.name, after: self.after, previous: self.previous).encoded()
    }

    /// The first segment that is kept, according to that file.
    package static func first(inStart start: [UInt8], of path: String) throws(BackupError) -> String {
        try ArchiveStart(decoding: start, of: path).first
    }
}

extension ArchiveDirectory {
    /// By what the next one names a manifest, or a piece: its hexadecimal SHA-256.
    package static func link(to bytes: [UInt8]) -> String { sha256(bytes) }
}
