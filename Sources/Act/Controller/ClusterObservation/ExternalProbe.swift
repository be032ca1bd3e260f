package import Backups
package import ClusterState
package import EtcdWire
internal import Platform
package import Resources

/// Observes a cluster through its client API alone, and changes nothing.
package struct ExternalProbe: Sendable {
    /// The key in which kube-apiserver announces its compactions.
    package static let compactionKey = Array("compact_rev_key".utf8)
    /// How many client URLs of the member list are tried.
    private static let maxDiscoveredURLs = 64

    private let connector: any EtcdConnector
    private let credentials: ClientCredentials?
    private let timeout: Duration

    package init(connector: any EtcdConnector, credentials: ClientCredentials?, timeout: Duration) {
        self.connector = connector
        self.credentials = credentials
        self.timeout = timeout
    }

    /// The result has a probe for each member of its member list, in that order, or else for each member of the status.
    /// - Parameter clusterID: The cluster to observe instead of the pinned one.
    package func observe(
        _ spec: ExternalSpec, _ status: EtcdClusterStatus, as clusterID: UInt64? = nil
    ) async -> ObservedCluster {
        var (observed, external) = (ObservedCluster(), ExternalObservation())
        // The members that were found earlier keep the cluster in sight while those of the spec are down.
        var probes = await self.probe(spec.endpoints + Self.usable(status.members.map(\.endpoint), beside: spec.endpoints))
        let named = probes.filter { spec.endpoints.contains($0.name) }
        let reported = Set(named.compactMap { $0.status?.header.clusterID })
        let pinned = clusterID ?? status.pinnedClusterID(spec).flatMap { UInt64($0, radix: 16) }
        let clusterID = pinned ?? (reported.count == 1 ? reported.first : nil)
        for probe in named where probe.status?.header.clusterID != clusterID {
            external.otherClusters[probe.name] = probe.status?.header.clusterID
        }
        probes = probes.map { $0.checked(against: clusterID) }
        external.failure = probes.first { $0.failure != nil }.map { $0.message($0.failure ?? "") }
        if external.failure == nil, probes.allSatisfy({ $0.status?.isLearner == true }) {
            external.failure = "only learners respond, and they serve no linearizable reads: add a voting member's endpoint"
        }
        observed.userRefusal = probes.allSatisfy { $0.status == nil } ? probes.first(where: \.rejectsCredentials)?.failure : nil

        // A member whose data differs may count other revisions than the cluster.
        let differing = Set(status.members.filter(\.hasDifferentData).compactMap { UInt64($0.id, radix: 16) })
        let trusted = probes.filter { !differing.contains($0.status?.header.memberID ?? 0) }
        if let member = Self.best(of: trusted) ?? Self.best(of: probes) {
            await self.readCluster(at: member, into: &observed, &external)
            let responding = Set(probes.compactMap { $0.status?.header.memberID })
            let advertised = (observed.membership?.members ?? []).flatMap { member in
                // An address that leads to a member now may be a load balancer's.
                let isDirect = probes.contains { $0.status != nil && member.clientURLs.contains($0.name) }
                return isDirect && responding.contains(member.id) ? [] : member.clientURLs
            }
            let more = Self.usable(advertised, beside: spec.endpoints).filter { url in !probes.contains { $0.name == url } }
            probes += await self.probe(more).map { $0.checked(against: clusterID) }
        }
        if Self.best(of: trusted) == nil, external.revision != nil {
            external.revision = nil
            external.failure = "only members whose data differs from the majority's respond"
        }
        observed.probes = Self.assign(probes, to: observed.membership?.members ?? Self.members(of: status))
        external.hiddenMembers = Self.hiddenMembers(among: observed.membership?.members ?? [], probes)
        for (place, member) in (observed.membership?.members ?? []).enumerated()
        where external.hiddenMembers.contains(member.id) {
            observed.probes[place].failure = "no client URL leads to it from here"
        }
        await observed.findStalledFollowers(since: status) { self.connect($0) }
        observed.external = external
        return observed
    }

    /// The observation of a cluster that cannot be called at all.
    static func failure(_ message: String, _ status: EtcdClusterStatus) -> ObservedCluster {
        var observed = ObservedCluster()
        observed.probes = status.members.map { MemberProbe(name: $0.name, status: nil, failure: message) }
        observed.external = ExternalObservation()
        observed.external?.failure = message
        return observed
    }

    /// Compares the voters' HashKV once.
    /// - Parameter mayPause: Whether the user accepts that a large member applies no writes during its scan.
    package func compareData(_ observed: ObservedCluster, number: Int, mayPause: Bool) async -> DataComparison? {
        guard let membership = observed.membership else { return nil }
        switch VoterHashes.plan(observed, membership) {
        case .failure(let obstacle): return DataComparison(number: number, revision: 0, hashes: [:], failure: obstacle.message)
        case .success(let (voters, revision)):
            guard mayPause || voters.count == 1 || voters.allSatisfy(\.isScanHarmless) else {
                let failure =
                    "each member would apply no writes while it scans its keys, which takes a second for each GB, or minutes "
                    + "if they are not in the page cache. To accept that, add --allow-pause"
                return DataComparison(number: number, revision: 0, hashes: [:], failure: failure)
            }
            let hashes = VoterHashes { self.connector.connect(to: [$0], timeout: VoterHashes.timeout, as: self.credentials) }
            return await hashes.compareByScans(voters, number, at: revision)
        }
    }

    private func connect(_ endpoint: String) -> MemberReader {
        MemberReader(self.connector, to: [endpoint], timeout: self.timeout, as: self.credentials)
    }

    /// The probes are named after their endpoints.
    private func probe(_ endpoints: [String]) async -> [MemberProbe] {
        await withTaskGroup(of: MemberProbe.self) { group in
            for endpoint in Set(endpoints).sorted() {
                group.addTask { await self.connect(endpoint).probe(endpoint, at: endpoint) }
            }
            return await group.reduce(into: []) { $0.append($1) }.sorted { $0.name < $1.name }
        }
    }

    /// Reads the revision, the member list and the alarms. Without quorum, the list is the member's own.
    private func readCluster(
        at member: MemberProbe, into observed: inout ObservedCluster, _ external: inout ExternalObservation
    ) async {
        let (connection, clusterID) = (self.connect(member.name), member.status?.header.clusterID)
        do throws(EtcdError) {
            var list = try await connection.memberList(MemberListRequest(linearizable: false))
            // etcd's grpc-proxy lists itself instead of the members, without a header.
            if list.header.clusterID == 0, let header = member.status?.header {
                external.isProxied = true
                list.header = header
                list.members = [Member(id: header.memberID, name: "proxy", peerURLs: [], clientURLs: [member.name])]
            }
            guard list.header.clusterID == clusterID else { return }
            observed.membership = ObservedMembership(
                clusterID: list.header.clusterID, members: list.members.sorted { $0.id < $1.id })
            external.identity = try await self.identity(of: list.header.clusterID, over: connection)
            guard member.status?.leader != 0 else { return }
            let read = try await connection.range(RangeRequest(key: Self.compactionKey, keysOnly: true))
            guard read.header.clusterID == clusterID else { return }
            external.revision = read.header.revision
            external.isCompactedByKubernetes = !read.kvs.isEmpty
            external.failure = nil
        } catch {
            external.failure = member.message(error.description)
            observed.userRefusal = error.needsUser ? error.description : nil
            return
        }
        // Listing the alarms takes a Raft entry.
        observed.alarms = member.status?.reportsAlarm == true ? try? await connection.alarms() : []
    }

    /// Needs no quorum. Nil if another cluster responds.
    private func identity(of id: UInt64, over connection: MemberReader) async throws(EtcdError) -> ExternalObservation.Identity?
    {
        var value: [UInt8]?
        do throws(EtcdError) {
            let read = try await connection.range(RangeRequest(key: ClusterFingerprint.kubeSystemKey, serializable: true))
            guard read.header.clusterID == id else { return nil }
            value = read.kvs.first?.value
        } catch {
            guard error.code == .permissionDenied else { throw error }
        }
        let found = ClusterFingerprint(
            clusterID: String(id, radix: 16), kubeSystem: value, authorities: self.credentials?.authorities)
        return ExternalObservation.Identity(kubeSystemUID: found.kubeSystemUID, authorities: found.authorities)
    }

    /// The leader, or else a voter that has one, or else any voter.
    private static func best(of probes: [MemberProbe]) -> MemberProbe? {
        func rank(_ probe: MemberProbe) -> (UInt64, Int) {
            guard let status = probe.status, status.leader != 0 else { return (0, 0) }
            return (status.raftTerm, status.leader == status.header.memberID ? 2 : 1)
        }
        return probes.filter { $0.status?.isLearner == false }.max { rank($0) < rank($1) }
    }

    /// Leaves out sockets, loopback URLs of other hosts, and URLs that would send a password without TLS.
    private static func usable(_ urls: [String], beside endpoints: [String]) -> [String] {
        let isLocal = endpoints.contains(where: LiveObserver.isLocal)
        let usable = urls.filter { url in
            SocketURL(url) == nil && (isLocal || !LiveObserver.isLocal(url))
                && endpoints.contains { $0.prefix(5) == url.prefix(5) }
        }
        return Array(usable.prefix(Self.maxDiscoveredURLs))
    }

    /// The members whose silence says nothing about them, because no URL that could be called is theirs alone.
    /// - Parameter probes: Named after their endpoints.
    static func hiddenMembers(among members: [Member], _ probes: [MemberProbe]) -> Set<UInt64> {
        let responding = Set(probes.compactMap { $0.status?.header.memberID })
        func results(of member: Member) -> [MemberProbe] { probes.filter { member.clientURLs.contains($0.name) } }
        // A member that responds only at another address shows that the advertised URLs cannot be reached from here.
        let isIndirect = members.contains { responding.contains($0.id) && results(of: $0).allSatisfy { $0.status == nil } }
        let hidden = members.filter { member in
            guard !responding.contains(member.id), !member.clientURLs.isEmpty else { return false }
            let isOwnLoopback =
                member.clientURLs.allSatisfy(LiveObserver.isLocal) && !member.peerURLs.contains(where: LiveObserver.isLocal)
            // Its URLs were not called, or other members respond there.
            return isIndirect || isOwnLoopback || results(of: member).allSatisfy { $0.status != nil }
        }
        return Set(hidden.map(\.id))
    }

    /// Samples the values that kube-apiserver may have encrypted; nil if the member does not respond.
    package func encryptionAtRest(at endpoint: String) async -> EncryptionAtRest? {
        let prefix = EncryptionAtRest.samplePrefix
        let request = RangeRequest(
            key: prefix, rangeEnd: prefix.dropLast() + [UInt8(ascii: "0")], limit: EncryptionAtRest.sampleSize,
            serializable: true)
        return (try? await self.connect(endpoint).range(request)).map { EncryptionAtRest($0.kvs.map { ($0.key, $0.value) }) }
    }

    private static func members(of status: EtcdClusterStatus) -> [Member] {
        status.members.map { Member(id: UInt64($0.id, radix: 16) ?? 0, name: $0.name, peerURLs: [], clientURLs: [$0.endpoint]) }
    }

    /// Matches by member ID, because members may advertise the same URL, as those of k0s do, or share a name.
    private static func assign(_ probes: [MemberProbe], to members: [Member]) -> [MemberProbe] {
        members.map { member in
            let own = probes.filter { $0.status?.header.memberID == member.id }
            let missing = member.name.isEmpty ? "it has not started yet" : "it responds at none of the known client URLs"
            var probe =
                own.first { member.clientURLs.contains($0.name) } ?? own.first
                ?? probes.first { $0.status == nil && member.clientURLs.contains($0.name) }
                ?? MemberProbe(name: "", status: nil, failure: missing)
            let isUnique = !member.name.isEmpty && members.count { $0.name == member.name } == 1
            probe.name = isUnique ? member.name : "member-\(String(member.id, radix: 16))"
            return probe
        }
    }
}

extension MemberProbe {
    /// Names the endpoint once: connection errors begin with it, and etcd's errors do not.
    fileprivate func message(_ failure: String) -> String { "\(self.name): \(failure.trimmingPrefix("\(self.name): "))" }

    /// Turns the response of another cluster into a failure.
    fileprivate func checked(against clusterID: UInt64?) -> MemberProbe {
        guard let id = self.status?.header.clusterID, id != clusterID else { return self }
        return MemberProbe(name: self.name, status: nil, failure: "cluster \(String(id, radix: 16)) responds at its URL")
    }
}
