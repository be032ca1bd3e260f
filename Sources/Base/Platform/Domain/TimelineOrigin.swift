/// Says that a database is the state of a timeline after one Raft entry: nothing was rolled back, or lost to damage.
package struct ReplayedTimeline: Sendable, Hashable {
    /// The etcd cluster ID, hexadecimal.
    package var id: String
    package var entry: UInt64
    /// See ``RestoredPoint/hashKV``.
    package var hashKV: UInt32?

    package init(id: String, entry: UInt64, hashKV: UInt32?) {
        self.id = id
        self.entry = entry
        self.hashKV = hashKV
    }

    /// `ID/ENTRY` or `ID/ENTRY/HASH`, with the numbers in decimal.
    package var text: String { "\(self.id)/\(self.entry)" + (self.hashKV.map { "/\($0)" } ?? "") }

    package init?(text: String) {
        let parts = text.split(separator: "/")
        guard parts.count >= 2, let entry = UInt64(parts[1]) else { return nil }
        self.init(id: String(parts[0]), entry: entry, hashKV: parts.dropFirst(2).first.flatMap { UInt32($0) })
    }
}

/// The state of a timeline after one Raft entry, as a restore found it.
package struct RestoredPoint: Sendable, Hashable, Codable {
    /// The etcd cluster ID, hexadecimal.
    package var timelineID: String
    /// The index of the last entry that was applied, and its term. The term is 0 if the database does not record it.
    package var entry: UInt64
    package var term: UInt64
    package var revision: Int64
    /// Hexadecimal SHA-256 of the revisions, leases, users, roles and alarms. For an external cluster, a checksum of
    /// the current keys: the rest depends on the snapshot that is replayed onto, and its revisions depend on none of it.
    package var digest: String
    /// HashKV of the keys; nil if the restore did not read them, as when it took the warm replica.
    package var hashKV: UInt32?

    package init(timelineID: String, entry: UInt64, term: UInt64, revision: Int64, digest: String, hashKV: UInt32? = nil) {
        self.timelineID = timelineID
        self.entry = entry
        self.term = term
        self.revision = revision
        self.digest = digest
        self.hashKV = hashKV
    }
}

/// How a restore made the first state of a timeline: from which point, and with which changes.
///
/// That state can be made again wherever the point can be restored, so the timeline's WAL archive is of use before its first
/// snapshot. The record does not claim that any store has the point. It has no keys, values or credentials.
package struct TimelineOrigin: Sendable, Hashable {
    /// What the record of an external cluster's timeline has besides. Its entries are revisions.
    package struct External: Sendable, Hashable {
        /// The new etcd cluster ID, hexadecimal.
        package var clusterID: String
        /// Whether the restore was meant to keep every write.
        package var isToEnd: Bool

        package init(clusterID: String, isToEnd: Bool) {
            self.clusterID = clusterID
            self.isToEnd = isToEnd
        }
    }

    /// The Raft entry that the first state ends with. It adds the only member.
    package static let entry: UInt64 = 1

    /// The new etcd cluster ID, or the ID that an external cluster's controller has chosen; hexadecimal.
    package var timelineID: String
    package var parent: RestoredPoint
    /// The first member, and the token that its ID was derived from.
    package var member: String
    package var peerURL: String
    package var token: String
    /// The revision at which the timeline begins. If it is above the parent's, all earlier revisions are marked as compacted.
    package var startRevision: Int64
    /// The minor version that the database was converted for, such as `3.5`; nil if it was left as it was.
    package var storageVersion: String?
    /// The version that the first member reported, such as `3.5.30`, by whose rules the WAL is replayed.
    package var etcdVersion: String?
    package var external: External?

    /// The entry that the timeline's WAL archive continues.
    package var baseEntry: UInt64 { self.external == nil ? Self.entry : UInt64(clamping: self.startRevision) }

    package init(
        timelineID: String, parent: RestoredPoint, member: String, peerURL: String, token: String, startRevision: Int64
    ) {
        self.timelineID = timelineID
        self.parent = parent
        self.member = member
        self.peerURL = peerURL
        self.token = token
        self.startRevision = startRevision
    }

    /// The fields as they are stored.
    package var fields: Mapping {
        var parent: Mapping = [
            "clusterID": .string(self.parent.timelineID), "raftIndex": .int(self.parent.entry),
            "raftTerm": .int(self.parent.term), "revision": .int(self.parent.revision), "digest": .string(self.parent.digest),
        ]
        if let hash = self.parent.hashKV { parent["hashKV"] = .int(hash) }
        var fields: Mapping = [
            "clusterID": .string(self.timelineID), "parent": .mapping(parent), "member": .string(self.member),
            "peerURL": .string(self.peerURL), "token": .string(self.token), "startRevision": .int(self.startRevision),
        ]
        if let storageVersion { fields["storageVersion"] = .string(storageVersion) }
        if let etcdVersion { fields["etcdVersion"] = .string(etcdVersion) }
        if let external {
            fields["external"] = .mapping(["clusterID": .string(external.clusterID), "toEnd": .bool(external.isToEnd)])
        }
        return fields
    }

    /// Nil if a field is missing or invalid.
    package init?(_ node: Node?) {
        func integer<Integer: FixedWidthInteger>(_ node: Node?) -> Integer? { node?.int.flatMap { Integer(exactly: $0) } }
        guard let node, let id = node["clusterID"]?.string, let parent = node["parent"],
            let parentID = parent["clusterID"]?.string, let entry: UInt64 = integer(parent["raftIndex"]),
            let term: UInt64 = integer(parent["raftTerm"]), let revision: Int64 = integer(parent["revision"]),
            let digest = parent["digest"]?.string, let member = node["member"]?.string, let peerURL = node["peerURL"]?.string,
            let token = node["token"]?.string, let start: Int64 = integer(node["startRevision"]),
            0 < revision, revision <= start, start < .max / 2
        else { return nil }
        let point = RestoredPoint(
            timelineID: parentID, entry: entry, term: term, revision: revision, digest: digest,
            hashKV: integer(parent["hashKV"]))
        self.init(timelineID: id, parent: point, member: member, peerURL: peerURL, token: token, startRevision: start)
        self.storageVersion = node["storageVersion"]?.string
        self.etcdVersion = node["etcdVersion"]?.string
        guard let external = node["external"] else { return }
        guard let clusterID = external["clusterID"]?.string, let isToEnd = external["toEnd"]?.bool else { return nil }
        self.external = External(clusterID: clusterID, isToEnd: isToEnd)
    }
}
