internal import EtcdFiles
internal import EtcdWire
internal import Platform
internal import Store

/// Turns a database into the first state of a new cluster: new members, a new log position, and revisions that no client has
/// seen.
///
/// Format: etcd, `etcdutl/snapshot/v3_snapshot.go`.
struct NewClusterWriter {
    let identity: ClusterIdentity
    /// The revision to begin at; nil to go on from the last.
    let bumpedRevision: Int64?
    let marksCompacted: Bool
    /// The release that starts on it; nil where that is not known.
    let release: EtcdLevel?
    /// Replaces the password of the user root, if the data has that user. Whoever runs the new cluster may not know the old one.
    var rootPassword: String?
    /// Whether the database is a ``DenseCopy``, in which the compaction has nothing left to do.
    var isDense = false

    /// - Returns: What was dropped or changed of the old cluster's, in words. The alarm NOSPACE is raised again by the first
    ///   write where the cause is still there, and would keep the new cluster from writing where it is not. CORRUPT stays:
    ///   whether it holds is not known.
    func run(_ path: String, disk: any Disk, options: BoltDatabase.Options = .unsynced) throws(RecoveryError) -> [String] {
        precondition(!self.isDense || self.marksCompacted && self.bumpedRevision != nil, "dropped history is compacted")
        return try inDatabase { () throws(BoltError) in
            let database = try BoltDatabase.open(path, disk: disk, options: options)
            let transaction = try database.begin()
            for name in [
                "key", "meta", "lease", "auth", "authUsers", "authRoles", "members", "members_removed", "cluster", "alarm",
            ] {
                try transaction.createBucketIfMissing(Array(name.utf8))
            }
            try self.writeMembers(transaction)
            try self.writeRootPassword(transaction)
            let notes = try Self.dropAlarms(transaction) + self.settleVersions(transaction)
            try self.writeMeta(transaction)
            if let bumpedRevision {
                let key = Self.key(bumpedRevision)
                try transaction.put(key, [], in: Array("key".utf8))
                if self.marksCompacted {
                    try transaction.put(Array("scheduledCompactRev".utf8), key, in: Array("meta".utf8))
                }
                if self.isDense { try transaction.put(Array("finishedCompactRev".utf8), key, in: Array("meta".utf8)) }
            }
            // Otherwise the member reads every page before it starts, to find the free ones.
            transaction.savesFreelist = true
            // A saved key index stays valid, because no row is removed.
            transaction.stamp = database.stamp
            try transaction.commit()
            try database.close()
            return notes
        }
    }

    private func writeMembers(_ transaction: BoltWriteTransaction) throws(BoltError) {
        for name in ["members", "members_removed"] {
            let bucket = Array(name.utf8)
            var keys: [[UInt8]] = []
            try transaction.forEach(in: bucket) { (key, _) throws(BoltError) in
                keys.append([UInt8](copying: key))
                return true
            }
            for key in keys { try transaction.remove(key, in: bucket) }
        }
        for member in self.identity.members {
            try transaction.put(Array(hexadecimal(member.id).utf8), member.json, in: Array("members".utf8))
        }
    }

    private func writeRootPassword(_ transaction: BoltWriteTransaction) throws(BoltError) {
        let (name, bucket) = (Array("root".utf8), Array("authUsers".utf8))
        guard let rootPassword, var root = Self.root(try transaction.value(name, in: bucket), lacking: rootPassword),
            let hash = try? PasswordHash.make(rootPassword, cost: PasswordHash.defaultCost)
        else { return }
        root.password = Array(hash.utf8)
        root.options?.noPassword = false
        try transaction.put(name, root.encoded(), in: bucket)
    }

    /// The user in a row, unless it has this password already.
    static func root(_ row: [UInt8]?, lacking password: String) -> User? {
        guard let root = row.flatMap({ try? User(decoding: $0) }) else { return nil }
        return PasswordHash.matches(password, String(decoding: root.password, as: UTF8.self)) ? nil : root
    }

    private static func dropAlarms(_ transaction: BoltWriteTransaction) throws(BoltError) -> [String] {
        let bucket = Array("alarm".utf8)
        var dropped: [(key: [UInt8], name: String)] = []
        try transaction.forEach(in: bucket) { (key, _) throws(BoltError) in
            let bytes = [UInt8](copying: key)
            if let alarm = try? AlarmMember(decoding: bytes), alarm.alarm == .noSpace {
                dropped.append((bytes, "NOSPACE of member \(hexadecimal(alarm.memberID))"))
            }
            return true
        }
        for alarm in dropped { try transaction.remove(alarm.key, in: bucket) }
        return dropped.map { "alarm \($0.name) is dropped: it is raised again if its cause remains" }
    }

