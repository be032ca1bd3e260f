import EtcdWire
import Platform
import Resources
import Runtimes
import Synchronization
import Testing
import Workers

@testable import ClusterState
@testable internal import Controller
@testable internal import ExecutorFixtures
@testable import WALArchive

@Suite("What is seen of a cluster to adopt")
struct AdoptedObservationTests {
    private static func cluster(_ endpoints: [String], clusterID: String? = nil) -> EtcdCluster {
        var adopt = AdoptSpec()
        (adopt.endpoints, adopt.clusterID) = (endpoints, clusterID)
        var spec = EtcdClusterSpec()
        spec.bootstrap = BootstrapSpec()
        spec.bootstrap?.adopt = adopt
        return EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: spec)
    }

    private static func executor(_ old: OldCluster, isJoined: Bool = false) -> LiveSupervisors {
        let (disk, clock) = (SimulatedDisk(seed: 1), SystemClock())
        return LiveSupervisors(
            runtime: OneMember(isThere: isJoined), connector: old, archives: LogArchives(disk: disk, clock: clock),
            authorities: OldAccess(), clock: clock, disk: disk)
    }

    @Test("One endpoint finds all members, and the leader's list counts")
    func found() async throws {
        let old = OldCluster(leader: 2)
        old.state.withLock { $0.silent = ["http://10.0.0.3:2379"] }
        let observed = await Self.executor(old).observe(Self.cluster(["http://10.0.0.1:2379"]))
        let seen = try #require(observed.adopted)
        #expect(seen.failure == nil && seen.membership?.clusterID == 0xC1 && seen.alarms.isEmpty)
        #expect(seen.members.map(\.endpoint) == (1...3).map { "http://10.0.0.\($0):2379" })
        #expect(seen.members.map(\.entry.id) == [1, 2, 3] && seen.members.map { $0.status != nil } == [true, true, false])
        #expect(seen.members[2].failure == "nobody answers" && seen.leader?.header.memberID == 2)
        #expect(old.state.withLock { $0.lists.last } == "http://10.0.0.2:2379")
        // Nothing of ours runs.
        #expect(observed.membership == nil && observed.probes.isEmpty)
    }

    @Test("The machine of the controller is not asked where others call theirs localhost")
    func localhost() async throws {
        let old = OldCluster(leader: 1)
        old.state.withLock { $0.urls[3] = "http://localhost:2379" }
        let seen = try #require(await Self.executor(old).observe(Self.cluster(["http://10.0.0.1:2379"])).adopted)
        #expect(seen.members.map { $0.status != nil } == [true, true, false])
        #expect(seen.members[2].failure == "it responds at no known client URL")
        #expect(seen.members.map(\.isAsked) == [true, true, false])
        #expect(!old.state.withLock { $0.shown.keys.contains("http://localhost:2379") })
    }

    @Test("An address that members share finds them, and each is asked at its own")
    func shared() async throws {
        let old = OldCluster(leader: 1)
        old.state.withLock { $0.shared = "http://etcd:2379" }
        let seen = try #require(await Self.executor(old).observe(Self.cluster(["http://etcd:2379"])).adopted)
        #expect(seen.failure == nil && seen.members.map(\.endpoint) == (1...3).map { "http://10.0.0.\($0):2379" })
        #expect(old.state.withLock { $0.lists.last } == "http://10.0.0.1:2379")
    }

    @Test("What ours has of the log counts as all of it once it has what the leader had committed", arguments: [8, 9, 10])
    func follower(index: UInt64) async {
        let old = OldCluster(leader: 1)
        old.state.withLock { state in
            state.urls[4] = "http://127.0.0.1:1"
            state.index = index
        }
        let (disk, clock) = (SimulatedDisk(seed: 1), SystemClock())
        let observer = LiveObserver(
            runtime: OneMember(), connector: old, archives: LogArchives(disk: disk, clock: clock), clock: clock, disk: disk)
        let place = MemberLocation(
            name: "orders-1", clientURL: "http://127.0.0.1:1", peerURL: "http://127.0.0.1:2", dataDirectory: "/orders-1")
        var leader = StatusResponse()
        (leader.header.clusterID, leader.raftIndex) = (0xC1, 9)
        #expect(await observer.follower(place, of: leader)?.raftIndex == (index >= 9 ? index : nil))
        leader.header.clusterID = 0xC2
        #expect(await observer.follower(place, of: leader) == nil)
    }

    @Test("A preview waits for members that are slower than the reconciler's probe")
    func slowMembers() async throws {
        let (disk, clock) = (SimulatedDisk(seed: 1), SystemClock())
        let observer = LiveObserver(
            runtime: OneMember(isThere: false), connector: SlowConnector(base: OldCluster(leader: 2), latency: .seconds(3)),
            archives: LogArchives(disk: disk, clock: clock), authorities: OldAccess(), clock: clock, disk: disk)
        let seen = try #require(await observer.observe(Self.cluster(["http://10.0.0.1:2379"])).adopted)
        #expect(seen.failure == nil && seen.membership?.members.count == 3)
    }

    @Test("Without a leader the members are told of, and no list counts")
    func noLeader() async throws {
        let seen = try #require(
            await Self.executor(OldCluster(leader: 0)).observe(Self.cluster(["http://10.0.0.1:2379"])).adopted)
        #expect(seen.membership == nil && seen.members.count == 3 && seen.failure == "no leader returned its member list")
    }

    @Test("Another cluster than the one that was approved is not taken for it; nor are two for one")
    func strangers() async throws {
        let old = OldCluster(leader: 1)
        var cluster = Self.cluster(["http://10.0.0.1:2379"], clusterID: "c2")
        // Before it has begun, it is seen which one there is to approve.
        #expect(await Self.executor(old).observe(cluster).adopted?.membership?.clusterID == 0xC1)
        (cluster.status.clusterID, cluster.status.adoption) = ("c2", AdoptionStatus(source: AdoptSpec()))
        let other = try #require(await Self.executor(old).observe(cluster).adopted)
        #expect(other.membership == nil && other.members.isEmpty)
        #expect(other.failure == "http://10.0.0.1:2379 belongs to the cluster c1, not to c2")
        old.state.withLock { $0.strangers = ["http://10.0.0.2:2379"] }
        let both = try #require(
            await Self.executor(old).observe(Self.cluster(["http://10.0.0.1:2379", "http://10.0.0.2:2379"])).adopted)
        #expect(both.membership == nil && both.failure?.contains("belong to different clusters") == true)
    }

    @Test("Calls to old members and ours show each what it accepts; ours have the users of the old ones")
    func credentials() async throws {
        let old = OldCluster(leader: 1)
        old.state.withLock { $0.urls[4] = "http://127.0.0.1:1" }
        let cluster = Self.cluster(["http://10.0.0.1:2379"], clusterID: "c1")
        let executor = Self.executor(old, isJoined: true)
        let observed = await executor.observe(cluster)
        #expect(observed.adopted?.members.map(\.entry.id) == [1, 2, 3] && observed.adopted?.membership?.members.count == 4)
        let via = ["http://10.0.0.1:2379", "http://127.0.0.1:1", "http://10.0.0.2:2379"]
        _ = try await executor.perform(.removeMember(member: "b", id: 2, via: via), on: cluster)
        let (endpoints, shown) = old.state.withLock { ($0.removers, $0.shown) }
        #expect(endpoints == ["http://10.0.0.1:2379", "http://10.0.0.2:2379"])
        #expect(shown["http://10.0.0.2:2379"]??.certificate == "old" && shown["http://127.0.0.1:1"]??.certificate == nil)
        #expect(shown["http://10.0.0.2:2379"]??.user?.password == "secret")
        #expect(shown["http://127.0.0.1:1"]??.user == shown["http://10.0.0.2:2379"]??.user)
    }

    @Test("Clients of old members are looked for, and those that a new member has as well are not left")
    func clients() async throws {
        let old = OldCluster(leader: 1)
        old.state.withLock { $0.urls[4] = "http://127.0.0.1:1" }
        let (disk, clock) = (SimulatedDisk(seed: 1), SystemClock())
        let observer = LiveObserver(
            runtime: ConnectedMembers(), connector: old, archives: LogArchives(disk: disk, clock: clock), clock: clock,
            disk: disk)
        var cluster = Self.cluster(["http://10.0.0.1:2379"], clusterID: "c1")
        let seen = try #require(await observer.observe(cluster).adopted)
        // Nobody tells of the third one's machine.
        #expect(seen.members.map(\.clients) == [["10.0.0.8", "10.0.0.9"], [], nil])
        #expect(seen.clientsLeft == ["10.0.0.9"])
        cluster.spec.bootstrap?.adopt?.inPlace = true
        #expect(await observer.observe(cluster).adopted?.clientsLeft == nil, "in place, URLs stay")
    }

    @Test("A controller looks for clients once a minute, and more often before the last old member goes")
    func pause() {
        let looks = ClientScans()
        let times = [0, 59, 60, 64, 65].map { looks.begin(at: .seconds($0), every: .seconds($0 < 61 ? 60 : 5)) }
        #expect(times == [true, false, true, false, true])
    }

    @Test("Once ours are alone, and once the adoption is over, nobody else is asked")
    func over() async throws {
        let old = OldCluster(leader: 4)
        old.state.withLock { $0.urls = [4: "http://127.0.0.1:1"] }
        var cluster = Self.cluster(["http://10.0.0.1:2379"], clusterID: "c1")
        let executor = Self.executor(old, isJoined: true)
        let seen = try #require(await executor.observe(cluster).adopted)
        #expect(seen.members.isEmpty && seen.failure == nil && seen.membership?.members.map(\.id) == [4])
        cluster.status.adoption = AdoptionStatus(source: AdoptSpec())
        cluster.status.adoption?.completedAt = Timestamp(seconds: 1)
        old.state.withLock { $0.leader = 0 }
        #expect(await executor.observe(cluster).adopted == nil)
        #expect(!old.state.withLock { $0.shown.keys.contains("http://10.0.0.1:2379") })
        // Its users stay.
        #expect(old.state.withLock { $0.shown["http://127.0.0.1:1"] }??.user?.password == "secret")
    }
}

