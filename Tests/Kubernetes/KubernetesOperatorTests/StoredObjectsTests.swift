internal import APIServer
internal import EtcdWire
internal import FakeKubernetes
internal import KubernetesClient
internal import Logging
internal import Platform
internal import Resources
internal import Runtimes
internal import StateStore
internal import TestSupport
internal import Testing

@testable internal import Agents
@testable import KubernetesOperator

/// What earlier versions have stored in Kubernetes opens whole, and stays as it is. `Stored/README.md` says how to add one.
@Suite("Stored in Kubernetes by earlier versions")
struct StoredObjectsTests {
    private static let directory =
        #filePath.split(separator: "/").dropLast().reduce(into: "") { $0 += "/\($1)" } + "/Stored"
    private static let samples = ((try? RealDisk().list(Self.directory)) ?? []).filter { $0.hasSuffix(".json") }.sorted()

    @Test("There are samples")
    func thereAreSamples() { #expect(!Self.samples.isEmpty) }

    @Test("A new operator finds all that is stored, and changes none of it", arguments: Self.samples)
    func opens(_ sample: String) async throws {
        let stage = try await StoredObjects(try Self.read(sample))
        let before = stage.present
        #expect(before.count == stage.items.count, "\(sample) has kinds that no operator uses")
        try await stage.begin()

        let clusters = try await stage.check(EtcdCluster.self)
        let snapshots = try await stage.check(EtcdSnapshot.self)
        let restores = try await stage.check(EtcdRestore.self)
        _ = try await stage.check(EtcdDrill.self)
        #expect(!clusters.isEmpty && !snapshots.isEmpty && !restores.isEmpty, "\(sample) has not all that a sample needs")
        try await stage.checkRecords()
        try await stage.checkAuthorities(of: clusters)
        for cluster in clusters { try stage.checkClaims(of: cluster) }

        #expect(!stage.server.requests.contains { $0.method == "DELETE" })
        let after = stage.present
        for (key, object) in before.sorted(by: { $0.key < $1.key }) {
            let losses = object.losses(in: after[key], at: key)
            #expect(losses.isEmpty, "the operator has changed what was stored")
        }
    }

    private static func read(_ sample: String) throws -> [Node] {
        let file = try RealDisk().open("\(self.directory)/\(sample)", .read)
        defer { try? file.close() }
        let document = try Node.read(json: try file.read(at: 0, count: Int(try file.size())))
        return try #require(document["items"]?.sequence)
    }
}

/// A new operator, with an empty disk, before what others have stored.
private struct StoredObjects {
    private static let kinds: [KubernetesKind] =
        [.secret, .claim, .pod, .lease]
        + [
            (EtcdCluster.kind, EtcdCluster.plural), (EtcdSnapshot.kind, EtcdSnapshot.plural),
            (EtcdRestore.kind, EtcdRestore.plural), (EtcdDrill.kind, EtcdDrill.plural),
        ].map { KubernetesKind("quorate.dev", "v1alpha1", $0.0, $0.1) }
    private static let keyFile = "/data/secrets.key"

    let items: [Node]
    let server: FakeKubernetes
    private let clock = TestClock.skippingSleeps(uptime: .seconds(1000))
    private let disk = SimulatedDisk(seed: 1)
    private let home: String
    private let client: KubernetesClient
    private let pushed: KubernetesBackedStore
    private var objects: ObjectStore { ObjectStore(self.pushed) }

    init(_ items: [Node]) async throws {
        self.items = items
        self.server = FakeKubernetes(clock: self.clock, nodes: 0)
        self.server.install(Manifests.definitions())
        self.server.place(items)
        await self.server.settle()
        self.client = KubernetesClient(self.server, clock: self.clock)
        let secret = items.first { $0["kind"] == "Secret" && $0.name == OperatorSecret.name }
        self.home = try #require(secret).namespace
        self.pushed = KubernetesBackedStore(
            try await EmbeddedStore.open(directory: "/store", disk: self.disk), to: self.client, namespace: self.home,
            clock: self.clock, log: Logger(label: "stored") { _ in SwiftLogNoOpLogHandler() })
    }

    /// What the server has of the samples' kinds: `Secret default/orders-1-agent`.
    var present: [String: Node] {
        let all = Self.kinds.flatMap { kind in self.server.objects(kind).map { ("\(kind.kind) \($0.objectKey)", $0) } }
        return Dictionary(all) { $1 }
    }

    /// What an operator does before it leads, and its first look at everything.
    func begin() async throws {
        try self.disk.makeDirectory("/data")
        let secret = OperatorSecret(client: self.client, namespace: self.home)
        try await secret.placeKey(at: Self.keyFile, on: self.disk)
        #expect(try await secret.highestTerm() > 0)
        _ = try await OperatorAPIKey.ensure(self.client, namespace: self.home)
        try await self.pushed.load()
        let pushed = self.pushed
        let following = Task { await pushed.follow() }
        try await waitUntil("clusters are watched") { self.server.rights.needed.contains("watch etcdclusters.quorate.dev") }
        following.cancel()
        await following.value
    }

