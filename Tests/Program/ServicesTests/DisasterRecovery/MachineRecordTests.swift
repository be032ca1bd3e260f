internal import Backups
import ClusterState
internal import EtcdWire
internal import Logging
internal import Network
internal import Platform
internal import Resources
internal import Runtimes
internal import StateStore
internal import TestSupport
internal import Testing
internal import Workers

@testable internal import Agents
@testable internal import S3
@testable import Services

/// Controllers with memories of their own, and an agent, in this process. No engine runs.
@Suite("Records on machines with agents", .timeLimit(.minutes(5)))
struct MachineRecordTests {
    private static func file(in directory: String) -> String { "\(directory)/a/clusters/default.orders/cluster.json" }

    fileprivate static func cluster(in directory: String, on machines: [String]) -> EtcdCluster {
        var metadata = ObjectMeta(name: "orders")
        metadata.uid = "u1"
        metadata.annotations[baseDirectoryAnnotation] = directory
        var cluster = EtcdCluster(metadata: metadata, spec: EtcdClusterSpec())
        (cluster.spec.runtime.hosts, cluster.spec.tls) = (HostsSpec(), TLSSpec())
        cluster.status.members = machines.enumerated().map { index, machine in
            var member = MemberStatus(name: "orders-\(index + 1)")
            member.host = machine
            return member
        }
        return cluster
    }

    /// Gives the machine a member, and has it keep the cluster's record.
    private static func begin(_ cluster: EtcdCluster, with controller: TestController) async throws -> ClusterRecord {
        let (hosts, place) = (controller.hosts, ClusterPaths(cluster).cluster)
        try await controller.awaitsMachine()
        _ = try await hosts.provision("orders-1", of: place, on: "a", security: nil)
        let record = try #require(await hosts.completed(ClusterRecord(cluster, authorities: nil), of: place))
        try await hosts.keep(record, of: place)
        // A steady cluster's record stays as it is.
        #expect(await hosts.completed(ClusterRecord(cluster, authorities: nil), of: place) == record)
        return record
    }

    @Test("With a record alone the next controller goes on with the machine, and the former one changes nothing there")
    func takenOver() async throws {
        let directory = try TemporaryDirectory()
        let cluster = Self.cluster(in: directory.path, on: ["a"])
        let file = Self.file(in: directory.path)
        try await TestController.run("first", in: directory.path) { first in
            try await TestAgent.run(in: directory.path, joining: first) {
                try await first.leads(term: 900) {
                    let record = try await Self.begin(cluster, with: first)
                    #expect(try ClusterRecord(file: RealDisk().contents(of: file) ?? []) == record)
                    #expect(record.machines?.hosts.count == 1 && record.machines?.places.count == 1)
                    try await TestController.run("second", in: directory.path) {
                        try await Self.takeOver(cluster, file, by: $0)
                    }

                    let place = ClusterPaths(cluster).cluster
                    let error = await #expect(throws: RuntimeError.self) { try await first.hosts.tend(place) }
                    #expect(error?.code == .refused && error?.message.contains("another controller") == true)
                    await #expect(throws: RuntimeError.self) { try await first.hosts.release(place) }
                    #expect(try RealDisk().stat(file) != nil)
                }
                try await Self.takeBack(cluster, file, by: first)
            }
        }
    }

    /// The agent has heard the other controller's term, which is higher than this one's was.
    private static func takeBack(_ cluster: EtcdCluster, _ file: String, by former: TestController) async throws {
        let takeover = former.takeover(stores: [file])
        #expect(try await takeover.take(try takeover.stored(), into: former.store) == ["default/orders was taken over"])
        try await former.leads(term: 901) {
            try await former.awaitsMachine()
            let taken = try #require(try await former.objects.get(EtcdCluster.self, key: cluster.storeKey))
            #expect(try await former.hosts.tend(ClusterPaths(taken).cluster).map(\.place.name) == ["orders-1"])
        }
    }

    private static func takeOver(_ cluster: EtcdCluster, _ file: String, by next: TestController) async throws {
        let takeover = next.takeover(stores: [file])
        #expect(try await takeover.take(try takeover.stored(), into: next.store) == ["default/orders was taken over"])
        // A store that begins anew has lower revisions, and so lower terms.
        try await next.leads(term: 3) {
            try await next.awaitsMachine()
            let taken = try #require(try await next.objects.get(EtcdCluster.self, key: cluster.storeKey))
            let place = ClusterPaths(taken).cluster
            #expect(try await next.hosts.tend(place).map(\.place.name) == ["orders-1"])
            let record = try #require(await next.hosts.completed(ClusterRecord(taken, authorities: nil), of: place))
            try await next.hosts.keep(record, of: place)
            let kept = KeptRecord(record: record, path: "a:\(file)", members: ["orders-1": false])
            #expect(try await next.hosts.records(below: []) == [kept])
        }
    }

