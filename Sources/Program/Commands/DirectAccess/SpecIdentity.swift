internal import Codecs
internal import Platform
internal import Resources

/// The age identity of the spec that `quorate diagnose` prints.
struct SpecIdentity {
    let encryption: BackupEncryptionSpec
    let isNew: Bool

    /// Reads the file, or creates it. An existing one is never replaced, because backups may need it.
    /// - Parameter path: Absolute.
    init(at path: String, on disk: any Disk) throws {
        self.isNew = try disk.stat(path) == nil
        if self.isNew {
            let text = try AgeIdentity.generate().file
            do throws(DiskError) {
                let file = try disk.open(path, .createNew)
                defer { try? file.close() }
                try file.write(Array(text.utf8), at: 0)
                try file.sync()
                try disk.syncDirectory(absolutePath("..", from: path))
            } catch {
                throw CommandError(
                    .failed, "the key for the backups cannot be written: \(error). Name another file with --identity")
            }
        }
        var encryption = BackupEncryptionSpec(
            recipients: try AgeIdentity.all(inFile: path, on: disk).map(\.recipient.description))
        encryption.identityFile = path
        self.encryption = encryption
    }
}