/// A cluster of three members at `10.0.0.1` to `10.0.0.3`, and ours.
private final class OldCluster: EtcdConnector {
    struct State {
        var leader: UInt64
        var urls: [UInt64: String] = [1: "http://10.0.0.1:2379", 2: "http://10.0.0.2:2379", 3: "http://10.0.0.3:2379"]
        /// Of the log.
        var index: UInt64 = 0
        var silent: Set<String> = []
        /// Where the first member answers, too.
        var shared = ""
        /// These answer for another cluster.
        var strangers: Set<String> = []
        /// What each was shown last.
        var shown: [String: ClientCredentials?] = [:]
        /// Who was asked for the list, in order.
        var lists: [String] = []
        /// Whom the call to remove a member could go to.
        var removers: [String] = []
    }

    let state: Mutex<State>

    init(leader: UInt64) { self.state = Mutex(State(leader: leader)) }

    func connect(
        to endpoints: [String], timeout: Duration, as credentials: ClientCredentials?
    ) -> any EtcdConnection {
        let endpoint = endpoints[0]
        self.state.withLock { state in for endpoint in endpoints { state.shown[endpoint] = .some(credentials) } }
        return FakeConnection(
            answers: FakeConnector(
                status: { _ throws(EtcdError) in try self.status(endpoint) },
                range: { _ throws(EtcdError) in RangeResponse() },
                memberList: { request throws(EtcdError) in try self.list(endpoint, request) },
                memberRemove: { _ throws(EtcdError) in
                    self.state.withLock { $0.removers = endpoints }
                    return MemberRemoveResponse()
                }))
    }
    func close() async {}

