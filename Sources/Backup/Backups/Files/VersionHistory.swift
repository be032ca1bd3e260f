/// Backups that were deleted or overwritten, and that a versioned bucket still has as earlier versions.
package struct EarlierBackups: Sendable, Hashable {
    /// The file name of the newest snapshot.
    package var snapshot: String
    /// The store as it was after the last write that preceded the loss: `s3://bucket@TIME/prefix`.
    package var uri: String

    package init(snapshot: String, uri: String) {
        self.snapshot = snapshot
        self.uri = uri
    }
}

/// A kind of store that can keep earlier versions of its files.
package protocol VersionHistory: Sendable {
    /// Blocks.
    /// - Parameter folder: Where the snapshots were: empty, or a name that ends with `/`.
    /// - Returns: Nil if the newest snapshot is as it was written, and if versions are not kept or may not be listed.
    func earlierBackups(in folder: String) throws(BackupError) -> EarlierBackups?
    /// Why versions cannot be listed; nil if they can, or that is not known. The answer may be an hour old. Blocks.
    /// - Parameter name: Of a file that exists, and is never rewritten.
    func versionListingFailure(of name: String) -> String?
}
