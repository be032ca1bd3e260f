internal import EtcdFiles
internal import MemberCore
internal import Platform

/// Writes down a database that a peer sends, on a thread of its own. It takes its place under the name that the log will
/// look for only when it is whole and durable, and holds the entries that it is said to.
final class SnapshotReceiver: Sendable {
    private enum Part: Sendable {
        case bytes([UInt8])
        case end
    }

    /// After so many the file is synced. One sync of it all would hold up every log on the same disk for seconds.
    private static let syncBytes: Int64 = 8 << 20

    private let mailbox = Mailbox<Part>()

    /// - Parameters:
    ///   - number: Distinguishes the temporary files of concurrent transfers.
    ///   - expectedBytes: The size that the peer announced, if any. What cannot fit is refused before it fills the disk.
    ///   - took: Called with the number of bytes after each write.
    ///   - done: Called once. After a failure or ``cancel()``, the temporary file has been removed.
    init(
        _ index: UInt64, _ files: SnapshotFiles, _ disk: any Disk, number: UInt64, expectedBytes: Int64? = nil,
        took: @escaping @Sendable (Int) -> Void, done: @escaping @Sendable (MemberError?) -> Void
    ) {
        let mailbox = self.mailbox
        startThread(named: "take-snapshot") {
            let path = files.receivedDatabasePath(index)
            let part = "\(path).\(number)\(MemberDirectory.partSuffix)"
            do throws(MemberError) {
                try Self.checkSpace(for: expectedBytes, in: files.directory)
                guard try MemberError.onDisk({ () throws(DiskError) in try Self.write(part, disk, mailbox, took) }) else {
                    throw MemberError(.network, "the transfer ended before the database was complete")
                }
                try Self.check(part, index, disk)
                try MemberError.onDisk { () throws(DiskError) in
                    try disk.rename(part, to: path)
                    try disk.syncDirectory(files.directory)
                }
                done(nil)
            } catch {
                mailbox.close()
                done(Self.remove(part, disk, after: error))
            }
        }
    }

    func receive(_ bytes: [UInt8]) { self.mailbox.send(.bytes(bytes)) }
    func finish() { self.mailbox.send(.end) }
    /// Discards what was received. Has no effect after ``finish()``.
    func cancel() { self.mailbox.close() }

    private static func checkSpace(for bytes: Int64?, in directory: String) throws(MemberError) {
        guard let bytes, let free = freeBytes(at: directory), free < bytes else { return }
        throw MemberError(
            .disk,
            "\(directory): not enough space: the database needs \(bytes) bytes, and \(free) are free; free some disk space")
    }

    private static func check(_ part: String, _ index: UInt64, _ disk: any Disk) throws(MemberError) {
        let problem: String
        do throws(MemberError) {
            let applied = try MemberDirectory.appliedIndex(of: part, disk)
            if applied == index { return }
            problem = "it holds the entries up to \(applied)"
        } catch {
            problem = error.message
        }
        throw MemberError(.corrupt, "the database that came with the snapshot at index \(index): \(problem)")
    }

    /// - Returns: `failure`, which also says so if the file could not be removed. The next start removes it then.
    private static func remove(_ part: String, _ disk: any Disk, after failure: MemberError) -> MemberError {
        do throws(DiskError) {
            if try disk.stat(part) != nil { try disk.remove(part) }
            return failure
        } catch {
            return MemberError(failure.code, "\(failure.message); the partial file remains: \(error)")
        }
    }

    /// - Returns: Whether the peer sent it all.
    private static func write(
        _ part: String, _ disk: any Disk, _ mailbox: Mailbox<Part>, _ took: (Int) -> Void
    ) throws(DiskError) -> Bool {
        let file = try disk.open(part, .create)
        let isComplete: Bool
        do throws(DiskError) { isComplete = try Self.copy(from: mailbox, to: file, took) } catch {
            // An open file keeps its space when it is removed. The first error is the one to report.
            try? file.close()
            throw error
        }
        try file.close()
        return isComplete
    }

    private static func copy(
        from mailbox: Mailbox<Part>, to file: any DiskFile, _ took: (Int) -> Void
    ) throws(DiskError) -> Bool {
        try file.truncate(to: 0)
        var offset: Int64 = 0
        while let parts = mailbox.receive() {
            for received in parts {
                switch received {
                case .bytes(let bytes):
                    try file.write(bytes, at: offset)
                    offset += Int64(bytes.count)
                    if offset % Self.syncBytes < bytes.count { try file.sync() }
                    took(bytes.count)
                case .end:
                    try file.sync()
                    return true
                }
            }
        }
        return false
    }
}