    @Test("Without the key file a machine that joined anew tells of the cluster, and has a certificate to begin with")
    func joinedAnew() async throws {
        let directory = try TemporaryDirectory()
        let cluster = Self.cluster(in: directory.path, on: ["a"])
        let file = Self.file(in: directory.path)
        try await TestController.run("first", in: directory.path) { first in
            try await TestAgent.run(in: directory.path, joining: first) {
                try await first.leads(term: 900) { try await Self.beginSecured(cluster, with: first) }
            }
        }
        try await TestController.run("second", in: directory.path, keyFile: "other.key") { second in
            // It cannot call the agent yet.
            let early = second.takeover(stores: [file])
            let remarks = try await early.take(try early.stored(), into: second.store)
            #expect(remarks.count == 1 && remarks.first?.contains("its members are on a, which must first join") == true)
            try await TestAgent.run(in: directory.path, joining: second) {
                var takeover = second.takeover(stores: [])
                #expect(try await takeover.find().first?.obstacle?.contains("--new-authority") == true)
                takeover.replacesAuthorities = true
                let found = try await takeover.find()
                #expect(found.map(\.path) == ["a:\(file)"] && found.first?.obstacle == nil)
                #expect(found.first?.newAuthority != nil && found.first?.newAuthority != .replaced)
                #expect(try await takeover.take(found, into: second.store) == ["default/orders was taken over"])
                try await second.leads(term: 3) {
                    try await second.awaitsMachine()
                    let taken = try #require(try await second.objects.get(EtcdCluster.self, key: cluster.storeKey))
                    #expect(try await second.hosts.tend(ClusterPaths(taken).cluster).map(\.place.name) == ["orders-1"])
                    #expect(LostAuthority(taken) != nil)
                }
            }
        }
    }

    /// The same for a cluster with an authority, by which the member has a certificate.
    private static func beginSecured(_ cluster: EtcdCluster, with controller: TestController) async throws {
        _ = try await Self.begin(cluster, with: controller)
        let (hosts, place, ends) = (controller.hosts, ClusterPaths(cluster).cluster, SystemClock().now() + .seconds(86_400))
        let authorities = ClusterAuthorities(
            store: controller.store, keyFile: controller.keyFile, disk: RealDisk(), clock: SystemClock())
        try await authorities.make(for: cluster, ends: ends, signs: true)
        let issued = try await authorities.issue(to: "orders-1", hosts: ["127.0.0.1"], of: cluster, ends: ends)
        try await hosts.secure("orders-1", of: place, with: issued)
        let own = ClusterRecord(cluster, authorities: try await authorities.stored(of: cluster))
        try await hosts.keep(try #require(await hosts.completed(own, of: place)), of: place)
    }

    @Test("Of machines that join anew one may be lost for good: its member is known as it was", arguments: [1, 2])
    func lostMachine(joined: Int) async throws {
        let directory = try TemporaryDirectory()
        let cluster = Self.cluster(in: directory.path, on: ["a", "b", "c"])
        func host(_ name: String) -> EtcdHost {
            EtcdHost(metadata: ObjectMeta(name: name), spec: EtcdHostSpec(address: "\(name).example:7302"))
        }
        var places = MemberLocationsRecord(host: "a", cluster: "default.orders")
        let place = MemberLocation(
            name: "orders-1", clientURL: "https://10.0.0.11:20000", peerURL: "https://10.0.0.11:20001", dataDirectory: "a:/x")
        places.members = [MemberProcess(place: place, pid: nil, startedAt: nil, data: .present)]
        var record = ClusterRecord(cluster, authorities: nil)
        record.machines = MachinesRecord(
            writtenAt: 1, authority: String(decoding: AuthorityRecord(cluster: "hosts").storedBytes(), as: UTF8.self),
            hosts: ["a", "b", "c"].map { String(decoding: host($0).storedBytes(), as: UTF8.self) },
            places: [String(decoding: places.storedBytes(), as: UTF8.self)])
        let lost = try #require(LostCluster(KeptRecord(record: record, path: "b:/x/cluster.json"), isBesideMembers: true))
        try await TestController.run("next", in: directory.path) { next in
            for name in ["b", "c"].prefix(joined) { _ = try await next.objects.create(host(name)) }
            let remarks = try await next.takeover(stores: []).take([lost], into: next.store)
            #expect((remarks == ["default/orders was taken over"]) == (joined == 2), "\(remarks)")
            let names = try await next.objects.list(EtcdHost.self).items.map(\.metadata.name).sorted()
            #expect(names == (joined == 2 ? ["a", "b", "c"] : ["b"]))
            #expect(
                try await next.objects.list(MemberLocationsRecord.self).items.map(\.members)
                    == (joined == 2 ? [places.members] : []))
        }
    }

