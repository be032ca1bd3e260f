package import Platform

extension StoreWriter {
    /// Checks that the store was not taken from this writer. Blocks.
    /// - Throws: ``BackupError/Code/refused`` if it was.
    package func requireOwnership(of files: any BackupFiles) throws(BackupError) {
        try self.requireOwnership(of: files, isClaimRequired: false)
    }

    /// - Parameter isClaimRequired: Whether to refuse a store that does not list this writer, such as an empty mount point.
    package func requireOwnership(of files: any BackupFiles, isClaimRequired: Bool) throws(BackupError) {
        let owners = try StoreOwners(reading: files)
        if owners.isOtherStore(than: self.requiredStoreID) {
            throw BackupError(OwnershipConflict.missing, in: files.uri)
        }
        guard let entry = owners[self.uid] else {
            guard isClaimRequired else { return }
            let cause = "it is missing or was replaced: no \(StoreOwners.fileName) there lists this cluster"
            throw BackupError(.refused, "\(files.uri): not written, because \(cause)")
        }
        if let conflict = entry.conflict(with: self) { throw BackupError(conflict, in: files.uri) }
    }
}

extension BackupError {
    package init(_ conflict: OwnershipConflict, in store: String) {
        self.init(.refused, "\(store): not written, because \(conflict)")
    }
}

/// The files of a backup store for one writer. Ownership is checked before every change, because the listing that led to the
/// change may be a minute old, and an upload may take longer than that.
package struct FencedFiles: BackupFiles {
    let files: any BackupFiles
    let writer: StoreWriter
    let isClaimRequired: Bool
    /// Returns the ID that the store must have now. It can become known, or change, while these files are in use.
    package var requiredStoreID: @Sendable () -> String? = { nil }

    package init(files: any BackupFiles, writer: StoreWriter, isClaimRequired: Bool = false) {
        self.files = files
        self.writer = writer
        self.isClaimRequired = isClaimRequired
    }

    package var uri: String { self.files.uri }
    package var limitation: String? { self.files.limitation }

    package func list(_ prefix: String) throws(BackupError) -> [BackupFile] { try self.files.list(prefix) }
    package func entries(_ folder: String) throws(BackupError) -> [BackupFile] { try self.files.entries(folder) }
    package func stat(_ name: String) throws(BackupError) -> BackupFile? { try self.files.stat(name) }
    package func freeBytes() -> Int64? { self.files.freeBytes() }

    package func read(_ name: String, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        try self.files.read(name, at: offset, count: count)
    }

    package func read(_ file: BackupFile, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        try self.files.read(file, at: offset, count: count)
    }

    @discardableResult
    package func put(_ name: String, _ bytes: [UInt8], if condition: PutCondition) throws(BackupError) -> BackupFile {
        try self.owned().put(name, bytes, if: condition)
    }

    package func upload(_ name: String) throws(BackupError) -> any BackupUpload {
        FencedUpload(try self.owned().upload(name), into: self)
    }

    package func remove(_ names: [String]) throws(BackupError) {
        if !names.isEmpty { try self.owned().remove(names) }
    }

    package func sweep() throws(BackupError) { try self.owned().sweep() }
    package func retire(_ folder: String) throws(BackupError) { try self.owned().retire(folder) }

    package func removeLeftovers(_ files: [BackupFile], of mark: BackupFile, newest: Timestamp) throws(BackupError) {
        try self.owned().removeLeftovers(files, of: mark, newest: newest)
    }

    fileprivate func owned() throws(BackupError) -> any BackupFiles {
        var writer = self.writer
        writer.requiredStoreID = self.requiredStoreID() ?? writer.requiredStoreID
        try writer.requireOwnership(of: self.files, isClaimRequired: self.isClaimRequired)
        return self.files
    }
}

extension FencedFiles: BulkOperations {
    package func bulkRemove(_ names: [String]) throws(BackupError) {
        for start in stride(from: 0, to: names.count, by: Self.removalBatchSize) {
            try self.owned().removeInAnyOrder(Array(names[start...].prefix(Self.removalBatchSize)))
        }
    }

    package func bulkList(_ prefix: String, after name: String, firstPageOnly: Bool) throws(BackupError) -> ListingPage {
        try self.files.list(prefix, after: name, firstPageOnly: firstPageOnly)
    }
}

private final class FencedUpload: ObservableUpload {
    private let upload: any BackupUpload
    private let files: FencedFiles

    init(_ upload: any BackupUpload, into files: FencedFiles) {
        self.upload = upload
        self.files = files
    }

    func write(_ bytes: [UInt8]) throws(BackupError) { try self.upload.write(bytes) }
    func abandon() { self.upload.abandon() }
    func onProgress(_ handler: @escaping @Sendable () -> Void) { (self.upload as? any ObservableUpload)?.onProgress(handler) }

    func commit() throws(BackupError) -> BackupFile {
        _ = try self.files.owned()
        return try self.upload.commit()
    }
}
