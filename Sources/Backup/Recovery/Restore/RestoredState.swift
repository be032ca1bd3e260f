internal import Codecs
internal import EtcdFiles
internal import Platform

/// What members that are restored separately must agree on.
///
/// Raft compares only logs, and every restored member gets the same new log. So members with different databases would look
/// healthy and diverge: a transaction that compares a revision succeeds on one and fails on another. To prevent that, the
/// state goes into the cluster ID, and etcd rejects every peer with another cluster ID.
struct RestoredState {
    /// SHA-256 of the revisions, HashKV, leases, users, roles and alarms. It does not depend on the layout of the pages, or on
    /// which sources the data came from.
    let digest: [UInt8]
    let hasAlarms: Bool

    /// - Parameters:
    ///   - database: The restored data, before it is made a new cluster's.
    ///   - report: With the revisions, HashKV and the bump filled in.
    init(_ database: DatabaseFile, report: RestoreReport, disk: any Disk) throws(RecoveryError) {
        var hash = SHA256()
        let numbers: [Int64] = [
            report.revision, report.compactRevision, Int64(report.hashKV ?? 0), report.bump, report.isMarkedCompacted ? 1 : 0,
        ]
        for number in numbers { hash.update(ClusterIdentity.bigEndian(UInt64(bitPattern: number))) }
        // Healthy members can differ in a lease's remaining TTL and in the salt of a password, so only those keys count. The
        // auth revision counts every change to a user.
        self.hasAlarms = try database.read(on: disk) { file throws(BoltError) in
            var hasAlarms = false
            for name in ["lease", "authUsers", "auth", "authRoles", "alarm"] {
                try file.forEach(in: name) { entry in
                    hasAlarms = name == "alarm"
                    let value = ["auth", "authRoles"].contains(name) ? Array(entry.value) : []
                    for part in [Array(name.utf8), Array(entry.key), value] {
                        hash.update(ClusterIdentity.bigEndian(UInt64(part.count)) + part)
                    }
                }
            }
            return hasAlarms
        }
        self.digest = hash.finalize()
    }

}
