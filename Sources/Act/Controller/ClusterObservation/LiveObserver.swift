package import Backups
internal import ClusterState
package import EtcdWire
package import Platform
package import Resources
package import Runtimes
internal import StateStore
package import WALArchive
package import Workers

/// The production observer. It has read-only access to runtimes and backup stores, so a plan writes no mark, archive or file.
package struct LiveObserver: ClusterObserver {
    let runtime: any RuntimeReader
    let connector: any EtcdConnector
    let store: @Sendable (BackupLocation) -> any SnapshotReader
    let archives: LogArchives
    let authorities: any CertificateReader
    /// What to show members, by client URL; anew at each look at a cluster.
    var credentials = ClusterCredentials()
    let clock: any WallClock
    /// Nil for those who look once.
    private(set) var clientScans: ClientScans?
    /// Nil in a plan, which adds no entry to a cluster's WAL.
    private(set) var userPoll: UserPollState?
    /// Nil if there is none to read WAL archives from.
    private(set) var disk: (any Disk)?
    /// Whether it observes for a backup report, which lists the WAL archives itself, and leaves out an unavailable bucket.
    var isForBackupReport = false
    /// Recognises a restored external cluster; nil in a plan.
    private(set) var externalTasks: ExternalTasks?
    /// Finds the cache in a cluster's supervisor. Without one, nothing is remembered between calls.
    package var findCache: @Sendable (EtcdCluster) -> PlanCache? = { _ in nil }
    /// Nil unless tenants share the controller.
    package var permission: SourcePermission?
    /// Nil if the members of an adopted cluster are not probed over HTTP.
    package var http: (any HTTPProbe)?

    /// How long one member may take to answer.
    static let probeTimeout = MemberClient.probeTimeout
    /// The same for a member of a cluster that is being adopted.
    private(set) var adoptionTimeout = LiveObserver.probeTimeout

    /// An observer that changes nothing.
    /// - Parameter archives: Of these only what they last found is read.
    package init(
        runtime: any RuntimeReader, connector: any EtcdConnector,
        store: @escaping @Sendable (BackupLocation) -> any SnapshotReader, archives: LogArchives,
        authorities: any CertificateReader = NoAuthorities(), clock: any WallClock
    ) {
        self.runtime = runtime
        self.connector = connector
        self.store = store
        self.archives = archives
        self.authorities = authorities
        self.clock = clock
        // A preview is the first contact, and has no next observation. Connecting and checking a password can take seconds.
        self.adoptionTimeout = .seconds(5)
    }

    /// An observer for snapshots in directories of the disk that members are on, and in buckets.
    package init(
        runtime: any RuntimeReader, connector: any EtcdConnector, archives: LogArchives,
        authorities: any CertificateReader = NoAuthorities(), clock: any WallClock, disk: any Disk,
        buckets: (any BackupStores)? = nil
    ) {
        let stores = SnapshotStores(buckets: buckets, disk: disk)
        self.init(
            runtime: runtime, connector: connector, store: { stores.open($0) }, archives: archives, authorities: authorities,
            clock: clock)
        self.disk = disk
    }

    /// The observer of one cluster's supervisor.
    package init(
        runtime: any RuntimeReader, members: MemberClient, stores: StoreAccess, authorities: any CertificateReader,
        externalTasks: ExternalTasks?
    ) {
        self.runtime = runtime
        self.connector = members.connector
        self.store = stores.store
        self.archives = stores.archives
        self.authorities = authorities
        self.credentials = members.credentials
        self.clock = stores.clock
        self.disk = stores.disk
        self.clientScans = ClientScans()
        self.userPoll = UserPollState()
        self.externalTasks = externalTasks
    }

    func cache(of cluster: EtcdCluster) -> PlanCache {
        self.findCache(cluster) ?? PlanCache(workers: WorkerGroup(Scheduler(clock: self.clock)), disk: self.disk)
    }

    package func engineRefusal(of cluster: EtcdCluster) async -> String? {
        guard cluster.mode.runsMembers else { return nil }
        do throws(RuntimeError) {
            try await self.runtime.checkEngine(of: ClusterPaths(cluster).cluster)
            return nil
        } catch {
            return error.message
        }
    }

    /// Adds members that still serve clients though somebody deleted their directories. Without a place they would pass for
    /// members that are gone.
    func addDisplaced(
        to processes: inout [MemberProcess], _ cluster: EtcdCluster, _ place: RuntimeConfiguration
    ) async throws(RuntimeError) {
        let placed = Set(processes.map(\.place.name))
        let missing = cluster.status.members.filter { $0.pid != nil && $0.host.isEmpty && !placed.contains($0.name) }
        guard !missing.isEmpty else { return }
        let known = missing.map {
            MemberLocation(name: $0.name, clientURL: $0.endpoint, peerURL: $0.peerURL, dataDirectory: $0.dataDirectory)
        }
        processes += try await self.runtime.displaced(known, of: place)
        processes.sort { $0.place.name < $1.place.name }
    }

    /// Asks with what the first of the members accepts.
    func connect(_ endpoints: [String], timeout: Duration, as credentials: ClientCredentials? = nil) -> MemberReader {
        let shown = credentials ?? endpoints.first.flatMap { self.credentials[$0] }
        return MemberReader(self.connector, to: endpoints, timeout: timeout, as: shown)
    }
}