    private func status(_ endpoint: String) throws(EtcdError) -> StatusResponse {
        try self.state.withLock { state throws(EtcdError) in
            guard !state.silent.contains(endpoint),
                let id = endpoint == state.shared ? 1 : state.urls.first(where: { $0.value == endpoint })?.key
            else {
                throw EtcdError(.unavailable, "nobody answers", isUnsent: true)
            }
            var status = StatusResponse()
            (status.header.memberID, status.header.clusterID) = (id, state.strangers.contains(endpoint) ? 0xC2 : 0xC1)
            (status.leader, status.raftTerm, status.raftIndex) = (state.leader, 2, state.index + 1)
            status.raftAppliedIndex = state.index
            return status
        }
    }

    private func list(_ endpoint: String, _ request: MemberListRequest) throws(EtcdError) -> MemberListResponse {
        try self.state.withLock { state throws(EtcdError) in
            guard !request.linearizable || state.leader != 0 else { throw EtcdError(.deadlineExceeded, "no leader") }
            state.lists.append(endpoint)
            var list = MemberListResponse()
            list.header.clusterID = 0xC1
            list.members = state.urls.sorted { $0.key > $1.key }.map { id, url in
                Member(id: id, name: "m\(id)", peerURLs: ["\(url.dropLast())2"], clientURLs: [url])
            }
            return list
        }
    }
}

