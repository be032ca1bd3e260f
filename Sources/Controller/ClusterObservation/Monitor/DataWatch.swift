internal import Backups
internal import ClusterState
internal import ControllerRuntime
internal import Domain
internal import EtcdAPI
internal import EtcdWire
internal import Platform
internal import Runtimes

/// Compares members' data beside the turns of their cluster: a member reads its whole database for that.
struct DataWatch: Sendable {
    /// The least time between two comparisons.
    private static let interval: Duration = .seconds(60)
    /// How many times longer than a comparison took members are left alone: it costs them less than a hundredth of their time.
    private static let rest = 200
    /// The time until the next one after one that failed, or showed a difference: one alone proves nothing.
    private static let retryInterval: Duration = .seconds(10)
    private static let retryRest = 10
    /// How long a member may take to answer.
    static let timeout: Duration = .seconds(120)

    /// A voter, and where to ask it.
    struct Voter: Sendable {
        var name: String
        var id: UInt64
        var endpoint: String
        /// The last one that it had when it was looked at.
        var revision: Int64
    }

    /// What voters are asked. Each answer ends within ``patience``, and is nil where there is none.
    struct Questions: Sendable {
        /// Of all keys at a revision; 0 is the last one that the member has.
        var hash: @Sendable (Voter, _ revision: Int64) async -> HashKVResponse?
        /// Whether there was any key at a revision.
        var hasKeys: @Sendable (Voter, _ revision: Int64) async -> Bool?
        /// The current timeline, if a warm replica takes part in the comparison.
        var replicaTimeline: String?
    }

    private let clock: any WallClock
    private let task: PeriodicTask<NoInput, DataComparison>

    init(_ workers: WorkerGroup) {
        self.clock = workers.clock
        self.task = PeriodicTask(in: workers)
    }

    /// Nil until the first comparison has ended.
    var lastComparison: DataComparison? { self.task.output }

    /// Starts a comparison if one is due.
    /// - Parameter observedAt: When the observation began.
    func run(_ observed: ObservedCluster, _ questions: Questions, observedAt: Timestamp?) async {
        guard let membership = observed.membership else { return }
        await self.task.startIfDue(for: NoInput()) { last in
            let (number, start) = ((last?.number ?? 0) + 1, self.clock.uptime())
            var comparison: DataComparison
            switch Self.plan(observed, membership) {
            case .failure(let obstacle):
                comparison = DataComparison(number: number, revision: 0, hashes: [:], failure: obstacle.message)
            case .success(let (voters, revision)):
                comparison = await Self.compare(voters, number, revision, questions)
                comparison.observedAt = observedAt
            }
            let duration = self.clock.uptime() - start
            let pause =
                comparison.verdict == .same
                ? max(Self.interval, duration * Self.rest) : max(Self.retryInterval, duration * Self.retryRest)
            return (comparison, .after(pause))
        }
    }

    /// The controller may compact the cluster at this very moment: then they are asked again.
    private static let unevenness = "the cluster was compacted during the comparison"

    struct Obstacle: Error, Hashable {
        /// Part of a sentence.
        var message: String
    }

    /// Whom to ask for which revision: one that all voters have.
    static func plan(_ observed: ObservedCluster, _ membership: ObservedMembership) -> Result<([Voter], Int64), Obstacle> {
        var (voters, versions, engines) = ([Voter](), Set<String>(), Set<EngineType>())
        for member in membership.members where !member.isLearner {
            let name = member.name.isEmpty ? String(member.id, radix: 16) : member.name
            let seen = observed.members.first {
                $0.status?.header.memberID == member.id && $0.status?.header.clusterID == membership.clusterID
            }
            guard let seen, let status = seen.status
            else {
                let cause =
                    observed.external == nil ? "does not respond, or is not managed by this controller" : "cannot be reached"
                return .failure(Obstacle(message: "\(name) \(cause)"))
            }
            voters.append(Voter(name: seen.name, id: member.id, endpoint: seen.endpoint, revision: status.header.revision))
            versions.insert(status.version)
            if let engine = seen.process?.engine { engines.insert(engine) }
        }
        // Releases differ in which deleted keys they still count after a compaction.
        guard versions.count == 1 else {
            return .failure(Obstacle(message: "they run different versions (\(versions.sorted().joined(separator: ", ")))"))
        }
        guard engines.count <= 1 else { return .failure(Obstacle(message: "some run etcd and some the native engine")) }
        return .success((voters, voters.map(\.revision).min() ?? 0))
    }

