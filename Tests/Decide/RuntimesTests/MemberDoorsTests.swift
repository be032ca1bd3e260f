internal import FoundationEssentials
internal import Platform
internal import Testing

@testable internal import Runtimes

@Suite("A member in a pod", .timeLimit(.minutes(5)))
struct MemberDoorsTests {
    private static func arguments(
        _ place: MemberLocation, _ security: MemberSecurity?, at listenAddresses: ListenAddresses?
    ) -> [String] {
        var options = options([place])
        options.security = security
        return etcdArguments(
            place, options, EngineProgram(type: .etcd, path: "/x", version: "3.5.21"), in: MemberDirectory(path: "/a"),
            at: listenAddresses)
    }

    private static func value(_ flag: String, _ arguments: [String]) -> String? {
        arguments.firstIndex(of: "--\(flag)").map { arguments[$0 + 1] }
    }

    @Test("It listens on addresses and is called by its name; on machines it listens where it is called")
    func flags() {
        let place = MemberLocation(
            name: "a", clientURL: "https://a.orders.default.svc:2379", peerURL: "https://a.orders.default.svc:2380",
            dataDirectory: "/a/data")
        let files = MemberSecurity.Files.issued(trust: "t")
        let security = MemberSecurity(clients: .either, servesPeers: true, clientFiles: files, peerFiles: files)
        for (address, listening) in [("0.0.0.0", "0.0.0.0"), ("::", "[::]")] {
            let arguments = Self.arguments(place, security, at: ListenAddresses(address: address))
            #expect(
                Self.value("listen-client-urls", arguments) == "http://\(listening):2379,https://\(listening):2379")
            #expect(
                Self.value("advertise-client-urls", arguments)
                    == "http://a.orders.default.svc:2379,https://a.orders.default.svc:2379")
            #expect(Self.value("listen-peer-urls", arguments) == "https://\(listening):2380")
            #expect(Self.value("initial-advertise-peer-urls", arguments) == place.peerURL)
            #expect(Self.value("listen-metrics-urls", arguments) == "http://127.0.0.1:2381")
        }
        let onMachine = Self.arguments(place, nil, at: nil)
        #expect(Self.value("listen-client-urls", onMachine) == place.clientURL)
        #expect(Self.value("listen-peer-urls", onMachine) == place.peerURL)
        #expect(Self.value("listen-metrics-urls", onMachine) == nil)
    }

    @Test(
        "It listens on both kinds of addresses where others reach one of IPv6",
        arguments: [
            ("", "0.0.0.0"),
            ("00000000000000000000000000000001 01 80 10 80       lo\n", "0.0.0.0"),
            ("fe800000000000000000000000000001 02 40 20 80     eth0\n", "0.0.0.0"),
            (
                """
                00000000000000000000000000000001 01 80 10 80       lo
                fd000000000000000000000000000012 02 40 00 80     eth0
                """, "::"
            ),
        ])
    func address(_ interfaces: String, _ expected: String) {
        #expect(ListenAddresses.everyAddress(interfaces: interfaces) == expected)
    }

    @Test("It has the ports of its pod, and no reservations are made")
    func ports() async throws {
        try await Machine.run { machine in
            let runtime = machine.runtime { $0.listenAddresses = ListenAddresses(address: "127.0.0.1") }
            var cluster = machine.cluster("c")
            cluster.host = "a.c.default.svc"
            let place = try await runtime.provision("a", of: cluster)
            #expect(place.clientURL == "http://a.c.default.svc:2379" && place.peerURL == "http://a.c.default.svc:2380")
            #expect(try await runtime.tend(cluster).map(\.place) == [place])
            #expect(try machine.disk.stat(machine.root + "/ports") == nil)
            #expect(try await runtime.retire("a", of: cluster, label: "x") != nil)
        }
    }

    @Test("A tuning that was stored without flags has none")
    func tuningWithoutFlags() throws {
        let text = #"{"quota":1,"heartbeatInterval":[0,0],"electionTimeout":[0,0],"snapshotCount":2}"#
        let tuning = try JSONDecoder().decode(MemberTuning.self, from: Data(text.utf8))
        #expect(tuning == MemberTuning(quota: 1, heartbeatInterval: .zero, electionTimeout: .zero, snapshotCount: 2))
    }

    @Test("Agents of earlier versions read a cluster of today, and what they stored is read")
    func earlierVersions() throws {
        var cluster = RuntimeConfiguration(
            name: "orders", dataDirectory: "/d", host: "h",
            engine: EngineChoice(type: .etcd, version: "3.5", binaryDirectory: nil))
        cluster.usesHosts = true
        let text = String(decoding: try JSONEncoder().encode(cluster), as: UTF8.self)
        #expect(text.contains("\"usesHosts\":true") && !text.contains("pods"))
        let stored = """
            {"name":"orders","namespace":"default","uid":"u","dataDirectory":"/d","host":"h","usesHosts":false,
             "engine":{"type":"Etcd","version":"3.5"}}
            """
        let read = try JSONDecoder().decode(RuntimeConfiguration.self, from: Data(stored.utf8))
        #expect(read.runtime == .processes && read.pods == nil)
    }
}
