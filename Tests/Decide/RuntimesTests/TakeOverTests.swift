internal import FoundationEssentials
internal import Glibc
internal import Platform
internal import Testing

@testable internal import Runtimes

@Suite("Members that somebody else started", .timeLimit(.minutes(5)))
struct TakeOverTests {
    /// An etcd as a person starts it: by hand, with variables and flags, in a directory of its own.
    private static func startByHand(_ machine: Machine, _ ports: ClosedRange<Int>) throws -> Int32 {
        try machine.disk.makeDirectory("\(machine.root)/by-hand")
        let (client, peer) = ("http://127.0.0.1:\(ports.lowerBound)", "http://127.0.0.1:\(ports.upperBound)")
        return try Command(
            program: "\(TestEngine.etcd35.directory)/etcd",
            arguments: [
                "--name=infra", "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls=\(peer)",
                "--initial-advertise-peer-urls=\(peer)", "--initial-cluster", "infra=\(peer)", "--max-txn-ops=200",
            ],
            environment: ["ETCD_DATA_DIR": "own", "ETCD_SNAPSHOT_COUNT": "5000"], directory: "\(machine.root)/by-hand",
            output: .file("\(machine.root)/by-hand/log")
        ).spawn()
    }

    @Test("The place of one that was taken over is read as it was stored first")
    func stored() async throws {
        try await Machine.run { machine in
            let directory = MemberDirectory(path: "\(machine.root)/orders-1")
            try machine.disk.makeDirectory(directory.path)
            let text = """
                {"clientPort":23791,"created":"2026-12-20T21:13:04Z","engineVersion":"3.5.1","host":"127.0.0.1","name":"orders-1",
                "owner":{"cluster":"default/orders","uid":"32939f6e-dee8-452d-846a-d0faee611107"},"peerPort":23801,"ran":true,
                "stopped":false,"taken":{"clientURLs":["http://127.0.0.1:23791"],"dataDirectory":"/srv/etcd","level":"3.5",
                "listenClientURLs":["http://0.0.0.0:23791"],"listenPeerURLs":["http://127.0.0.1:23801"],"name":"old",
                "peerURLs":["http://127.0.0.1:23801"],"program":"/usr/bin/etcd","settings":{"auto-compaction-retention":"1h"},
                "tuning":{"electionTimeout":[0,1000000000000000000],"heartbeatInterval":[0,100000000000000000],
                "quota":2147483648,"snapshotCount":100000}}}
                """
            try machine.disk.replace(directory.placeFile, with: Array(text.utf8))
            let taken = try #require(try directory.record(on: machine.disk)?.taken)
            #expect(taken.dataDirectory == "/srv/etcd" && taken.name == "old" && taken.program == "/usr/bin/etcd")
            #expect(taken.settings == ["auto-compaction-retention": "1h"])
            #expect(taken.tuning.electionTimeout == .seconds(1) && taken.tuning.snapshotCount == 100_000)
            #expect(taken.urls(nil).listenClients == "http://0.0.0.0:23791")
        }
    }

