internal import Backups
package import Platform

/// The sources of `quorate restore-host`. A backup store is set apart, because it also has the record of restores and the
/// host files.
package struct HostSources: Sendable, Hashable {
    /// Nil if none was named. The spec's store then has the record, and is restored from only if there are no files.
    package private(set) var store: String?
    /// Snapshots, members' data, spools and replicas.
    package private(set) var files: [String] = []

    package init() {}

    /// Reads no bucket, since it may be down. Blocks.
    /// - Parameter stores: The paths that are known to be backup stores.
    package init(_ paths: [String], stores: [String], disk: any Disk) throws(CommandError) {
        for path in paths {
            if !stores.contains(path), Self.isFile(path, disk) {
                self.files.append(SnapshotLocation.isInBucket(path) ? path : absolutePath(path))
            } else if let store {
                throw CommandError(
                    .usage, "--from takes one backup store, and neither \(store) nor \(path) is a snapshot or a member's data")
            } else {
                self.store = path
            }
        }
    }

    /// What stands for the files in the record of restores, in the place of a snapshot's name; nil if a store is restored.
    package var label: String? { self.store == nil ? self.files.first.map { FileName($0).leaf } : nil }

    private static func isFile(_ path: String, _ disk: any Disk) -> Bool {
        if SnapshotLocation.isInBucket(path) { return path.hasSuffix(".snapshot") || path.hasSuffix(".db") }
        guard let info = try? disk.stat(path) else { return false }
        guard info.isDirectory, let names = try? disk.list(path) else { return !info.isDirectory }
        return SnapshotManifest.files(among: names).isEmpty
            && names.contains { ["member", "wal", "snap", "history", "archive"].contains($0) || $0.hasSuffix(".wal") }
    }
}
