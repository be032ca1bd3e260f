import Backups
import Codecs
import EtcdWire
import Glibc
import Logging
import Platform
import Resources
import Runtimes
import TestSupport

@testable import Controller
@testable import StateStore
@testable import WALArchive

/// The controller, whole, with its store on a real disk, and many clusters of models whose snapshots are files.
struct Fleet {
    let directory: String
    let clock: TestClock
    let clusters: FleetClusters
    let store: EmbeddedStore
    let objects: ObjectStore
    private let leading: Task<Void, Never>

    /// In seconds; the schedule says the same.
    private static let snapshotInterval: Int64 = 12 * 3600

    /// Starts the controller and waits until all clusters run.
    /// - Parameter snapshots: How many are kept of each.
    init(of count: Int, snapshots: Int) async throws {
        let parent = unsafe getenv("TMPDIR").map { unsafe String(cString: $0) } ?? "/tmp"
        var template = Array("\(parent)/quorate-fleet-XXXXXX".utf8CString)
        guard unsafe mkdtemp(&template) != nil else {
            throw DiskError(operation: "mkdtemp", path: parent, code: errno, reason: "no directory for the fleet")
        }
        self.directory = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        self.clock = TestClock()
        let specs = (0..<count).map { Self.spec($0, snapshots: snapshots) }
        self.clusters = FleetClusters(specs)
        let image = try await Self.image(in: "\(self.directory)/image")
        self.store = try await EmbeddedStore.open(directory: "\(self.directory)/store", clock: self.clock)
        let log = Logger(label: "fleet") { _ in SwiftLogNoOpLogHandler() }
        // Through this, as in the program, goes all that the controller reads and writes.
        let client = CompactingStore(self.store, prefix: ObjectKey.root, clock: self.clock, log: log)
        self.objects = ObjectStore(client)
        for spec in specs { _ = try await self.objects.create(spec) }
        let live = LiveSupervisors(
            runtime: FleetRuntime(clusters: self.clusters), connector: FleetConnector(clusters: self.clusters, image: image),
            archives: LogArchives(disk: RealDisk(), clock: self.clock), clock: self.clock, disk: RealDisk())
        let supervisors = live.table { [clusters, clock] in FleetSupervisor(clusters: clusters, live: $0, clock: clock) }
        let controller = ClusterController(
            client: client, supervisors: supervisors, clock: self.clock,
            baseDirectory: self.directory, zones: { _ in .utc }, metrics: ControllerMetrics(MetricsRegistry()),
            log: log)
        let election = PutRequest(key: Array(ObjectKey.election.utf8), value: [1])
        let elected = try await self.store.put(election).header.revision
        let term = Leadership(
            fence: Fence(key: ObjectKey.election, createRevision: elected), deadline: .seconds(1_000_000_000))
        self.leading = Task { await controller.lead(term) { _ in await client.tend() } }
        try await self.wait { $0.status.phase == .running && $0.status.backup.lastSnapshot != nil }
    }

    func end() async throws {
        self.leading.cancel()
        await self.leading.value
        try await self.store.close()
        try RealDisk().removeTree(self.directory)
    }

    private static func spec(_ number: Int, snapshots: Int) -> EtcdCluster {
        var spec = EtcdClusterSpec()
        var backup = BackupSpec.onRequest
        (backup.schedule, backup.retention.keepLast) = ("0 */12 * * *", snapshots)
        spec.backup = backup
        var metadata = ObjectMeta(name: "cluster-\(number)")
        (metadata.uid, metadata.generation) = ("uid-\(number)", 1)
        return EtcdCluster(metadata: metadata, spec: spec)
    }

    /// What a member streams as its snapshot: a small database of etcd's format, and its hash.
    private static func image(in directory: String) async throws -> [UInt8] {
        let store = try await EmbeddedStore.open(directory: directory)
        _ = try await store.put(PutRequest(key: [1], value: [1]))
        try await store.close()
        let image = try RealDisk().contents(of: "\(directory)/member/snap/db", limit: 1 << 24) ?? []
        return image + SHA256.hash(image)
    }

    // MARK: Time

    /// Waits until it holds of all clusters.
    func wait(until isSo: (EtcdCluster) -> Bool) async throws {
        while try await !self.objects.list(EtcdCluster.self).items.allSatisfy(isSo) {
            try await self.tick(.milliseconds(20))
        }
    }

    /// Sleeps, and moves the controller's clock by as much.
    func tick(_ duration: Duration = .milliseconds(1)) async throws {
        try await Task.sleep(for: duration)
        self.clock.advance(by: duration)
    }

    /// Lets time jump, and waits until the controller has looked at every cluster since, and taken the snapshots that are due.
    private func pass(_ duration: Duration) async throws {
        self.clock.advance(by: duration)
        let (now, time) = (self.clock.uptime(), self.clock.now().seconds)
        let due = Timestamp(seconds: time - time % Self.snapshotInterval)
        for cluster in self.clusters.all {
            while cluster.lookedAt < now || cluster.snapshotAt < due { try await self.tick() }
        }
    }