    @Test("After a restore, new members have the addresses and settings of those that were adopted in place")
    func restored() async throws {
        try await Machine.run { machine in
            var cluster = machine.cluster("orders", TestEngine.etcd35.choice)
            let runtime = machine.runtime()
            var old: [MemberLocation] = []
            for number in 1...2 {
                let directory = try cluster.memberDirectory("orders-\(number)")
                _ = try await runtime.provision("orders-\(number)", of: cluster)
                var record = try #require(try directory.record(on: machine.disk))
                let text = """
                    {"clientURLs":["http://10.0.0.\(number):2379"],"dataDirectory":"/srv/etcd","level":"3.5","name":"old",
                    "listenClientURLs":["http://0.0.0.0:2379"],"listenPeerURLs":["http://0.0.0.0:2380"],
                    "peerURLs":["http://10.0.0.\(number):2380"],"settings":{"max-txn-ops":"200"},"tuning":{"quota":1,
                    "electionTimeout":[0,1],"heartbeatInterval":[0,1],"snapshotCount":1}}
                    """
                record.taken = try JSONDecoder().decode(TakenMember.self, from: Data(text.utf8))
                try directory.write(record, on: machine.disk)
                old.append(record.place(in: directory))
            }
            for member in old { _ = try await runtime.retire(member.name, of: cluster, label: "back") }
            cluster.restoreLabel = "back"
            var new: [MemberLocation] = []
            for name in ["orders-1", "orders-3", "orders-4"] { new.append(try await runtime.provision(name, of: cluster)) }
            #expect(
                new.prefix(2).map(\.clientURL) == old.map(\.clientURL) && new.prefix(2).map(\.peerURL) == old.map(\.peerURL))
            #expect(!old.map(\.clientURL).contains(new[2].clientURL), "each address is given once")
            let taken = try cluster.memberDirectory("orders-3").record(on: machine.disk)?.taken
            #expect(taken?.settings == ["max-txn-ops": "200"] && taken?.dataDirectory == new[1].dataDirectory)
        }
    }

    @Test("One is found, taken over while it runs, and restarted on its data with its addresses, name and settings")
    func takeOver() async throws {
        try TestEngine.etcd35.require()
        try await Machine.run { machine in
            let ports = try freePorts(2)
            let pid = try Self.startByHand(machine, ports)
            defer {
                kill(pid, SIGKILL)
                var status: Int32 = 0
                _ = unsafe waitpid(pid, &status, 0)
            }
            let cluster = machine.cluster("orders", TestEngine.etcd35.choice)
            let runtime = machine.runtime()
            var old = MemberLocation(
                name: "infra", clientURL: "http://127.0.0.1:\(ports.lowerBound)", peerURL: "", dataDirectory: "")
            try await runtime.healthy([old], .etcd35)
            _ = try await runtime.etcdctl(.etcd35, [old], ["put", "a", "kept"])

            let process = try #require(try await runtime.found(for: cluster).first { $0.pid == pid })
            #expect(process.name == "infra" && process.obstacle == nil, "\(process)")
            #expect(process.dataDirectory == "\(machine.root)/by-hand/own" && process.settings["snapshot-count"] == "5000")
            let place = try await runtime.takeOver(process, as: "orders-1", of: cluster)
            #expect(place.clientURL == old.clientURL && place.peerURL == "http://127.0.0.1:\(ports.upperBound)")
            let again = try await runtime.takeOver(process, as: "orders-1", of: cluster)
            #expect(again == place)
            await fails(.refused) { try await runtime.takeOver(process, as: "orders-2", of: cluster) }

            // Another controller, or this one after a restart, finds the same.
            let other = machine.runtime()
            let member = try #require(try await other.tend(cluster).first)
            #expect(member.pid == pid && member.isTakenOver == true && member.data == .present)
            #expect(member.tuning?.snapshotCount == 5000)
            #expect(try await other.found(for: cluster).allSatisfy { $0.pid != pid })

            try await other.stop("orders-1", of: cluster, grace: .seconds(5))
            let started = try await other.start("orders-1", of: cluster, with: options([place], state: .existing))
            #expect(started.pid != pid && started.isTakenOver == false)
            old.name = "orders-1"
            try await other.healthy([old], .etcd35)
            let value = try await other.etcdctl(.etcd35, [old], ["get", "a", "--print-value-only"])
            #expect(value.output.contains("kept"))
            let list = try await other.etcdctl(.etcd35, [old], ["member", "list"])
            #expect(list.output.contains("infra"), "its name stays: \(list.output)")
            let line = try machine.text(of: "/proc/\(started.pid ?? 0)/cmdline")
            #expect(line.contains("--max-txn-ops=200"))

            // Its data stays, whatever becomes of the cluster.
            try await other.stop("orders-1", of: cluster, grace: .seconds(5))
            try await other.deleteData(of: cluster)
            #expect(try machine.disk.stat("\(machine.root)/by-hand/own/member/snap/db") != nil)
        }
    }

    @Test("Who is connected to one is told to those who want to know, without etcd itself")
    func clients() async throws {
        try TestEngine.etcd35.require()
        try await Machine.run { machine in
            let ports = try freePorts(2)
            var started = [try Self.startByHand(machine, ports)]
            defer {
                for pid in started {
                    kill(pid, SIGKILL)
                    var status: Int32 = 0
                    _ = unsafe waitpid(pid, &status, 0)
                }
            }
            let pid = started[0]
            let url = "http://127.0.0.1:\(ports.lowerBound)"
            let runtime = machine.runtime()
            try await runtime.healthy(
                [MemberLocation(name: "infra", clientURL: url, peerURL: "", dataDirectory: "")], .etcd35)
            var cluster = machine.cluster("orders", TestEngine.etcd35.choice)
            let unasked = try #require(try await runtime.found(for: cluster).first { $0.pid == pid })
            #expect(unasked.clients == nil)

            cluster.wantsClients = true
            started.append(
                try Command(
                    program: TestEngine.etcd35.etcdctl, arguments: ["--endpoints", url, "watch", "a"],
                    environment: ["ETCDCTL_API": "3"], directory: machine.root, output: .file("\(machine.root)/watch.log")
                ).spawn())
            var clients: [String] = []
            while clients.isEmpty {
                clients = try await runtime.found(for: cluster).first { $0.pid == pid }?.clients ?? []
            }
            #expect(ConnectedClients.addresses(clients) == ["127.0.0.1"])
        }
    }

    @Test("What would start a process again is known by its control group, and how it is turned off by its file")
    func units() throws {
        #expect(ServiceUnit(cgroups: "0::/user.slice/user-1000.slice/session-3.scope\n") == nil)
        #expect(ServiceUnit(cgroups: "0::/\n") == nil)
        #expect(ServiceUnit(cgroups: "3:cpu:/\n1:name=systemd:/system.slice/etcd.service\n0::/\n")?.name == "etcd.service")
        var unit = try #require(ServiceUnit(cgroups: "0::/system.slice/etcd.service\n"))
        #expect(unit.startsAlone && unit.restarts)
        unit.read("UnitFileState=enabled\nRestart=always\nMainPID=42\nFragmentPath=/lib/systemd/system/etcd.service\n")
        #expect(unit.startsAlone && unit.restarts && unit.mainProcess == 42 && unit.command == "systemctl mask etcd.service")
        unit.file = "/etc/systemd/system/etcd.service"
        #expect(unit.command == "mv \(unit.file) \(unit.file).off && systemctl daemon-reload")
        unit.read("UnitFileState=masked\nRestart=no\nMainPID=42\nFragmentPath=\n")
        #expect(!unit.startsAlone && !unit.restarts)
        #expect(Restarter.container(cgroups: "0::/kubepods.slice/kubepods-pod1.slice/cri-1.scope") == .container(isPod: true))
        #expect(Restarter.container(cgroups: "0::/system.slice/etcd.service") == nil)
    }

    @Test("Addresses stay word for word while a member speaks as before, and change their scheme with it")
    func addresses() throws {
        let settings = ["cert-file": "/s.pem", "key-file": "/s.key", "trusted-ca-file": "ca.pem", "peer-cert-allowed-cn": "p"]
        let urls = ["https://10.0.0.5:2379", "http://127.0.0.1:2379"]
        let security = MemberSecurity(
            settings: settings, clientURLs: urls, peerURLs: ["http://10.0.0.5:2380"],
            absolute: { $0.hasPrefix("/") ? $0 : "/d/\($0)" })
        #expect(security?.clients == .tls && security?.servesPeers == false)
        #expect(security?.clientFiles == .given(certificate: "/s.pem", key: "/s.key", authorities: "/d/ca.pem"))
        #expect(MemberSecurity(settings: [:], clientURLs: urls, peerURLs: [], absolute: { $0 }) == nil)
        #expect(HostAndPort(memberURL: "http://[::1]:2379") == HostAndPort(memberURL: "https://[::1]:2379/"))
        for url in ["unix://a:1", "http://a", "http://:1"] { #expect(HostAndPort(memberURL: url) == nil) }
    }
}
