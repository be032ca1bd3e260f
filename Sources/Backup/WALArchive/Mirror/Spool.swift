package import Backups
package import Platform

/// How far an archive on this machine is durable, after a round of its archiver.
package struct Spooled: Sendable, Hashable {
    package var location: ArchiveLocation
    /// The open segment: all before it are closed.
    package var segment: String
    /// How many bytes of the open segment, and of its time marks, are durable and will not change.
    package var logBytes: Int64
    package var timesBytes: Int64
    package var position: LogPosition
    /// All that was committed until then is in the archive.
    package var completeUntil: Timestamp?
    /// The time of the last confirmed mark; nil if that is not known.
    var markedUntil: Timestamp?
    /// When the round was.
    package var at: Timestamp

    package init(
        location: ArchiveLocation, segment: String, logBytes: Int64, timesBytes: Int64, position: LogPosition,
        completeUntil: Timestamp?, at: Timestamp
    ) {
        self.location = location
        self.segment = segment
        self.logBytes = logBytes
        self.timesBytes = timesBytes
        self.position = position
        self.completeUntil = completeUntil
        self.at = at
    }

    /// False if the open segment was removed, cut or replaced, so that the archiver writes to files that nobody can read.
    func isOnDisk(in root: String, _ disk: any Disk) -> Bool {
        [(self.segment, self.logBytes), (ArchivedSegment.timesName(of: self.segment), self.timesBytes)].allSatisfy {
            name, size in
            do { return try disk.stat("\(root)/\(self.location.name)/\(name)")?.size ?? 0 >= size } catch { return true }
        }
    }
}

/// Notes in a spool which archives the bucket alone has, as hidden files. Another one that begins where one of them does would
/// have its name. A file is empty, or has an ``ArchiveHandover``: a line with its end and any idle time, and then its
/// last record.
struct ArchivesElsewhere {
    /// The spool.
    let root: String
    let disk: any Disk

    private static let suffix = ".elsewhere"

    func add(_ locations: [ArchiveLocation]) throws(DiskError) {
        let known = try self.all()
        for location in locations where !known.contains(location) { try self.write([], for: location) }
    }

    /// Notes where the spool's next archive begins.
    func add(_ handover: ArchiveHandover) throws(DiskError) {
        let time = handover.idleUntil.map { " \($0.exact)" } ?? ""
        try self.write(Array("\(handover.end)\(time)\n".utf8) + handover.lastRecord, for: handover.location)
    }

    private func write(_ bytes: [UInt8], for location: ArchiveLocation) throws(DiskError) {
        try self.disk.makeDirectory(self.root)
        try self.disk.writeAndSync(bytes, to: self.path(of: location))
        try self.disk.syncDirectory(self.root)
    }

    private func path(of location: ArchiveLocation) -> String { "\(self.root)/.\(location.name)\(Self.suffix)" }

    /// The handover of a cluster's newest archive that the store alone has; nil if it has none.
    func handover(of clusterID: UInt64) throws(DiskError) -> ArchiveHandover? {
        guard let location = try self.all().filter({ $0.clusterID == clusterID }).max(by: { $0.base < $1.base }) else {
            return nil
        }
        let bytes = try self.disk.bytes(of: self.path(of: location))
        let line = bytes.prefix { $0 != UInt8(ascii: "\n") }
        let fields = String(decoding: line, as: UTF8.self).split(separator: " ")
        let time = fields.dropFirst().first.flatMap { Timestamp(rfc3339: String($0)) }
        return UInt64(fields.first ?? "").map {
            ArchiveHandover(location: location, end: $0, lastRecord: Array(bytes.dropFirst(line.count + 1)), idleUntil: time)
        }
    }

    func all() throws(DiskError) -> Set<ArchiveLocation> {
        guard try self.disk.stat(self.root) != nil else { return [] }
        return Set(
            try self.disk.list(self.root).filter { $0.hasPrefix(".") && $0.hasSuffix(Self.suffix) }
                .compactMap { ArchiveLocation(String($0.dropFirst().dropLast(Self.suffix.count))) })
    }
}
