// raftpb (proto2). Its scalar fields are "non-nullable": written even when zero, so that bytes equal etcd's own.

/// One entry of the raft log.
package struct RaftEntry: WireMessage {
    package var kind: Kind = .normal
    package var term: UInt64 = 0
    package var index: UInt64 = 0
    /// An encoded ``InternalRaftRequest``, or a `ConfChange`; empty for the entry a new leader begins its term with.
    package var data: [UInt8] = []

    package enum Kind: Int32, Sendable, Hashable {
        case normal = 0
        case confChange, confChangeV2
    }

    package init() {}

    package init(kind: Kind = .normal, term: UInt64, index: UInt64, data: [UInt8]) {
        self.kind = kind
        self.term = term
        self.index = index
        self.data = data
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.kind = try reader.enumeration()
        case 2: self.term = try reader.uint64()
        case 3: self.index = try reader.uint64()
        case 4: self.data = try reader.bytes()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.enumeration(1, self.kind, always: true)
        writer.uint64(2, self.term, always: true)
        writer.uint64(3, self.index, always: true)
        writer.bytes(4, self.data)
    }
}

/// What a raft member must not forget: its term, whom it voted for in it, and how far the log is committed.
package struct HardState: WireMessage {
    package var term: UInt64 = 0
    package var vote: UInt64 = 0
    package var commit: UInt64 = 0

    package init() {}

    package init(term: UInt64, vote: UInt64, commit: UInt64) {
        self.term = term
        self.vote = vote
        self.commit = commit
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.term = try reader.uint64()
        case 2: self.vote = try reader.uint64()
        case 3: self.commit = try reader.uint64()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.uint64(1, self.term, always: true)
        writer.uint64(2, self.vote, always: true)
        writer.uint64(3, self.commit, always: true)
    }
}

/// Who votes and who learns.
package struct ConfState: WireMessage {
    package var voters: [UInt64] = []
    package var learners: [UInt64] = []
    package var votersOutgoing: [UInt64] = []
    package var learnersNext: [UInt64] = []
    package var autoLeave = false

    package init() {}

    package init(voters: [UInt64], learners: [UInt64] = []) {
        self.voters = voters
        self.learners = learners
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: try reader.uint64s(into: &self.voters)
        case 2: try reader.uint64s(into: &self.learners)
        case 3: try reader.uint64s(into: &self.votersOutgoing)
        case 4: try reader.uint64s(into: &self.learnersNext)
        case 5: self.autoLeave = try reader.bool()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.uint64s(1, self.voters)
        writer.uint64s(2, self.learners)
        writer.uint64s(3, self.votersOutgoing)
        writer.uint64s(4, self.learnersNext)
        writer.bool(5, self.autoLeave, always: true)
    }
}

/// Where in the log a snapshot stands.
package struct RaftSnapshotMetadata: WireMessage {
    package var confState = ConfState()
    package var index: UInt64 = 0
    package var term: UInt64 = 0

    package init() {}

    package init(confState: ConfState, index: UInt64, term: UInt64) {
        self.confState = confState
        self.index = index
        self.term = term
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: try reader.merge(into: &self.confState)
        case 2: self.index = try reader.uint64()
        case 3: self.term = try reader.uint64()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.message(1, self.confState)
        writer.uint64(2, self.index, always: true)
        writer.uint64(3, self.term, always: true)
    }
}

/// The state a log's entries up to its index came to (`raftpb.Snapshot`).
package struct RaftSnapshot: WireMessage {
    package var data: [UInt8] = []
    package var metadata = RaftSnapshotMetadata()

    package init() {}

    package init(data: [UInt8], metadata: RaftSnapshotMetadata) {
        self.data = data
        self.metadata = metadata
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 1: self.data = try reader.bytes()
        case 2: try reader.merge(into: &self.metadata)
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.bytes(1, self.data)
        writer.message(2, self.metadata)
    }
}
