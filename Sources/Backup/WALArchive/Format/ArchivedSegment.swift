package import Backups
package import Platform

/// The manifest of one closed segment of an archived log. It has the hash of the manifest before it, so that a missing or
/// changed one shows.
package struct ArchivedSegment: Sendable, Hashable {
    /// The segment's file, beside its manifest.
    package var name: String
    package var cluster: String
    /// Hexadecimal.
    package var clusterID: String
    /// The entry before its first, and its last.
    package var after: LogPosition
    package var last: LogPosition
    package var openedAt: Timestamp
    package var closedAt: Timestamp
    package var sizeBytes: Int64
    /// Hexadecimal SHA-256 of the file.
    package var sha256: String
    /// Hexadecimal SHA-256 of the manifest file of the segment before; empty for the first.
    package var previous: String

    package init(
        name: String, cluster: String, clusterID: String, after: LogPosition, last: LogPosition, openedAt: Timestamp,
        closedAt: Timestamp, sizeBytes: Int64, sha256: String, previous: String
    ) {
        self.name = name
        self.cluster = cluster
        self.clusterID = clusterID
        self.after = after
        self.last = last
        self.openedAt = openedAt
        self.closedAt = closedAt
        self.sizeBytes = sizeBytes
        self.sha256 = sha256
        self.previous = previous
    }
}

extension ArchivedSegment {
    private static let kind = "ArchivedSegment"

    /// The manifest's file.
    func encoded() -> [UInt8] {
        let fields: Mapping = [
            "name": .string(self.name),
            "cluster": .string(self.cluster),
            "clusterID": .string(self.clusterID),
            "afterIndex": .int(self.after.index),
            "afterTerm": .int(self.after.term),
            "lastIndex": .int(self.last.index),
            "lastTerm": .int(self.last.term),
            "openedAt": .string(self.openedAt.exact),
            "closedAt": .string(self.closedAt.exact),
            "sizeBytes": .int(self.sizeBytes),
            "sha256": .string(self.sha256),
            "previous": .string(self.previous),
        ]
        return SealedText.record(kind: Self.kind, fields)
    }

    init(decoding bytes: [UInt8], of path: String) throws(BackupError) {
        let reader = try SealedText.fields(kind: Self.kind, in: bytes, of: path)
        self.init(
            name: try reader.text("name"), cluster: try reader.text("cluster"), clusterID: try reader.text("clusterID"),
            after: LogPosition(index: try reader.integer("afterIndex"), term: try reader.integer("afterTerm")),
            last: LogPosition(index: try reader.integer("lastIndex"), term: try reader.integer("lastTerm")),
            openedAt: try reader.time("openedAt"), closedAt: try reader.time("closedAt"),
            sizeBytes: try reader.integer("sizeBytes"), sha256: try reader.text("sha256"),
            previous: try reader.text("previous"))
    }
}

extension ArchivedSegment {
    /// Whether its time marks leave out or repeat any time.
    /// - Parameter previous: The time of the last mark before it, or at least when that segment was closed.
    func hasTimeJump(in marks: [TimeMark], after previous: Timestamp?) -> Bool {
        let runs = [TimeRun](joining: marks.confirmed.map(TimeRun.init))
        guard runs.count == 1, runs[0].link != .never else { return !marks.isEmpty }
        let steps = [runs[0].first.time - (previous ?? runs[0].first.time), self.closedAt - runs[0].last.time]
        return steps.contains { $0 < .seconds(-1) || $0 > TimeRun.maxInterval }
    }
}
