internal import Platform

extension StoreWriter {
    /// Checks that the store was not taken from this writer. Blocks.
    /// - Throws: ``BackupError/Code/refused`` if it was.
    public func requireOwnership(of files: any BackupFiles) throws(BackupError) {
        guard let conflict = try StoreOwners(reading: files)[self.uid]?.conflict(with: self) else { return }
        throw BackupError(conflict, in: files.uri)
    }
}

extension BackupError {
    public init(_ conflict: OwnershipConflict, in store: String) {
        self.init(.refused, "\(store): not written, because \(conflict)")
    }
}

extension PiecedFiles {
    /// The same files, which refuse every change once the writer has lost the store.
    public func fenced(for writer: StoreWriter) -> PiecedFiles {
        PiecedFiles(FencedFiles(files: self.files, writer: writer), readsAtOnce: self.readsAtOnce)
    }
}

/// The files of a backup store for one writer. Ownership is checked before every change, because the listing that led to the
/// change may be a minute old, and an upload may take longer than that.
struct FencedFiles: BackupFiles {
    let files: any BackupFiles
    let writer: StoreWriter

    var uri: String { self.files.uri }

    func list(_ prefix: String) throws(BackupError) -> [BackupFile] { try self.files.list(prefix) }
    func entries(_ folder: String) throws(BackupError) -> [BackupFile] { try self.files.entries(folder) }
    func stat(_ name: String) throws(BackupError) -> BackupFile? { try self.files.stat(name) }
    func freeBytes() -> Int64? { self.files.freeBytes() }

    func read(_ name: String, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        try self.files.read(name, at: offset, count: count)
    }

    func read(_ file: BackupFile, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        try self.files.read(file, at: offset, count: count)
    }

    @discardableResult
    func put(_ name: String, _ bytes: [UInt8], if condition: PutCondition) throws(BackupError) -> BackupFile {
        try self.owned().put(name, bytes, if: condition)
    }

    func upload(_ name: String) throws(BackupError) -> any BackupUpload {
        FencedUpload(try self.owned().upload(name), into: self)
    }

    func remove(_ names: [String]) throws(BackupError) {
        if !names.isEmpty { try self.owned().remove(names) }
    }

    func sweep() throws(BackupError) { try self.owned().sweep() }
    func retire(_ folder: String) throws(BackupError) { try self.owned().retire(folder) }

    func removeLeftovers(_ files: [BackupFile], of mark: BackupFile, newest: Timestamp) throws(BackupError) {
        try self.owned().removeLeftovers(files, of: mark, newest: newest)
    }

    fileprivate func owned() throws(BackupError) -> any BackupFiles {
        try self.writer.requireOwnership(of: self.files)
        return self.files
    }
}

private final class FencedUpload: BackupUpload {
    private let upload: any BackupUpload
    private let files: FencedFiles

    init(_ upload: any BackupUpload, into files: FencedFiles) {
        self.upload = upload
        self.files = files
    }

    func write(_ bytes: [UInt8]) throws(BackupError) { try self.upload.write(bytes) }
    func abandon() { self.upload.abandon() }

    func commit() throws(BackupError) -> BackupFile {
        _ = try self.files.owned()
        return try self.upload.commit()
    }
}