    @Test("Of several machines' records the one that was written last counts")
    func newest() throws {
        let cluster = Self.cluster(in: "/", on: ["a", "b"])
        let all = try (1...3).map { time in
            var record = ClusterRecord(cluster, authorities: nil)
            record.machines = MachinesRecord(writtenAt: time == 2 ? 9 : Int64(time), authority: "", hosts: [], places: [])
            let kept = KeptRecord(record: record, path: "\(time):/x/cluster.json", members: ["orders-\(time)": true])
            return try #require(LostCluster(kept, isBesideMembers: true))
        }
        #expect(try LostCluster.choose(all).map(\.path) == ["2:/x/cluster.json"])
        let report = LostCluster.report(try LostCluster.choose(all), own: [], approval: "x")
        #expect(report.contains("  members: on the hosts a, b"))
    }
}

/// The part of a controller that machines see.
struct TestController {
    let path: String
    let keyFile: String
    let store: EmbeddedStore
    let issuer: HostAuthority
    let hosts: Hosts
    var objects: ObjectStore { ObjectStore(self.store) }

    static func run(
        _ name: String, in path: String, keyFile: String = "secrets.key", _ body: (TestController) async throws -> Void
    ) async throws {
        let store = try await EmbeddedStore.open(directory: "\(path)/\(name)")
        let keyFile = "\(path)/\(keyFile)"
        let issuer = HostAuthority(store: store, keyFile: keyFile, disk: RealDisk(), clock: SystemClock())
        let hosts = Hosts(
            store: store, issuer: issuer, scratch: "\(path)/\(name)-outgoing", disk: RealDisk(), clock: SystemClock(),
            log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        var failure: (any Error)?
        do {
            try await body(TestController(path: path, keyFile: keyFile, store: store, issuer: issuer, hosts: hosts))
        } catch {
            failure = error
        }
        await hosts.shutdown()
        try await store.close()
        if let failure { throw failure }
    }

    func leads(term: Int64, _ body: () async throws -> Void) async throws {
        let (hosts, objects) = (self.hosts, self.objects)
        let leading = Task { await hosts.lead(objects, term: term) }
        var failure: (any Error)?
        do { try await body() } catch { failure = error }
        leading.cancel()
        await leading.value
        if let failure { throw failure }
    }

    func awaitsMachine() async throws {
        let place = ClusterPaths(MachineRecordTests.cluster(in: self.path, on: ["a"])).cluster
        try await poll("a machine is ready") {
            await self.hosts.hosts(for: place).contains(where: \.isReady) ? () : nil
        }
    }

    func takeover(stores: [String]) -> Takeover {
        var settings = ProcessRuntime.Settings()
        settings.portDirectory = "\(self.path)/no-ports"
        let processes = ProcessRuntime(settings: settings)
        return Takeover(
            directories: [], stores: stores.map { .directory($0) }, keyFile: self.keyFile,
            runtime: ChosenRuntime(processes: processes, hosts: self.hosts, pods: nil), buckets: BackupStoreCache.shared,
            disk: HostsDisk(own: RealDisk(), remote: [self.hosts]), clock: SystemClock())
    }
}

/// The agent of one machine.
enum TestAgent {
    static func run(
        named name: String = "a", in path: String, joining controller: TestController, _ body: () async throws -> Void
    ) async throws {
        let (disk, pair, port) = (RealDisk(), KeyPair(), try Loopback.freePorts(1)[0])
        let identity = AgentIdentity(directory: "\(path)/\(name)")
        let request = JoinRequest(
            token: "\(try await controller.issuer.token())", name: name, host: "127.0.0.1", port: port, labels: [:],
            publicKey: pair.publicKey, machine: try identity.machine(on: disk))
        try identity.store(try await controller.issuer.admit(request, from: "127.0.0.1"), key: pair, on: disk)
        var settings = ProcessRuntime.Settings()
        settings.portDirectory = "\(path)/ports"
        let (running, begin) = AsyncStream.makeStream(of: Void.self)
        let agent = try Agent(
            .init(directory: "\(path)/\(name)", host: "127.0.0.1", port: port, version: "1"), identity: identity,
            runtime: ProcessRuntime(settings: settings), disk: disk, clock: SystemClock(),
            log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }, onRunning: { begin.finish() })
        let life = Task {
            defer { begin.finish() }
            try await agent.run()
        }
        for await _ in running {}
        var failure: (any Error)?
        do { try await body() } catch { failure = error }
        life.cancel()
        let ending = await life.result
        if let failure { throw failure }
        try ending.get()
    }
}
