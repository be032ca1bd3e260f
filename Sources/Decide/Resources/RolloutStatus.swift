package import Platform

/// `status.rollout`: the one member that is trying a changed spec, or that did not come up with it.
package struct RolloutStatus: Sendable, Hashable, Fielded {
    /// The generation of the spec that is tried.
    package var generation: Int64
    package var member: String
    /// When the attempt began, or when it failed.
    package var since: Timestamp
    /// What the member ran with before; nil if it never ran. Its previous pod is recorded on its PVC.
    package var previous: StartSettings?
    /// Why the member did not come up; nil while the attempt lasts.
    package var failure: String?

    package init(generation: Int64, member: String, since: Timestamp, previous: StartSettings?) {
        self.generation = generation
        self.member = member
        self.since = since
        self.previous = previous
    }

    /// Whether this member is to run with the spec, although it has not worked with it yet.
    package func isTrying(_ member: String) -> Bool { self.member == member && self.failure == nil }

    package static var blank: RolloutStatus {
        RolloutStatus(generation: 0, member: "", since: Timestamp(seconds: 0), previous: nil)
    }

    package mutating func fields(_ list: inout Fields) {
        list.field("generation", &self.generation, .integer, "The generation of the spec that is tried.")
        list.field("member", &self.member, .text, "The member that tries it.", .required)
        list.field("since", &self.since, .timestamp, "When the attempt began, or when it failed.", .required)
        list.field("previous", &self.previous, .object, "The engine and options that the member returns to.")
        list.field("failure", &self.failure, .text, "Why the member did not come up. Absent while the attempt lasts.")
    }
}

/// The engine and options that a member was started with.
package struct StartSettings: Sendable, Hashable, DefaultFielded {
    package var engine = EngineType.etcd
    package var version = ""
    package var binaryDirectory: String?
    package var quotaBytes: Int64 = 0
    package var heartbeatMilliseconds: Int64 = 0
    package var electionMilliseconds: Int64 = 0
    package var snapshotCount = 0
    package var flags: [String] = []

    package init() {}

    package mutating func fields(_ list: inout Fields) {
        list.field("engine", &self.engine, .choice, "The engine: Etcd or Native.")
        list.field("version", &self.version, .text, "The version of the engine.")
        list.field("binaryDirectory", &self.binaryDirectory, .text, "The directory of the engine's binaries.")
        list.field("quotaBytes", &self.quotaBytes, .integer, "The database quota, in bytes.")
        list.field("heartbeatMilliseconds", &self.heartbeatMilliseconds, .integer, "The heartbeat interval, in milliseconds.")
        list.field("electionMilliseconds", &self.electionMilliseconds, .integer, "The election timeout, in milliseconds.")
        list.field("snapshotCount", &self.snapshotCount, .integer, "The number of entries between Raft snapshots.")
        list.field("flags", &self.flags, .list(of: .text), "Further flags of the member.", isOmitted: self.flags.isEmpty)
    }
}