    /// Makes the cluster one of the release that is to start: an older one than the cluster's refuses its data, and so does one
    /// that leaps over a release. How the database is stored is lowered where that is newer, and raised by the member itself.
    /// A downgrade was the old cluster's, and etcd 3.5 would not start in the middle of one.
    ///
    /// Formats: etcd, `server/storage/schema/schema.go` and `server/etcdserver/version/downgrade.go`.
    private func settleVersions(_ transaction: BoltWriteTransaction) throws(BoltError) -> [String] {
        let (cluster, meta) = (Array("cluster".utf8), Array("meta".utf8))
        let (clusterKey, storageKey) = (Array("clusterVersion".utf8), Array("storageVersion".utf8))
        var notes: [String] = []
        let downgrade = Array("downgrade".utf8)
        if let row = try transaction.value(downgrade, in: cluster) {
            if let info = try? DowngradeInfo(json: row), info.isEnabled {
                notes.append("the old cluster's downgrade to \(info.targetVersion) does not carry over to the new one")
            }
            try transaction.remove(downgrade, in: cluster)
        }
        func version(_ key: [UInt8], _ bucket: [UInt8]) throws(BoltError) -> EtcdLevel? {
            try transaction.value(key, in: bucket).flatMap { EtcdLevel(validating: String(decoding: $0, as: UTF8.self)) }
        }
        let (agreed, stored) = (try version(clusterKey, cluster), try version(storageKey, meta))
        let newest = [agreed, stored].compactMap(\.self).max()
        guard let release else {
            if let newest, newest >= .first36 {
                notes.append("the data is from etcd \(newest); older versions refuse it unless --etcd-version names them")
            }
            return notes
        }
        if agreed != release { try transaction.put(clusterKey, release.row, in: cluster) }
        if stored != nil, release < .first36 {
            try transaction.remove(storageKey, in: meta)
        } else if let stored, stored > release {
            try transaction.put(storageKey, release.row, in: meta)
        }
        if let newest, newest > release { notes.append("the data was converted from etcd \(newest) to \(release)") }
        return notes
    }

    private func writeMeta(_ transaction: BoltWriteTransaction) throws(BoltError) {
        let bucket = Array("meta".utf8)
        let count = UInt64(self.identity.members.count)
        try transaction.put(Array("consistent_index".utf8), ClusterIdentity.bigEndian(count), in: bucket)
        try transaction.put(Array("term".utf8), ClusterIdentity.bigEndian(1), in: bucket)
        try transaction.put(Array("confState".utf8), self.identity.confState.json(), in: bucket)
    }

    /// A revision as bucket `key` has it.
    static func key(_ main: Int64, sub: Int64 = 0) -> [UInt8] {
        ClusterIdentity.bigEndian(UInt64(main)) + [UInt8(ascii: "_")] + ClusterIdentity.bigEndian(UInt64(sub))
    }
}

/// Takes back what a database holds after a revision.
struct Rewind {
    /// Rows that one commit takes away.
    private static let batch = 50_000
    /// etcd's longest TTL, in seconds.
    private static let longestTTL: Int64 = 9_000_000_000

    let path: String
    let disk: any Disk

    /// - Parameters:
    ///   - leases: TTLs of leases, by id, as far as they are known.
    ///   - note: Called with what is worth knowing.
    func run(to revision: Int64, leases: [Int64: Int64], note: (String) -> Void) throws(RecoveryError) {
        let missing = try inDatabase { () throws(BoltError) in
            let database = try BoltDatabase.open(self.path, disk: self.disk, options: .unsynced)
            let key = Array("key".utf8)
            while true {
                let transaction = try database.begin()
                var keys: [[UInt8]] = []
                try transaction.forEach(in: key, from: NewClusterWriter.key(revision + 1)) { (row, _) throws(BoltError) in
                    keys.append([UInt8](copying: row))
                    return keys.count < Self.batch
                }
                for row in keys { try transaction.remove(row, in: key) }
                try transaction.commit()
                if keys.count < Self.batch { break }
            }
            let missing = try self.bringBackLeases(database, leases)
            try database.close()
            return missing
        }
        for lease in missing.brought { note("lease \(lease) had expired by then, and is restored with its full TTL") }
        for lease in missing.unknown {
            note("lease \(lease) had expired, and its TTL is unknown: it is restored, and never expires")
        }
    }

    /// Keys hang on leases that have ended since; without them they would stay for ever, and nobody could tell why.
    private func bringBackLeases(
        _ database: BoltDatabase, _ leases: [Int64: Int64]
    ) throws(BoltError) -> (brought: [String], unknown: [String]) {
        let transaction = try database.begin()
        try transaction.createBucketIfMissing(Array("lease".utf8))
        var wanted: Set<Int64> = []
        try transaction.forEach(in: Array("key".utf8)) { (_, row) throws(BoltError) in
            if let lease = (try? KeyValue(decoding: [UInt8](copying: row)))?.lease, lease != 0 { wanted.insert(lease) }
            return true
        }
        var (brought, unknown): ([String], [String]) = ([], [])
        for id in wanted.sorted() {
            let key = ClusterIdentity.bigEndian(UInt64(bitPattern: id))
            guard try transaction.value(key, in: Array("lease".utf8)) == nil else { continue }
            let ttl = leases[id]
            let record = LeaseRecord(id: id, ttl: ttl.map { max($0, 1) } ?? Self.longestTTL)
            try transaction.put(key, record.encoded(), in: Array("lease".utf8))
            let name = hexadecimal(UInt64(bitPattern: id))
            if ttl == nil { unknown.append(name) } else { brought.append(name) }
        }
        try transaction.commit()
        return (brought, unknown)
    }
}
