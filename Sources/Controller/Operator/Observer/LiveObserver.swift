public import Backups
public import ClusterState
public import EtcdAPI
internal import EtcdWire
public import Platform
public import Resources
public import Runtimes
public import WALArchive

/// The production observer. It has read-only access to runtimes and backup stores, so a plan writes no mark, archive or file.
public struct LiveObserver: ClusterObserver {
    let runtime: any RuntimeReader
    let connector: any EtcdConnector
    let store: @Sendable (BackupLocation) -> any SnapshotReader
    let listings: @Sendable (BackupLocation) -> RemoteListings
    let archives: any ArchiveReader
    let authorities: any CertificateReader
    /// What to show members, by client URL; anew at each look at a cluster.
    let credentials: Credentials
    let clock: any WallClock
    /// Nil for those who look once.
    let clientScans: ClientScans?
    /// Nil if there is no disk to read WAL archives from.
    var archiveListings: ArchiveListings?
    /// Nil for an observer that changes nothing.
    var externalTasks: ExternalTasks?
    /// Nil if the members of an adopted cluster are not probed over HTTP.
    package var http: (any HTTPProbe)?

    /// How long one member may take to answer.
    static let probeTimeout = LiveExecutor.probeTimeout
    /// The same for a member of a cluster that is being adopted.
    private(set) var adoptionTimeout = LiveObserver.probeTimeout

    /// An observer that changes nothing.
    /// - Parameter archives: Of these only what they last found is read.
    public init(
        runtime: any RuntimeReader, connector: any EtcdConnector,
        store: @escaping @Sendable (BackupLocation) -> any SnapshotReader, archives: LogArchives,
        authorities: any CertificateReader = NoAuthorities(), clock: any WallClock
    ) {
        // A person who asks wants to see what is there now, and waits longer than the controller does. The first listing
        // of a bucket reads the manifest of every snapshot.
        let buckets = RemoteListings(clock, lifetime: .zero, timeout: .seconds(10), refreshTimeout: .seconds(10))
        self.init(
            runtime: runtime, connector: connector, store: store,
            listings: { $0.isInBucket ? buckets : RemoteListings(clock, timeout: .seconds(5)) },
            archives: ObservedArchives { await archives.observation(of: $0) },
            authorities: authorities, credentials: Credentials(), clock: clock, clientScans: nil)
        // A preview is the first contact, and has no next observation. Connecting and checking a password can take seconds.
        self.adoptionTimeout = .seconds(5)
    }

    fileprivate init(
        runtime: any RuntimeReader, connector: any EtcdConnector,
        store: @escaping @Sendable (BackupLocation) -> any SnapshotReader,
        listings: @escaping @Sendable (BackupLocation) -> RemoteListings,
        archives: any ArchiveReader, authorities: any CertificateReader, credentials: Credentials, clock: any WallClock,
        clientScans: ClientScans?
    ) {
        self.runtime = runtime
        self.connector = connector
        self.store = store
        self.archives = archives
        self.listings = listings
        self.authorities = authorities
        self.credentials = credentials
        self.clock = clock
        self.clientScans = clientScans
    }

    public func unusedMarks(of cluster: EtcdCluster) async -> Set<String> {
        (try? await self.runtime.unusedMarks(of: ClusterPaths(cluster).cluster)) ?? []
    }