    /// Holds that each stored object of a type is in the operator's store, with its status.
    func check<Object: AdmittedResource>(_ type: Object.Type) async throws -> [Object] {
        var found: [Object] = []
        for item in self.items where item["kind"]?.string == type.kind {
            let key = ObjectKey.key(plural: type.plural, namespace: item.namespace, name: item.name)
            let object = try #require(try await self.objects.get(type, key: key), "\(key) is not there")
            #expect(object.metadata.uid == item.uid)
            #expect(object.metadata.annotations[SpecRefusal.annotation] == nil)
            #expect((item["status"] ?? .mapping([:])).losses(in: object.document["status"], at: "\(key) status") == [])
            found.append(object)
        }
        return found
    }

    /// Holds that each record in the operator's Secrets is in its store.
    func checkRecords() async throws {
        let stored = try await self.pushed.range(.init(key: Array("/quorate.dev/".utf8), rangeEnd: Array("/quorate.dev0".utf8)))
        let values = Set(stored.kvs.map(\.value))
        var count = 0
        for item in self.items where item["kind"] == "Secret" && item.name.hasPrefix("quorate-records-") {
            for entry in item["data"]?.mapping?.entries ?? [] {
                let value = try #require(Base64.decode((entry.value.string ?? "").utf8))
                #expect(values.contains(value), "\(entry.key) is not in the store")
                count += 1
            }
        }
        #expect(count > 0)
        _ = try await self.objects.list(MemberLocationsRecord.self)
    }

    /// Holds that the operator can issue certificates by the authorities that clusters and agents know.
    func checkAuthorities(of clusters: [EtcdCluster]) async throws {
        let authorities = ClusterAuthorities(store: self.pushed, keyFile: Self.keyFile, disk: self.disk, clock: self.clock)
        let secured = clusters.filter { $0.spec.tls != nil && $0.spec.tls?.client == nil }
        #expect(!secured.isEmpty)
        for cluster in secured {
            let known = try await authorities.list(of: cluster)
            #expect(!known.isEmpty && known.map(\.id) == cluster.status.tls?.authorities.map(\.id))
            _ = try await authorities.credentials(for: cluster, by: nil, isOnly: false)
        }
        let agents = HostAuthority(store: self.pushed, keyFile: Self.keyFile, disk: self.disk, clock: self.clock)
        _ = try await agents.controllerCredentials()
    }

    /// Holds that the claims of a cluster's members are known as theirs, with all that is written on them.
    func checkClaims(of cluster: EtcdCluster) throws {
        var place = RuntimeConfiguration(
            name: cluster.metadata.name, dataDirectory: "/", host: "",
            engine: EngineChoice(type: .native, version: "3.5", binaryDirectory: nil))
        (place.namespace, place.uid) = (cluster.metadata.namespace, cluster.metadata.uid)
        let all = self.items.filter { $0["kind"] == "PersistentVolumeClaim" }.compactMap { PodClaim($0, of: place) }
        let own = all.filter { $0.clusterUID == place.uid }
        #expect(own.filter { $0.removal == nil }.map(\.member).sorted() == cluster.status.members.map(\.name).sorted())
        for claim in own {
            #expect(claim.machine != nil && claim.wasStarted && claim.size > 0)
            #expect(claim.seen?.place.name == claim.member, "what was last seen of \(claim.member) cannot be read")
            #expect(claim.removal.map { !$0.label.isEmpty && !$0.path.isEmpty } != false)
        }
    }
}

extension Node {
    /// Where another document lacks something of this one, or has something else there. What it has beside that is no loss.
    fileprivate func losses(in other: Node?, at path: String) -> [String] {
        // The server's own.
        if path.hasSuffix(".metadata.resourceVersion") || path.hasSuffix(".metadata.managedFields") { return [] }
        guard let other else { return ["\(path) is gone"] }
        if let fields = self.mapping {
            return fields.entries.flatMap { $0.value.losses(in: other[$0.key], at: "\(path).\($0.key)") }
        }
        if let elements = self.sequence {
            guard let others = other.sequence, others.count == elements.count else { return ["\(path) has other elements"] }
            return zip(elements, others).enumerated().flatMap { $1.0.losses(in: $1.1, at: "\(path)[\($0)]") }
        }
        if self == other { return [] }
        // Annotations have documents as texts.
        if let before = self.document, let after = other.document { return before.losses(in: after, at: path) }
        return ["\(path) is another"]
    }

    private var document: Node? {
        self.string.flatMap { try? Node.read(json: Array($0.utf8)) }.flatMap { $0.mapping == nil ? nil : $0 }
    }
}