/// One member of ours, and two of the old ones, with clients.
private struct ConnectedMembers: RuntimeReader {
    private let own = OneMember()

    func checkEngine(of cluster: RuntimeConfiguration) async throws(RuntimeError) {}
    func members(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess] {
        var members = try await self.own.members(of: cluster)
        if cluster.wantsClients == true { members[0].clients = ["10.0.0.8:40000"] }
        return members
    }
    func strangers(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [String] { [] }
    func removed(of cluster: RuntimeConfiguration) async -> RemovedListing? { nil }
    func found(for cluster: RuntimeConfiguration) async throws(RuntimeError) -> [FoundProcess] {
        (1...2).map { index in
            var process = FoundProcess(
                pid: Int32(index), program: "/usr/bin/etcd", version: nil, name: "m\(index)", dataDirectory: "/m\(index)",
                clientURLs: ["http://10.0.0.\(index):2379"], peerURLs: ["http://10.0.0.\(index):2372"])
            process.clusterID = "c1"
            if cluster.wantsClients == true { process.clients = index == 1 ? ["10.0.0.8:1", "10.0.0.9:1", "10.0.0.9:2"] : [] }
            return process
        }
    }
}

/// Old members want a certificate and a user.
private struct OldAccess: CertificateAuthorities {
    private let others = NoAuthorities()

    func adoptedCredentials(of cluster: EtcdCluster) async throws(ActionError) -> ClientCredentials {
        ClientCredentials(
            certificate: "old", key: "old", authorities: nil, user: UserLogin(name: "root", password: "secret"))
    }

    func list(of cluster: EtcdCluster) throws(ActionError) -> [AuthorityStatus] { [] }
    func make(for cluster: EtcdCluster, ends: Timestamp, signs: Bool) throws(ActionError) {}
    func change(to id: String, for cluster: EtcdCluster) throws(ActionError) {}
    func remove(_ id: String, of cluster: EtcdCluster) throws(ActionError) {}
    func removeAll(of cluster: EtcdCluster) throws(ActionError) {}
    func issue(
        to member: String, hosts: [String], of cluster: EtcdCluster, ends: Timestamp
    ) throws(ActionError) -> MemberCertificates { try self.others.issue(to: member, hosts: hosts, of: cluster, ends: ends) }
    func certify(_ name: String, publicKey: String, for cluster: EtcdCluster) throws(ActionError) -> ClientCertificate {
        try self.others.certify(name, publicKey: publicKey, for: cluster)
    }
    func credentials(for cluster: EtcdCluster, by authority: String?, isOnly: Bool) throws(ActionError) -> ClientCredentials {
        try self.others.credentials(for: cluster, by: authority, isOnly: isOnly)
    }
    func credentials(from files: CertificateFiles) throws(ActionError) -> ClientCredentials {
        try self.others.credentials(from: files)
    }
    func expiry(of file: String) throws(ActionError) -> Timestamp { try self.others.expiry(of: file) }
}

/// Fails every call whose timeout is shorter than `latency`.
private struct SlowConnector: EtcdConnector {
    let base: any EtcdConnector
    let latency: Duration

    func connect(to endpoints: [String], timeout: Duration, as credentials: ClientCredentials?) -> any EtcdConnection {
        (timeout < self.latency ? FakeConnector() : self.base).connect(to: endpoints, timeout: timeout, as: credentials)
    }

    func close() async {}
}
