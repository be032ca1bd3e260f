internal import Platform

extension VerificationSpec: Fielded {
    package static var blank: VerificationSpec { VerificationSpec(schedule: "") }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "schedule", &self.schedule, .cron,
            "The verification schedule, as five cron fields, in the time zone of the backups.",
            .required)
        list.field(
            "level", &self.level, .choice,
            "Restore builds a data directory from the snapshot and compares its keys. Checksum only reads the file.")
    }
}

extension VerificationStatus: Fielded {
    package static var blank: VerificationStatus { VerificationStatus() }

    package mutating func fields(_ list: inout Fields) {
        list.field("lastScheduledTime", &self.lastScheduledTime, .timestamp, "When the last scheduled verification started.")
        list.field("nextScheduledTime", &self.nextScheduledTime, .timestamp, "When the next verification is due.")
        list.field("runs", &self.runs, .integer, "The number of scheduled verifications that have started.")
        list.field("disabledAt", &self.disabledAt, .timestamp, "When verification was removed from the spec.")
        list.field("underWay", &self.underWay, .object, "The verification in progress.")
        list.field("proofs", &self.proofs, .list(of: .object), "The last verification of each snapshot, the most recent last.")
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

extension SnapshotVerification: Fielded {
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

extension DamagedSegment: Fielded {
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
