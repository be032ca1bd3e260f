internal import Backups
internal import ClusterState
internal import Domain
internal import EtcdAPI
internal import EtcdWire
package import Platform
package import Runtimes
internal import Synchronization

/// Compares members' data beside the turns of their clusters: a member reads its whole database for that.
package final class DataWatch: Sendable {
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

    private struct Seen {
        var isOut = true
        /// The uptime from which on the next one may begin.
        var next: Duration = .zero
        var number = 0
        var last: DataComparison?
    }

    private let clock: any WallClock
    /// By the cluster.
    private let seen = Mutex<[String: Seen]>([:])

    package init(_ clock: any WallClock) { self.clock = clock }

    /// The last comparison; nil where there was none. Begins another one when it is time.
    func look(
        at cluster: RuntimeConfiguration, _ observed: ObservedCluster, _ questions: Questions, observedAt: Timestamp? = nil
    ) -> DataComparison? {
        guard let membership = observed.membership else { return self.seen.withLock { $0[Self.key(cluster)]?.last } }
        let (key, uptime) = (Self.key(cluster), self.clock.uptime())
        let (number, last) = self.seen.withLock { all -> (Int?, DataComparison?) in
            var seen = all[key] ?? Seen(isOut: false)
            guard !seen.isOut, uptime >= seen.next else { return (nil, seen.last) }
            (seen.isOut, seen.number) = (true, seen.number + 1)
            all[key] = seen
            return (seen.number, seen.last)
        }
        guard let number else { return last }
        let plan = Self.plan(observed, membership)
        guard case .success(let (voters, revision)) = plan else {
            if case .failure(let obstacle) = plan {
                self.end(DataComparison(number: number, revision: 0, hashes: [:], failure: obstacle.message), key, uptime)
            }
            return self.seen.withLock { $0[key]?.last }
        }
        Task {
            var comparison = await Self.compare(voters, number, revision, questions)
            comparison.observedAt = observedAt
            self.end(comparison, key, uptime)
        }
        return last
    }

    package func forget(_ cluster: RuntimeConfiguration) {
        self.seen.withLock { $0[Self.key(cluster)] = nil }
    }

    private static func key(_ cluster: RuntimeConfiguration) -> String { "\(cluster.key)/\(cluster.uid)" }

    private func end(_ comparison: DataComparison, _ cluster: String, _ begin: Duration) {
        let now = self.clock.uptime()
        let took = now - begin
        let pause =
            comparison.verdict == .same
            ? max(Self.interval, took * Self.rest) : max(Self.retryInterval, took * Self.retryRest)
        self.seen.withLock { all in
            guard var seen = all[cluster], seen.number == comparison.number else { return }
            seen.isOut = false
            seen.next = now + pause
            seen.last = comparison
            all[cluster] = seen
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
