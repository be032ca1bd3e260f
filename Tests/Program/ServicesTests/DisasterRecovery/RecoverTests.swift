import Backups
import ClusterState
import EtcdWire
import Resources
import Runtimes
internal import StateStore
import Testing
internal import Workers

@testable import Agents
@testable import Platform
@testable import S3
@testable import Services

@Suite("Clusters whose controller lost its memory")
struct RecoverTests {
    private static func cluster(_ uid: String = "u1", in directory: String = "/srv") -> EtcdCluster {
        var metadata = ObjectMeta(name: "orders")
        metadata.uid = uid
        metadata.annotations[baseDirectoryAnnotation] = directory
        var cluster = EtcdCluster(metadata: metadata, spec: EtcdClusterSpec())
        (cluster.status.clusterID, cluster.status.token) = ("6c21c0ac0a9b37ba", "orders-1")
        cluster.status.members = ["orders-1", "orders-2"].map { MemberStatus(name: $0) }
        cluster.status.members[0].dbSize = 17
        cluster.status.revision = 9
        return cluster
    }

    private static func kept(
        _ cluster: EtcdCluster, at path: String = "/srv/data/orders/cluster.json", authorities: String? = nil,
        members: [String: Bool] = ["orders-1": true]
    ) -> KeptRecord {
        KeptRecord(record: ClusterRecord(cluster, authorities: authorities), path: path, members: members)
    }

    /// Finds nothing but the records that it was given, and remembers those that it keeps.
    private static func takeover(
        _ disk: SimulatedDisk, stores: [BackupLocation] = [], runtime: any Runtime = ProcessRuntime()
    ) -> Takeover {
        Takeover(
            directories: [], stores: stores, keyFile: "/keys", runtime: runtime,
            buckets: BackupStoreCache { place throws(BackupError) in DirectoryFiles(path: place.path, disk: disk) }, disk: disk,
            clock: SystemClock())
    }

    @Test("A steady cluster's record stays as it is")
    func steady() {
        let cluster = Self.cluster()
        var later = cluster
        (later.status.revision, later.status.members[0].dbSize, later.status.leader) = (10, 18, "orders-2")
        #expect(ClusterRecord(cluster, authorities: nil) == ClusterRecord(later, authorities: nil))
        later.spec.replicas = 5
        #expect(ClusterRecord(cluster, authorities: nil) != ClusterRecord(later, authorities: nil))
    }

    @Test("The record has how far an adoption has come, without the clients, who come and go")
    func adopted() throws {
        var cluster = Self.cluster()
        var former = FormerMember(id: "a1", name: "a", peerURLs: ["http://10.0.0.5:2380"])
        former.removedAt = Timestamp(seconds: 5)
        var source = AdoptSpec()
        source.endpoints = ["http://10.0.0.5:2379"]
        var adoption = AdoptionStatus(source: source)
        (adoption.members, adoption.listed) = ([former], ["b2"])
        cluster.status.adoption = adoption
        var later = cluster
        later.status.adoption?.clientsLeft = ["10.0.0.9"]
        later.status.adoption?.members[0].clients = ["10.0.0.9"]
        #expect(ClusterRecord(cluster, authorities: nil) == ClusterRecord(later, authorities: nil))
        let lost = try #require(LostCluster(Self.kept(later), isBesideMembers: true))
        #expect(lost.cluster.status.adoption == adoption)
    }

