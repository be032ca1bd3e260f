package import Platform

/// A period in which one member's data may have differed from the majority's, so that the backups from it cannot be trusted.
///
/// For example, all members have the same hash at revision 900, and at revision 950 that of `m1` differs. The fault began at an
/// unknown point in between, so nothing that came from `m1` after revision 900 is trusted. Every later manifest carries the
/// record for as long as those backups exist, so that a restore finds it in the store alone.
package struct Divergence: Sendable, Hashable {
    package var member: String
    /// A period that spans several timelines has a record for each.
    package var timelineID: String
    /// The last revision of this timeline at which all members were seen to agree; 0 if there is none.
    package var agreedRevision: Int64 = 0
    /// When they were last seen to agree; nil if they never were.
    package var agreedAt: Timestamp?
    package var foundAt: Timestamp
    /// Whether the timeline's archive may have been read from the member since then. That applies only to an external cluster:
    /// a WAL holds requests, which are the same on every member, and a watch stream holds their results.
    package var affectsArchive = false

    package init(member: String, timelineID: String, foundAt: Timestamp) {
        self.member = member
        self.timelineID = timelineID
        self.foundAt = foundAt
    }

    /// The last time to which an affected archive may be restored.
    var trustedUntil: Timestamp { self.agreedAt ?? Timestamp(nanoseconds: .min) }

    package func affects(_ labels: SnapshotLabels) -> Bool {
        labels.member == self.member && labels.clusterID == self.timelineID
            && labels.takenAt >= self.agreedAt ?? labels.takenAt && labels.takenAt <= self.foundAt
    }

    /// Completes a sentence that names a backup.
    package var explanation: String {
        let revision = self.agreedRevision > 0 ? " (revision \(self.agreedRevision))" : ""
        let agreement = self.agreedAt.map { "last agreed with it at \($0)\(revision)" }
        return "came from \(self.member), whose data differed from the majority's at \(self.foundAt) and "
            + (agreement ?? "was never seen to agree with it")
    }
}

/// Which members the archive of an external cluster's timeline was read from.
package struct ArchiveSources: Sendable, Hashable {
    /// When this controller continued the archive, whose earlier sources it does not know. Nil if it began the archive.
    package var knownSince: Timestamp?
    /// When each member was last read, by its ID.
    package var lastReads: [UInt64: Timestamp] = [:]

    package init(knownSince: Timestamp?) {
        self.knownSince = knownSince
    }

    /// - Parameter time: Nil for any time.
    package func mayInclude(_ memberID: UInt64, since time: Timestamp?) -> Bool {
        [self.knownSince, self.lastReads[memberID]].contains { read in read.map { $0 >= time ?? $0 } ?? false }
    }
}

extension [SnapshotManifest] {
    /// What the manifests record, each once, oldest first.
    package var divergences: [Divergence] {
        var seen: Set<Divergence> = []
        return self.flatMap { $0.labels.divergences + $0.inheritedDivergences }.filter { seen.insert($0).inserted }
    }
}

extension Divergence {
    /// Its form in a manifest.
    var node: Node {
        var object: Mapping = [
            "member": .string(self.member), "timelineID": .string(self.timelineID), "foundAt": .string(self.foundAt.exact),
            "agreedRevision": .int(self.agreedRevision), "affectsArchive": .bool(self.affectsArchive),
        ]
        if let agreedAt { object["agreedAt"] = .string(agreedAt.exact) }
        return .mapping(object)
    }

    init(_ reader: FieldReader) throws(BackupError) {
        self.init(
            member: try reader.text("member"), timelineID: try reader.text("timelineID"), foundAt: try reader.time("foundAt"))
        self.agreedRevision = try reader.integer("agreedRevision")
        if reader.object["agreedAt"] != nil { self.agreedAt = try reader.time("agreedAt") }
        self.affectsArchive = reader.object["affectsArchive"]?.bool ?? true
    }
}
