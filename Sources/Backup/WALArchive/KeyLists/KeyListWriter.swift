internal import Backups
internal import Codecs

/// Stores key lists beside the segments of a backup store.
package struct KeyListWriter: Sendable {
    let files: any BackupFiles
    /// That of the segments.
    let encoding: Encoding

    /// Replaces any list that the segment has. Blocks.
    package func write(_ list: KeyList, beside segment: String, of location: ArchiveLocation) throws(ArchiveError) {
        try ArchiveError.wrapping {
            // A zstd frame also has a checksum.
            let bytes = try Encoding(compresses: true, recipients: self.encoding.recipients).encode(list.bytes)
            try self.files.put(SentArchive.folder(of: location) + segment + KeyList.suffix, bytes, if: .always)
        }
    }
}
