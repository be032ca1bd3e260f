import Backups
import EtcdWire
import FakeBackupStore
import Platform
import Resources
import Runtimes
import TestSupport
import Workers

@testable import ClusterState
@testable internal import Controller
@testable import Planning
@testable import WALArchive

/// One life of a controller: the production observer, executor and archiver, and `decide`. Nothing runs by itself, so a run
/// depends on its seed alone.
final class SteppedController {
    /// What the state store has, which outlives a controller.
    struct StoredState {
        var cluster: EtcdCluster
        var requests = Requests()
    }

    let disk: ProcessDisk
    /// What the last decision was made from.
    private(set) var lastInput: DecisionInput?

    private let clock: TestClock
    let executor: LiveSupervisors
    private let planObserver: LiveObserver
    private let archive: SteppedArchive
    private var memory = ClusterMemory()

    init(
        on host: ControllerHost, bucket: MemoryFiles, copy: MemoryFiles, source: SourceCluster, clock: TestClock,
        quota: DiskQuota? = nil
    ) {
        self.disk = ProcessDisk(host)
        let buckets = BucketClient(bucket, copy)
        let disk = BackupDisk(self.disk, stores: buckets, scratch: "/fetched", keeps: .seconds(3600))
        self.clock = clock
        var environment = LiveSupervisors(
            runtime: LifecycleMembers(processes: [source.process]), connector: source,
            archives: LogArchives(disk: disk, clock: clock), clock: clock, disk: disk, buckets: buckets,
            freeBytes: { _ in nil }, boundsStoreWaits: false
        ).environment
        self.archive = SteppedArchive(disk: disk, buckets: buckets, cluster: source, clock: clock)
        environment.archiver = self.archive
        environment.stores.quota = quota
        self.executor = LiveSupervisors(environment)
        self.planObserver = LiveObserver(
            runtime: environment.runtime, connector: source, archives: environment.stores.archives, clock: clock, disk: disk,
            buckets: buckets)
    }

    /// Lets the archiver, the sender and housekeeping each do what is due.
    /// - Returns: Their messages for the log.
    func stepArchive() async -> [String] { await self.archive.step() }

    /// Lists the copies as `quorate backups` does.
    func listCopies(of cluster: EtcdCluster) async -> [CopyObservation] {
        await self.planObserver.observeCopies(of: cluster)
    }

    /// Gives the replica the result of one comparison of the members, which otherwise runs in the background.
    /// - Returns: The revision that was hashed.
    func compareReplica(of cluster: EtcdCluster, with source: SourceCluster) async -> Int64? {
        var hashes = VoterHashes { source.connect(to: [$0], timeout: VoterHashes.timeout, as: nil) }
        hashes.timeline = cluster.status.currentTimeline
        hashes.hasReplica = true
        guard var observed = self.lastInput?.observed, let membership = observed.membership,
            let (voters, _) = try? VoterHashes.plan(observed, membership).get()
        else { return nil }
        observed.comparison = await hashes.compareByScans(voters, 1, at: source.revision)
        observed.comparison?.observedAt = self.clock.now()
        let paths = ClusterPaths(cluster)
        await self.executor.supervisor(of: cluster).replica.run(
            BackgroundWork(cluster, paths, observed).replica, for: cluster, paths, observed)
        return observed.comparison?.agreedHash?.revision
    }

    /// Reads one stride of the watch stream of a managed cluster.
    func stepWatch() async { await self.archive.watch() }

    func recentKeyLists(through revision: Int64) async -> [KeyList] {
        await self.archive.follower?.recentKeyLists(through: revision) ?? []
    }

