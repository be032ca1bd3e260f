internal import ClusterState
internal import EtcdWire
internal import Runtimes
internal import StateStore

/// Brings the `dbSizeInUse` of idle etcd members up to date, where a defragmentation depends on it.
///
/// bbolt counts freed pages only after a later commit. So a member that takes no writes still reports the last batches of a
/// compaction as in use, whoever asked for it. A batch is 1,000 revisions, which with large values is the whole database.
///
/// A physical compaction at revision -1 discards nothing: etcd always refuses it as already compacted. But the member first
/// waits for running compactions, and commits (etcd, `EtcdServer.Compact` and `store.updateCompactRev`).
struct SizeRefresher: Sendable {
    private struct State {
        var revision: Int64
        /// The number of applied entries that made no revision, after the last refresh. Every compaction is such an entry.
        var otherEntries: UInt64?
    }

    /// How long a cluster must have taken no write.
    private static let interval = Duration.seconds(5)
    /// One commit may only end the compaction, and a read transaction may hold its pages during the next.
    private static let commits = 3
    /// A member responds only once its compaction has ended.
    static let timeout = Duration.seconds(120)

    private let task: PeriodicTask<NoInput, State>

    init(_ workers: WorkerGroup) { self.task = PeriodicTask(in: workers) }

    /// Starts a refresh if one is due. A later observation has the new sizes.
    func refresh(_ members: [ObservedMember], connect: @escaping @Sendable (String) -> any EtcdConnection) async {
        guard let newest = members.compactMap(\.status).max(by: { $0.raftAppliedIndex < $1.raftAppliedIndex }) else { return }
        let revision = newest.header.revision
        let otherEntries = newest.raftAppliedIndex &- UInt64(truncatingIfNeeded: revision)
        await self.task.startIfDue(for: NoInput(), waitingAtMost: self.task.turnTimeout) { last in
            var state = State(revision: revision, otherEntries: last?.otherEntries)
            guard last?.revision == revision, state.otherEntries != otherEntries else { return (state, .every(Self.interval)) }
            var added: UInt64 = 0
            for member in members {
                guard let entries = try? await Self.commit(member, connect(member.endpoint)) else {
                    return (state, .every(.seconds(60)))
                }
                added += entries
            }
            state.otherEntries = otherEntries &+ added
            return (state, .every(Self.interval))
        }
    }

    /// - Returns: The number of Raft entries that this added.
    private static func commit(_ member: ObservedMember, _ connection: any EtcdConnection) async throws -> UInt64 {
        // etcd 3.4 skips a commit without changes. A lease is the smallest change, but is not made in an external cluster.
        let needsChange = member.status?.version.hasPrefix("3.4.") == true && member.process != nil
        for _ in 0..<Self.commits {
            do throws(EtcdError) {
                _ = try await connection.compact(CompactionRequest(revision: -1, physical: true))
            } catch {
                guard error.code == .outOfRange else { throw error }
            }
            guard needsChange else { continue }
            let lease = try await connection.leaseGrant(LeaseGrantRequest(ttl: 60))
            _ = try await connection.leaseRevoke(LeaseRevokeRequest(id: lease.id))
        }
        return UInt64(Self.commits * (needsChange ? 3 : 1))
    }
}
