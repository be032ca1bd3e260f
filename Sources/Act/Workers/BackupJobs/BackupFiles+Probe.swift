internal import Backups
internal import Platform

extension BackupFiles {
    /// Writes a hidden file, and removes it again. Another store that has the file meanwhile is this one under a second name.
    /// Blocks.
    /// - Parameters:
    ///   - writer: Distinguishes the file from those of other writers.
    ///   - isVisible: Gets the file's name and contents. What a crash has left of an earlier probe has other contents.
    func probe(
        by writer: String, at now: Timestamp, isVisible: (String, [UInt8]) throws(BackupError) -> Bool
    ) throws(BackupError) -> Bool {
        let (name, token) = (".probe.\(writer)", Array("\(now.nanoseconds)\n".utf8))
        try self.put(name, token, if: .always)
        defer { try? self.remove([name]) }
        return try isVisible(name, token)
    }
}
