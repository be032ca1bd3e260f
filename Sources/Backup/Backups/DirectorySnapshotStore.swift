package import Platform

/// Snapshots in a directory of this machine: a ``FileSnapshotStore`` on ``DirectoryFiles``.
package typealias DirectorySnapshotStore = FileSnapshotStore

extension FileSnapshotStore {
    /// - Parameters:
    ///   - path: Created with the first snapshot. A relative path starts at the current directory.
    ///   - known: What stores of this disk have read before. By default each store reads all manifests once.
    ///   - freeBytes: The free bytes at a path; nil where that is not known.
    ///   - inspect: The offline walk over a snapshot's pages.
    package init(
        path: String, disk: any Disk, known: KnownManifests = KnownManifests(),
        freeBytes: @escaping @Sendable (_ path: String) -> Int64? = freeBytes(at:),
        inspect: @escaping SnapshotInspection
    ) {
        let files = DirectoryFiles(path: path, disk: disk, freeBytes: freeBytes)
        self.init(files: files, path: files.path, disk: disk, known: known, inspect: inspect)
    }
}
