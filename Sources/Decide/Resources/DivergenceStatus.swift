package import Platform

/// The last comparison in which all members had the same data.
package struct DataAgreement: Sendable, Hashable {
    package var timelineID: String
    package var revision: Int64
    /// A time at which the cluster had not passed the revision yet.
    package var time: Timestamp

    package init(timelineID: String, revision: Int64, time: Timestamp) {
        self.timelineID = timelineID
        self.revision = revision
        self.time = time
    }
}

/// A member whose data was found to differ, until a snapshot's manifest records which backups that affects.
package struct DivergenceStatus: Sendable, Hashable {
    package var member: String
    package var timelineID: String
    package var foundAt: Timestamp
    package var lastAgreement: DataAgreement?
    package var affectsArchive = false

    package init(member: String, timelineID: String, foundAt: Timestamp) {
        self.member = member
        self.timelineID = timelineID
        self.foundAt = foundAt
    }
}

extension DataAgreement: Fielded {
    package static var blank: DataAgreement { DataAgreement(timelineID: "", revision: 0, time: Timestamp(nanoseconds: 0)) }

    package mutating func fields(_ list: inout Fields) {
        list.field("timelineID", &self.timelineID, .text, "The timeline that the revision belongs to.", .required)
        list.field("revision", &self.revision, .integer, "The revision that was compared.", .required)
        list.field("time", &self.time, .timestamp, "When it was compared.", .required)
    }
}

extension DivergenceStatus: Fielded {
    package static var blank: DivergenceStatus {
        DivergenceStatus(member: "", timelineID: "", foundAt: Timestamp(nanoseconds: 0))
    }

    package mutating func fields(_ list: inout Fields) {
        list.field("member", &self.member, .text, "The name of the member.", .required)
        list.field("timelineID", &self.timelineID, .text, "The timeline whose backups are affected.", .required)
        list.field("foundAt", &self.foundAt, .timestamp, "When the difference was confirmed.", .required)
        list.field("lastAgreement", &self.lastAgreement, .object, "When the member last had the same data as the others.")
        list.field("affectsArchive", &self.affectsArchive, .bool, "Whether the archive may have been read from it since.")
    }
}