    /// One turn of the reconciler, with its action.
    /// - Returns: Nil if the controller was killed before it could store its decision.
    func reconcile(_ stored: inout StoredState) async throws -> (decision: Decision, failure: ActionError?)? {
        let observed = await self.executor.beginTurn(stored.cluster)
        guard !self.disk.isKilled else { return nil }
        let now = self.clock.now()
        self.memory.follow(now: now, uptime: self.clock.uptime())
        let input = DecisionInput(
            cluster: stored.cluster, requests: stored.requests, observed: observed, memory: self.memory, now: now)
        let decision = decide(input)
        self.lastInput = input
        self.memory = decision.memory
        stored.cluster.status = decision.status
        stored.requests.apply(decision)
        for index in stored.requests.snapshots.indices where stored.requests.snapshots[index].metadata.creationTimestamp == nil
        {
            stored.requests.snapshots[index].metadata.creationTimestamp = now
        }
        await self.executor.supervisor(of: stored.cluster).supervise(decision.work, for: stored.cluster, observed)
        guard let action = decision.action, !self.disk.isKilled else { return (decision, nil) }
        do {
            self.memory.record(try await self.executor.perform(action, on: stored.cluster), of: action, at: now)
            return (decision, nil)
        } catch let error as ActionError {
            self.memory.record(error, of: action, at: now)
            return (decision, error)
        }
    }
}

/// Takes the place of `LogArchives` and its tasks. Each worker gets a turn when the pause that it asked for has passed.
// Unchecked: the test awaits each call before it makes the next.
private final class SteppedArchive: Archiver, @unchecked Sendable {
    private struct Workers {
        var route: LogArchives.Source.Route
        var follower: LogArchiveFollower
        var housekeeping: HousekeepingWorker
        /// By the clock's uptime.
        var nextRound = Duration.zero
        var nextUpload = Duration.zero
        var nextHousekeeping = Duration.zero
    }

    private static let thread = WorkerThread(named: "archives")

    private let disk: any Disk
    private let buckets: BucketClient
    private let cluster: SourceCluster
    private let clock: TestClock
    private var workers: Workers?

    init(disk: any Disk, buckets: BucketClient, cluster: SourceCluster, clock: TestClock) {
        self.disk = disk
        self.buckets = buckets
        self.cluster = cluster
        self.clock = clock
    }

    func isFollowing(_ key: String) -> Bool { self.workers != nil }

    func observation(of key: String, within limit: Duration) async -> ArchiveObservation? { await self.follower?.observation }

    @discardableResult
    func end(_ key: String, sendingFor limit: Duration) async -> ArchiveObservation? {
        await self.workers.take()?.follower.close()
        return nil
    }

    func follow(_ key: String, _ source: LogArchives.Source, _ connector: any EtcdConnector) async -> ArchiveObservation? {
        if self.workers?.route != source.route { await self.end(key, sendingFor: .zero) }
        self.workers = self.workers ?? self.start(source)
        return await self.workers?.follower.redirect(to: source)
    }

    private func start(_ source: LogArchives.Source) -> Workers {
        Workers(
            route: source.route,
            follower: LogArchiveFollower(
                source, sender: ArchiveSender(source.route, in: self.buckets, disk: self.disk, on: Self.thread),
                disk: self.disk, on: Self.thread, clock: self.clock, connector: self.cluster, reserve: .disabled),
            housekeeping: HousekeepingWorker(
                source.route, in: self.buckets, holds: BackupStoreHolds(), disk: self.disk, on: Self.thread))
    }

    var follower: LogArchiveFollower? { self.workers?.follower }

    func watch() async {
        guard let follower, let revision = await follower.nextWatch()?.revision else { return }
        let responses = self.cluster.watchResponses(from: revision)
        guard revision > 0 else { return await follower.beginComparison(after: responses[0].header) }
        for response in responses where await follower.receive(response, at: self.clock.now()) { return }
    }

    func step() async -> [String] {
        guard var workers = self.workers else { return [] }
        defer { self.workers = workers }
        let (follower, uptime) = (workers.follower, self.clock.uptime())
        var messages: [String] = []
        if uptime >= workers.nextRound { workers.nextRound = uptime + (await follower.round(self.clock)) }
        if uptime >= workers.nextUpload {
            if let message = await follower.sync(self.clock) { messages.append(message) }
            workers.nextUpload = uptime + (await follower.syncPause)
        }
        if uptime >= workers.nextHousekeeping {
            messages += await workers.housekeeping.turn(with: follower, self.clock).news
            workers.nextHousekeeping = uptime + (await workers.housekeeping.pause)
        }
        return messages
    }
}