    @Test("A person may name the clusters that are meant, and one that is not there is said")
    func named() throws {
        var other = Self.cluster("u2")
        (other.metadata.name, other.metadata.namespace) = ("carts", "shop")
        let found = try [Self.cluster(), other].map { try #require(LostCluster(Self.kept($0), isBesideMembers: false)) }
        #expect(try LostCluster.named([], among: found).count == 2)
        #expect(try LostCluster.named(["carts"], among: found).map(\.name) == ["shop/carts"])
        #expect(try LostCluster.named(["default/orders", "shop/carts"], among: found).count == 2)
        #expect(throws: CommandError.self) { try LostCluster.named(["default/carts"], among: found) }
    }

    @Test("Of several records the newest counts, and of two that are as new the one beside members")
    func chosen() throws {
        let cluster = Self.cluster()
        let beside = try #require(LostCluster(Self.kept(cluster), isBesideMembers: true))
        let stored = try #require(LostCluster(Self.kept(cluster, at: "file:///b/.cluster.json"), isBesideMembers: false))
        #expect(try LostCluster.choose([stored, beside]).map(\.path) == [beside.path])
        #expect(try LostCluster.choose([beside, stored]).map(\.path) == [beside.path])
        let taken = stored.taken(at: Timestamp(seconds: 1)).cluster
        let newer = try #require(LostCluster(Self.kept(taken, at: "file:///c/.cluster.json"), isBesideMembers: false))
        #expect(try LostCluster.choose([beside, newer, stored]).map(\.path) == [newer.path])
        // An earlier cluster of the name is only in a store.
        let other = try #require(LostCluster(Self.kept(Self.cluster("u0"), at: "file:///d"), isBesideMembers: false))
        let both = try LostCluster.choose([other, beside])
        #expect(both.map { $0.obstacle == nil } == [true, false])
    }

    @Test("A directory that was moved is not taken over: its members would pass for lost")
    func moved() throws {
        let lost = try #require(LostCluster(Self.kept(Self.cluster(), at: "/old/orders/cluster.json"), isBesideMembers: true))
        #expect(lost.obstacle == "its directory was /srv/data/orders: move /old/orders back there, or link it")
    }

    @Test("Each later term is higher, also where the clock was set back")
    func terms() throws {
        var lost = try #require(LostCluster(Self.kept(Self.cluster()), isBesideMembers: true))
        let first = lost.taken(at: Timestamp(seconds: 100)).record
        #expect(first.term == 100_000_000)
        lost.record = first
        let second = lost.taken(at: Timestamp(seconds: 50))
        #expect(second.record.term == 100_000_001)
        #expect(ClusterPaths(second.cluster).cluster.term == 100_000_001)
    }

    @Test("The new controller's store has the object as it was, with its authorities; once is enough")
    func taken() async throws {
        let disk = SimulatedDisk(seed: 1)
        let store = try await EmbeddedStore.open(directory: "/store", disk: disk)
        let old = try await EmbeddedStore.open(directory: "/old", disk: disk)
        let cluster = Self.cluster()
        let authorities = ClusterAuthorities(store: old, keyFile: "/keys", disk: disk, clock: SystemClock())
        try await authorities.make(for: cluster, ends: SystemClock().now() + .seconds(86_400), signs: true)
        let kept = Self.kept(cluster, authorities: try await authorities.stored(of: cluster))
        let lost = try #require(LostCluster(kept, isBesideMembers: false))
        let takeover = Self.takeover(disk)
        #expect(try await takeover.take([lost], into: store) == ["default/orders was taken over"])
        #expect(
            try await takeover.take([lost], into: store) == [
                "default/orders was not taken over: this controller already manages it"
            ])
        let object = try #require(try await ObjectStore(store).get(EtcdCluster.self, key: cluster.storeKey))
        #expect(object.metadata.uid == "u1" && object.status.clusterID == cluster.status.clusterID)
        #expect(object.status.token == "orders-1" && object.status.members.map(\.name) == ["orders-1", "orders-2"])
        #expect(object.metadata.annotations[termAnnotation] != nil)
        let again = ClusterAuthorities(store: store, keyFile: "/keys", disk: disk, clock: SystemClock())
        #expect(try await again.list(of: object) == (try await authorities.list(of: cluster)))
        _ = try await again.credentials(for: object, by: nil, isOnly: false)
        try await store.close()
        try await old.close()
    }

    @Test("An empty cluster that a spec file made meanwhile makes way; one that has begun does not, and that shows before")
    func restarted() async throws {
        let disk = SimulatedDisk(seed: 1)
        let store = try await EmbeddedStore.open(directory: "/store", disk: disk)
        let (objects, takeover) = (ObjectStore(store), Self.takeover(disk))
        let lost = try #require(LostCluster(Self.kept(Self.cluster()), isBesideMembers: false))
        var other = Self.cluster("u2")
        let begun = try await objects.create(other)
        let obstacle = try #require(try await takeover.known([lost], to: store).first?.obstacle)
        #expect(obstacle.hasPrefix("this controller has another cluster of that name"))
        #expect(try await takeover.take([lost], into: store) == ["default/orders was not taken over: \(obstacle)"])
        (other.status, other.modRevision) = (EtcdClusterStatus(), begun.modRevision)
        other.status.token = "orders-2"
        _ = try await objects.update(other)
        #expect(try await takeover.known([lost], to: store).first?.obstacle == nil)
        #expect(try await takeover.take([lost], into: store) == ["default/orders was taken over"])
        let object = try #require(try await objects.get(EtcdCluster.self, key: other.storeKey))
        #expect(object.metadata.uid == "u1" && object.status.token == "orders-1")
        #expect(try await takeover.known([lost], to: store).first?.obstacle == "this controller already manages it")
        try await store.close()
    }

    @Test("A controller takes a cluster back that another one has had since; no member is told of as started")
    func takenBack() async throws {
        let disk = SimulatedDisk(seed: 1)
        let store = try await EmbeddedStore.open(directory: "/store", disk: disk)
        let (objects, takeover) = (ObjectStore(store), Self.takeover(disk))
        var cluster = Self.cluster()
        cluster.status.members[0].engine = "Native"
        _ = try await objects.create(cluster)
        let first = try #require(LostCluster(Self.kept(cluster), isBesideMembers: false))
        let later = first.taken(at: Timestamp(seconds: 100)).record
        let lost = try #require(LostCluster(KeptRecord(record: later, path: "/x"), isBesideMembers: false))
        #expect(lost.cluster.status.members[0].engine == "Native")
        #expect(try await takeover.take([lost], into: store) == ["default/orders was taken over"])
        let object = try #require(try await objects.get(EtcdCluster.self, key: cluster.storeKey))
        #expect(try #require(ClusterPaths(object).cluster.term) > 100_000_000)
        #expect(object.status.members[0].engine.isEmpty)
        try await store.close()
    }

