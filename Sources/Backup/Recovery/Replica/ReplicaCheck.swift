internal import Backups
internal import EtcdWire
internal import Platform

/// Records that the follower found no damage in a replica's pages and rows, so that a restore need not read them all.
///
/// The follower renews ``fileVersion`` after each of its own writes. A write by anything else therefore voids the record.
struct ReplicaCheck: WireMessage {
    /// Seconds between two checks of a database with this many bytes: ten minutes, or a second for each 2 MiB.
    static func interval(size: Int64) -> Int64 { max(600, size >> 21) }

    /// When the database was checked, in seconds since the epoch.
    var seconds: Int64 = 0
    /// See ``ReplicaFiles/fileVersion``.
    var fileVersion = ""

    /// Whether readers rely on it. The next check has half an interval to finish.
    func isRecent(at now: Timestamp, size: Int64) -> Bool {
        (now.seconds - Self.interval(size: size) * 3 / 2...now.seconds).contains(self.seconds)
    }

    mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.seconds = try reader.int64()
        case 2: self.fileVersion = try reader.string()
        default: try reader.skip()
        }
    }

    func encode(into writer: inout ProtoWriter) {
        writer.int64(1, self.seconds)
        writer.string(2, self.fileVersion)
    }
}

extension ReplicaFiles {
    private var checkPath: String { "\(self.directory)/checked" }

    /// Changes when the database is written or replaced; nil if it is absent.
    var fileVersion: String? {
        (try? self.disk.stat(self.database)).map { "\($0.inode) \($0.size) \($0.modified.nanoseconds)" }
    }

    /// The record of the database as it is now, if there is one.
    var lastCheck: ReplicaCheck? {
        guard let bytes = try? self.disk.stored.bytes(of: self.checkPath, limit: 4096),
            let check = try? ReplicaCheck.checked(bytes, in: self.checkPath), check.fileVersion == self.fileVersion
        else { return nil }
        return check
    }

    /// The caller holds the lock. The record is not synced: without it, a restore does the check itself.
    func store(_ check: ReplicaCheck?) throws(DiskError) {
        guard let bytes = check?.checksummed else { return try self.disk.deleteTree(self.checkPath) }
        let file = try self.disk.open(self.checkPath, .create)
        defer { try? file.close() }
        try file.write(bytes, at: 0)
        try file.truncate(to: Int64(bytes.count))
    }

    /// Reads all pages and rows of the database, or of a copy.
    func requireNoDamage(in path: String) throws {
        let file = try DatabaseSummary.open(path, disk: self.disk).file
        try DatabaseSurvey.run(file, disk: self.disk, needsTotals: false).findings.requireNoDamage()
    }
}
