internal import EtcdFiles
internal import EtcdWire
package import Platform
internal import Store

/// The data of a member that does not run, to be made fit for a later release of etcd. Nothing that it holds is removed.
package struct StoppedMember {
    private let disk: any Disk
    private let database: DatabaseFile
    private let (wal, snap): (String, String)
    private let log: LogFacts
    /// The last entry that the database has applied.
    private let index: UInt64
    private let confState: ConfState?
    /// The members as the database's rows have them, and as they are.
    private let (rows, current): (V2Membership, V2Membership)

    /// Finds what ``prepare(_:for:disk:)`` cannot clear. It only reads, so the member may still be running.
    /// - Returns: Why the release must not be started on the data; nil if nothing was found.
    package static func check(_ directory: String, for version: String, disk: any Disk) -> String? {
        guard let release = EtcdLevel(validating: version), release >= .first36 else { return nil }
        return (try? ReleaseFit.read(directory, disk: disk, readsDatabase: false))?.v2.refusal
    }

    /// Does what a later release needs of a member's data, where that can be done.
    /// - Parameter version: Such as `3.7.1`. For releases up to 3.5 nothing is done.
    /// - Returns: Why the release must not be started on it; nil where it may.
    package static func prepare(_ directory: String, for version: String, disk: any Disk) -> String? {
        guard let release = EtcdLevel(validating: version), release >= .first36 else { return nil }
        do throws(RecoveryError) {
            return try self.prepare(directory, for: release, disk: disk)
        } catch {
            // 3.6 gets by without, and says itself what is wrong with the data.
            return release > .first36 ? error.description : nil
        }
    }

    private static func prepare(
        _ directory: String, for release: EtcdLevel, disk: any Disk
    ) throws(RecoveryError) -> String? {
        let member = try StoppedMember(directory, disk: disk)
        try member.correctRows()
        let before = try ReleaseFit.read(directory, disk: disk)
        guard let newest = before.newest, release > newest else { return nil }
        // The new snapshot has the members alone.
        if let refusal = before.v2.refusal { return refusal }
        try member.takeSnapshot()
        let fit = try ReleaseFit.read(directory, disk: disk)
        return fit.newest.map { release > $0 } == true ? fit.refusal(of: release) : nil
    }

    /// Reads the log, and the database's rows of members.
    package init(_ directory: String, disk: any Disk) throws(RecoveryError) {
        let source = try RecoverySource.open(directory, disk: disk)
        guard let database = source.database, let wal = source.log, let snap = source.snap else {
            throw RecoveryError(.notFound, directory, "this is not a complete data directory: it lacks the database or the WAL")
        }
        self.disk = disk
        self.database = database
        self.wal = wal
        self.snap = snap
        let (logged, log) = try LoggedMembers.read(wal, disk: disk)
        try log.findings.requireNoDamage()
        let (index, found) = try Self.read(database, disk)
        let rows = V2Membership(
            members: found.members.map { row in
                ClusterMember(
                    id: row.id, peerURLs: row.peerURLs, isLearner: row.isLearner, name: row.name, clientURLs: row.clientURLs)
            }, removed: found.removed, clusterVersion: found.clusterVersion)
        var current = logged.members(at: index, try SnapWalk.run(snap, disk: disk).snaps, log, rows: rows) ?? rows
        // Where the log does not tell, this does: every release keeps it right.
        let voters = Set(found.confState?.voters ?? [])
        for place in current.members.indices where voters.contains(current.members[place].id) {
            current.members[place].isLearner = false
        }
        self.log = log
        self.index = index
        self.confState = found.confState
        self.rows = rows
        self.current = current
    }

    /// Brings the rows of members to what the log says. etcd 3.5.1 to 3.5.19 leave them as they were when a member was added,
    /// and 3.7 counts votes by them (`buildConfStateFromV3store` in its `server/etcdserver/bootstrap.go`): who was promoted
    /// would have none, and too few would be a majority.
    /// - Returns: The members whose row was wrong.
    @discardableResult
    func correctRows() throws(RecoveryError) -> [UInt64] {
        let wrong = self.current.differences(from: self.rows)
        guard !wrong.isEmpty else { return [] }
        try inDatabase { () throws(BoltError) in
            let database = try BoltDatabase.open(self.database.path, disk: self.disk)
            let transaction = try database.begin()
            for id in wrong {
                let key = Array(hexadecimal(id).utf8)
                if let member = self.current.members.first(where: { $0.id == id }) {
                    try transaction.put(key, member.json(), in: Array("members".utf8))
                } else {
                    try transaction.remove(key, in: Array("members".utf8))
                    try transaction.put(key, Array("removed".utf8), in: Array("members_removed".utf8))
                }
            }
            try transaction.commit()
            try database.close()
        }
        return wrong
    }

    /// Takes a snapshot, as etcd does of a running member: it begins after what its database has applied, and reads the log's
    /// entries before that no more.
    /// - Returns: The entry that the member begins after.
    @discardableResult
    package func takeSnapshot() throws(RecoveryError) -> UInt64 {
        let last = self.log.snapshots.last { $0.index <= self.log.state.commit } ?? WALSnapshot()
        // A leader's snapshot may be ahead of the database, which is then replaced when the member starts.
        guard self.index > last.index else { return last.index }
        guard let term = self.log.term(at: self.index), self.log.state.term > 0 else {
            throw RecoveryError(
                .unreachable, self.wal, "entry \(self.index), the last that the database has applied, is not in the WAL")
        }
        let (voters, learners) = (self.current.members.filter { !$0.isLearner }, self.current.members.filter(\.isLearner))
        let confState = self.confState ?? ConfState(voters: voters.map(\.id), learners: learners.map(\.id))
        var state = self.log.state
        // What was applied is committed, whether that was written down or not.
        state.commit = max(state.commit, self.index)
        do throws(WALError) {
            let (writer, _) = try WriteAheadLog.open(
                self.wal, after: WALSnapshot(index: last.index, term: last.term), disk: self.disk,
                configuration: WALConfiguration(preallocates: false))
            let metadata = RaftSnapshotMetadata(confState: confState, index: self.index, term: term)
            // The state comes first: a record of it counts as proof that it is there.
            try SnapshotFiles(self.snap, disk: self.disk).save(RaftSnapshot(data: self.current.json(), metadata: metadata))
            try writer.append([], state)
            try writer.append(WALSnapshot(index: self.index, term: term, confState: confState))
            try writer.close()
        } catch {
            throw RecoveryError(error)
        }
        return self.index
    }

    /// How far the database has applied the log, and all its rows but those of keys, leases and users.
    private static func read(
        _ file: DatabaseFile, _ disk: any Disk
    ) throws(RecoveryError) -> (index: UInt64, rows: ClusterRows) {
        var findings = FindingLog()
        let (index, rows) = try file.read(on: disk) { database throws(BoltError) in
            var rows = ClusterRows(file: file.path)
            for name in ["members", "members_removed", "cluster", "meta"] {
                try database.forEach(in: name) { entry in rows.add(entry, of: name, &findings) }
            }
            return (try MetaBucket(database).consistentIndex, rows)
        }
        try findings.findings.requireNoDamage()
        return (index, rows)
    }
}
