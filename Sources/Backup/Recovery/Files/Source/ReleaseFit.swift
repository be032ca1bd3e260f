internal import EtcdFiles
internal import EtcdWire
package import Platform

/// Which releases of etcd start on a member's data.
///
/// Rules: etcd, `server/etcdserver/version/downgrade.go` and `server/storage/schema/schema.go`.
package struct ReleaseFit: Sendable, Hashable {
    /// What the members agreed upon last; nil where they have not yet.
    package var clusterVersion: EtcdLevel?
    /// How the database is stored, which is written down from 3.6 on.
    package var storageVersion: EtcdLevel?
    /// The last entry after the log's last snapshot that is a request of the older store; nil where there is none. Releases up
    /// to 3.5 publish members and versions by them, and 3.7 stops at one (`Apply` in its `server/etcdserver/apply/apply.go`).
    var olderRequest: UInt64?
    var v2 = V2Content()

    /// The first release that starts on it.
    package var oldest: EtcdLevel { [self.clusterVersion, self.storageVersion].compactMap(\.self).max() ?? EtcdLevel(3, 4) }
    /// The last one that does; nil where none is known that does not.
    package var newest: EtcdLevel? {
        if !self.v2.isEmpty { return EtcdLevel(3, 5) }
        return self.olderRequest == nil ? nil : .first36
    }

    /// Why a release does not start on the data, and what helps; nil where it does.
    package func refusal(of release: EtcdLevel) -> String? {
        if release < self.oldest {
            return "the data is from etcd \(self.oldest), and \(release) cannot start on it: downgrade the cluster "
                + "first (`etcdctl downgrade enable \(release)`), and wait until each member's storage version is "
                + "\(release); or restore a snapshot for \(release)"
        }
        if release >= .first36, !self.v2.isEmpty {
            return self.v2.refusal
                ?? "the data has remains of the v2 API, which etcd \(release) refuses: start the member once more "
                + "with etcd 3.5 and --snapshot-count=1, and write a key"
        }
        if let olderRequest, let newest, release > newest {
            return
                "entry \(olderRequest) of the WAL is in the format of versions up to 3.5, which \(release) cannot "
                + "read: start the member once more with etcd \(newest) and --snapshot-count=1, so that it no longer "
                + "replays that entry"
        }
        return nil
    }

    /// Reads a few rows of the database, and the log.
    /// - Parameters:
    ///   - path: A data directory.
    ///   - readsDatabase: False while the member runs. The versions are nil then.
    package static func read(_ path: String, disk: any Disk, readsDatabase: Bool = true) throws(RecoveryError) -> ReleaseFit {
        let source = try RecoverySource.open(path, disk: disk)
        var fit = ReleaseFit()
        if readsDatabase, let file = source.database {
            (fit.clusterVersion, fit.storageVersion) = try file.read(on: disk) { database throws(BoltError) in
                func version(_ bucket: String, _ key: String) throws(BoltError) -> EtcdLevel? {
                    try database.root.bucket(bucket)?.entry(key).flatMap {
                        EtcdLevel(validating: String(decoding: $0.value, as: UTF8.self))
                    }
                }
                return (try version("cluster", "clusterVersion"), try version("meta", "storageVersion"))
            }
        }
        if let log = source.log {
            let (members, facts) = try LoggedMembers.read(log, disk: disk)
            fit.olderRequest = members.olderRequest(in: facts)
            let snaps = try source.snap.map { (snap) throws(RecoveryError) in try SnapWalk.run(snap, disk: disk).snaps }
            fit.v2 = members.v2Content(in: facts, snaps ?? [])
        }
        return fit
    }

    init() {}

    /// Of facts that were gathered already.
    init(_ database: DatabaseFacts, _ log: LogFacts, _ members: LoggedMembers, _ snaps: [SnapFacts]) {
        self.v2 = members.v2Content(in: log, snaps)
        self.clusterVersion = database.clusterVersion.flatMap { EtcdLevel(validating: $0) }
        self.storageVersion = database.storageVersion.flatMap { EtcdLevel(validating: $0) }
        self.olderRequest = members.olderRequest(in: log)
    }
}

extension LoggedMembers {
    fileprivate func v2Content(in log: LogFacts, _ snaps: [SnapFacts]) -> V2Content {
        let start = log.snapshots.last { $0.index <= log.state.commit }?.index ?? 0
        return V2Content(snaps.last { $0.index == start }, self.entries, after: start)
    }
    /// The last request of the older store after the snapshot that a member begins from.
    fileprivate func olderRequest(in log: LogFacts) -> UInt64? {
        let start = log.snapshots.last { $0.index <= log.state.commit }?.index ?? 0
        let last = self.entries.last { entry in
            guard entry.kind == .normal, case .v2? = try? EntryContent(entry) else { return false }
            return true
        }
        return last.flatMap { $0.index > start ? $0.index : nil }
    }
}
