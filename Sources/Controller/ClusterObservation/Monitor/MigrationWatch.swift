internal import ClusterState
internal import Domain
internal import EtcdWire
package import Platform
internal import Runtimes
internal import Synchronization

/// Compares the data of voters while they run different engines or releases, or while some belong to an adopted cluster.
///
/// ``DataWatch`` replaces a member that differs from a majority, and therefore compares only members that are alike. This
/// comparison replaces nobody: it holds up the change, so that the members with the original data stay.
package final class MigrationWatch: Sendable {
    /// The voters that a result is about, each with what it runs. A restart with another engine makes the result void.
    private typealias Composition = [UInt64: String]

    private struct Entry {
        var composition: Composition
        var result = MigrationResult.pending
        /// The uptime from which the next comparison may begin; nil while one is running.
        var next: Duration?
    }

    private let clock: any WallClock
    /// By the cluster's uid.
    private let entries = Mutex<[String: Entry]>([:])

    package init(_ clock: any WallClock) { self.clock = clock }

    /// The result for the voters as they are now; nil if they are alike. Begins a comparison if one is due.
    func result(for uid: String, _ observed: ObservedCluster, _ questions: DataWatch.Questions) -> MigrationResult? {
        let (voters, composition) = Self.voters(of: observed)
        guard Set(composition.values).count > 1 else {
            self.forget(uid)
            return nil
        }
        let begin = self.clock.uptime()
        let (result, isDue) = self.entries.withLock { entries in
            var entry =
                entries[uid].flatMap { $0.composition == composition ? $0 : nil }
                ?? Entry(composition: composition, next: begin)
            let isDue = entry.next.map { $0 <= begin } ?? false
            if isDue { entry.next = nil }
            entries[uid] = entry
            return (entry.result, isDue)
        }
        guard isDue else { return result }
        Task {
            let result = await Self.compare(voters, questions)
            let now = self.clock.uptime()
            // Every member reads its whole database for it.
            let pause = result == .same ? max(.seconds(60), (now - begin) * 200) : max(.seconds(1), (now - begin) * 10)
            self.entries.withLock { entries in
                guard entries[uid]?.composition == composition else { return }
                entries[uid] = Entry(composition: composition, result: result, next: now + pause)
            }
        }
        return result
    }

    package func forget(_ uid: String) { self.entries.withLock { $0[uid] = nil } }

    /// The voters that respond. The rules wait for the others by themselves.
    private static func voters(of observed: ObservedCluster) -> ([DataWatch.Voter], Composition) {
        guard let membership = observed.membership ?? observed.adopted?.membership else { return ([], [:]) }
        var (voters, composition) = ([DataWatch.Voter](), Composition())
        func add(_ name: String, _ endpoint: String, _ status: StatusResponse?, engine: String) {
            guard let status, status.header.clusterID == membership.clusterID,
                membership.members.contains(where: { $0.id == status.header.memberID && !$0.isLearner })
            else { return }
            voters.append(.init(name: name, id: status.header.memberID, endpoint: endpoint, revision: status.header.revision))
            composition[status.header.memberID] = "\(engine) \(status.version)"
        }
        for member in observed.members {
            add(member.name, member.endpoint, member.status, engine: member.process?.engine?.rawValue ?? "")
        }
        for member in observed.adopted?.members ?? [] {
            add(member.entry.name, member.endpoint, member.status, engine: "adopted")
        }
        return (voters, composition)
    }

    /// Compares at the highest revision of any voter: a write that only some carried out may be the last one.
    static func compare(_ voters: [DataWatch.Voter], _ questions: DataWatch.Questions) async -> MigrationResult {
        let revision = voters.map(\.revision).max() ?? 0
        let comparison = await DataWatch.compare(voters, 0, revision, questions)
        guard let failure = comparison.failure else {
            guard comparison.verdict != .same else { return .same }
            let groups = Dictionary(grouping: voters) { comparison.hashes[$0.id] }.values.map { $0.map(\.name).sorted() }
            return .differ(revision: revision, groups: groups.sorted { $0.lexicographicallyPrecedes($1) })
        }
        // Without any key the hashes depend on how far each member's compaction has come, and there is nothing to lose.
        for voter in voters where await questions.hasKeys(voter, revision) != false { return .failed(failure) }
        return .same
    }
}
