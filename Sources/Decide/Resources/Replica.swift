package import Platform

/// `spec.backup.replica`: a database on the controller's disk, onto which the WAL archive is replayed continuously.
package struct ReplicaSpec: Sendable, Hashable, DefaultFielded {
    /// How far back the replica can be rewound.
    package var history: Duration = .seconds(3600)

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "history", &self.history, .duration(.seconds(1)...(.seconds(86_400)), wholeMilliseconds: true),
            "How far back the replica can be rewound. Older points are restored from a snapshot.")
    }
}

/// How far the warm replica has replayed the backup store, and how it compares with the cluster.
package struct ReplicaStatus: Sendable, Hashable, Fielded {
    package enum Phase: String, Sendable, CaseIterable {
        /// It is being opened or restored, or the store has no snapshot yet.
        case building = "Building"
        case following = "Following"
        /// It does not advance. The message has the cause.
        case failed = "Failed"
    }

    /// A revision at which the replica's HashKV was compared with the members'.
    package struct Comparison: Sendable, Hashable {
        package var revision: Int64
        package var time: Timestamp

        package init(revision: Int64, time: Timestamp) {
            self.revision = revision
            self.time = time
        }
    }

    package var phase: Phase
    package var message: String
    /// The timeline that it follows, and the last revision that it has replayed.
    package var timelineID: String?
    package var revision: Int64 = 0
    /// The last time mark that it has replayed, by the source's clock.
    package var sourceTime: Timestamp?
    /// The age of ``sourceTime``.
    package var lagSeconds: Int64?
    /// The oldest revision to which it can be rewound.
    package var oldestRevision: Int64 = 0
    package var sizeBytes: Int64 = 0
    package var lastMatch: Comparison?
    /// Its time is when the difference was found.
    package var lastMismatch: Comparison?

    package init(_ phase: Phase = .building, _ message: String = "") {
        self.phase = phase
        self.message = message
    }

    /// The status without what changes by itself.
    package var withoutMeasurements: ReplicaStatus {
        var status = ReplicaStatus()
        status.phase = self.phase
        status.timelineID = self.timelineID
        status.lastMatch = self.lastMatch.map { _ in .blank }
        status.lastMismatch = self.lastMismatch
        return status
    }

    /// What has been checked, as a sentence without its full stop.
    package func summary(at now: Timestamp) -> String {
        guard self.phase == .following else { return self.message.isEmpty ? "it is being built from the store" : self.message }
        guard let match = self.lastMatch else {
            return "revision \(self.revision) was restored from the store, and has not been compared with the cluster yet"
        }
        let age = max(0, now.seconds - match.time.seconds)
        return "revision \(match.revision), \(age) s ago, was restored from the store and equals the cluster"
    }

    package static var blank: ReplicaStatus { ReplicaStatus() }

    package mutating func fields(_ list: inout Fields) {
        list.field(
            "phase", &self.phase, .choice(unknown: .building), "The state of the replica: Building, Following or Failed.")
        list.field("message", &self.message, .text, "Why the replica does not advance.", isOmitted: self.message.isEmpty)
        list.field("timelineID", &self.timelineID, .text, "The timeline that the replica follows.")
        list.field("revision", &self.revision, .integer, "The last revision that was replayed from the store.")
        list.field("sourceTime", &self.sourceTime, .timestamp, "The last timestamp of the WAL archive that was replayed.")
        list.field("lagSeconds", &self.lagSeconds, .integer, "The age of sourceTime, in seconds.")
        list.field("oldestRevision", &self.oldestRevision, .integer, "The oldest revision that the replica can be rewound to.")
        list.field("sizeBytes", &self.sizeBytes, .integer, "The size of the replica and its history on the controller's disk.")
        list.field("lastMatch", &self.lastMatch, .object, "The last comparison in which the replica had the members' HashKV.")
        list.field("lastMismatch", &self.lastMismatch, .object, "The last comparison in which it differed. Kept for a day.")
    }
}

extension ReplicaStatus.Comparison: Fielded {
    package static var blank: ReplicaStatus.Comparison { .init(revision: 0, time: Timestamp(seconds: 0)) }

    package mutating func fields(_ list: inout Fields) {
        list.field("revision", &self.revision, .integer, "The revision that was compared.", .required)
        list.field("time", &self.time, .timestamp, "When it was compared.", .required)
    }
}
