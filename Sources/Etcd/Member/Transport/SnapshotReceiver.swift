internal import Platform
internal import WriteAheadLog
internal import MemberCore

/// Writes down a database that a peer sends, on a thread of its own. It takes its place under the name that the log will
/// look for only when it is whole and durable, and holds the entries that it is said to.
final class SnapshotReceiver: Sendable {
    private enum Part: Sendable {
        case bytes([UInt8])
        case end
        case broken
    }

    /// After so many the file is synced. One sync of it all would hold up every log on the same disk for seconds.
    private static let syncBytes: Int64 = 8 << 20

    private let mailbox = Mailbox<Part>()

    /// - Parameters:
    ///   - number: Keeps apart what comes at the same time.
    ///   - took: Told how many bytes are on the disk, whenever more are.
    ///   - done: Told once, unless the peer broke off.
    init(
        _ index: UInt64, _ files: SnapshotFiles, _ disk: any Disk, number: UInt64, took: @escaping @Sendable (Int) -> Void,
        done: @escaping @Sendable (MemberError?) -> Void
    ) {
        let mailbox = self.mailbox
        startThread(named: "take-snapshot") {
            let path = files.receivedDatabasePath(index)
            let part = "\(path).\(number)\(MemberDirectory.partSuffix)"
            do throws(MemberError) {
                guard try MemberError.onDisk({ () throws(DiskError) in try Self.write(part, disk, mailbox, took) }) else {
                    return
                }
                try Self.check(part, index, disk)
                try MemberError.onDisk { () throws(DiskError) in
                    try disk.rename(part, to: path)
                    try disk.syncDirectory(files.directory)
                }
                done(nil)
            } catch {
                mailbox.close()
                done(error)
            }
        }
    }

    func receive(_ bytes: [UInt8]) { self.mailbox.send(.bytes(bytes)) }
    func finish() { self.mailbox.send(.end) }
    func breakOff() { self.mailbox.send(.broken) }

    private static func check(_ part: String, _ index: UInt64, _ disk: any Disk) throws(MemberError) {
        let problem: String
        do throws(MemberError) {
            let applied = try MemberDirectory.appliedIndex(of: part, disk)
            if applied == index { return }
            problem = "it holds the entries up to \(applied)"
        } catch {
            problem = error.message
        }
        try MemberError.onDisk { () throws(DiskError) in try disk.remove(part) }
        throw MemberError(.corrupt, "the database that came with the snapshot at index \(index): \(problem)")
    }

    /// - Returns: Whether the peer sent it all.
    private static func write(
        _ part: String, _ disk: any Disk, _ mailbox: Mailbox<Part>, _ took: (Int) -> Void
    ) throws(DiskError) -> Bool {
        let file = try disk.open(part, .create)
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
                case .broken:
                    try file.close()
                    try disk.remove(part)
                    return false
                case .end:
                    try file.sync()
                    try file.close()
                    return true
                }
            }
        }
        return false
    }
}
