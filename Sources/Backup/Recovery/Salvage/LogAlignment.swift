internal import EtcdFiles
internal import EtcdWire
internal import WALArchive

/// Finds the WAL entries that made the last rows before a hole, so that a replay can continue from there. A row does not say
/// which entry made it, and an entry does not say which revision it made, so they are matched by key and value.
struct LogAlignment {
    /// The state after an entry is that of a revision.
    struct Anchor {
        var revision: Int64
        var index: UInt64
    }

    /// How many revisions are looked for.
    private static let window = 64

    /// One put of each of the last revisions that have one. A deletion proves nothing: any expired lease may have made it.
    private var rows: [IntactRow] = []

    /// Takes the rows in order.
    mutating func add(_ row: IntactRow) {
        guard !row.isTombstone, !row.fields.isBump, row.revision != self.rows.last?.revision else { return }
        if self.rows.count == 2 * Self.window { self.rows.removeFirst(Self.window) }
        self.rows.append(row)
    }

    /// The revisions that exactly one entry can have made, while the revisions before and after them are in the WAL too.
    /// The last revision is none of them, because it may lack rows.
    /// - Parameter last: Later entries are not looked at.
    /// - Returns: Oldest first.
    func anchors(in part: HistoryPart, upTo last: UInt64) throws(RecoveryError) -> [Anchor] {
        guard let entries = part.entries else { return [] }
        let events = self.rows.suffix(Self.window).compactMap { try? $0.entry.event($0.fields.revision, of: "") }
        guard events.count > 2 else { return [] }
        let lists = events.map { [$0] }
        var matches = [ClosedRange<UInt64>?](repeating: nil, count: events.count)
        var stream = EntryStream(part, after: entries.lowerBound - 1)
        while stream.next <= last, let entry = try stream.nextEntry() {
            try part.context.cancellation?.check()
            guard let content = try? EntryContent(entry), content.mayWrite else { continue }
            for place in lists.indices where content.couldHaveMade(lists[place]) {
                matches[place] = (matches[place]?.lowerBound ?? entry.index)...entry.index
            }
        }
        return (1..<events.count - 1).compactMap { place in
            guard let match = matches[place], match.lowerBound == match.upperBound, let before = matches[place - 1],
                before.lowerBound < match.lowerBound, let after = matches[events.count - 1], after.upperBound > match.upperBound
            else { return nil }
            return Anchor(revision: events[place].kv.modRevision, index: match.lowerBound)
        }
    }
}

extension DamagedDatabase.State {
    /// The small buckets as they were after an earlier entry, as far as they decide which writes succeed. They have no history,
    /// so leases are taken back by the WAL's grants and revocations.
    /// - Returns: Nil if users, roles or alarms have changed since.
    func buckets(after index: UInt64, in part: HistoryPart) throws(RecoveryError) -> DamagedDatabase.SmallBuckets? {
        guard let entries = part.entries else { return nil }
        var buckets = self.buckets
        // Whether each lease existed, by its last mention up to the entry.
        var existed: [Int64: Bool] = [:]
        var settled: Set<Int64> = []
        var stream = EntryStream(part, after: entries.lowerBound - 1)
        while stream.next <= self.meta.consistentIndex, let entry = try stream.nextEntry() {
            guard case .request(let request)? = try? EntryContent(entry) else { continue }
            let (id, isGrant): (Int64, Bool)
            switch request.operation {
            case .leaseGrant(let grant): (id, isGrant) = (grant.id, true)
            case .leaseRevoke(let revoke): (id, isGrant) = (revoke.id, false)
            case .alarm(let alarm) where alarm.action == .get: continue
            case .alarm, .authEnable, .authDisable, .authUserAdd, .authUserDelete, .authUserChangePassword, .authUserGrantRole,
                .authUserRevokeRole, .authRoleAdd, .authRoleDelete, .authRoleGrantPermission, .authRoleRevokePermission:
                guard entry.index <= index else { return nil }
                continue
            default: continue
            }
            if entry.index <= index {
                existed[id] = isGrant
            } else if id != 0, settled.insert(id).inserted {
                let row = existed[id] ?? !isGrant ? LeaseRecord(id: id, ttl: 1).encoded() : nil
                buckets["lease", default: [:]][ClusterIdentity.bigEndian(UInt64(bitPattern: id))] = row
            }
        }
        return buckets
    }
}