    public func engineRefusal(of cluster: EtcdCluster) async -> String? {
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

/// Tells the state of clusters' archives.
protocol ArchiveReader: Sendable {
    /// - Parameters:
    ///   - key: The cluster's, in the store.
    ///   - source: What there is to follow; nil where the spec asks for no archive.
    func state(of key: String, following source: LogArchives.Source?) async -> ArchiveObservation?
    /// Whether this reader archives the cluster's WAL already.
    func isFollowing(_ key: String) -> Bool
}

/// Reads the last reported state of the WAL archives, and starts none.
private struct ObservedArchives: ArchiveReader {
    let look: @Sendable (String) async -> ArchiveObservation?

    func state(of key: String, following source: LogArchives.Source?) async -> ArchiveObservation? {
        guard source != nil else { return nil }
        return await self.look(key)
    }

    func isFollowing(_ key: String) -> Bool { false }
}

// MARK: While leading

extension LiveExecutor {
    /// Observes, and keeps in order what it comes by: places and snapshots without a mark get one, and the archive follows what
    /// it is to follow.
    public func observe(_ cluster: EtcdCluster) async -> ObservedCluster {
        await self.observe(cluster, archives: self.followedArchives)
    }

    /// - Parameter archives: Follows the cluster's WAL. A simulation passes one that it steps itself.
    func observe(_ cluster: EtcdCluster, archives: any ArchiveReader) async -> ObservedCluster {
        var unsynchronized: String?
        do { if cluster.mode.runsMembers { try await self.authorities.synchronize(cluster) } } catch {
            unsynchronized = error.message
        }
        let paths = ClusterPaths(cluster)
        if paths.formerSpool != nil, cluster.spec.backup?.archive != nil, !self.archives.isFollowing(cluster.storeKey) {
            // If this fails, the archive continues from the bucket, as on a new host.
            try? await blocking { [disk = self.disk] in try paths.migrateSpool(on: disk) }
        }
        let observedAt = self.clock.now()
        var observed = await self.observer(archives).observe(cluster)
        if let unsynchronized {
            observed.authorities = nil
            observed.authorityFailure = unsynchronized
        }
        let place = paths.cluster
        observed.isBackupStoreHeld = self.archives.holds.isHeld(paths.backups.path)
        if cluster.mode.runsMembers { observed.stagedFiles = (try? StagedData(place, disk: self.disk).names()) ?? [] }
        observed.identityIDs = await self.observeIdentityIDs(paths)
        observed.hasIdentityMismatch = paths.matchesNoRecipient(observed.identityIDs)
        observed.metrics = self.latestMetrics(of: observed.members, in: cluster)
        await self.keepRecord(of: cluster, observed)
        observed.copies = await self.copies.observe(cluster, paths, observed, executor: self)
        observed.site = await self.observeSites(of: cluster, paths, observed)
        observed.heartbeatFailure = self.heartbeats?.failure(of: cluster)
        // People may have made root themselves: when the spec names another password, theirs is needed to change it.
        if let root = observed.root, root.login == .asSpecified, !root.isKept, observed.isAuthEnabled == true {
            _ = try? await self.authorities.keepRootPassword(of: cluster)
        }
        await self.refreshSizes(of: cluster, observed)
        // Each comparison makes the members read their whole database, so it is left to the writer.
        if !cluster.status.isStandby {
            let timeline = cluster.replicaSpec == nil ? nil : paths.timelineID
            self.scoped(to: cluster).compareData(of: place, &observed, observedAt: observedAt, replicaTimeline: timeline)
        }
        if observed.replica == nil { observed.replica = await self.observeReplica(of: cluster, paths, observed) }
        return observed
    }

    public func unusedMarks(of cluster: EtcdCluster) async -> Set<String> {
        await self.observer(self.followedArchives).unusedMarks(of: cluster)
    }

    private var followedArchives: FollowedArchives { FollowedArchives(archives: self.archives, connector: self.connector) }

    func observer(_ archives: any ArchiveReader) -> LiveObserver {
        let (store, recorder) = (self.store, self.retentionRecorder)
        var observer = LiveObserver(
            runtime: ClaimingRuntimeReader(runtime: self.runtime), connector: self.connector,
            store: { ClaimingSnapshotReader(store: store($0), recorder: recorder) }, listings: { [listings] _ in listings },
            archives: archives, authorities: self.authorities,
            credentials: self.credentials, clock: self.clock, clientScans: self.clientScans)
        observer.archiveListings = self.archiveListings
        observer.externalTasks = self.externalTasks
        observer.http = self.metrics.reader as? any HTTPProbe
        return observer
    }
}

/// Reads the runtime for the reconciler, and lets it repair ownership marks on the way.
private struct ClaimingRuntimeReader: RuntimeReader {
    let runtime: any Runtime

    func members(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess] {
        try await self.runtime.tend(cluster)
    }
    func displaced(_ known: [MemberLocation], of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess] {
        try await self.runtime.displaced(known, of: cluster)
    }
    func checkEngine(of cluster: RuntimeConfiguration) async throws(RuntimeError) {
        try await self.runtime.checkEngine(of: cluster)
    }
    func strangers(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [String] {
        try await self.runtime.strangers(of: cluster)
    }
    func unusedMarks(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> Set<String> {
        try await self.runtime.unusedMarks(of: cluster)
    }
    func takenNames(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> Set<String> {
        try await self.runtime.takenNames(of: cluster)
    }
    func hosts(for cluster: RuntimeConfiguration) async -> [Host] { await self.runtime.hosts(for: cluster) }
    func removed(of cluster: RuntimeConfiguration) async -> RemovedListing? { await self.runtime.removed(of: cluster) }
    func volumes(of cluster: RuntimeConfiguration) async -> VolumeObservation? { await self.runtime.volumes(of: cluster) }
    func found(for cluster: RuntimeConfiguration) async throws(RuntimeError) -> [FoundProcess] {
        try await self.runtime.found(for: cluster)
    }
}

/// Lists snapshots for the reconciler, and lets the store repair ownership marks on the way.
private struct ClaimingSnapshotReader: SnapshotReader {
    let store: any SnapshotStore
    let recorder: RetentionRecorder

    func list() async throws(BackupError) -> SnapshotListing { try await self.store.list() }
    func list(of owner: SnapshotOwner) async throws(BackupError) -> SnapshotListing {
        await self.recorder.update(try await self.store.tend(owner), in: self.store, for: owner)
    }
}

private struct FollowedArchives: ArchiveReader {
    let archives: LogArchives
    let connector: any EtcdConnector

    func state(of key: String, following source: LogArchives.Source?) async -> ArchiveObservation? {
        if let source { return await self.archives.follow(key, source, self.connector) }
        await self.archives.end(key)
        return nil
    }

    func isFollowing(_ key: String) -> Bool { self.archives.isFollowing(key) }
}
