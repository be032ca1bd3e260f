internal import Platform
internal import Resources
internal import Runtimes
internal import StateStore
internal import Testing

@testable internal import Agents

/// Machines that join under the names of others, entered in a controller's store.
@Suite("Which machine has a name")
struct HostAdmissionTests {
    private static func host(_ name: String, _ address: String, _ machine: String?, uid: String = "u") -> EtcdHost {
        var host = EtcdHost(metadata: ObjectMeta(name: name), spec: EtcdHostSpec(address: address))
        (host.metadata.uid, host.metadata.finalizers) = (uid, ["quorate.dev/members"])
        host.metadata.annotations[machineAnnotation] = machine
        return host
    }

    /// The entries after a machine asked to join, by name, and what it was told.
    private static func join(
        _ request: EtcdHost, among others: [EtcdHost], members: [String] = []
    ) async throws -> (hosts: [String: EtcdHost], told: String, places: [String]) {
        let store = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 1))
        let objects = ObjectStore(store)
        for host in others { _ = try await objects.create(host) }
        if !members.isEmpty {
            var record = MemberLocationsRecord(host: request.metadata.name, cluster: "default.orders")
            record.members = members.map { name in
                var place = MemberLocation(
                    name: name, clientURL: "http://10.0.0.1:20000", peerURL: "http://10.0.0.1:20001",
                    dataDirectory: "\(request.metadata.name):/clusters/default.orders/\(name)/data")
                place.host = request.metadata.name
                return MemberProcess(place: place, pid: 7, startedAt: nil, data: .present)
            }
            _ = try await objects.create(record)
        }
        var told = ""
        do { told = try await objects.admit(request) ?? "" } catch { told = "refused: \(error.message)" }
        let hosts = try await objects.list(EtcdHost.self).items
        let places = try await objects.list(MemberLocationsRecord.self).items.flatMap { record in
            record.members.map { "\(record.host) \($0.place.host ?? "") \($0.place.dataDirectory)" }
        }
        try await store.close()
        return (Dictionary(hosts.map { ($0.metadata.name, $0) }) { $1 }, told, places)
    }

    private static func deleted(_ host: EtcdHost) -> EtcdHost {
        var host = host
        host.metadata.deletionTimestamp = Timestamp(seconds: 1_800_000_000)
        return host
    }

    @Test("One that replaces a deleted machine has its name at once, whatever its address", arguments: ["a:1", "b:1"])
    func replaced(address: String) async throws {
        let old = Self.deleted(Self.host("b", "a:1", "m1", uid: "u1"))
        let outcome = try await Self.join(Self.host("b", address, "m2", uid: "u2"), among: [old])
        let now = try #require(outcome.hosts["b"])
        #expect(outcome.hosts.count == 1 && now.metadata.uid == "u2" && now.metadata.deletionTimestamp == nil)
        #expect(now.spec.address == address && now.metadata.annotations[machineAnnotation] == "m2")
    }

    @Test("Where members may come back with the old machine, its entry stays under another name")
    func withMembers() async throws {
        let old = Self.deleted(Self.host("b", "a:1", "m1", uid: "u1"))
        let outcome = try await Self.join(Self.host("b", "b:1", "m2", uid: "u2"), among: [old], members: ["orders-2"])
        #expect(outcome.hosts.keys.sorted() == ["b", "b-m1"] && outcome.hosts["b"]?.metadata.uid == "u2")
        let former = try #require(outcome.hosts["b-m1"])
        #expect(former.spec.address == "a:1" && former.metadata.deletionTimestamp != nil)
        #expect(outcome.places == ["b-m1 b-m1 b-m1:/clusters/default.orders/orders-2/data"])
        #expect(outcome.told.contains("b-m1"))

        // At its address nothing else can come back.
        let same = try await Self.join(Self.host("b", "a:1", "m2", uid: "u2"), among: [old], members: ["orders-2"])
        #expect(same.hosts.keys.sorted() == ["b"])
    }

    @Test("The same machine keeps its entry, with a new address too, and has a new one where that was deleted")
    func same() async throws {
        var old = Self.host("b", "a:1", "m1", uid: "u1")
        old.spec.unschedulable = true
        let moved = try await Self.join(Self.host("b", "b:1", "m1", uid: "u2"), among: [old])
        #expect(moved.hosts["b"]?.metadata.uid == "u1" && moved.hosts["b"]?.spec.address == "b:1")
        #expect(moved.hosts["b"]?.spec.unschedulable == true)
        let back = try await Self.join(
            Self.host("b", "a:1", "m1", uid: "u2"), among: [Self.deleted(old)], members: ["orders-2"])
        #expect(back.hosts.count == 1 && back.hosts["b"]?.metadata.uid == "u2")
        #expect(back.hosts["b"]?.metadata.deletionTimestamp == nil && back.places.count == 1)
    }

    @Test("A name or an address that another machine has is refused, with advice that leads on")
    func refused() async throws {
        var other = Self.host("b", "a:1", "m1")
        let silent = try await Self.join(Self.host("b", "b:1", "m2"), among: [other])
        #expect(silent.told.contains("quorate delete host b"), "\(silent.told)")
        let next = try await Self.join(Self.host("b", "b:1", "m2"), among: [Self.deleted(other)])
        #expect(next.told == "")
        other.status.ready = true
        let answering = try await Self.join(Self.host("b", "b:1", "m2"), among: [other])
        #expect(answering.told.contains("give this one another --name"), "\(answering.told)")

        let address = try await Self.join(Self.host("c", "a:1", "m1"), among: [other])
        #expect(address.told.contains("has joined as b") && address.hosts.count == 1)
        other.status.ready = false
        let taken = try await Self.join(Self.host("c", "a:1", "m2"), among: [Self.deleted(other)])
        #expect(taken.hosts.keys.sorted() == ["c"] && taken.told == "")
    }
}