    static func compare(
        _ voters: [Voter], _ number: Int, _ revision: Int64, _ questions: Questions
    ) async -> DataComparison {
        // One that is alone agrees with itself: it need not read its database for that.
        if voters.count == 1, questions.replicaTimeline == nil {
            return DataComparison(number: number, revision: revision, hashes: [voters[0].id: 0])
        }
        var (responses, failure) = await Self.hashes(of: voters, at: revision, questions)
        if failure == Self.unevenness { (responses, failure) = await Self.hashes(of: voters, at: revision, questions) }
        // Of a revision that was compacted itself older releases of etcd give no hash, and newer ones another after a restart
        // than before. While nothing is written, it is the last one that members have, and of that all give the same.
        if failure != nil, voters.allSatisfy({ $0.revision == revision }) {
            let (latest, latestFailure) = await Self.hashes(of: voters, at: 0, questions)
            if latestFailure == nil, latest.allSatisfy({ $0.value.header.revision == revision }) {
                (responses, failure) = (latest, nil)
            }
        }
        var comparison = DataComparison(
            number: number, revision: revision, hashes: responses.mapValues(\.hash), failure: failure)
        if let timeline = questions.replicaTimeline, comparison.verdict == .same, let agreed = responses.values.first {
            comparison.agreedHash = MemberHash(
                revision: revision, compactRevision: max(0, agreed.compactRevision), hash: agreed.hash)
            comparison.timelineID = timeline
        }
        guard let verdict = comparison.verdict, verdict != .same else { return comparison }
        // Where no key is left, etcd counts what a compaction has still to remove, and members remove at their own pace.
        var wrong: [UInt64] = []
        if case .differ(let ids) = verdict { wrong = ids }
        if let right = voters.first(where: { !wrong.contains($0.id) }), await questions.hasKeys(right, revision) != true {
            comparison.failure = "\(right.name) returned no key at revision \(revision)"
        }
        return comparison
    }

    /// Asks one voter after another: etcd applies no writes while it reads its whole database, so that the others go on.
    private static func hashes(
        of voters: [Voter], at revision: Int64, _ questions: Questions
    ) async -> (answers: [UInt64: HashKVResponse], failure: String?) {
        var answers: [UInt64: HashKVResponse] = [:]
        for voter in voters {
            // Whoever has its port by now may be another one.
            guard let response = await questions.hash(voter, revision), response.header.memberID == voter.id else {
                return (answers, "\(voter.name) returned no hash for revision \(revision)")
            }
            answers[voter.id] = response
        }
        // What was compacted is in no hash.
        let isEven = Set(answers.values.map { max(0, $0.compactRevision) }).count <= 1
        return (answers, isEven ? nil : Self.unevenness)
    }
}

extension DataWatch.Questions {
    init(connect: @escaping @Sendable (_ endpoint: String) -> any EtcdConnection) {
        self.init(
            hash: { voter, revision in
                let connection = connect(voter.endpoint)
                return try? await connection.hashKV(HashKVRequest(revision: revision))
            },
            hasKeys: { voter, revision in
                let connection = connect(voter.endpoint)
                let request = RangeRequest(
                    key: [0], rangeEnd: [0], limit: 1, revision: revision, serializable: true, keysOnly: true)
                return (try? await connection.range(request)).map { !$0.kvs.isEmpty }
            })
    }
}
