package import Platform

/// When the cluster's snapshots are proven, and how.
package struct VerificationSpec: Sendable, Hashable, Fielded {
    package enum Level: String, Sendable, Hashable, CaseIterable {
        /// The file's hash, pages and rows are checked.
        case checksum = "Checksum"
        /// A data directory is made of it, as a restore does, and its keys are compared with the member's.
        case restore = "Restore"
    }

    /// Cron, five fields, in the time zone of the backups.
    package var schedule: String
    package var level = Level.restore

    package init(schedule: String) {
        self.schedule = schedule
    }

    package static var blank: VerificationSpec { VerificationSpec(schedule: "30 3 * * *") }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "schedule", &self.schedule, .cron,
            "The verification schedule, as five cron fields, in the time zone of the backups.")
        list.field(
            "level", &self.level, .choice,
            "Restore builds a data directory from the snapshot and compares its keys. Checksum only reads the file.")
    }
}

/// What is known of the proofs of a cluster's snapshots.
package struct VerificationStatus: Sendable, Hashable, DefaultFielded {
    /// A proof that was begun.
    package struct Order: Sendable, Hashable {
        /// The snapshot's name.
        package var snapshot: String
        package var since: Timestamp
        /// The name of the copy that has the snapshot; nil for the first store.
        package var copy: String?

        package init(snapshot: String, since: Timestamp) {
            self.snapshot = snapshot
            self.since = since
        }
    }

    /// When the schedule last began a proof, and when it begins the next.
    package var lastScheduledTime: Timestamp?
    package var nextScheduledTime: Timestamp?
    /// Proofs that the schedule has begun.
    package var runs: Int64 = 0
    package var underWay: Order?
    /// When verification was disabled, while the damage that it found is still remembered.
    package var disabledAt: Timestamp?
    /// When the first scheduled verification since the last success began. It outlasts the results, which are forgotten with
    /// their snapshots.
    package var pendingSince: Timestamp?
    /// The last of each snapshot, in the order in which they were made.
    package var proofs: [SnapshotVerification] = []

    package init() {}

    /// The newest proof of damage, until a newer snapshot has proven to be good since.
    package var damage: SnapshotVerification? { self.damage(isCopy: false) }

    /// - Parameter isCopy: A copy is filled newest first and numbers its snapshots as they arrive, so their times are compared.
    package func damage(isCopy: Bool) -> SnapshotVerification? {
        var good: [SnapshotVerification] = []
        for proof in self.proofs.reversed() {
            if proof.result == .damaged,
                !good.contains(where: { isCopy ? $0.takenAt > proof.takenAt : $0.isNewer(than: proof) })
            {
                return proof
            }
            if proof.result.isGood { good.append(proof) }
        }
        return nil
    }

    /// When the damage is forgotten, as sentences; nil while the spec has verification.
    package var disabledNotice: String? {
        self.disabledAt.map {
            "Verification is disabled, so from \($0 + PendingRemoval.gracePeriod) retention counts damaged backups "
                + "as intact, and may remove the older ones. To prevent that, take it out of spec.backup.disable."
        }
    }

    /// Its form in the verification record of a backup store.
    package var document: Node { self.written }
    package init(document: Node) throws(SpecErrors) { self = try Self.read(stored: document, file: "") }

    /// The last proof that a snapshot is good.
    package var lastGood: SnapshotVerification? { self.proofs.last { $0.result.isGood } }

    /// The last one whose restore came to its end.
    package var lastRestore: SnapshotVerification? { self.proofs.last { $0.restoreMilliseconds != nil } }

    /// The last proof of a snapshot, by its name.
    package subscript(snapshot: String) -> SnapshotVerification? { self.proofs.last { $0.snapshot == snapshot } }

    package mutating func fields(_ list: inout Fields) {
        list.field("lastScheduledTime", &self.lastScheduledTime, .timestamp, "When the last scheduled verification started.")
        list.field("nextScheduledTime", &self.nextScheduledTime, .timestamp, "When the next verification is due.")
        list.field("runs", &self.runs, .integer, "The number of scheduled verifications that have started.")
        list.field("disabledAt", &self.disabledAt, .timestamp, "When verification was disabled in the spec.")
        list.field(
            "pendingSince", &self.pendingSince, .timestamp,
            "When the first scheduled verification after the last success started.")
        list.field("underWay", &self.underWay, .object, "The verification in progress.")
        list.field("proofs", &self.proofs, .list(of: .object), "The last verification of each snapshot, the most recent last.")
    }
}

