package import Backups

extension S3Files: BulkOperations {
    package func bulkList(_ prefix: String, after name: String, firstPageOnly: Bool) throws(BackupError) -> ListingPage {
        var listing = ListingPage(files: [], isLast: true)
        try self.pages(prefix, after: name) { page in
            listing.files += self.ours(page.files).filter { name.utf8.lexicographicallyPrecedes($0.name.utf8) }
            listing.isLast = page.next == nil
            // A versioned bucket returns empty pages where it has only delete markers.
            return !firstPageOnly || listing.files.isEmpty
        }
        listing.files.sort { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }
        return listing
    }

    package func bulkRemove(_ names: [String]) throws(BackupError) {
        for start in stride(from: 0, to: names.count, by: Self.removalBatchSize) {
            // A single DELETE is retried if its error is transient, and otherwise names the file and the remedy.
            try self.remove(try self.deleteObjects(Array(names[start...].prefix(Self.removalBatchSize))))
        }
    }

    /// Sends one `DeleteObjects` request.
    /// - Returns: The names that it may not have removed: all of them if the request fails, as it always does in some stores.
    private func deleteObjects(_ names: [String]) throws(BackupError) -> [String] {
        let keys = try names.map { name throws(BackupError) in try self.key(name) }
        let objects = keys.map { "<Object><Key>\(xmlEscaped($0))</Key></Object>" }.joined()
        var request = S3Request(method: "POST", key: "", right: "s3:DeleteObject", root: "DeleteResult")
        request.query = [("delete", "")]
        request.body = Array("<Delete><Quiet>true</Quiet>\(objects)</Delete>".utf8)
        request.isLong = true
        guard let response = try? self.client.call(request) else { return names }
        let failed = Set((response.document?.all("Error") ?? []).map { $0["Key"] ?? "" })
        guard failed.isSubset(of: keys) else { return names }
        return zip(names, keys).filter { failed.contains($0.1) }.map(\.0)
    }
}
