package import Backups
package import Platform

/// The WAL files that the latest point of a store needs. The replica reads each only once, so it does not notice a later loss.
package struct SourceWALListing: Sendable, Hashable {
    /// For each prefix to list, the name after which the needed files begin.
    package var starts: [String: String]
    /// The files other than pieces, and the folders in which a piece is missing. A new piece therefore changes nothing.
    package var names: Set<String> = []
    package var listedAt: Timestamp?

    package init(starts: [String: String]) {
        self.starts = starts
    }

    /// Lists the store again. Blocks.
    package func updated(from store: any BackupFiles, at now: Timestamp) throws(BackupError) -> SourceWALListing {
        var result = SourceWALListing(starts: self.starts)
        result.listedAt = now
        var pieceCounts: [String: UInt64] = [:]
        for (prefix, start) in self.starts {
            for file in try store.list(prefix, after: start, firstPageOnly: false).files {
                let name = FileName(file.name)
                guard let number = UInt64(name.leaf) else {
                    if !name.leaf.hasPrefix(".") { result.names.insert(file.name) }
                    continue
                }
                // Pieces are numbered from 0, and listed in order.
                if number != pieceCounts[name.folder, default: 0] { result.names.insert(name.folder) }
                pieceCounts[name.folder, default: 0] += 1
            }
        }
        return result
    }
}
