package import EtcdWire
package import Platform

/// A member, as a row of bucket `members` describes it.
package struct MemberRecord: Sendable, Hashable {
    package var id: UInt64
    package var name: String
    package var peerURLs: [String]
    package var clientURLs: [String]
    package var isLearner: Bool

    package init(id: UInt64, name: String = "", peerURLs: [String] = [], clientURLs: [String] = [], isLearner: Bool = false) {
        self.id = id
        self.name = name
        self.peerURLs = peerURLs
        self.clientURLs = clientURLs
        self.isLearner = isLearner
    }
}

/// How much of a database the keys with one prefix take.
package struct PrefixSize: Sendable, Hashable {
    /// With its last `/`; empty for keys without one.
    package var prefix: [UInt8]
    /// Keys that live at the last revision.
    package var keys: Int64 = 0
    /// Bytes of the rows of those keys' last changes.
    package var keyBytes: Int64 = 0
    /// Changes, history included.
    package var rows: Int64 = 0
    /// Bytes of all rows.
    package var rowBytes: Int64 = 0
}

/// What is in a database's file.
package struct DatabaseFacts: Sendable, Hashable {
    package var path: String
    /// Bytes of the file.
    package var fileSize: Int64
    package var modified: Timestamp
    package var pageSize = 0
    package var pages: Int64 = 0
    package var freePages: Int64 = 0
    /// The last raft index applied, and its term; the term is absent before etcd 3.5.
    package var consistentIndex: UInt64 = 0
    package var term: UInt64 = 0
    /// Absent before etcd 3.5.
    package var confState: ConfState?
    package var storageVersion: String?
    /// The last revision; 0 where it is not known.
    package var revision: Int64 = 0
    /// History up to here is gone; 0 where none is.
    package var compactRevision: Int64 = 0
    /// Whether a compaction was begun and not ended.
    package var isCompacting = false
    /// Rows of bucket `key`, of which tombstones.
    package var rows: Int64 = 0
    var tombstones: Int64 = 0
    /// Keys that live at the last revision.
    package var keys: Int64 = 0
    /// HashKV at the last revision; nil where rows cannot all be read.
    package var hashKV: UInt32?
    /// The rows that are not the last of a live key; nil if not all pages can be read.
    var deadRows: RowSet?
    /// Of all keys and values in all buckets; see ``BoltEntry/checksum(continuing:)``.
    var checksum: UInt32 = 0
    package var members: [MemberRecord] = []
    var removedMembers: [UInt64] = []
    package var leases: [LeaseRecord] = []
    package var alarms: [AlarmMember] = []
    package var users: [String] = []
    package var roles: [String] = []
    package var isAuthEnabled = false
    var authRevision: UInt64 = 0
    package var clusterVersion: String?
    /// The version that the cluster is going back to; nil while it is not.
    package var downgradeTarget: String?
    /// By prefix, largest first; where asked for.
    package var prefixes: [PrefixSize] = []
    package var findings: [Finding] = []

    /// Bytes of pages that hold something.
    package var sizeInUse: Int64 { (self.pages) * Int64(self.pageSize) }
    package var size: Int64 { (self.pages + self.freePages) * Int64(self.pageSize) }
    package var isSound: Bool { !self.findings.contains(where: \.isDamage) }

    init(path: String, fileSize: Int64, modified: Timestamp) {
        self.path = path
        self.fileSize = fileSize
        self.modified = modified
    }
}