    /// Days of clusters in use, half a day at a time, and then five minutes in steps of ten seconds, in which as much is
    /// stored as there ever is in such a time.
    func live(days: Range<Int>) async throws {
        let hours = 12
        for hour in stride(from: days.lowerBound * 24, to: days.upperBound * 24, by: hours) {
            for cluster in self.clusters.all { cluster.live(hour, hours: hours) }
            try await self.pass(.seconds(3600 * hours))
        }
        for _ in 0..<30 {
            for cluster in self.clusters.all { cluster.write() }
            try await self.pass(.seconds(10))
        }
    }

    // MARK: Figures

    /// Bytes of the store's database, and of its log.
    func sizes() throws -> (database: Int64, log: Int64) {
        let (disk, member) = (RealDisk(), "\(self.directory)/store/member")
        let log = try disk.list("\(member)/wal").map { try disk.stat("\(member)/wal/\($0)")?.size ?? 0 }
        return (try disk.stat("\(member)/snap/db")?.size ?? 0, log.reduce(0, +))
    }

    /// How long it takes from a changed spec to what the controller does about it, in milliseconds: the median of some.
    func reaction() async throws -> Double {
        var times: [Double] = []
        for cluster in self.clusters.all.prefix(9) {
            let key = ObjectKey.key(plural: EtcdCluster.plural, namespace: "default", name: cluster.name)
            cluster.forgetActions()
            let began = ContinuousClock.now
            while var object = try await self.objects.get(EtcdCluster.self, key: key) {
                object.spec.replicas = 5
                object.metadata.generation += 1
                do throws(ObjectStoreError) {
                    _ = try await self.objects.update(object)
                    break
                } catch {
                    // The controller wrote first: read it again.
                    if error.code != .conflict { throw error }
                }
            }
            while cluster.acted == nil { try await self.tick() }
            times.append(((cluster.acted ?? began) - began) / .milliseconds(1))
        }
        return times.sorted()[times.count / 2]
    }
}

/// What a fleet costs its controller.
struct FleetFigures {
    /// Seconds of CPU a minute, when nothing happens.
    var cpu = 0.0
    /// Resident, in MB.
    var memory = 0.0
    /// See ``Fleet/reaction()``.
    var reaction = 0.0
    /// Bytes of the store's database after half of the days, and after all.
    var halfway = 0.0
    var database = 0.0
    var log = 0.0

    /// Lets a fleet live for some days, and then rest.
    /// - Parameters:
    ///   - snapshots: How many are kept of each cluster.
    ///   - days: An even number.
    ///   - rest: For how long.
    static func measure(_ count: Int, snapshots: Int, days: Int, rest: Duration) async throws -> FleetFigures {
        var metrics = FleetFigures()
        let fleet = try await Fleet(of: count, snapshots: snapshots)
        try await fleet.live(days: 0..<days / 2)
        metrics.halfway = Double(try fleet.sizes().database)
        try await fleet.live(days: days / 2..<days)
        let sizes = try fleet.sizes()
        (metrics.database, metrics.log) = (Double(sizes.database), Double(sizes.log))
        // What the last hour left to do is done by now, and the figures of status are stored.
        let step = Duration.milliseconds(250)
        for _ in 0..<8 { try await fleet.tick(step) }
        let before = self.cpuSeconds()
        for _ in 0..<Int(rest / step) { try await fleet.tick(step) }
        metrics.cpu = (self.cpuSeconds() - before) * (.seconds(60) / rest)
        metrics.memory = try self.resident()
        metrics.reaction = try await fleet.reaction()
        try await fleet.end()
        return metrics
    }

    /// Of this process, user and system.
    private static func cpuSeconds() -> Double { Double(Glibc.clock()) / 1e6 }

    private static func resident() throws -> Double {
        let status = String(decoding: try RealDisk().contents(of: "/proc/self/status", limit: 1 << 16) ?? [], as: UTF8.self)
        let line = status.split(separator: "\n").first { $0.hasPrefix("VmRSS:") } ?? ""
        return (line.split(whereSeparator: \.isWhitespace).dropFirst().first.flatMap { Double($0) } ?? 0) / 1024
    }
}

extension FleetFigures {
    private static var fields: [WritableKeyPath<FleetFigures, Double>] {
        [\.cpu, \.memory, \.reaction, \.halfway, \.database, \.log]
    }

    /// For another process to read.
    var line: String { "fleet " + Self.fields.map { String(self[keyPath: $0]) }.joined(separator: " ") + "\n" }

    /// Finds the line in all that a process printed.
    init?(in output: [UInt8]) {
        let lines = String(decoding: output, as: UTF8.self).split(separator: "\n")
        let numbers = lines.first { $0.hasPrefix("fleet ") }?.split(separator: " ").dropFirst().compactMap { Double($0) }
        guard let numbers, numbers.count == Self.fields.count else { return nil }
        self.init()
        for (field, number) in zip(Self.fields, numbers) { self[keyPath: field] = number }
    }
}
