internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Runtimes
internal import Workers

/// Compares the hashes of the voters' keys at one revision. Each method gets them in another way.
struct VoterHashes: Sendable {
    /// How long a member may take to respond.
    static let timeout: Duration = .seconds(120)
    /// The controller may compact the cluster just then, so the voters are asked once more.
    private static let unevenness = "the cluster was compacted during the comparison"

    /// A voter as it was observed.
    struct Voter: Sendable {
        var name: String
        var id: UInt64
        var endpoint: String
        var revision: Int64
        /// See ``HashScan``.
        var isScanHarmless = true
        /// False for etcd 3.4. Later versions may still have none: those before 3.5.5, and native members.
        var mayStoreHashes = true
    }

    /// Why voters cannot be compared.
    struct Obstacle: Error, Hashable {
        /// Part of a sentence.
        var message: String
    }

    /// Calls `HashKV`; revision 0 is the member's latest. This and the next two return nil without a response.
    var hash: @Sendable (Voter, _ revision: Int64) async -> HashKVResponse?
    /// Whether there was any key at a revision.
    var hasKeys: @Sendable (Voter, _ revision: Int64) async -> Bool?
    /// Whether a revision is older than the member's last compaction.
    var isCompacted: @Sendable (Voter, _ revision: Int64) async -> Bool? = { _, _ in nil }
    /// Downloads the snapshots of members, given as their endpoints by their IDs, and hashes their keys at a revision.
    var snapshotHashes: @Sendable ([UInt64: String], Int64) async throws -> [UInt64: MemberHash] = { _, _ in [:] }
    /// The cluster's current timeline, if it has one.
    var timeline: String?
    /// Whether a warm replica is compared with the result, so that even a single voter is hashed.
    var hasReplica = false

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
            voters.append(Voter(seen.name, at: seen.endpoint, status, isNative: seen.process?.engine == .native))
            versions.insert(status.version)
            if let engine = seen.process?.engine { engines.insert(engine) }
        }
        // Versions differ in which deleted keys they still count after a compaction.
        guard versions.count == 1 else {
            return .failure(Obstacle(message: "they run different versions (\(versions.sorted().joined(separator: ", ")))"))
        }
        guard engines.count <= 1 else { return .failure(Obstacle(message: "some run etcd and some the native engine")) }
        return .success((voters, voters.map(\.revision).min() ?? 0))
    }

    /// Has one voter after another scan its keys. The caller has checked that this is harmless, or has warned the user.
    func compareByScans(_ voters: [Voter], _ number: Int, at revision: Int64) async -> DataComparison {
        if voters.count == 1, !self.hasReplica { return DataComparison(number: number, revision: revision, of: voters[0].id) }
        var (responses, failure) = await self.responses(of: voters, at: revision)
        if failure == Self.unevenness { (responses, failure) = await self.responses(of: voters, at: revision) }
        // For a revision that was itself compacted, older versions of etcd give no hash, and newer ones another after a restart
        // than before. While nothing is written, it is the members' latest, and for that all give the same.
        if failure != nil, voters.allSatisfy({ $0.revision == revision }) {
            let (latest, latestFailure) = await self.responses(of: voters, at: 0)
            if latestFailure == nil, latest.allSatisfy({ $0.value.header.revision == revision }) {
                (responses, failure) = (latest, nil)
            }
        }
        let hashes = responses.mapValues { MemberHash(revision: revision, $0) }
        return await self.comparison(of: hashes, voters, number, at: revision, failure: failure, keysAt: revision)
    }

    /// Compares the hashes that etcd computed during a compaction, of which it keeps the last ten in memory.
    ///
    /// It answers for any other revision with a scan, unless that revision is older than its last compaction. So a voter is
    /// asked only once it has compacted again. A hash that it has lost in a restart is then refused at no cost.
    /// - Returns: Nil unless all voters have the hash.
    func compareStored(_ voters: [Voter], _ number: Int, ofCompaction revision: Int64) async -> DataComparison? {
        for voter in voters where await self.isCompacted(voter, revision) != true { return nil }
        let (responses, failure) = await self.responses(of: voters, at: revision)
        guard failure == nil else { return nil }
        let hashes = responses.mapValues { MemberHash(revision: revision, $0) }
        var comparison = await self.comparison(of: hashes, voters, number, at: revision, failure: nil, keysAt: 0)
        comparison.isOfCompaction = true
        return comparison
    }

    /// Hashes the voters' snapshots outside etcd. That covers the keys at the revision, but not their history.
    func compareBySnapshots(_ voters: [Voter], _ number: Int, at revision: Int64) async -> DataComparison {
        var (hashes, failure) = ([UInt64: MemberHash](), String?.none)
        do {
            hashes = try await self.snapshotHashes(voters.reduce(into: [:]) { $0[$1.id] = $1.endpoint }, revision)
        } catch {
            let cause = error is CancellationError ? "other work has interrupted that" : "\(error)"
            failure = "their snapshots could not be hashed: \(cause)"
        }
        if failure == nil, Set(hashes.values.map(\.compactRevision)).count > 1 { failure = Self.unevenness }
        // By now the revision may be compacted.
        return await self.comparison(of: hashes, voters, number, at: revision, failure: failure, keysAt: 0)
    }

    private func responses(of voters: [Voter], at revision: Int64) async -> ([UInt64: HashKVResponse], failure: String?) {
        var responses: [UInt64: HashKVResponse] = [:]
        for voter in voters {
            // Another member may have its port by now.
            guard let response = await self.hash(voter, revision), response.header.memberID == voter.id else {
                return (responses, "\(voter.name) returned no hash for revision \(revision)")
            }
            responses[voter.id] = response
        }
        // What was compacted is in no hash.
        let isEven = Set(responses.values.map { max(0, $0.compactRevision) }).count <= 1
        return (responses, isEven ? nil : Self.unevenness)
    }

    /// - Parameter keysAt: The revision at which a difference counts only if there are keys; 0 for the latest.
    private func comparison(
        of hashes: [UInt64: MemberHash], _ voters: [Voter], _ number: Int, at revision: Int64, failure: String?, keysAt: Int64
    ) async -> DataComparison {
        var comparison = DataComparison(number: number, revision: revision, hashes: hashes.mapValues(\.hash), failure: failure)
        if let timeline, comparison.verdict == .same {
            comparison.agreedHash = hashes.values.first
            comparison.timelineID = timeline
        }
        guard let verdict = comparison.verdict, verdict != .same else { return comparison }
        // Where no key is left, etcd counts what a compaction has still to remove, and members remove at their own pace.
        var wrong: [UInt64] = []
        if case .differ(let ids) = verdict { wrong = ids }
        if let right = voters.first(where: { !wrong.contains($0.id) }), await self.hasKeys(right, keysAt) != true {
            comparison.failure = "\(right.name) returned no key at revision \(revision)"
        }
        return comparison
    }
}

