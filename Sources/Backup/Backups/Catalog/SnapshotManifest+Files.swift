public import Platform

extension SnapshotManifest {
    /// False for the description of a file that has no manifest, or a damaged one.
    public var hasManifest: Bool { !self.sha256.isEmpty }

    /// Reads the manifest next to a snapshot file, which need not exist any more. Blocks.
    /// - Returns: Nil if there is none, or it is damaged or cannot be read.
    /// - Throws: Only if the store is unavailable.
    public static func beside(_ snapshot: String, disk: any Disk) throws(BackupError) -> SnapshotManifest? {
        guard snapshot.hasSuffix(SnapshotDirectory.snapshotSuffix) else { return nil }
        let path = snapshot.dropLast(SnapshotDirectory.snapshotSuffix.count) + SnapshotDirectory.manifestSuffix
        do {
            let bytes = try SnapshotDirectory.read(String(path), disk)
            return try SnapshotManifest(decoding: bytes, of: String(path), uri: SnapshotLocation(path: snapshot).uri)
        } catch {
            let error = BackupError(wrapping: error)
            guard error.code != .unavailable else { throw error }
            return nil
        }
    }

    /// The snapshot files that the names in a store's directory stand for, also those of which only the manifest is left.
    public static func files(among names: [String]) -> [String] {
        let files =
            names.filter { !$0.hasPrefix(".") }.compactMap { name in
                if name.hasSuffix(SnapshotDirectory.snapshotSuffix) { return name }
                guard name.hasSuffix(SnapshotDirectory.manifestSuffix) else { return nil }
                return SnapshotDirectory.snapshot(String(name.dropLast(SnapshotDirectory.manifestSuffix.count)))
            } as [String]
        return Set(files).sorted()
    }
}
