/// Backups that were deleted or overwritten, and that a versioned bucket still has as earlier versions.
package struct EarlierBackups: Sendable, Hashable {
    /// Tells this loss from a later one: the file name of the newest snapshot, or the version of a delete marker.
    package var id: String
    /// The store as it was after the last write that preceded the loss: `s3://bucket@TIME/prefix`. Nil if the credentials may
    /// not list versions.
    package var uri: String?

    package init(id: String, uri: String?) {
        self.id = id
        self.uri = uri
    }

    /// What to do if there is no ``uri``, as a clause.
    package static let missingPermissions = "use credentials that have s3:ListBucketVersions and s3:GetObjectVersion"
    /// Every store that was used has this file, and nothing in Quorate removes it.
    package static let permanentFile = StoreOwners.fileName
}

/// A kind of store that can keep earlier versions of its files.
package protocol VersionHistory: Sendable {
    /// Blocks.
    /// - Parameter folder: Where the snapshots were: empty, or a name that ends with `/`.
    /// - Returns: Nil if the newest snapshot is as it was written, and if versions are not kept.
    func earlierBackups(in folder: String) throws(BackupError) -> EarlierBackups?
    /// Why versions cannot be listed; nil if they can, or that is not known. The answer may be an hour old. Blocks.
    /// - Parameter name: Of a file that exists, and is never rewritten.
    func versionListingFailure(of name: String) -> String?
}