    @Test("A backup store is searched, also one with folders for clusters; where the key file is missing, that is said")
    func stored() async throws {
        let disk = SimulatedDisk(seed: 1)
        let old = try await EmbeddedStore.open(directory: "/old", disk: disk)
        let cluster = Self.cluster()
        let authorities = ClusterAuthorities(store: old, keyFile: "/lost", disk: disk, clock: SystemClock())
        try await authorities.make(for: cluster, ends: SystemClock().now() + .seconds(86_400), signs: true)
        let record = ClusterRecord(cluster, authorities: try await authorities.stored(of: cluster))
        try disk.makeDirectory("/backups/default/orders")
        try disk.replace("/backups/default/orders/.cluster.json", with: record.fileBytes)
        let takeover = Self.takeover(disk, stores: [.directory("/backups")])
        let found = try takeover.stored()
        #expect(found.map(\.path) == ["file:///backups/default/orders/.cluster.json"])
        #expect(found.first?.members == nil)
        try disk.makeDirectory("/backups/old-archive")
        try disk.replace("/backups/old-archive/.cluster.json", with: record.fileBytes)
        #expect(
            try takeover.stored().map(\.path) == [
                "file:///backups/old-archive/.cluster.json", "file:///backups/default/orders/.cluster.json",
            ])
        let obstacle = takeover.obstacles(found).first?.obstacle
        #expect(obstacle?.contains("--key-file") == true && obstacle?.contains("--new-authority") == true)
        try await old.close()
    }

    @Test("A record that was not copied whole is named, not passed over")
    func cut() throws {
        let disk = SimulatedDisk(seed: 1)
        try disk.makeDirectory("/copies")
        let whole = ClusterRecord(Self.cluster(), authorities: nil).fileBytes
        try disk.replace("/copies/spread.json", with: Array(whole.dropLast(9)))
        let error = #expect(throws: CommandError.self) {
            try Self.takeover(disk, stores: [.directory("/copies/spread.json")]).stored()
        }
        #expect(error?.message.contains("/copies/spread.json is not a complete cluster.json") == true)
    }

    @Test("Without the key file members keep their certificates, until another authority takes over that they trust too")
    func lostKey() async throws {
        let disk = SimulatedDisk(seed: 1)
        let (store, old) = (
            try await EmbeddedStore.open(directory: "/store", disk: disk),
            try await EmbeddedStore.open(directory: "/old", disk: disk)
        )
        let (cluster, ends) = (Self.cluster(), SystemClock().now() + .seconds(86_400))
        let before = ClusterAuthorities(store: old, keyFile: "/lost", disk: disk, clock: SystemClock())
        try await before.make(for: cluster, ends: ends, signs: true)
        let server = try await before.issue(to: "orders-1", hosts: ["127.0.0.1"], of: cluster, ends: ends).server
        try disk.makeDirectory("/srv/data/orders/orders-1/tls")
        try disk.replace("/srv/data/orders/orders-1/tls/server.pem", with: Array(server.utf8))
        let kept = Self.kept(cluster, authorities: try await before.stored(of: cluster))

        var takeover = Self.takeover(disk)
        takeover.replacesAuthorities = true
        let lost = takeover.obstacles([try #require(LostCluster(kept, isBesideMembers: true))])
        #expect(lost.first?.obstacle == nil && lost.first?.newAuthority == .rotated(identity: server))
        #expect(try await takeover.take(lost, into: store) == ["default/orders was taken over"])
        let object = try #require(try await ObjectStore(store).get(EtcdCluster.self, key: cluster.storeKey))
        let after = ClusterAuthorities(store: store, keyFile: "/keys", disk: disk, clock: SystemClock())
        let both = try await after.list(of: object)
        #expect(both.map { $0.signsSince == nil } == [false, true])
        #expect(LostAuthority(object)?.id == both.first?.id)
        // Members that trust the old one alone accept what they have themselves.
        #expect(try await after.credentials(for: object, by: nil, isOnly: false).certificate == server)
        let trust = try await after.issue(to: "orders-1", hosts: [], of: object, ends: ends)
        #expect(trust.server.isEmpty && trust.peer.isEmpty && trust.mark.authority == both.first?.id)
        #expect(trust.mark.trust == both.map { String($0.id.prefix(8)) }.joined(separator: "-"))

        let next = try #require(both.last)
        try await after.change(to: next.id, for: object)
        let issued = try await after.issue(to: "orders-1", hosts: [], of: object, ends: ends)
        #expect(!issued.server.isEmpty && issued.mark.authority == next.id)
        #expect(try await after.credentials(for: object, by: nil, isOnly: false).certificate != server)
        try await store.close()
        try await old.close()
    }
}
