package import Platform

/// A kind of work that runs beside the reconcile loop. A cluster has at most one job of each kind.
package enum JobKind: String, Sendable, Hashable, CaseIterable {
    case snapshot = "Snapshot"
    case verification = "Verification"
    case retention = "Retention"
    case defragmentation = "Defragmentation"
    /// Builds the data of a restore or of its preview, or writes that data for the first member.
    case restore = "Restore"
}

/// A background job. It is stored before the job starts.
package struct JobStatus: Sendable, Hashable {
    package var type: JobKind
    /// The snapshot, member or restore that the job works on.
    package var target: String
    package var startedAt: Timestamp
    /// The progress, for people; empty until the job has reported any.
    package var message = ""
    /// The bytes of the current phase: processed, expected, and processed per second. Nil where they are not known.
    package var doneBytes: Int64?
    package var totalBytes: Int64?
    package var bytesPerSecond: Int64?

    package init(type: JobKind, target: String, startedAt: Timestamp) {
        self.type = type
        self.target = target
        self.startedAt = startedAt
    }
}

extension JobStatus: Fielded {
    package static var blank: JobStatus { JobStatus(type: .snapshot, target: "", startedAt: Timestamp(nanoseconds: 0)) }

    package mutating func fields(_ list: inout Fields) {
        list.field("type", &self.type, .choice, "Snapshot, Verification, Retention, Defragmentation or Restore.", .required)
        list.field("target", &self.target, .text, "The snapshot, member or restore that the job works on.")
        list.field("startedAt", &self.startedAt, .timestamp, "When the job was started or queued.", .required)
        list.field("message", &self.message, .text, "A description of the progress.", isOmitted: self.message.isEmpty)
        list.field("doneBytes", &self.doneBytes, .integer, "Bytes processed in the current phase.")
        list.field("totalBytes", &self.totalBytes, .integer, "Bytes expected in the current phase.")
        list.field("bytesPerSecond", &self.bytesPerSecond, .integer, "The average rate of the current phase.")
    }
}