/// A connection over which members are asked, and nothing is changed.
struct MemberReader: Sendable {
    private let connection: any EtcdConnection
    private let connectWithoutUser: @Sendable () -> any EtcdConnection

    init(_ connector: any EtcdConnector, to endpoints: [String], timeout: Duration, as credentials: ClientCredentials?) {
        self.connection = connector.connect(to: endpoints, timeout: timeout, as: credentials)
        self.connectWithoutUser = {
            var anonymous = credentials
            anonymous?.user = nil
            return connector.connect(to: endpoints, timeout: timeout, as: anonymous)
        }
    }

    func status() async throws(EtcdError) -> StatusResponse { try await self.connection.status() }
    func memberList(_ request: MemberListRequest) async throws(EtcdError) -> MemberListResponse {
        try await self.connection.memberList(request)
    }
    func range(_ request: RangeRequest) async throws(EtcdError) -> RangeResponse { try await self.connection.range(request) }
    func isAuthEnabled() async throws(EtcdError) -> Bool { try await self.connection.isAuthEnabled() }
    /// Nil if the connection has no token. A JWT has three parts, and a simple token two.
    func issuesJWTs() async throws(EtcdError) -> Bool? {
        try await (self.connection as? any AuthTokenSource)?.authToken().map { token in token.count { $0 == "." } == 2 }
    }

    func alarms() async throws(EtcdError) -> [AlarmMember] { try await self.connection.alarm(AlarmRequest()).alarms }

    func probe(_ name: String, at endpoint: String) async -> MemberProbe {
        var probe = MemberProbe(name: name, status: nil)
        probe.endpoint = endpoint
        do {
            probe.status = try await self.status()
        } catch {
            probe.failure = error.description
            probe.isRefusal = error.code == .unauthenticated || error.needsUser
            probe.needsUser = error.needsUser
            // etcd asks its quorum before it looks who reads: so a refused read proves that there is one.
            guard error.needsUser else { return probe }
            var failure = await Self.readFailure(over: self.connection)
            if let refusal = failure, refusal.needsUser, refusal.isUnsent {
                // The client remembers a rejected password and sends nothing, so this refusal may predate a quorum loss.
                failure = await Self.readFailure(over: self.connectWithoutUser()) ?? refusal
            }
            if failure == nil, let status = try? await self.status() {
                // The login took longer than the first call waited for it.
                probe = MemberProbe(name: name, status: status)
                probe.endpoint = endpoint
            } else if let failure, !failure.needsUser {
                // A learner serves no such read, and its first refusal has the cause.
                if failure.kind != .notSupportedForLearner {
                    probe.failure = "it requires a login, which only a voter with a quorum can check: \(failure)"
                }
            } else {
                probe.reachesQuorum = true
            }
        }
        return probe
    }

    /// The member's status once a quorum has confirmed a read through it; nil if none does.
    func statusAfterLinearizableRead() async -> StatusResponse? {
        guard await Self.readFailure(over: self.connection) == nil else { return nil }
        return try? await self.status()
    }

    /// The error of a linearizable read, or nil if it succeeds.
    private static func readFailure(over connection: any EtcdConnection) async -> EtcdError? {
        do {
            _ = try await connection.range(RangeRequest(key: [0]))
            return nil
        } catch {
            return error
        }
    }
}