extension VoterHashes {
    init(connect: @escaping @Sendable (_ endpoint: String) -> any EtcdConnection) {
        self.init(
            hash: { voter, revision in try? await connect(voter.endpoint).hashKV(HashKVRequest(revision: revision)) },
            hasKeys: { voter, revision in
                let request = RangeRequest(
                    key: [0], rangeEnd: [0], limit: 1, revision: revision, serializable: true, keysOnly: true)
                return (try? await connect(voter.endpoint).range(request)).map { !$0.kvs.isEmpty }
            },
            isCompacted: { voter, revision in
                let request = RangeRequest(key: [0], revision: revision, serializable: true, keysOnly: true)
                do throws(EtcdError) {
                    _ = try await connect(voter.endpoint).range(request)
                    return false
                } catch {
                    return error.kind == .compacted ? true : nil
                }
            })
    }
}

extension VoterHashes.Voter {
    init(_ name: String, at endpoint: String, _ status: StatusResponse, isNative: Bool) {
        self.init(
            name: name, id: status.header.memberID, endpoint: endpoint, revision: status.header.revision,
            isScanHarmless: HashScan.isHarmless(sizeInUse: status.dbSizeInUse, isNative: isNative),
            mayStoreHashes: !status.version.hasPrefix("3.4."))
    }
}

extension DataComparison {
    /// A single voter agrees with itself, so it need not be hashed.
    init(number: Int, revision: Int64, of voter: UInt64) { self.init(number: number, revision: revision, hashes: [voter: 0]) }
}
