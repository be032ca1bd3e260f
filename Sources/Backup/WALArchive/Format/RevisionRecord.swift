package import EtcdWire

/// One revision of an external cluster, as its watch stream reported it. It is archived as the entry whose index is that
/// revision.
///
/// The field numbers are unused in etcd's `InternalRaftRequest`, so that no reader takes a record for a request.
package struct RevisionRecord: WireMessage {
    /// The member ID in the header of every segment that holds such records.
    package static let archiveNodeID = UInt64.max
    /// The term of all entries.
    static let term: UInt64 = 1

    /// In the order in which the transaction made them.
    package var events: [WatchEvent] = []
    /// Every lease that an event names, so that a replay can start at any record.
    package var leases: [LeaseRecord] = []
    /// A revision that the cluster had compacted before it wrote this one; 0 if none is known.
    package var compactRevision: Int64 = 0

    package init() {}

    var revision: Int64 { self.events.first?.kv.modRevision ?? 0 }

    var entry: RaftEntry {
        RaftEntry(kind: .normal, term: Self.term, index: UInt64(clamping: self.revision), data: self.encoded())
    }

    package mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) {
        switch field {
        case 30_001: self.events.append(try reader.message())
        case 30_002: self.leases.append(try reader.message())
        case 30_003: self.compactRevision = try reader.int64()
        default: try reader.skip()
        }
    }

    package func encode(into writer: inout ProtoWriter) {
        writer.message(30_001, self.events)
        writer.message(30_002, self.leases)
        writer.int64(30_003, self.compactRevision)
    }
}
