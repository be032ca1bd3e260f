internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Runtimes
internal import StateStore

/// Compares the data of voters while they run different engines or releases, or while some belong to an adopted cluster.
///
/// ``DataWatch`` replaces a member that differs from a majority, and therefore compares only members that are alike. This
/// comparison replaces nobody: it holds up the change, so that the members with the original data stay.
struct MigrationWatch: Sendable {
    /// The voters that a result is about, each with what it runs. A restart with another engine makes the result void.
    private typealias Composition = [UInt64: String]

    private let clock: any WallClock
    private let task: PeriodicTask<Composition, MigrationResult>

    init(_ workers: WorkerGroup) {
        self.clock = workers.clock
        self.task = PeriodicTask(in: workers)
    }

    /// The result for the voters as they are now; nil if they are alike.
    func result(for observed: ObservedCluster) -> MigrationResult? {
        let (_, composition) = Self.voters(of: observed)
        return Set(composition.values).count > 1 ? self.task.output(for: composition) ?? .pending : nil
    }

    /// Starts a comparison if one is due.
    func run(_ observed: ObservedCluster, _ hashes: VoterHashes) async {
        let (voters, composition) = Self.voters(of: observed)
        // Downloads take minutes, and may be why a voter has missed a probe. They fail by themselves if it is gone.
        if let running = self.task.state.running?.input, !voters.allSatisfy(\.isScanHarmless),
            composition.allSatisfy({ running[$0.key] == $0.value })
        {
            return
        }
        self.task.reset(unlessFor: composition)
        guard Set(composition.values).count > 1 else { return }
        await self.task.startIfDue(for: composition) { _ in
            let start = self.clock.uptime()
            let result = await Self.compare(voters, hashes)
            // Every member reads its whole database for it.
            let duration = self.clock.uptime() - start
            return (result, .after(result == .same ? max(.seconds(60), duration * 200) : max(.seconds(1), duration * 10)))
        }
    }

    /// The voters that respond. The rules wait for the others by themselves.
    private static func voters(of observed: ObservedCluster) -> ([VoterHashes.Voter], Composition) {
        guard let membership = observed.membership ?? observed.adopted?.membership else { return ([], [:]) }
        var (voters, composition) = ([VoterHashes.Voter](), Composition())
        func add(_ name: String, _ endpoint: String, _ status: StatusResponse?, engine: String) {
            guard let status, status.header.clusterID == membership.clusterID,
                membership.members.contains(where: { $0.id == status.header.memberID && !$0.isLearner })
            else { return }
            voters.append(VoterHashes.Voter(name, at: endpoint, status, isNative: engine == EngineType.native.rawValue))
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
    static func compare(_ voters: [VoterHashes.Voter], _ hashes: VoterHashes) async -> MigrationResult {
        let revision = voters.map(\.revision).max() ?? 0
        // A member that has just started has no stored hashes, and the change should not wait for two compactions.
        let comparison =
            voters.allSatisfy(\.isScanHarmless)
            ? await hashes.compareByScans(voters, 0, at: revision) : await hashes.compareBySnapshots(voters, 0, at: revision)
        guard let failure = comparison.failure else {
            guard comparison.verdict != .same else { return .same }
            let groups = Dictionary(grouping: voters) { comparison.hashes[$0.id] }.values.map { $0.map(\.name).sorted() }
            return .differ(revision: revision, groups: groups.sorted { $0.lexicographicallyPrecedes($1) })
        }
        // Without any key the hashes depend on how far each member's compaction has come, and there is nothing to lose.
        for voter in voters where await hashes.hasKeys(voter, revision) != false { return .failed(failure) }
        return .same
    }
}