/// The result of verifying a snapshot.
package struct SnapshotVerification: Sendable, Hashable, Fielded {
    package enum Result: String, Sendable, Hashable, CaseIterable {
        /// It is encrypted, and the spec names no identity. Its stored bytes are intact; nothing else was checked.
        case bytesChecked = "BytesChecked"
        /// The file is sound.
        case checked = "Checked"
        /// It was restored. There was nothing to compare its keys with.
        case restored = "Restored"
        /// It was restored, and its keys are those that the member had.
        case compared = "Compared"
        case damaged = "Damaged"
        /// The proof could not be made.
        case unknown = "Unknown"

        package var isGood: Bool { self != .damaged && self != .unknown }
    }

    /// The snapshot's name.
    package var snapshot: String
    /// Its place among the others, and when it was taken.
    package var number: Int64
    package var takenAt: Timestamp
    package var revision: Int64
    package var result: Result
    /// When the proof ended.
    package var time: Timestamp
    /// How long the restore took; nil where none was made, or not to its end.
    package var restoreMilliseconds: Int64?
    /// What is wrong, or why nothing is known; empty for a good one.
    package var message: String
    /// The revision that was reached by replaying the WAL archive onto it; nil if nothing was replayed.
    package var replayedRevision: Int64?
    /// Damage in the part of the WAL archive that follows it.
    package var damagedSegments: [DamagedSegment] = []

    /// Whether the snapshot or the archive after it is damaged.
    package var foundDamage: Bool { self.result == .damaged || !self.damagedSegments.isEmpty }

    package init(
        snapshot: String, number: Int64, takenAt: Timestamp, revision: Int64, result: Result, time: Timestamp,
        restoreMilliseconds: Int64? = nil, message: String = ""
    ) {
        self.snapshot = snapshot
        self.number = number
        self.takenAt = takenAt
        self.revision = revision
        self.result = result
        self.time = time
        self.restoreMilliseconds = restoreMilliseconds
        self.message = message
    }

    /// By the numbers of the snapshots, since a clock may have been set; without numbers, by when they were taken.
    package func isNewer(than other: SnapshotVerification) -> Bool {
        self.number != other.number ? self.number > other.number : self.takenAt > other.takenAt
    }

    /// In a few words: `restored in 2.3 s, its keys are the member's`
    package var words: String {
        let restored = self.restoreMilliseconds.map { "restored in \($0 / 1000).\($0 / 100 % 10) s" } ?? "restored"
        let replayed = self.replayedRevision.map { "; the WAL archive was replayed up to revision \($0)" } ?? ""
        return switch self.result {
        case .bytesChecked: "only the stored bytes were checked, because the spec names no identity to decrypt them"
        case .checked: "its hash, pages and rows are intact"
        case .restored: "\(restored); there was nothing to compare its keys with\(replayed)"
        case .compared: "\(restored); its keys match the member's\(replayed)"
        case .damaged: "damaged: \(self.message)"
        case .unknown: "not verified: \(self.message)"
        }
    }

    package static var blank: SnapshotVerification {
        let never = Timestamp(nanoseconds: 0)
        return SnapshotVerification(snapshot: "", number: 0, takenAt: never, revision: 0, result: .unknown, time: never)
    }

    package mutating func fields(_ list: inout Fields) {
        list.field("snapshot", &self.snapshot, .text, "The name of the snapshot.", .required)
        list.field("number", &self.number, .integer, "The snapshot's position among the others.")
        list.field("takenAt", &self.takenAt, .timestamp, "When the snapshot was taken.", .required)
        list.field("revision", &self.revision, .integer, "The revision that it holds.")
        list.field(
            "result", &self.result, .choice(unknown: .unknown),
            "Checked, Restored, Compared with the member's keys, Damaged, or Unknown.")
        list.field("time", &self.time, .timestamp, "When the verification finished.", .required)
        list.field("restoreMilliseconds", &self.restoreMilliseconds, .integer, "How long the restore took.")
        list.field(
            "message", &self.message, .text, "What is wrong, or why the result is unknown.", isOmitted: self.message.isEmpty)
        list.field("replayedRevision", &self.replayedRevision, .integer, "The revision that replaying the WAL archive reached.")
        list.field(
            "damagedSegments", &self.damagedSegments, .list(of: .object), "Damage in the WAL archive after the snapshot.",
            isOmitted: self.damagedSegments.isEmpty)
    }
}

/// A segment of the WAL archive in which verification found damage.
package struct DamagedSegment: Sendable, Hashable, Fielded {
    /// The segment's path or URI.
    package var path: String
    /// The index of the last entry that can be read, and the last time mark up to it.
    package var lastEntry: Int64
    package var lastTime: Timestamp?
    /// The index of the last entry that is known to be lost; nil if only time marks are.
    package var lostThrough: Int64?
    package var message: String

    package init(path: String, lastEntry: Int64, message: String) {
        self.path = path
        self.lastEntry = lastEntry
        self.message = message
    }

    package static var blank: DamagedSegment { DamagedSegment(path: "", lastEntry: 0, message: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field("path", &self.path, .text, "The path or URI of the segment.", .required)
        list.field("lastEntry", &self.lastEntry, .integer, "The index of the last entry that can be read.")
        list.field("lastTime", &self.lastTime, .timestamp, "The last time that can be restored from the segment.")
        list.field(
            "lostThrough", &self.lostThrough, .integer, "The last entry known to be lost. Absent if only timestamps are lost.")
        list.field("message", &self.message, .text, "What is wrong with the segment.")
    }
}

extension BackupStatus {
    /// The controller that writes the backups, to begin a sentence.
    package var writerName: String {
        self.writer.flatMap { $0.host.isEmpty ? nil : "The controller on \($0.host)" } ?? "Another controller"
    }

    /// The verifications of a copy by its name, or of the first store for nil.
    package subscript(verificationOf copy: String?) -> VerificationStatus? {
        get { copy == nil ? self.verification : self.copies.first { $0.name == copy }?.verification }
        set {
            if copy == nil { self.verification = newValue }
            if let index = self.copies.firstIndex(where: { $0.name == copy }) { self.copies[index].verification = newValue }
        }
    }
}

extension VerificationStatus.Order: Fielded {
    package static var blank: VerificationStatus.Order {
        VerificationStatus.Order(snapshot: "", since: Timestamp(nanoseconds: 0))
    }

    package mutating func fields(_ list: inout Fields) {
        list.field("snapshot", &self.snapshot, .text, "The name of the snapshot.", .required)
        list.field("since", &self.since, .timestamp, "When the verification was requested.", .required)
        list.field("copy", &self.copy, .text, "The name of the backup copy that is verified. Absent for the first store.")
    }
}
