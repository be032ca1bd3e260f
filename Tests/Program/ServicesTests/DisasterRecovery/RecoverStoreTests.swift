import Backups
import ClusterState
import EtcdWire
import FakeBackupStore
import Glibc
import Platform
import Resources
import Runtimes
internal import StateStore
import TestSupport
import Testing
internal import Workers

@testable import Agents
@testable import S3
@testable import Services

@Suite("Clusters that are recovered from a backup store")
struct RecoverStoreTests {
    private let disk = SimulatedDisk(seed: 1)
    private let bucket = MemoryFiles(uri: "s3://etcd/orders")

    init() throws { try self.disk.makeDirectory("/srv") }

    /// A cluster of three members whose store is `/srv/backups/orders`, unless it is given a bucket.
    private static func cluster(_ uid: String = "u1", endpoint: String? = nil) -> EtcdCluster {
        var cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())
        cluster.metadata.uid = uid
        cluster.metadata.annotations[baseDirectoryAnnotation] = "/srv"
        cluster.spec.backup = BackupSpec.onRequest
        cluster.spec.backup?.archive = ArchiveSpec()
        if let endpoint {
            var bucket = S3StoreSpec(bucket: "etcd")
            (bucket.endpoint, bucket.prefix, bucket.credentialsFile) = (endpoint, "orders", "/srv/keys")
            cluster.spec.backup?.store.s3 = bucket
        }
        cluster.status.clusterID = "abc"
        cluster.status.members = (1...3).map { MemberStatus(name: "orders-\($0)") }
        return cluster
    }

    private func put(_ bytes: [UInt8], in directory: String, as name: String = ".cluster.json") throws {
        try self.disk.makeDirectory(directory)
        try self.disk.replace("\(directory)/\(name)", with: bytes)
    }

    private func takeover(_ stores: [BackupLocation]) -> Takeover {
        let (disk, bucket) = (self.disk, self.bucket)
        let buckets = BackupStoreCache { place throws(BackupError) in
            if place.isInBucket { return bucket }
            return DirectoryFiles(path: place.path, disk: disk)
        }
        return Takeover(
            directories: [], stores: stores, keyFile: "/key", runtime: ProcessRuntime(disk: disk, clock: SystemClock()),
            buckets: buckets, disk: disk, clock: SystemClock())
    }

    @Test("It uses the copy in which it was found, and the listing names what is written", arguments: ["/mnt", "/mnt/copy"])
    func copy(store: String) async throws {
        try self.put(ClusterRecord(Self.cluster(), authorities: nil).fileBytes, in: "/mnt/copy")
        let found = try await self.takeover([.directory(store)]).find()
        var cluster = try #require(found.first).taken(at: Timestamp(seconds: 100)).cluster
        #expect(
            ClusterPaths(cluster).backups == .directory("/mnt/copy") && ClusterPaths(cluster).archives == "/mnt/copy/archive")
        #expect(ClusterPaths(cluster).snapshotOwner.writer.replacesEarlierTerm)
        let report = LostCluster.report(found, own: [], approval: "").joined(separator: "\n")
        for words in ["will write: /srv/data/orders ", "will write: /mnt/copy ", "will not write: /srv/backups/orders "] {
            #expect(report.contains(words), "\(report)")
        }
        // Applying the original spec does not take the original store, unless the spec says so.
        cluster.spec = Self.cluster().spec
        #expect(!ClusterPaths(cluster).snapshotOwner.writer.replacesEarlierTerm)
        cluster.spec.backup?.supersedes = "u1"
        #expect(ClusterPaths(cluster).snapshotOwner.writer.replacesEarlierTerm)
    }

    @Test("A bucket of the same name at another endpoint is a copy, and gets a spool of its own")
    func copiedBucket() async throws {
        let original = Self.cluster(endpoint: "http://127.0.0.1:1")
        try self.bucket.put(".cluster.json", ClusterRecord(original, authorities: nil).fileBytes, if: .absent)
        var takeover = self.takeover([.s3(S3Location(bucket: "etcd", prefix: "orders"))])
        takeover.defaultEndpoint = { _ in "http://127.0.0.1:2/" }
        takeover.specs = [original]
        let copy = ClusterPaths(try #require(try await takeover.find().first).cluster)
        #expect(copy.backups == .s3(S3Location(endpoint: "http://127.0.0.1:2", bucket: "etcd", prefix: "orders")))
        #expect(copy.spool != ClusterPaths(original).spool)

        takeover.defaultEndpoint = { _ in "http://127.0.0.1:1" }
        let same = try #require(try await takeover.find().first)
        #expect(same.originalStore == nil && same.cluster.spec.backup?.store.s3?.credentialsFile == nil, "that file is lost")
    }

    @Test("The endpoints of AWS profiles tell a copy from the original", arguments: [1, 2])
    func profileEndpoints(port: Int) async throws {
        var original = Self.cluster(endpoint: "")
        original.spec.backup?.store.s3?.endpoint = nil
        try self.bucket.put(".cluster.json", ClusterRecord(original, authorities: nil).fileBytes, if: .absent)
        try self.put(Array("[default]\nendpoint_url = http://127.0.0.1:1\n".utf8), in: "/srv", as: "keys")
        try self.put(Array("[default]\nendpoint_url = http://127.0.0.1:\(port)\n".utf8), in: "/home/.aws", as: "config")
        var takeover = self.takeover([.s3(S3Location(bucket: "etcd", prefix: "orders"))])
        takeover.defaultEndpoint = { [disk = self.disk] in
            S3Files.defaultEndpoint(of: $0, environment: ["HOME": "/home"], disk: disk)
        }
        let found = try #require(try await takeover.find().first)
        #expect((found.originalStore == nil) == (port == 1))
        #expect(found.cluster.spec.backup?.store.s3?.endpoint == (port == 1 ? nil : "http://127.0.0.1:2"))
    }

    @Test("The spec file says where the store is, and how it is reached", arguments: [true, false])
    func fromSpec(namesStore: Bool) async throws {
        let lost = Self.cluster(endpoint: "http://127.0.0.1:1")
        try self.bucket.put(".cluster.json", ClusterRecord(lost, authorities: nil).fileBytes, if: .absent)
        try self.put([1], in: "/srv", as: "keys")
        var takeover = self.takeover(namesStore ? [.s3(S3Location(bucket: "etcd", prefix: "orders"))] : [])
        takeover.specs = [EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: lost.spec)]
        let found = try #require(try await takeover.find().first)
        #expect(found.store?.place == ClusterPaths(lost).backups && found.cluster.spec == lost.spec)
    }

    @Test("Of two clusters of one name the store's owner is taken, unless the other is named by its uid")
    func superseded() async throws {
        let store = "/srv/backups/orders"
        try self.put(ClusterRecord(Self.cluster("u1"), authorities: nil).fileBytes, in: store)
        try self.put(ClusterRecord(Self.cluster("u2"), authorities: nil).fileBytes, in: store, as: ".cluster.u2.json")
        let owners = #"{"owners":[{"cluster":"default/orders","uid":"u1","term":0,"supersededBy":"u2"}]}"#
        try self.put(Array(owners.utf8), in: store, as: ".owners.json")
        var takeover = self.takeover([.directory(store)])
        #expect(try await takeover.find().filter { $0.obstacle == nil }.map(\.record.uid) == ["u2"])
        #expect(try await takeover.find().compactMap(\.obstacle).map { $0.contains("its older data") } == [true])
        takeover.names = ["u1"]
        #expect(try await takeover.find().filter { $0.obstacle == nil }.map(\.record.uid) == ["u1"])
    }

    @Test("A controller that lost only the store takes it back, in a higher term")
    func takenBack() async throws {
        let state = try await EmbeddedStore.open(directory: "/state", disk: self.disk)
        let cluster = try await ObjectStore(state).create(Self.cluster())
        let kept = KeptRecord(record: ClusterRecord(cluster, authorities: nil), path: "/srv/data/orders/cluster.json")
        let lost = try #require(LostCluster(kept, isBesideMembers: true))
        let term: Int64 = 1 << 59
        let owners = #"{"owners":[{"cluster":"default/orders","uid":"u1","term":\#(term)}]}"#
        try self.put(Array(owners.utf8), in: "/srv/backups/orders", as: ".owners.json")
        #expect(try await self.takeover([]).take([lost], into: state) == ["default/orders was taken over"])
        let taken = try #require(try await ObjectStore(state).get(EtcdCluster.self, key: cluster.storeKey))
        #expect(ClusterPaths(taken).cluster.term == term + 1)
        try await state.close()
    }

    @Test("A store that does not respond is asked once and left out, and the preview says what is not checked")
    func unavailableStore() async throws {
        let cluster = Self.cluster(endpoint: "http://127.0.0.1:1")
        try self.put(ClusterRecord(cluster, authorities: nil).fileBytes, in: "/srv/data/orders", as: "cluster.json")
        self.bucket.fail { _, _ in .refusal(.unavailable) }
        var takeover = self.takeover([])
        takeover.directories = ["/srv/data"]
        takeover.specs = [cluster]
        let found = try await takeover.find()
        let report = LostCluster.report(found, own: [], approval: "").joined(separator: "\n")
        #expect(report.contains("s3://etcd/orders at http://127.0.0.1:1 is left out: "), "\(report)")
        #expect(report.contains("not checked: whether another controller") && !report.contains("answers in the backup store"))

        let state = try await EmbeddedStore.open(directory: "/state", disk: self.disk)
        #expect(try await takeover.take(found, into: state) == ["default/orders was taken over"])
        let taken = try #require(try await ObjectStore(state).get(EtcdCluster.self, key: cluster.storeKey))
        #expect(await takeover.lostTerm(of: taken) == nil)
        #expect(self.bucket.takeCalls() == [.read: 1])
        try await state.close()
    }

    @Test("A search that needs a store that does not respond fails, and names it", arguments: [true, false])
    func neededStore(isNamed: Bool) async throws {
        self.bucket.fail { _, _ in .refusal(.unavailable) }
        var takeover = self.takeover(isNamed ? [.s3(S3Location(bucket: "etcd", prefix: "orders"))] : [])
        takeover.specs = [Self.cluster(endpoint: "http://127.0.0.1:1")]
        let error = await #expect(throws: CommandError.self) { _ = try await takeover.find() }
        #expect(error?.message.contains(isNamed ? "remove it from --store" : "s3://etcd/orders (which cannot be read") == true)
        #expect(self.bucket.takeCalls() == [.read: 1])
    }

    /// Time passes without a wait, and a controller on another host may answer meanwhile.
    private struct AnsweringClock: WallClock {
        let base = TestClock()
        let files: DirectoryFiles?

        func now() -> Timestamp { self.base.now() }
        func uptime() -> Duration { self.base.uptime() }

        func sleep(for duration: Duration) async throws {
            self.base.advance(by: duration)
            guard let files, self.uptime().components.seconds.isMultiple(of: 10),
                var sign = try SignOfLife.read(of: "u1", in: files), sign.state != .alive
            else { return }
            sign.renew(at: self.now())
            try sign.write(to: files)
        }
    }

    @Test("A cluster is not taken over while its controller answers in the store, even if it is named")
    func liveController() async throws {
        let (store, cluster) = ("/srv/backups/orders", Self.cluster())
        let files = DirectoryFiles(path: store, disk: self.disk)
        try self.put(ClusterRecord(cluster, authorities: nil).fileBytes, in: store)
        try SignOfLife(uid: "u1").write(to: files)
        let state = try await EmbeddedStore.open(directory: "/state", disk: self.disk)
        var takeover = self.takeover([.directory(store)])
        takeover.names = ["orders"]
        let found = try await takeover.find()
        #expect(try SignOfLife.read(of: "u1", in: files)?.state == .alive, "a preview asks nobody")

        takeover.clock = AnsweringClock(files: files)
        #expect(try await takeover.take(found, into: state).first?.contains("not taken over: its controller is still") == true)
        #expect(try await ObjectStore(state).get(EtcdCluster.self, key: cluster.storeKey) == nil)

        takeover.clock = AnsweringClock(files: nil)
        #expect(try await takeover.take(found, into: state) == ["default/orders was taken over"])
        #expect(takeover.clock.uptime() >= SignOfLife.timeout && SignOfLife.fresh(of: "u1", in: files) == nil)
        try await state.close()
    }

    @Test("A cluster whose controller runs on this machine is refused unless it is named")
    func runningController() async throws {
        // The copy names no controller. The record beside the members does, and only the copy leads there.
        var record = ClusterRecord(Self.cluster(), authorities: nil)
        try self.put(record.fileBytes, in: "/mnt/copy")
        record.controller = ControllerIdentity(pid: getppid())
        try self.put(record.fileBytes, in: "/srv/data/orders", as: "cluster.json")
        var takeover = self.takeover([.directory("/mnt/copy")])
        #expect(try await takeover.find().first?.obstacle?.contains("--clusters default/orders") == true)
        takeover.names = ["orders"]
        #expect(try await takeover.find().map(\.obstacle) == [nil])

        // Another process has the pid by now.
        record.controller?.startTicks += 1
        try self.put(record.fileBytes, in: "/srv/data/orders", as: "cluster.json")
        takeover.names = []
        #expect(try await takeover.find().map(\.obstacle) == [nil])
    }

    @Test("Without the key file and a quorum of members, a new CA issues certificates at once", arguments: [0, 1])
    func lostKey(survivors: Int) async throws {
        let old = try await EmbeddedStore.open(directory: "/old", disk: self.disk)
        let state = try await EmbeddedStore.open(directory: "/state", disk: self.disk)
        let (cluster, ends) = (Self.cluster(), SystemClock().now() + .seconds(86_400))
        let before = ClusterAuthorities(store: old, keyFile: "/lost", disk: self.disk, clock: SystemClock())
        try await before.make(for: cluster, ends: ends, signs: true)
        try await before.keep(["secret"], of: cluster)
        let server = try await before.issue(to: "orders-1", hosts: [], of: cluster, ends: ends).server
        try self.put(Array(server.utf8), in: "/srv/data/orders/orders-1/tls", as: "server.pem")
        let kept = KeptRecord(
            record: ClusterRecord(cluster, authorities: try await before.stored(of: cluster)),
            path: "/srv/data/orders/cluster.json", members: ["orders-1": true])
        var takeover = self.takeover([])
        takeover.replacesAuthorities = true
        let lost = takeover.obstacles([try #require(LostCluster(kept, isBesideMembers: survivors > 0))])
        #expect(try await takeover.take(lost, into: state) == ["default/orders was taken over"])

        let after = ClusterAuthorities(store: state, keyFile: "/key", disk: self.disk, clock: SystemClock())
        let (former, authorities) = (try await before.list(of: cluster), try await after.list(of: cluster))
        #expect(authorities.count == 1 && authorities.first?.id != former.first?.id)
        let issued = try await after.issue(to: "orders-1", hosts: [], of: cluster, ends: ends)
        #expect(!issued.server.isEmpty && issued.mark.authority == authorities.first?.id)
        try await state.close()
        try await old.close()
    }
}
