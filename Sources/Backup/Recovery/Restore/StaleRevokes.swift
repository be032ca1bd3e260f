internal import EtcdFiles
internal import EtcdWire
internal import Platform

/// Whether members carried out revocations that etcd's releases decide differently, see
/// ``Store/isRefusedByOlderReleases(_:)``. No file says which patch release a member ran, so what came later must:
///
/// 1. A database that the entry had been applied to still has the lease: it was refused.
/// 2. The lease is revoked again later in the log: nobody asks for that where it is gone, and etcd itself asks again for one
///    that expired. It was refused.
/// 3. Else it was carried out, as by all releases since September 2023.
final class StaleRevokes {
    private let part: HistoryPart
    /// Where the log revokes and grants each lease; read once there is cause.
    private var later: [Int64: Mentions]?
    /// What was decided, for the report.
    private(set) var notes: [String] = []

    private struct Mentions {
        var revoked: UInt64 = 0
        var granted: UInt64 = 0
    }

    init(_ part: HistoryPart) {
        self.part = part
    }

    /// - Parameter index: The entry that revokes the lease.
    func isRefused(_ lease: Int64, at index: UInt64) throws(RecoveryError) -> Bool {
        let proof = try self.proof(lease, at: index)
        self.notes.append(
            "entry \(index) revokes lease \(hexadecimal(UInt64(bitPattern: lease))) as a root whose view of users was out of "
                + "date, which etcd refuses before 3.4.27 and 3.5.10; taken as "
                + (proof.map { "refused: \($0)" } ?? "applied: nothing refers to the lease afterwards"))
        return proof != nil
    }

    /// What shows that the lease was there still.
    private func proof(_ lease: Int64, at index: UInt64) throws(RecoveryError) -> String? {
        let mentions = try self.mentions(after: index)[lease] ?? Mentions()
        for database in self.part.evidence.databases where database.index >= index {
            // One that was granted anew says nothing.
            guard mentions.granted <= index || mentions.granted > database.index else { continue }
            let hasLease = try database.file.read(on: self.part.disk) { file throws(BoltError) in
                try file.root.bucket("lease")?.entry(ClusterIdentity.bigEndian(UInt64(bitPattern: lease))) != nil
            }
            if hasLease {
                return "\(database.file.path) has the lease"
            }
        }
        return mentions.revoked > index ? "entry \(mentions.revoked) revokes it again" : nil
    }

    private func mentions(after index: UInt64) throws(RecoveryError) -> [Int64: Mentions] {
        if let later { return later }
        var found: [Int64: Mentions] = [:]
        var stream = EntryStream(self.part, after: index)
        while let entry = try stream.nextEntry() {
            guard case .request(let request)? = try? EntryContent(entry) else { continue }
            switch request.operation {
            case .leaseRevoke(let revoke): found[revoke.id, default: Mentions()].revoked = entry.index
            case .leaseGrant(let grant): found[grant.id, default: Mentions()].granted = entry.index
            default: break
            }
        }
        self.later = found
        return found
    }
}
