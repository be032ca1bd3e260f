internal import Bolt
internal import Digests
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
        let file = try RecoveryError.onDisk { () throws(DiskError) in try disk.open(database.path, .read) }
        defer { try? file.close() }
        let root = try inDatabase { () throws(BoltError) in try BoltFile(file, size: database.imageSize).root }
        var hash = SHA256()
        let numbers: [Int64] = [
            report.revision, report.compactRevision, Int64(report.hashKV ?? 0), report.bump, report.isMarkedCompacted ? 1 : 0,
        ]
        for number in numbers { hash.update(ClusterIdentity.bigEndian(UInt64(bitPattern: number))) }
        // Healthy members can differ in a lease's remaining TTL and in the salt of a password, so only those keys count. The
        // auth revision counts every change to a user.
        for name in ["lease", "authUsers"] { _ = try Self.add(name, of: root, includesValues: false, to: &hash) }
        for name in ["auth", "authRoles"] { _ = try Self.add(name, of: root, includesValues: true, to: &hash) }
        let alarms = try Self.add("alarm", of: root, includesValues: false, to: &hash)
        self.hasAlarms = alarms > 0
        self.digest = hash.finalize()
    }

    /// Hashes a bucket. A missing bucket counts as empty.
    /// - Returns: The number of its rows.
    private static func add(
        _ name: String, of root: BoltBucket, includesValues: Bool, to hash: inout SHA256
    ) throws(RecoveryError) -> Int {
        var rows = 0
        do throws(BoltError) {
            guard let bucket = try root.bucket(name) else { return 0 }
            var cursor = bucket.cursor()
            while let entry = try cursor.next() {
                let parts: [[UInt8]] = [Array(name.utf8), Array(entry.key), includesValues ? Array(entry.value) : []]
                for part in parts { hash.update(ClusterIdentity.bigEndian(UInt64(part.count)) + part) }
                rows += 1
            }
        } catch {
            throw RecoveryError(error)
        }
        return rows
    }
}
