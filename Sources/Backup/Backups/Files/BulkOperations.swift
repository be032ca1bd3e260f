/// The beginning of a listing.
package struct ListingPage: Sendable {
    /// Sorted by bytes. Empty only if the page is the last.
    package var files: [BackupFile]
    package var isLast: Bool

    package init(files: [BackupFile], isLast: Bool) {
        self.files = files
        self.isLast = isLast
    }
}

/// Operations on many files that a kind of store can do in few requests. Callers use the methods of ``BackupFiles`` below,
/// which also work for stores without them.
package protocol BulkOperations: Sendable {
    /// See ``BackupFiles/removeInAnyOrder(_:)``.
    func bulkRemove(_ names: [String]) throws(BackupError)
    /// See ``BackupFiles/list(_:after:firstPageOnly:)``.
    func bulkList(_ prefix: String, after name: String, firstPageOnly: Bool) throws(BackupError) -> ListingPage
}

extension BackupFiles {
    /// How many files one request removes at most. This is the limit of S3's `DeleteObjects`.
    package static var removalBatchSize: Int { 1000 }

    /// Removes files in as few requests as possible. After an error, any of them may remain.
    package func removeInAnyOrder(_ names: [String]) throws(BackupError) {
        guard let bulk = self as? any BulkOperations else { return try self.remove(names) }
        try bulk.bulkRemove(names)
    }

    /// The stored files whose names begin with `prefix` and sort after `name`.
    /// - Parameter firstPageOnly: Whether to stop after one request. A store that does not list in pages returns everything.
    package func list(_ prefix: String, after name: String, firstPageOnly: Bool) throws(BackupError) -> ListingPage {
        guard let bulk = self as? any BulkOperations else {
            let files = try self.list(prefix).filter { name.utf8.lexicographicallyPrecedes($0.name.utf8) }
            return ListingPage(files: files, isLast: true)
        }
        return try bulk.bulkList(prefix, after: name, firstPageOnly: firstPageOnly)
    }
}
