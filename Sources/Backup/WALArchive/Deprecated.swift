public import Backups

extension PiecedFiles {
    /// What is directly in a folder, without the files that are there only in pieces.
    @available(*, deprecated, message: "list the files that this one wraps")
    public func wholeEntries(_ folder: String) throws(BackupError) -> [BackupFile] { try self.files.entries(folder) }
}
